//! What the controller knows. A backup is a clone of it.

use super::log::Key;
use kraftlog_codecs::uuid::Uuid;
use std::collections::{BTreeMap, BTreeSet};

pub(super) const NO_LEADER: i32 = -1;
pub(super) const OFFSETS_TOPIC: &str = "__consumer_offsets";
pub(super) const OFFSETS_PARTITIONS: i32 = 2;

#[derive(Debug, Clone, Default)]
pub(super) struct Metadata {
    pub(super) brokers: BTreeSet<i32>,
    pub(super) topics: BTreeMap<&'static str, Topic>,
    pub(super) partitions: BTreeMap<Key, Partition>,
    pub(super) deleted: BTreeSet<Uuid>,
    pub(super) next_producer_id: i64,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Topic {
    pub(super) id: Uuid,
    pub(super) partitions: i32,
    pub(super) replicas: usize,
    pub(super) min_insync_replicas: usize,
    pub(super) is_compacted: bool,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Partition {
    pub(super) replicas: Vec<i32>,
    /// By broker, after it has created the replica.
    pub(super) directories: BTreeMap<i32, usize>,
    pub(super) isr: Vec<i32>,
    pub(super) leader: i32,
    pub(super) leader_epoch: i32,
    pub(super) partition_epoch: i32,
    pub(super) moving: Option<Move>,
    /// What the leader knows: where its epoch began, and from where each follower has fetched in it.
    pub(super) epoch_start: Option<i64>,
    pub(super) fetched: BTreeMap<i32, i64>,
}

/// A reassignment. Both brokers are replicas until it ends.
#[derive(Debug, Clone, Copy)]
pub(super) struct Move {
    pub(super) from: i32,
    pub(super) to: i32,
}

impl Partition {
    pub(super) fn elect(&mut self, leader: i32) {
        (self.leader, self.epoch_start) = (leader, None);
        self.leader_epoch += 1;
        self.partition_epoch += 1;
        self.fetched.clear();
    }

    /// The last member stays.
    pub(super) fn leave_isr(&mut self, broker: i32) {
        if self.isr.len() > 1 && self.isr.contains(&broker) {
            self.isr.retain(|other| *other != broker);
            self.partition_epoch += 1;
        }
    }

    /// The replicas after the reassignment.
    pub(super) fn target(&self) -> Vec<i32> {
        let stays = |broker: &i32| self.moving.is_none_or(|moving| moving.from != *broker);
        self.replicas.iter().copied().filter(stays).collect()
    }
}
