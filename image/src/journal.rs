//! Replays a log, and tells what each record changes.
//!
//! The meaning of a record is that of the replayer. For rare records, the journal compares the image before with the image after. For
//! frequent ones, it looks only at the entry that the record names, because an image for each of them would take ten times as long.

use crate::difference::Difference;
use crate::error::ReplayError;
use crate::event::{Event, Leadership, of_topic};
use crate::image::{Image, Provenance, State};
use crate::map::Change;
use crate::replay::Replayer;
use crate::security::Acl;
use crate::settings::{ConfigResource, ConfigValue, Quota, QuotaEntity, TOPIC};
use crate::topics::Topic;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::{ConfigRecord, MetadataRecord, PartitionChangeRecord};
use kraftlog_codecs::uuid::Uuid;

/// 3.6-IV0. Before it, a record names the same leader again when the in-sync replicas shrink.
const NAMES_ONLY_NEW_LEADERS: MetadataVersion = MetadataVersion(12);

/// Applies the log to an image, and tells its events. Its memory is that of the image.
///
/// The events of a transaction are its net result, and are told at its end. After an error, begin a new journal.
#[derive(Debug, Clone)]
pub struct Journal {
    replayer: Replayer,
    compares_partitions: bool,
    /// The names of new topics may not be in the state yet.
    has_skipped: bool,
}

/// The records that create or change one topic. They follow each other in one batch.
struct TopicRecords {
    offset: i64,
    id: Uuid,
    before: Option<Topic>,
    /// The name of a new topic, until its first partition: its configs come before that.
    takes_configs_of: Option<String>,
    takes_partitions: bool,
}

impl Journal {
    /// Continues after an image.
    pub fn new(image: Image) -> Journal {
        Journal { replayer: Replayer::new(image), compares_partitions: false, has_skipped: false }
    }

    /// From now on, each change of a leader or of in-sync replicas has the partition before and after it. This is slower.
    pub fn compare_partitions(&mut self) {
        self.compares_partitions = true;
    }

    /// The offset after the last record that was applied.
    pub fn next_offset(&self) -> i64 {
        self.replayer.next_offset()
    }

    /// The offset at which the open transaction began.
    pub fn open_transaction(&self) -> Option<i64> {
        self.replayer.open_transaction()
    }

    /// The newest image. It ends before the open transaction, if there is one.
    ///
    /// # Errors
    /// As [`tell`](Journal::tell).
    pub fn image(&mut self) -> Result<&Image, ReplayError> {
        self.replayer.publish_staged().map(|()| self.replayer.image())
    }

    /// Applies a batch without its events, which is faster.
    ///
    /// # Errors
    /// As [`tell`](Journal::tell).
    pub fn skip(&mut self, batch: &Batch<'_>) -> Result<(), ReplayError> {
        self.has_skipped = true;
        self.replayer.stage_batch(batch)
    }

