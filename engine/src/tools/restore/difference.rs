//! What an older copy lacks, compared with a newer one.
//!
//! Both are reduced to names and versions: never to values, which may be secret.

use super::copy::LogCopy;
use super::error::CopyError;
use super::missing::Missing;
use crate::offline::Relation;
use crate::values::ids::Offset;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::Disk;
use std::collections::hash_map::DefaultHasher;
use std::collections::{BTreeMap, HashMap};
use std::hash::{Hash, Hasher};

/// Compares two copies.
pub(super) async fn difference(
    disk: &dyn Disk,
    newer: &LogCopy,
    older: &LogCopy,
    relation: Relation,
) -> Result<Missing, CopyError> {
    // A log that was restored from an older copy has nothing of its own but what came after the restore.
    let restore = newer.last_restore().filter(|restore| {
        matches!(relation, Relation::Restored(_))
            && restore.epoch > older.last_epoch
            && newer.chain.start() <= restore.copy_end
    });
    let new = State::of(disk, newer, newer.end).await?;
    let old = match restore {
        Some(restore) => State::of(disk, newer, restore.copy_end).await?,
        None => State::of(disk, older, older.end).await?,
    };
    let only_in = |one: &State, other: &State| {
        let gone = one.topics.iter().filter(|(id, _)| !other.topics.contains_key(*id));
        let mut names: Vec<String> = gone.map(|(_, name)| name.clone()).collect();
        names.sort();
        names
    };
    let changed = |(key, version): &(&(Uuid, i32), &i32)| {
        old.topics.contains_key(&key.0) && old.partitions.get(key) != Some(version)
    };
    // What another history lacks was not removed there.
    let is_other_history = !relation.may_be_one_history();
    let mut settings: Vec<String> = Vec::new();
    for (name, value) in &new.settings {
        match old.settings.get(name) {
            None => settings.push(format!("{name}: added")),
            Some(before) if before != value => settings.push(format!("{name}: changed")),
            Some(_) => {}
        }
    }
    let removed = old.settings.keys().filter(|name| !is_other_history && !new.settings.contains_key(*name));
    settings.extend(removed.map(|name| format!("{name}: removed")));
    Ok(Missing {
        newer: newer.path.clone(),
        from: match relation {
            Relation::Restored(at) | Relation::DifferentHistories(at) => at,
            _ => newer.report.history.common_end(&older.report.history).min(older.end),
        },
        is_other_history,
        to: newer.end,
        epoch: newer.last_epoch,
        topics: only_in(&new, &old),
        deleted_topics: if is_other_history { Vec::new() } else { only_in(&old, &new) },
        changed_partitions: new.partitions.iter().filter(changed).count(),
        settings,
    })
}

/// The state of a cluster by names.
#[derive(Default)]
struct State {
    topics: HashMap<Uuid, String>,
    /// The partition epoch, which every change increases.
    partitions: HashMap<(Uuid, i32), i32>,
    /// A hash of each value.
    settings: BTreeMap<String, u64>,
}

impl State {
    async fn of(disk: &dyn Disk, copy: &LogCopy, end: Offset) -> Result<State, CopyError> {
        let mut state = State::default();
        copy.chain
            .records(disk, |place, record| {
                if place.is_none_or(|(offset, _)| offset < end) {
                    state.add(record);
                }
            })
            .await?;
        Ok(state)
    }

    fn add(&mut self, record: MetadataRecord<'_>) {
        match record {
            MetadataRecord::Topic(topic) => {
                self.topics.insert(topic.topic_id, topic.name.to_owned());
            }
            MetadataRecord::RemoveTopic(topic) => {
                self.topics.remove(&topic.topic_id);
                self.partitions.retain(|(id, _), _| *id != topic.topic_id);
            }
            MetadataRecord::Partition(partition) => {
                self.partitions
                    .insert((partition.topic_id, partition.partition_id), partition.partition_epoch);
            }
            MetadataRecord::PartitionChange(change) => {
                *self.partitions.entry((change.topic_id, change.partition_id)).or_default() += 1;
            }
            other => self.add_setting(other),
        }
    }

    fn add_setting(&mut self, record: MetadataRecord<'_>) {
        match record {
            MetadataRecord::Config(config) => {
                let kind = match config.resource_type {
                    2 => "topic",
                    4 => "broker",
                    16 => "client metrics",
                    32 => "group",
                    _ => "resource",
                };
                let name = match config.resource_name {
                    "" => format!("config {} of all brokers", config.name),
                    resource => format!("config {} of {kind} {resource}", config.name),
                };
                self.set(name, config.value);
            }
            MetadataRecord::UserScramCredential(user) => {
                let name = scram_user(user.name, user.mechanism);
                self.set(name, Some((user.salt, user.stored_key, user.server_key, user.iterations)));
            }
            MetadataRecord::RemoveUserScramCredential(user) => {
                self.set(scram_user(user.name, user.mechanism), None::<()>);
            }
            MetadataRecord::AccessControlEntry(acl) => {
                let name = format!("ACL {} of {} on {}", acl.id, acl.principal, acl.resource_name);
                self.set(name, Some(()));
            }
            MetadataRecord::RemoveAccessControlEntry(acl) => {
                let id = format!("ACL {} ", acl.id);
                self.settings.retain(|name, _| !name.starts_with(&id));
            }
            MetadataRecord::ClientQuota(quota) => {
                let mut name = format!("quota {} of", quota.key);
                for entity in quota.entity.iter() {
                    name += &format!(" {} {}", entity.entity_type, entity.entity_name.unwrap_or("(default)"));
                }
                self.set(name, (!quota.remove).then(|| quota.value.to_bits()));
            }
            MetadataRecord::FeatureLevel(feature) => {
                self.set(format!("feature {}", feature.name), Some(feature.feature_level));
            }
            MetadataRecord::DelegationToken(token) => {
                self.set(format!("delegation token {}", token.token_id), Some(token.expiration_timestamp));
            }
            MetadataRecord::RemoveDelegationToken(token) => {
                self.set(format!("delegation token {}", token.token_id), None::<()>);
            }
            _ => {}
        }
    }

    /// Sets or removes a setting.
    fn set(&mut self, name: String, value: Option<impl Hash>) {
        match value {
            Some(value) => {
                let mut hasher = DefaultHasher::new();
                value.hash(&mut hasher);
                self.settings.insert(name, hasher.finish());
            }
            None => {
                self.settings.remove(&name);
            }
        }
    }
}

fn scram_user(name: &str, mechanism: i8) -> String {
    let mechanism = match mechanism {
        1 => "SCRAM-SHA-256",
        2 => "SCRAM-SHA-512",
        _ => "SCRAM",
    };
    format!("user {name} ({mechanism})")
}
