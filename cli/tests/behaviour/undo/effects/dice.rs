//! Random states, changes, and command lines, over a universe so small that they often meet.

use super::state::{self, Key, PRESENT, State, TopicAcl};
use fastrand::Rng;
use std::ops::Range;

pub(super) const TOPICS: [&str; 3] = ["pay", "payments", "bill"];
/// The configs of topics and their values. Those of brokers have `log.` before their names.
const CONFIGS: [(&str, &[&str]); 3] = [
    ("retention.ms", &["-1", "60000", "3600000"]),
    ("retention.bytes", &["-1", "1000", "1000000"]),
    ("cleanup.policy", &["delete", "compact", "compact,delete"]),
];
/// The names in ACLs, and whether they are prefixes.
const PATTERNS: [(&str, bool); 7] = [
    ("pay", false),
    ("payments", false),
    ("bill", false),
    ("*", false),
    ("p", true),
    ("pay", true),
    ("payments", true),
];

pub(super) struct Dice(pub(super) Rng);

impl Dice {
    /// Adds the topics, and some configs and ACLs.
    pub(super) fn fill(&mut self, state: &mut State) {
        for topic in TOPICS {
            state.insert(Key::Topic(topic.to_owned()), self.0.u8(1..=2).to_string());
        }
        for _ in 0..self.0.u8(2..8) {
            self.set_config(state);
        }
        for _ in 0..self.0.u8(2..5) {
            self.add_acl(state);
        }

        // A denial matters only beside a permission.
        if self.0.bool() {
            state.insert(Key::Acl(everybody_on_prefix("p")), PRESENT.to_owned());
        }
    }

    /// Makes several changes. They are often of one kind, so that they depend on each other.
    pub(super) fn change(&mut self, state: &mut State, count: Range<u8>) {
        let acl_percent = self.any(&[0, 50, 100]);

        for _ in 0..self.0.u8(count) {
            if self.0.u8(..100) < acl_percent {
                self.change_acl(state);
            } else {
                self.change_topic(state);
            }
        }
    }

    /// The selection and the options of a revert.
    pub(super) fn arguments(&mut self) -> String {
        let selections = [
            "--all",
            "--all",
            "--topic payments",
            "--topic payments",
            "--topic pay",
            "--principal guest",
            "--topic payments",
            "--topic pay",
            "--topic pay --topic bill",
            "--topic pay*",
            "--principal alice",
            "--kind acl",
            "--kind config",
        ];
        let mut words = vec![self.any(&selections).to_owned()];

        for (name, _) in CONFIGS {
            if self.0.u8(..3) == 0 {
                words.push(format!("--broker-config log.{name}"));
            }
        }
        for option in ["--remove-configs", "--remove-acls", "--allow-record-loss"] {
            if self.0.u8(..4) > 0 {
                words.push(option.to_owned());
            }
        }
        words.join(" ")
    }

    fn change_acl(&mut self, state: &mut State) {
        match self.0.u8(..6) {
            0 => self.add_acl(state),
            1 => drop(self.take(state, is_acl)),
            _ => self.replace_acl(state),
        }
    }

    fn change_topic(&mut self, state: &mut State) {
        match self.0.u8(..8) {
            0..2 => self.set_config(state),
            2 => drop(self.take(state, is_config)),
            3..7 => self.override_default(state),
            _ => self.delete_or_create_topic(state),
        }
    }

    fn set_config(&mut self, state: &mut State) {
        let (name, values) = self.any(&CONFIGS);
        let topic = self.any(&TOPICS);

        let key = if self.0.bool() && state.contains_key(&Key::Topic(topic.to_owned())) {
            Key::topic_config(topic, name)
        } else {
            Key::broker_config(self.any(&["", "", "11", "12"]), &format!("log.{name}"))
        };
        state.insert(key, self.any(values).to_owned());
    }

    /// Changes a default of the cluster, and lets a topic or a broker keep the old value.
    fn override_default(&mut self, state: &mut State) {
        let (name, values) = self.any(&CONFIGS);
        let of_brokers = format!("log.{name}");
        let old = state.insert(Key::broker_config("", &of_brokers), self.any(values).to_owned());

        let topic = self.any(&TOPICS);
        let key = if self.0.u8(..4) > 0 && state.contains_key(&Key::Topic(topic.to_owned())) {
            Key::topic_config(topic, name)
        } else {
            Key::broker_config("11", &of_brokers)
        };
        state.insert(key, old.unwrap_or_else(|| self.any(values).to_owned()));
    }

    fn add_acl(&mut self, state: &mut State) {
        state.insert(Key::Acl(self.acl()), PRESENT.to_owned());
    }

    /// The new ACL differs from the old one in one respect, so the two often overlap.
    fn replace_acl(&mut self, state: &mut State) {
        let Some(Key::Acl(old)) = self.take(state, is_acl) else { return };
        let other = self.acl();

        let new = match self.0.u8(..10) {
            0 | 1 => TopicAcl { principal: other.principal, ..old },
            2 => TopicAcl { host: other.host, ..old },
            3 => TopicAcl { operation: other.operation, ..old },
            4..8 => {
                TopicAcl { name: self.any(&["pay", "payments"]).to_owned(), is_prefix: !old.is_prefix, ..old }
            }
            _ => TopicAcl { name: other.name, is_prefix: other.is_prefix, ..old },
        };
        state.insert(Key::Acl(new), PRESENT.to_owned());
    }

    /// A client that uses a missing topic creates it with one partition.
    fn delete_or_create_topic(&mut self, state: &mut State) {
        let missing = TOPICS.into_iter().find(|topic| !state.contains_key(&Key::Topic((*topic).to_owned())));

        match missing {
            Some(topic) => drop(state.insert(Key::Topic(topic.to_owned()), "1".to_owned())),
            None => state::remove_topic(state, self.any(&TOPICS)),
        }
    }

    fn acl(&mut self) -> TopicAcl {
        let (name, is_prefix) = self.any(&PATTERNS);
        TopicAcl {
            name: name.to_owned(),
            is_prefix,
            principal: self.any(&["User:alice", "User:guest", "User:*"]).to_owned(),
            host: self.any(&["*", "*", "10.0.0.1", "10.0.0.0/24"]).to_owned(),
            operation: self.any(&["ALL", "ALL", "READ", "WRITE", "DESCRIBE"]).to_owned(),
            permission: self.any(&["ALLOW", "DENY"]).to_owned(),
        }
    }

    /// Removes one key of a kind.
    fn take(&mut self, state: &mut State, is_of_kind: fn(&Key) -> bool) -> Option<Key> {
        let keys = Vec::from_iter(state.keys().filter(|key| is_of_kind(key)).cloned());
        let key = self.0.choice(keys)?;

        state.remove(&key);
        Some(key)
    }

    fn any<T: Copy>(&mut self, values: &[T]) -> T {
        values[self.0.usize(..values.len())]
    }
}

fn everybody_on_prefix(prefix: &str) -> TopicAcl {
    TopicAcl {
        name: prefix.to_owned(),
        is_prefix: true,
        principal: "User:*".to_owned(),
        host: "*".to_owned(),
        operation: "ALL".to_owned(),
        permission: "ALLOW".to_owned(),
    }
}

fn is_acl(key: &Key) -> bool {
    matches!(key, Key::Acl(_))
}

/// The format of the cluster sets a config of its own, which stays.
fn is_config(key: &Key) -> bool {
    match key {
        Key::BrokerConfig { name, .. } => name.starts_with("log."),
        _ => matches!(key, Key::TopicConfig { .. }),
    }
}
