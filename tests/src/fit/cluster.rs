//! The controller and its brokers: topics, elections, and which directories a broker uses.

use super::broker::{Broker, DIRECTORIES, Stop};
use super::ledger::Ledger;
use super::log::{Entry, Key, Log};
use super::metadata::{Metadata, Move, NO_LEADER, OFFSETS_PARTITIONS, OFFSETS_TOPIC, Partition, Topic};
use fastrand::Rng;
use kraftlog_codecs::names::PartitionDirState::{self, Delete, Live, Stray};
use kraftlog_codecs::uuid::Uuid;
use std::collections::BTreeMap;

#[derive(Debug, Clone)]
pub(super) struct Cluster {
    pub(super) rng: Rng,
    pub(super) metadata: Metadata,
    pub(super) brokers: BTreeMap<i32, Broker>,
    pub(super) ledger: Ledger,
    /// The last number of a record, a topic, or a directory.
    pub(super) clock: u32,
    /// The id of a producer that has outlived a restore. It writes all later records.
    pub(super) old_producer: Option<i64>,
    /// True if it has written one.
    pub(super) has_old_producer_written: bool,
}

impl Cluster {
    pub(super) fn new(rng: Rng, brokers: i32) -> Cluster {
        Cluster {
            rng,
            metadata: Metadata { brokers: (1..=brokers).collect(), ..Metadata::default() },
            brokers: (1..=brokers).map(|id| (id, Broker::default())).collect(),
            ledger: Ledger::default(),
            clock: 0,
            old_producer: None,
            has_old_producer_written: false,
        }
    }

    pub(super) fn broker(&mut self, id: i32) -> &mut Broker {
        self.brokers.get_mut(&id).expect("a broker of the cluster")
    }

    pub(super) fn partition(&mut self, key: Key) -> &mut Partition {
        self.metadata.partitions.get_mut(&key).expect("a partition of the metadata")
    }

    pub(super) fn tick(&mut self) -> u32 {
        self.clock += 1;
        self.clock
    }

    /// The directories that were not lost, each with its broker.
    pub(super) fn logs(&self) -> impl Iterator<Item = (i32, &Log)> {
        let left = self.brokers.iter().filter(|(_, broker)| !broker.is_lost);
        left.flat_map(|(id, broker)| broker.logs.iter().map(|log| (*id, log)))
    }

    pub(super) fn create_topic(&mut self, name: &'static str) {
        if self.metadata.topics.contains_key(name) {
            return;
        }
        let (replicas, is_internal) = ([1, 2, 2, 3, 3, 3][self.rng.usize(..6)], name == OFFSETS_TOPIC);
        let topic = Topic {
            // The order of the ids must not tell which topic is newer.
            id: Uuid::from_halves(self.rng.u64(1..1 << 60), self.tick().into()),
            partitions: 0,
            replicas,
            min_insync_replicas: self.rng.usize(1..=replicas.min(2)),
            is_compacted: is_internal || self.rng.u8(..3) == 0,
        };
        self.metadata.topics.insert(name, topic);
        let count = if is_internal { OFFSETS_PARTITIONS } else { self.rng.i32(1..=2) };
        (0..count).for_each(|_| self.add_partition(name));
    }

    pub(super) fn add_partition(&mut self, name: &'static str) {
        let topic = self.metadata.topics.get_mut(name).expect("a topic of the metadata");
        let mut replicas = Vec::from_iter(self.brokers.keys().copied());
        self.rng.shuffle(&mut replicas);
        replicas.sort_by_key(|id| !self.brokers[id].is_up());
        replicas.truncate(topic.replicas);
        let leader = replicas[0];
        let isr = replicas.iter().copied().filter(|id| *id == leader || self.brokers[id].is_up()).collect();
        let key = Key { name, topic: topic.id, partition: topic.partitions };
        topic.partitions += 1;
        self.metadata.partitions.insert(key, Partition { replicas, isr, leader, ..Partition::default() });
        self.settle();
    }

    pub(super) fn delete_topic(&mut self, name: &str) {
        let Some(topic) = self.metadata.topics.remove(name) else { return };
        self.metadata.deleted.insert(topic.id);
        self.metadata.partitions.retain(|key, _| key.topic != topic.id);
        let keys = self.brokers.values().flat_map(|broker| &broker.logs).map(|log| log.key);
        keys.filter(|key| key.topic == topic.id).for_each(|key| self.ledger.remove_all(key));
        self.settle();
    }

