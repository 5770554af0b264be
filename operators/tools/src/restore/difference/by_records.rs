//! The changes between two states without an image. It skips the records that it does not know, and finds no conflicts.

use super::changes::{Changes, acl_name, config_name, feature_name, quota_name, token_name, user_name};
use crate::restore::copy::LogCopy;
use kraftlog_codecs::features::Feature;
use kraftlog_codecs::metadata::{ConfigRecord, MetadataRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::Offset;
use kraftlog_io::{Disk, IoError};
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;

/// A hash of each value, by the name of its setting.
type Settings = HashMap<String, u64>;

/// The state of a cluster by names.
#[derive(Default)]
pub(super) struct State {
    topics: HashMap<Uuid, Topic>,
    /// By the name of the topic.
    topic_configs: HashMap<String, Settings>,
    /// The name of each ACL.
    acls: HashMap<Uuid, String>,
    other_settings: Settings,
}

struct Topic {
    name: String,
    /// The partition epoch of each partition. Every change increases it.
    epochs: HashMap<i32, i32>,
}

/// From the state of `newer` before `own_start`, or else from `older`, to the end of `newer`.
pub(super) async fn compare(
    disk: &dyn Disk,
    newer: &LogCopy,
    own_start: Option<Offset>,
    older: &LogCopy,
) -> Result<Changes, IoError> {
    let old = match own_start {
        Some(start) => State::read(disk, newer, start).await?,
        None => State::read(disk, older, older.end).await?,
    };
    let new = State::read(disk, newer, newer.end).await?;

    Ok(between(&old, &new))
}

pub(super) fn between(old: &State, new: &State) -> Changes {
    let mut changes = Changes::default();

    for (id, topic) in &new.topics {
        let Some(earlier) = old.topics.get(id) else {
            changes.new_topics.insert(topic.name.clone());
            continue;
        };
        let changed = topic.epochs.iter().filter(|(id, epoch)| earlier.epochs.get(id) != Some(epoch));
        changes.changed_partitions += changed.count();
    }
    let deleted = old.topics.iter().filter(|(id, _)| !new.topics.contains_key(id));
    changes.deleted_topics = deleted.map(|(_, topic)| topic.name.clone()).collect();

    let none = Settings::new();
    for name in old.topic_configs.keys().chain(new.topic_configs.keys()) {
        if !changes.deleted_topics.contains(name) || changes.new_topics.contains(name) {
            let [before, after] = [old, new].map(|state| state.topic_configs.get(name).unwrap_or(&none));
            add_settings(&mut changes, before, after);
        }
    }
    add_settings(&mut changes, &old.other_settings, &new.other_settings);

    for (id, name) in old.acls.iter().chain(&new.acls) {
        changes.add_setting(|| name.clone(), old.acls.get(id), new.acls.get(id));
    }
    changes
}

fn add_settings(changes: &mut Changes, old: &Settings, new: &Settings) {
    for name in old.keys().chain(new.keys()) {
        changes.add_setting(|| name.clone(), old.get(name), new.get(name));
    }
}

impl State {
    /// The result of the records before `end`.
    async fn read(disk: &dyn Disk, copy: &LogCopy, end: Offset) -> Result<State, IoError> {
        let mut transactions = Transactions::default();
        visit_before(disk, copy, end, |offset, record| transactions.add(offset, &record)).await?;

        let mut state = State::default();
        let add = |offset: Option<Offset>, record: MetadataRecord<'_>| {
            if !offset.is_some_and(|offset| transactions.has_no_effect(offset)) {
                state.add(record);
            }
        };
        visit_before(disk, copy, end, add).await?;
        Ok(state)
    }

    pub(super) fn add(&mut self, record: MetadataRecord<'_>) {
        match record {
            MetadataRecord::Topic(topic) => {
                self.topics
                    .insert(topic.topic_id, Topic { name: topic.name.to_owned(), epochs: HashMap::new() });
            }
            MetadataRecord::RemoveTopic(removal) => {
                if let Some(topic) = self.topics.remove(&removal.topic_id) {
                    self.topic_configs.remove(&topic.name);
                }
            }
            MetadataRecord::Partition(partition) => {
                if let Some(topic) = self.topics.get_mut(&partition.topic_id) {
                    topic.epochs.insert(partition.partition_id, partition.partition_epoch);
                }
            }
            MetadataRecord::PartitionChange(change) => {
                if let Some(topic) = self.topics.get_mut(&change.topic_id) {
                    let epoch = topic.epochs.entry(change.partition_id).or_default();
                    *epoch = epoch.wrapping_add(1);
                }
            }
            MetadataRecord::Config(config) => {
                let settings = match config.resource_type {
                    ConfigRecord::TOPIC => {
                        self.topic_configs.entry(config.resource_name.to_owned()).or_default()
                    }
                    _ => &mut self.other_settings,
                };
                set(
                    settings,
                    config_name(config.resource_type, config.resource_name, config.name),
                    config.value,
                );
            }
            MetadataRecord::AccessControlEntry(acl) => {
                self.acls.insert(acl.id, acl_name(acl.id, acl.principal, acl.resource_name));
            }
            MetadataRecord::RemoveAccessControlEntry(acl) => {
                self.acls.remove(&acl.id);
            }
            other => add_other_setting(&mut self.other_settings, other),
        }
    }
}

