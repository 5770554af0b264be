//! What the fit gets: a state, the surveys, and what the operator has decided.

use super::configs::EarlierSettings;
use crate::offline::Survey;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::Image;
use std::collections::{BTreeMap, BTreeSet};

/// Everything that [`fit`](super::fit) needs.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct FitInput<'a> {
    /// The state of the copy.
    pub image: &'a Image,
    /// One for each broker.
    pub surveys: &'a [Survey],
    /// The answers to earlier refusals.
    pub choices: FitChoices,
    /// The topics whose removal is in the log.
    pub deleted_topics: BTreeSet<Uuid>,
    /// Brokers that exist, although the image may not have them.
    pub other_brokers: BTreeSet<i32>,
    /// True if the operator goes back to this image on purpose. Then its topics return, also if they were deleted later.
    pub is_earlier_state: bool,
    /// By topic: the settings that an earlier fit of this image has suspended.
    pub earlier_settings: BTreeMap<String, EarlierSettings>,
    /// A random number, so that two fits of one copy use other epochs and producer ids.
    pub random: u64,
}

/// What only the operator can decide. Each [`Doubt`](super::Doubt) says which of these it needs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct FitChoices {
    /// Brokers whose disks are gone.
    pub lost_brokers: BTreeSet<i32>,
    /// Log directories that are gone, by their ids.
    pub lost_directories: BTreeSet<Uuid>,
    /// The names of deleted topics that return.
    pub undelete: BTreeSet<String>,
    /// Of several topics with one name, the one with one of these ids gets it.
    pub topics: BTreeSet<Uuid>,
    /// Where the replicas of a partition contradict each other, the first of these that is one of them leads.
    pub replicas: Vec<ReplicaChoice>,
    /// True if the ends of the replicas decide, although producers have written after an earlier restore. It has no effect if a survey
    /// has sums.
    pub accepts_uncompared: bool,
    /// True if a follower's records before the log start of its leader are not copied. That saves time and space on a broker that is behind.
    pub drops_expired: bool,
}

/// One replica, or all of a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReplicaChoice {
    /// The broker.
    pub broker: i32,
    /// The [name](super::ReplicaSide::name) of the directory.
    pub name: Option<String>,
}

impl ReplicaChoice {
    /// Without a name, it is the best replica that the broker has of each partition, unless that is known to be damaged.
    pub fn new(broker: i32, name: Option<String>) -> ReplicaChoice {
        ReplicaChoice { broker, name }
    }
}

impl<'a> FitInput<'a> {
    /// Without choices, and without anything else that is known.
    pub fn new(image: &'a Image, surveys: &'a [Survey]) -> FitInput<'a> {
        FitInput {
            image,
            surveys,
            choices: FitChoices::default(),
            deleted_topics: BTreeSet::new(),
            other_brokers: BTreeSet::new(),
            is_earlier_state: false,
            earlier_settings: BTreeMap::new(),
            random: 0,
        }
    }
}
