//! What differs between two states, and what each setting is called.

use kraftlog_codecs::metadata::ConfigRecord;
use kraftlog_codecs::uuid::Uuid;
use std::collections::{BTreeMap, BTreeSet};

/// From an old state to a new one. The configs of a deleted topic are no changes of their own, unless another topic has its name now.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Changes {
    pub(super) new_topics: BTreeSet<String>,
    pub(super) deleted_topics: BTreeSet<String>,
    /// Of the topics that both states have. It includes new partitions.
    pub(super) changed_partitions: usize,
    settings: BTreeMap<String, How>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum How {
    Added,
    Changed,
    Removed,
}

impl Changes {
    /// Adds a setting, unless it has the same value in both states.
    pub(super) fn add_setting<V: PartialEq>(
        &mut self,
        name: impl FnOnce() -> String,
        old: Option<V>,
        new: Option<V>,
    ) {
        let how = match (old, new) {
            (None, Some(_)) => How::Added,
            (Some(_), None) => How::Removed,
            (old, new) if old != new => How::Changed,
            _ => return,
        };
        self.settings.insert(name(), how);
    }

    pub(super) fn forget_removals(&mut self) {
        self.deleted_topics.clear();
        self.settings.retain(|_, how| *how != How::Removed);
    }

    /// By name, and the removed ones last.
    pub(super) fn setting_lines(&self) -> Vec<String> {
        let (removed, others): (Vec<_>, Vec<_>) =
            self.settings.iter().partition(|(_, how)| **how == How::Removed);
        let line = |(name, how): (&String, &How)| match how {
            How::Added => format!("{name}: added"),
            How::Changed => format!("{name}: changed"),
            How::Removed => format!("{name}: removed"),
        };

        others.into_iter().chain(removed).map(line).collect()
    }
}

pub(super) fn config_name(resource_type: i8, resource: &str, name: &str) -> String {
    let kind = match resource_type {
        ConfigRecord::TOPIC => "topic",
        ConfigRecord::BROKER => "broker",
        ConfigRecord::CLIENT_METRICS => "client metrics",
        ConfigRecord::GROUP => "group",
        _ => "resource",
    };

    match resource {
        "" => format!("config {name} of all brokers"),
        _ => format!("config {name} of {kind} {resource}"),
    }
}

pub(super) fn user_name(name: &str, mechanism: i8) -> String {
    let mechanism = match mechanism {
        1 => "SCRAM-SHA-256",
        2 => "SCRAM-SHA-512",
        _ => "SCRAM",
    };
    format!("user {name} ({mechanism})")
}

pub(super) fn acl_name(id: Uuid, principal: &str, resource: &str) -> String {
    format!("ACL {id} of {principal} on {resource}")
}

/// `entity` has the type and the name of each part, in any order.
pub(super) fn quota_name<'a>(key: &str, entity: impl Iterator<Item = (&'a str, Option<&'a str>)>) -> String {
    let parts: BTreeMap<_, _> = entity.collect();

    let mut name = format!("quota {key} of");
    for (kind, part) in parts {
        name += &format!(" {kind} {}", part.unwrap_or("(default)"));
    }
    name
}

pub(super) fn feature_name(name: &str) -> String {
    format!("feature {name}")
}

pub(super) fn token_name(id: &str) -> String {
    format!("delegation token {id}")
}
