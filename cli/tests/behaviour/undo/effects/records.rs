//! Tries every kind of record on a topic. It shares no code with `kraftlog_image::effects`.

use super::state::{BROKERS, Key, State};

/// Below, between, and above all limits of the states and of the files.
const AGES_MS: [i64; 5] = [1, 10_000, 600_000, 86_400_000, 1_000_000_000];
const NEWER_BYTES: [i64; 4] = [1, 500, 10_000, 10_000_000];

const FILE_POLICIES: [&str; 3] = ["delete", "compact", "compact,delete"];
const FILE_RETENTIONS_MS: [&str; 3] = ["-1", "1000", "604800000"];
const FILE_RETENTIONS_BYTES: [&str; 2] = ["-1", "100"];

/// The settings in the file of a broker, or those that apply to a replica.
#[derive(Debug, Clone, Copy)]
struct Settings<'a> {
    policy: &'a str,
    retention_ms: &'a str,
    retention_bytes: &'a str,
}

#[derive(Debug, Clone, Copy)]
struct Record {
    age_ms: i64,
    /// The size of the records after it.
    newer_bytes: i64,
    /// A later record has the same key.
    is_superseded: bool,
}

/// A record of `topic` that a broker deletes in `now`, and keeps in both other states. A state without the topic keeps none.
pub(super) fn find_new_loss(topic: &str, now: &State, both: [&State; 2]) -> Option<String> {
    if !both.iter().all(|state| state.contains_key(&Key::Topic(topic.to_owned()))) {
        return None;
    }

    for broker in BROKERS {
        for file in files() {
            let present = file.of_replica(now, topic, broker);
            let others = both.map(|state| file.of_replica(state, topic, broker));
            let is_lost = |record: &Record| {
                present.deletes(record) && !others.iter().any(|other| other.deletes(record))
            };

            if let Some(record) = records().iter().find(|record| is_lost(record)) {
                return Some(format!(
                    "broker {broker}, whose file has {file:?}, deletes {record:?} of {topic}"
                ));
            }
        }
    }
    None
}

impl<'a> Settings<'a> {
    /// The topic overrides the broker, the broker the cluster, and the cluster this file.
    fn of_replica(self, state: &'a State, topic: &str, broker: i32) -> Settings<'a> {
        let value = |name: &str, of_file: &'a str| {
            let of_brokers = format!("log.{name}");
            let keys = [
                Key::topic_config(topic, name),
                Key::broker_config(&broker.to_string(), &of_brokers),
                Key::broker_config("", &of_brokers),
            ];
            keys.iter().find_map(|key| state.get(key)).map_or(of_file, String::as_str)
        };

        Settings {
            policy: value("cleanup.policy", self.policy),
            retention_ms: value("retention.ms", self.retention_ms),
            retention_bytes: value("retention.bytes", self.retention_bytes),
        }
    }

    fn deletes(&self, record: &Record) -> bool {
        let exceeds = |value: i64, limit: &str| limit != "-1" && value > limit.parse::<i64>().unwrap();
        let is_expired =
            exceeds(record.age_ms, self.retention_ms) || exceeds(record.newer_bytes, self.retention_bytes);

        (self.policy.contains("delete") && is_expired)
            || (self.policy.contains("compact") && record.is_superseded)
    }
}

fn files<'a>() -> Vec<Settings<'a>> {
    let mut files = Vec::new();
    for policy in FILE_POLICIES {
        for retention_ms in FILE_RETENTIONS_MS {
            files.extend(FILE_RETENTIONS_BYTES.map(|retention_bytes| Settings {
                policy,
                retention_ms,
                retention_bytes,
            }));
        }
    }
    files
}

fn records() -> Vec<Record> {
    let mut records = Vec::new();
    for age_ms in AGES_MS {
        for newer_bytes in NEWER_BYTES {
            records.extend([false, true].map(|is_superseded| Record { age_ms, newer_bytes, is_superseded }));
        }
    }
    records
}