    /// Applies a batch, and visits each event with the offset of its first record. Records below [`next_offset`](Journal::next_offset) are
    /// ignored. The checksum is not checked.
    ///
    /// # Errors
    /// A record of this batch or of an earlier one cannot be applied. Its event may have been visited.
    pub fn tell(
        &mut self,
        batch: &Batch<'_>,
        mut visit: impl FnMut(i64, Event<'_>),
    ) -> Result<(), ReplayError> {
        let (header, first) = (batch.header(), self.next_offset());
        if std::mem::take(&mut self.has_skipped) {
            self.replayer.settled_state()?;
        }
        let records = batch.records().map_err(|cause| ReplayError::new(header.base_offset, cause))?;
        if header.is_control() {
            for record in records.map_while(Result::ok).filter(|record| record.offset >= first) {
                match ControlRecord::decode(record.key.unwrap_or_default(), record.payload()) {
                    Ok(ControlRecord::LeaderChange(change)) => visit(
                        record.offset,
                        Event::Election { leader_id: change.leader_id, epoch: header.leader_epoch },
                    ),
                    Ok(ControlRecord::Voters(set)) => visit(
                        record.offset,
                        Event::Voters(&Vec::from_iter(set.voters.iter().map(|voter| voter.id))),
                    ),
                    _ => {}
                }
            }
            return self.skip(batch);
        }
        let mut topic = None;
        for (offset, record) in (header.base_offset..).zip(records) {
            let value = record.map_err(|cause| ReplayError::new(offset, cause))?.payload();
            if offset >= first {
                let after = Provenance {
                    end_offset: offset + 1,
                    epoch: header.leader_epoch,
                    timestamp_ms: header.max_timestamp,
                    is_batch_end: offset == header.last_offset(),
                };
                self.record(value, after, &mut topic, &mut visit)?;
            }
        }
        self.end_topic(&mut topic, &mut visit)
    }

    #[inline]
    fn record(
        &mut self,
        value: &[u8],
        after: Provenance,
        topic: &mut Option<TopicRecords>,
        visit: &mut impl FnMut(i64, Event<'_>),
    ) -> Result<(), ReplayError> {
        use MetadataRecord as R;
        let (offset, transaction) = (after.end_offset - 1, self.open_transaction());
        if let (None, None, Some(change)) =
            (transaction, &topic, PartitionChangeRecord::decode_isr_and_leader(value))
            && self.trusts_leaders()
        {
            visit(offset, Event::Leadership(Leadership::of(&change, &self.replayer.draft_state().topics)));
            return self.replayer.stage_record(value, after);
        }
        let decoded = MetadataRecord::decode(value);
        let record = &decoded.as_ref().map_err(|cause| ReplayError::new(offset, *cause))?.record;
        let is_hidden = transaction.is_some() && !matches!(record, R::EndTransaction(_) | R::Unknown(_));
        if is_hidden || topic.as_mut().is_some_and(|topic| topic.take(record)) {
            return self.replayer.stage_record(value, after);
        }
        self.end_topic(topic, visit)?;
        match record {
            R::NoOp(_) => {}
            R::Unknown(unknown) => visit(offset, Event::UnknownRecord(unknown.api_key)),
            R::PartitionChange(change) if self.trusts_leaders() && !moves_replicas(change) => {
                visit(offset, Event::Leadership(Leadership::of(change, &self.replayer.draft_state().topics)))
            }
            R::PartitionChange(change) => *topic = Some(self.begin_topic(offset, change.topic_id, false)?),
            R::Partition(partition) => *topic = Some(self.begin_topic(offset, partition.topic_id, true)?),
            R::Topic(new) => {
                let (id, takes_configs_of) = (new.topic_id, Some(new.name.to_owned()));
                *topic =
                    Some(TopicRecords { offset, id, before: None, takes_configs_of, takes_partitions: true })
            }
            R::RemoveTopic(removal) => {
                let state = self.replayer.settled_state()?;
                let deleted = state.topics.by_id(removal.topic_id);
                deleted.inspect(|topic| {
                    visit(offset, Event::TopicDeleted { topic, configs: state.configs_of(topic) })
                });
            }
            R::Config(config) => return self.config(config, value, after, visit),
            R::ClientQuota(_) | R::AccessControlEntry(_) | R::RemoveAccessControlEntry(_) => {
                of_entry(record, self.replayer.draft_state(), |difference| {
                    visit(offset, Event::Difference(difference))
                })
            }
            _ => {
                let before = self.image()?.clone();
                self.replayer.stage_record(value, after)?;
                before.events(self.image()?, |event| visit(transaction.unwrap_or(offset), event));
                return Ok(());
            }
        }
        self.replayer.stage_record(value, after)
    }

    fn config(
        &mut self,
        record: &ConfigRecord<'_>,
        value: &[u8],
        after: Provenance,
        visit: &mut impl FnMut(i64, Event<'_>),
    ) -> Result<(), ReplayError> {
        self.replayer.stage_record(value, after)?;

        let resource = ConfigResource::of(record);
        let new = ConfigValue::of(record);
        if let Some(change) =
            (Change { before: self.replayer.replaced_config(), after: new.as_ref() }).if_different()
        {
            visit(
                after.end_offset - 1,
                Event::Difference(Difference::Config(&resource, record.name, change)),
            );
        }
        Ok(())
    }

    /// True if a record alone says whether the leader changes. During a migration, it names the same leader again, too.
    #[inline]
    fn trusts_leaders(&self) -> bool {
        let state = self.replayer.draft_state();
        !self.compares_partitions
            && state.metadata_version >= Some(NAMES_ONLY_NEW_LEADERS)
            && !matches!(state.zk_migration_state, Some(1 | 2))
    }

    fn begin_topic(
        &mut self,
        offset: i64,
        id: Uuid,
        takes_partitions: bool,
    ) -> Result<TopicRecords, ReplayError> {
        let before = self.replayer.settled_state()?.topics.by_id(id).cloned();
        Ok(TopicRecords { offset, id, before, takes_configs_of: None, takes_partitions })
    }

    #[inline]
    fn end_topic(
        &mut self,
        topic: &mut Option<TopicRecords>,
        visit: &mut impl FnMut(i64, Event<'_>),
    ) -> Result<(), ReplayError> {
        if let Some(TopicRecords { offset, id, before, .. }) = topic.take() {
            let state = self.replayer.settled_state()?;
            state
                .topics
                .by_id(id)
                .inspect(|now| of_topic(before.as_ref(), now, state, &mut |event| visit(offset, event)));
        }
        Ok(())
    }
}

impl TopicRecords {
    /// True if the record is one of them.
    fn take(&mut self, record: &MetadataRecord<'_>) -> bool {
        let is_new = |name| self.takes_configs_of.as_deref() == Some(name);
        match record {
            MetadataRecord::Config(config) => config.resource_type == TOPIC && is_new(config.resource_name),
            MetadataRecord::ClearElr(clear) => is_new(clear.topic_name),
            MetadataRecord::Partition(partition)
                if self.takes_partitions && partition.topic_id == self.id =>
            {
                self.takes_configs_of = None;
                true
            }
            _ => false,
        }
    }
}

fn moves_replicas(change: &PartitionChangeRecord<'_>) -> bool {
    change.replicas.is_some() || change.adding_replicas.is_some() || change.removing_replicas.is_some()
}

/// Visits what the record of a quota or an ACL will change in `state`.
fn of_entry(record: &MetadataRecord<'_>, state: &State, visit: impl FnOnce(Difference<'_>)) {
    match record {
        MetadataRecord::ClientQuota(record) => {
            let entity = QuotaEntity::of(record);
            let before = state.quotas.get(&entity).and_then(|quotas| quotas.get(record.key)).copied();
            let change = Change { before, after: Quota::of(record) }.if_different();
            change.map(|change| Difference::Quota(&entity, record.key, change)).map(visit)
        }
        MetadataRecord::AccessControlEntry(record) => {
            let acl = Acl::of(record, |text| text.into());
            let change = Change { before: state.acls.get(&record.id), after: Some(&acl) }.if_different();
            change.map(|change| Difference::Acl(record.id, change)).map(visit)
        }
        MetadataRecord::RemoveAccessControlEntry(record) => {
            let change = Change { before: state.acls.get(&record.id), after: None }.if_different();
            change.map(|change| Difference::Acl(record.id, change)).map(visit)
        }
        _ => None,
    };
}
