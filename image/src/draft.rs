//! The state while records are applied to it: what each record type means. Transactions are in `replay.rs`.
//!
//! A record that conflicts changes nothing. As in Kafka's image, it is no conflict to remove a broker, controller, config, quota,
//! credential, or token that does not exist.
//!
//! A TopicRecord with an existing name or id conflicts. A Kafka controller fails only if the name exists, and a Kafka broker
//! accepts both. The removal of a topic always removes its configs. Kafka keeps them if the topic got its first config after
//! Kafka last published an image.
//!
//! The image keeps principals without a type, listeners without a name, and unknown codes in ACLs, listeners, configs, and
//! credentials. Kafka changes them to UNKNOWN, or fails.

use crate::error::{Conflict, ReplayError};
use crate::image::State;
use crate::incomplete::{Incomplete, Missing};
use crate::new_topics::{NewTopic, NewTopics};
use crate::nodes::{Broker, Controller};
use crate::security::{Acl, DelegationToken, ScramCredential, ScramUser};
use crate::settings::{ConfigResource, ConfigValue, Quota, QuotaEntity};
use crate::topic_editor::TopicEditor;
use crate::topics::Topic;
use crate::waiting_changes::WaitingChanges;
use kraftlog_codecs::features::{Feature, METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{FeatureLevelRecord, MetadataRecord};
use std::fmt;
use std::sync::Arc;

const NO_MIGRATION: i8 = 0;
const POST_MIGRATION: i8 = 3;
/// 4.0-IV0, which no node with support for ZooKeeper can read.
const FIRST_OF_KAFKA_4: MetadataVersion = MetadataVersion(22);

#[derive(Clone, Default)]
pub(crate) struct Draft {
    /// Lacks what is still in the editor, and the waiting changes.
    pub(crate) state: State,
    editor: TopicEditor,
    waiting: WaitingChanges,
    /// An aborted transaction does not undo this: the unknown record may have ended it.
    pub(crate) incomplete: Option<Incomplete>,
    /// The value that the last record of a config has replaced. A journal would have to search it again.
    pub(crate) replaced_config: Option<Arc<ConfigValue>>,
}

/// A record that begins or ends a transaction.
#[derive(Clone, Copy)]
pub(crate) enum Marker {
    Begin,
    End,
    Abort,
}

/// What became of a record without a conflict.
pub(crate) enum Effect {
    Applied,
    ReplacedConfig(Option<Arc<ConfigValue>>),
    Marker(Marker),
    LeftOut(Missing),
}

impl Draft {
    /// Continues with another state.
    pub(crate) fn reset(&mut self, state: &State) {
        self.editor.discard();
        self.waiting.clear();
        self.state = state.clone();
    }

    /// The state after all records so far.
    pub(crate) fn freeze(&mut self) -> Arc<State> {
        self.flush();
        Arc::new(self.state.clone())
    }

    /// Puts all changes into the state.
    pub(crate) fn flush(&mut self) {
        assert!(self.waiting.is_empty(), "the waiting changes were applied");
        self.editor.flush(&mut self.state.topics);
    }

    /// As `flush`, but the caller puts the new topics into the state.
    pub(crate) fn take_new_topics(&mut self) -> NewTopics {
        assert!(self.waiting.is_empty(), "the waiting changes were applied");
        self.editor.close_page(&mut self.state.topics);
        std::mem::take(&mut self.editor.new)
    }

    /// The topics that are not in the state yet.
    pub(crate) fn new_topics(&mut self) -> &mut NewTopics {
        &mut self.editor.new
    }

    /// As [`add_topic`](Draft::add_topic), for a topic that the caller checks.
    pub(crate) fn push_topic(&mut self, new: NewTopic, partitions: usize) {
        self.editor.close_page(&mut self.state.topics);
        self.state.topics.partition_count += partitions;
        self.editor.new.push(new);
    }

    /// The same as the record of the topic at `offset`, and then those of its partitions.
    pub(crate) fn add_topic(
        &mut self,
        offset: i64,
        new: NewTopic,
        partitions: usize,
    ) -> Result<(), ReplayError> {
        match self.editor.check_new(&mut self.state.topics, &new) {
            Ok(()) => {
                self.push_topic(new, partitions);
                Ok(())
            }
            Err(conflict) => {
                self.conflict(offset, conflict)?;
                self.add_pages(offset, &new.topic)
            }
        }
    }

    /// The same as the records of the partitions that `part` has of its topic, from `offset` on.
    pub(crate) fn add_pages(&mut self, offset: i64, part: &Topic) -> Result<(), ReplayError> {
        let added = self.editor.add_pages(&mut self.state.topics, part);
        added.or_else(|conflict| self.conflict(offset, conflict))
    }

    /// Applies an encoded record. A marker is returned to the caller.
    ///
    /// If `may_wait`, a partition change may be left to [`apply_waiting`](Draft::apply_waiting). So the error can be that of an earlier record.
    pub(crate) fn apply(
        &mut self,
        offset: i64,
        value: &[u8],
        may_wait: bool,
    ) -> Result<Option<Marker>, ReplayError> {
        if may_wait && self.waiting.push(offset, value, self.incomplete.is_some()) {
            return Ok(None);
        }
        self.apply_waiting()?;
        // The record is only borrowed: to move it takes longer than to decode it.
        let decoded = MetadataRecord::decode(value);
        let record = &decoded.as_ref().map_err(|cause| ReplayError::new(offset, *cause))?.record;
        if let Some(missing) = Missing::of(record) {
            self.lacks(offset, missing);
        }

        match self.state.apply(&mut self.editor, record) {
            Ok(Effect::Applied) => {}
            Ok(Effect::ReplacedConfig(old)) => self.replaced_config = old,
            Ok(Effect::Marker(marker)) => return Ok(Some(marker)),
            Ok(Effect::LeftOut(missing)) => self.lacks(offset, missing),
            Err(conflict) => self.conflict(offset, conflict)?,
        }
        Ok(None)
    }

    /// Must come before the state is used.
    #[inline]
    pub(crate) fn apply_waiting(&mut self) -> Result<(), ReplayError> {
        if self.waiting.is_empty() {
            Ok(())
        } else {
            self.waiting.apply(&mut self.editor, &mut self.state.topics)
        }
    }

    /// A conflict is an error, unless it can be the result of an earlier record that is missing.
    #[cold]
    pub(crate) fn conflict(&self, offset: i64, conflict: Conflict) -> Result<(), ReplayError> {
        if self.incomplete.is_some() { Ok(()) } else { Err(ReplayError::new(offset, conflict)) }
    }

    pub(crate) fn lacks(&mut self, offset: i64, missing: Missing) {
        self.incomplete.get_or_insert(Incomplete { offset, missing });
    }
}

impl State {
    /// Changes of topics may stay in the editor. A record that conflicts must change nothing, and `undo.rs`
    /// must name each type that changes topics.
    #[inline]
    pub(crate) fn apply(
        &mut self,
        editor: &mut TopicEditor,
        record: &MetadataRecord<'_>,
    ) -> Result<Effect, Conflict> {
        use MetadataRecord as R;
        match record {
            R::BeginTransaction(_) => return Ok(Effect::Marker(Marker::Begin)),
            R::EndTransaction(_) => return Ok(Effect::Marker(Marker::End)),
            R::AbortTransaction(_) => return Ok(Effect::Marker(Marker::Abort)),
            R::NoOp(_) => {}
            R::ZkMigrationState(record) => self.set_migration(Some(record.zk_migration_state)),
            R::FeatureLevel(record) => self.set_feature(record),
            R::ClusterId(record) => self.set_cluster_id(record.cluster_id)?,
            R::RegisterBroker(record) => self.brokers.insert(record.broker_id, Broker::of(record)),
            R::UnregisterBroker(record) => self.brokers.set(record.broker_id, None),
            R::FenceBroker(record) => self.broker(record.id, record.epoch)?.fenced = true,
            R::UnfenceBroker(record) => self.broker(record.id, record.epoch)?.fenced = false,
            R::BrokerRegistrationChange(record) => {
                self.broker(record.broker_id, record.broker_epoch)?.change(record)?;
            }
            R::RegisterController(record) => {
                self.controllers.insert(record.controller_id, Controller::of(record))
            }
            R::UnregisterController(record) => self.controllers.set(record.controller_id, None),
            R::Topic(record) => editor.create(&mut self.topics, record.topic_id, record.name)?,
            R::RemoveTopic(record) => {
                let topic = editor.remove(&mut self.topics, record.topic_id)?;
                self.configs.remove(&ConfigResource::topic(topic.name()));
            }
            R::Partition(record) => editor.set(&mut self.topics, record)?,
            R::PartitionChange(record) => {
                editor.changes_of(&mut self.topics, record.topic_id).change(record)?
            }
            R::ClearElr(record) => editor.clear_elr(&mut self.topics, record.topic_name)?,
            R::Config(record) => {
                let resource = ConfigResource::of(record);
                let old = self.configs.set_inner(resource, record.name.into(), ConfigValue::of(record));
                return Ok(Effect::ReplacedConfig(old));
            }
            R::ClientQuota(record) => {
                self.quotas.set_inner(QuotaEntity::of(record), record.key.into(), Quota::of(record));
            }
            R::ProducerIds(record) => {
                self.next_producer_id = Some(record.next_producer_id).filter(|id| *id >= 0)
            }
            R::AccessControlEntry(record) => self.acls.insert(record.id, Acl::of(record, |text| text.into())),
            R::RemoveAccessControlEntry(record) => {
                self.acls.remove(&record.id).ok_or(Conflict::UnknownAcl(record.id))?;
            }
            R::UserScramCredential(record) => {
                self.scram_credentials.insert(ScramUser::of(record), ScramCredential::of(record));
            }
            R::RemoveUserScramCredential(record) => {
                let user = ScramUser { mechanism: record.mechanism, name: record.name.into() };
                self.scram_credentials.remove(&user);
            }
            R::DelegationToken(record) => {
                self.delegation_tokens.insert(record.token_id.into(), DelegationToken::of(record));
            }
            R::RemoveDelegationToken(record) => self.delegation_tokens.set(record.token_id.into(), None),
            // Also a type that the codecs know, but this list does not.
            _ => {
                let missing =
                    Missing::Record { api_key: record.api_key(), version: record.highest_version() };
                return Ok(Effect::LeftOut(missing));
            }
        }
        Ok(Effect::Applied)
    }

    fn set_feature(&mut self, record: &FeatureLevelRecord<'_>) {
        let level = record.feature_level;
        if record.name == METADATA_VERSION {
            self.metadata_version = Some(MetadataVersion(level));
            self.set_migration(self.zk_migration_state);
        } else if record.name != Feature::KRaftVersion.name() {
            // Only control records set kraft.version; Kafka ignores it here, too.
            self.features.set(record.name.into(), (level != 0).then_some(level));
        }
    }

    fn set_migration(&mut self, state: Option<i8>) {
        let is_of_kafka_4 = self.metadata_version >= Some(FIRST_OF_KAFKA_4);
        self.zk_migration_state =
            state.filter(|state| *state != NO_MIGRATION && !(*state == POST_MIGRATION && is_of_kafka_4));
    }

    fn set_cluster_id(&mut self, found: &str) -> Result<(), Conflict> {
        let expected = &**self.cluster_id.get_or_insert_with(|| found.into());
        if expected != found {
            return Err(Conflict::ClusterIdChanged { expected: expected.into(), found: found.into() });
        }
        Ok(())
    }

    fn broker(&mut self, id: i32, epoch: i64) -> Result<&mut Broker, Conflict> {
        let broker = self.brokers.get_mut(&id).ok_or(Conflict::UnknownBroker(id))?;
        if broker.epoch != epoch {
            return Err(Conflict::BrokerEpoch { id, expected: broker.epoch, found: epoch });
        }
        Ok(broker)
    }
}

impl fmt::Debug for Draft {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Draft").field("incomplete", &self.incomplete).finish_non_exhaustive()
    }
}