fn add_other_setting(settings: &mut Settings, record: MetadataRecord<'_>) {
    match record {
        MetadataRecord::UserScramCredential(user) => {
            let credential = (user.salt, user.stored_key, user.server_key, user.iterations);
            set(settings, user_name(user.name, user.mechanism), Some(credential));
        }
        MetadataRecord::RemoveUserScramCredential(user) => {
            settings.remove(&user_name(user.name, user.mechanism));
        }
        MetadataRecord::ClientQuota(quota) => {
            let entity = quota.entity.iter().map(|part| (part.entity_type, part.entity_name));
            set(settings, quota_name(quota.key, entity), (!quota.remove).then(|| quota.value.to_bits()));
        }
        // Only control records set kraft.version.
        MetadataRecord::FeatureLevel(feature) if feature.name != Feature::KRaftVersion.name() => {
            set(
                settings,
                feature_name(feature.name),
                Some(feature.feature_level).filter(|level| *level != 0),
            );
        }
        MetadataRecord::DelegationToken(token) => {
            let renewers: Vec<&str> = token.renewers.iter().collect();
            let times = [token.issue_timestamp, token.max_timestamp, token.expiration_timestamp];
            set(settings, token_name(token.token_id), Some((token.owner, token.requester, renewers, times)));
        }
        MetadataRecord::RemoveDelegationToken(token) => {
            settings.remove(&token_name(token.token_id));
        }
        _ => {}
    }
}

/// Sets or removes a setting.
fn set(settings: &mut Settings, name: String, value: Option<impl Hash>) {
    let Some(value) = value else {
        settings.remove(&name);
        return;
    };

    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    settings.insert(name, hasher.finish());
}

/// The records of the snapshot have no offset.
async fn visit_before(
    disk: &dyn Disk,
    copy: &LogCopy,
    end: Offset,
    mut visit: impl FnMut(Option<Offset>, MetadataRecord<'_>),
) -> Result<(), IoError> {
    let read = copy.chain.records(disk, |place, record| {
        let offset = place.map(|(offset, _)| offset);
        if offset.is_none_or(|offset| offset < end) {
            visit(offset, record);
        }
    });
    read.await
}

/// The transactions whose records have no effect.
#[derive(Default)]
pub(super) struct Transactions {
    aborted: Vec<Range<Offset>>,
    open: Option<Offset>,
}

impl Transactions {
    pub(super) fn add(&mut self, offset: Option<Offset>, record: &MetadataRecord<'_>) {
        let Some(offset) = offset else { return };

        match record {
            MetadataRecord::BeginTransaction(_) => self.open = Some(offset),
            MetadataRecord::EndTransaction(_) => self.open = None,
            MetadataRecord::AbortTransaction(_) => {
                self.aborted.extend(self.open.take().map(|begin| begin..offset))
            }
            _ => {}
        }
    }

    pub(super) fn has_no_effect(&self, offset: Offset) -> bool {
        let next = self.aborted.partition_point(|aborted| aborted.end <= offset);
        let is_aborted = self.aborted.get(next).is_some_and(|aborted| aborted.contains(&offset));

        is_aborted || self.open.is_some_and(|begin| begin <= offset)
    }
}
