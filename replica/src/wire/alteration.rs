//! What an administrator can ask a controller to change.

use kraftlog::image::{Acl, Change, ConfigResource, ConfigValue, Quota, QuotaEntity};
use std::ops::Range;
use std::sync::Arc;

/// One change of a cluster. None deletes a topic.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum Alteration {
    /// Sets or removes the config with this name. `before` is its present value.
    Config(ConfigResource, Arc<str>, Change<ConfigValue>),
    /// Creates a topic with these configs.
    CreateTopic(NewPartitions, Vec<(Arc<str>, ConfigValue)>),
    /// Adds partitions to a topic.
    AddPartitions(NewPartitions),
    /// Sets or removes the quota with this name. `before` is its present value.
    Quota(QuotaEntity, Arc<str>, Change<Quota>),
    /// Creates an ACL.
    CreateAcl(Acl),
    /// Removes an ACL.
    DeleteAcl(Acl),
}

/// Partitions that a topic gets.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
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
            Alteration::Config(resource, ..) => Key::Resource(resource.clone()),
            Alteration::CreateTopic(new, _) | Alteration::AddPartitions(new) => Key::Topic(new.topic.clone()),
            Alteration::Quota(entity, ..) => Key::Entity(entity.clone()),
            Alteration::CreateAcl(_) | Alteration::DeleteAcl(_) => Key::Index(index),
        }
    }

    /// True for two configs of one resource, and two quotas of one entity.
    pub(crate) fn has_same_owner(&self, other: &Alteration) -> bool {
        match (self, other) {
            (Alteration::Config(one, ..), Alteration::Config(other, ..)) => one == other,
            (Alteration::Quota(one, ..), Alteration::Quota(other, ..)) => one == other,
            _ => false,
        }
    }
}