    /// Begins a reassignment to this broker, or ends the one that runs.
    pub(super) fn reassign(&mut self, key: Key, to: i32) {
        let at = self.rng.usize(..);
        let partition = self.partition(key);
        match partition.moving {
            None if !partition.replicas.contains(&to) => {
                let at = at % partition.replicas.len();
                partition.moving = Some(Move { from: partition.replicas[at], to });
                partition.replicas.insert(at, to);
            }
            Some(Move { from, to }) if partition.isr.contains(&to) => {
                partition.leave_isr(from);
                partition.directories.remove(&from);
                (partition.replicas, partition.moving) = (partition.target(), None);
                partition.elect(if partition.leader == from { to } else { partition.leader });
            }
            _ => {}
        }
        self.settle();
    }

    pub(super) fn stop(&mut self, id: i32, how: Stop) {
        let broker = self.brokers.get_mut(&id).expect("a broker of the cluster");
        if broker.is_up() {
            broker.stop(how, &mut self.rng);
        }
    }

    pub(super) fn start(&mut self, id: i32) {
        let broker = self.broker(id);
        if !broker.is_up() && !broker.stays_down {
            broker.start();
            self.metadata.brokers.insert(id);
            self.set_aside(id, Stray);
        }
    }

    /// A restore without surveys: the epochs go back, and the brokers set aside what the backup does not have.
    pub(super) fn restore(&mut self, backup: &Metadata) {
        let running = Vec::from_iter(self.brokers.keys().copied().filter(|id| self.brokers[id].is_up()));
        running.iter().for_each(|id| self.stop(*id, Stop::Clean));
        // Its id is from before the first restore, so that the disks do not show that restore.
        self.old_producer = self.clock.is_multiple_of(2).then_some(0);
        self.metadata = backup.clone();
        self.metadata.next_producer_id += 1_000_000_000_000;
        let elects = self.rng.bool();
        for partition in self.metadata.partitions.values_mut() {
            partition.epoch_start = None;
            partition.fetched.clear();
            if elects {
                partition.elect(NO_LEADER);
            }
        }
        running.iter().for_each(|id| self.start(*id));
        self.settle();
    }

    /// The controller fences the brokers that are down and elects leaders. The others follow the metadata.
    pub(super) fn settle(&mut self) {
        for id in Vec::from_iter(self.brokers.keys().copied().filter(|id| self.brokers[id].is_up())) {
            self.set_aside(id, Delete);
        }
        for (key, partition) in &mut self.metadata.partitions {
            for id in partition.replicas.clone() {
                let broker = self.brokers.get_mut(&id).expect("a broker of the cluster");
                if !broker.is_up() {
                    partition.leave_isr(id);
                } else if broker.log(*key, Live).is_none() {
                    self.clock += 1;
                    let directory = *partition.directories.entry(id).or_insert(self.rng.usize(..DIRECTORIES));
                    broker.logs.push(Log::new(*key, directory, Live, self.clock));
                }
            }
            let can_lead = |id: &i32| partition.isr.contains(id) && self.brokers[id].is_up();
            let leader = [partition.leader].iter().chain(&partition.replicas).copied().find(can_lead);
            if leader.unwrap_or(NO_LEADER) != partition.leader {
                partition.elect(leader.unwrap_or(NO_LEADER));
            }
            let log = leader.and_then(|id| self.brokers.get_mut(&id)?.log_mut(*key, Live));
            if let Some(log) = log.filter(|_| partition.epoch_start.is_none()) {
                partition.epoch_start = Some(log.end);
                log.assign(Entry { epoch: partition.leader_epoch, offset: log.end });
            }
        }
    }

    fn set_aside(&mut self, id: i32, state: PartitionDirState) {
        let broker = self.brokers.get_mut(&id).expect("a broker of the cluster");
        for log in broker.logs.iter_mut().filter(|log| log.is_in_use()) {
            if !self.metadata.partitions.get(&log.key).is_some_and(|one| one.replicas.contains(&id)) {
                (log.state, log.synced) = (state, log.end);
            }
        }
    }
}
