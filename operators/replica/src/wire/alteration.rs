//! What an administrator can ask a controller to change.

use kraftlog_core::image::{Acl, Change, ConfigResource, ConfigValue, Quota, QuotaEntity};
use std::ops::Range;
use std::sync::Arc;

/// One change of a cluster. No alteration deletes a topic.
#[derive(Debug, Clone, PartialEq)]
pub enum Alteration {
    /// Sets or removes a config.
    Config {
        /// Its owner.
        resource: ConfigResource,
        /// Its name.
        name: Arc<str>,
        /// From its present value to the one that is sent.
        change: Change<ConfigValue>,
    },
    /// Creates a topic.
    CreateTopic {
        /// Its name and its partitions.
        new: NewPartitions,
        /// Its configs.
        configs: Vec<(Arc<str>, ConfigValue)>,
    },
    /// Adds partitions to a topic.
    AddPartitions(NewPartitions),
    /// Sets or removes a quota.
    Quota {
        /// Its owner.
        entity: QuotaEntity,
        /// Its name.
        name: Arc<str>,
        /// From its present value to the one that is sent.
        change: Change<Quota>,
    },
    /// Creates an ACL.
    CreateAcl(Acl),
    /// Removes an ACL.
    DeleteAcl(Acl),
}

/// Partitions that a topic gets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewPartitions {
    /// The name of the topic.
    pub topic: String,
    /// Their numbers.
    pub ids: Range<i32>,
    /// The number of replicas of each.
    pub replicas: i16,
    /// The brokers of each. `None`: the controller places them.
    pub assignment: Option<Vec<Vec<i32>>>,
}

/// What a result in a response is about.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Key {
    Topic(String),
    Resource(ConfigResource),
    Entity(QuotaEntity),
    /// The place in the request.
    Index(usize),
}

/// Kafka's answer for one part of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Verdict {
    pub(crate) code: i16,
    pub(crate) message: Option<String>,
}

impl Alteration {
    /// Alterations with one key succeed or fail together.
    pub(crate) fn key(&self, index: usize) -> Key {
        match self {
            Alteration::Config { resource, .. } => Key::Resource(resource.clone()),
            Alteration::CreateTopic { new, .. } | Alteration::AddPartitions(new) => {
                Key::Topic(new.topic.clone())
            }
            Alteration::Quota { entity, .. } => Key::Entity(entity.clone()),
            Alteration::CreateAcl(_) | Alteration::DeleteAcl(_) => Key::Index(index),
        }
    }

    /// True for two configs of one resource, and two quotas of one entity.
    pub(crate) fn has_same_owner(&self, other: &Alteration) -> bool {
        match (self, other) {
            (Alteration::Config { resource: one, .. }, Alteration::Config { resource: other, .. }) => {
                one == other
            }
            (Alteration::Quota { entity: one, .. }, Alteration::Quota { entity: other, .. }) => one == other,
            _ => false,
        }
    }
}
