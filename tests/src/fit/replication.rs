//! What happens to the records of a partition while the brokers run.

use super::broker::{DIRECTORIES, Stop};
use super::cluster::Cluster;
use super::ledger::Ledger;
use super::log::{Key, Log, Record};
use kraftlog_codecs::names::PartitionDirState::{Delete, Future, Live};

impl Cluster {
    /// With `acks=all`.
    pub(super) fn produce(&mut self, key: Key) {
        if !self.has_enough_in_sync(key) {
            return;
        }
        self.metadata.next_producer_id += 1;
        let (id, producer) = (self.tick(), self.old_producer.unwrap_or(self.metadata.next_producer_id - 1));
        let (leader, epoch) = (self.partition(key).leader, self.partition(key).leader_epoch);
        if let Some(log) = self.running(key, leader) {
            log.append(Record { id, offset: log.end, epoch, producer, is_rewritten: false });
            self.has_old_producer_written |= self.old_producer.is_some();
            self.commit(key);
        }
    }

    /// One request of a follower. It tells the leader what the follower had before.
    pub(super) fn fetch(&mut self, key: Key, follower: i32, count: usize) {
        let leader = self.partition(key).leader;
        let Some(theirs) = self.running(key, leader).filter(|_| follower != leader).cloned() else { return };
        let Some(log) = self.running(key, follower) else { return };
        let (from, start) = (log.end, log.start);
        if !log.fetch(&theirs, count) {
            // The copy for another directory is truncated with it.
            let end = log.end;
            self.broker(follower).log_mut(key, Future).into_iter().for_each(|future| future.truncate(end));
            return;
        }
        self.ledger.skipped.extend(theirs.records.iter().filter(|one| one.offset < start).map(|one| one.id));
        let partition = self.partition(key);
        partition.fetched.insert(follower, from);
        if from >= theirs.high_watermark
            && Some(from) >= partition.epoch_start
            && !partition.isr.contains(&follower)
        {
            partition.isr.push(follower);
            partition.partition_epoch += 1;
        }
        self.commit(key);
    }

    pub(super) fn replicate(&mut self, key: Key, rounds: usize) {
        for _ in 0..rounds {
            self.partition(key).replicas.clone().into_iter().for_each(|id| self.fetch(key, id, usize::MAX));
        }
    }

    /// Retention or compaction in one replica. Both change only records below its high watermark, in closed segments.
    pub(super) fn clean(&mut self, key: Key, id: i32) {
        let (is_compacted, mut rng) = (self.metadata.topics[key.name].is_compacted, self.rng.fork());
        let Some(log) = self.running(key, id) else { return };
        let before = log.records.clone();
        if is_compacted {
            // Three keys; the last record of each stays.
            let committed = Vec::from_iter(before.iter().filter(|one| one.offset < log.high_watermark));
            let is_old = |one: &Record| {
                committed.iter().any(|new| new.offset > one.offset && new.id % 3 == one.id % 3)
            };
            log.records.retain(|one| !is_old(one));
            for one in log.records.iter_mut().filter(|one| one.offset < log.high_watermark) {
                one.is_rewritten |= rng.u8(..4) == 0;
            }
            log.synced = log.synced.max(log.high_watermark);
        } else {
            log.move_start(if rng.bool() {
                log.high_watermark
            } else {
                rng.i64(log.start..=log.high_watermark)
            });
        }
        let removed = Vec::from_iter(before.iter().filter(|one| !log.has(one.id)));
        let note = if is_compacted { Ledger::compact } else { Ledger::remove };
        removed.into_iter().for_each(|record| note(&mut self.ledger, key, record));
    }

    /// The next step of a move to the other log directory.
    pub(super) fn change_directory(&mut self, key: Key, id: i32) {
        let Some(current) = self.running(key, id).cloned() else { return };
        let (number, count, is_killed) = (self.tick(), self.rng.usize(1..8), self.rng.u8(..12) == 0);
        let directory = (current.directory + 1) % DIRECTORIES;
        let Some(future) = self.broker(id).log_mut(key, Future) else {
            return self.broker(id).logs.push(Log::new(key, directory, Future, number));
        };
        let is_complete = future.end == current.end;
        if !future.fetch(&current, count) || !is_complete {
            return;
        }
        (future.state, future.epochs) = (Live, current.epochs.clone());
        self.partition(key).directories.insert(id, directory);
        if is_killed {
            // Between the two renames. Kafka does not start with both directories.
            self.stop(id, Stop::Kill);
            self.broker(id).stays_down = true;
            return self.settle();
        }
        let old = self.broker(id).logs.iter_mut().filter(|log| log.number == current.number);
        old.for_each(|log| (log.state, log.synced) = (Delete, log.end));
    }

    fn running(&mut self, key: Key, id: i32) -> Option<&mut Log> {
        self.brokers.get_mut(&id).filter(|broker| broker.is_up())?.log_mut(key, Live)
    }

    fn has_enough_in_sync(&self, key: Key) -> bool {
        self.metadata.partitions[&key].isr.len() >= self.metadata.topics[key.name].min_insync_replicas
    }

    /// The leader needs no record of its own epoch for this.
    fn commit(&mut self, key: Key) {
        let partition = &self.metadata.partitions[&key];
        let (leader, has_enough) = (partition.leader, self.has_enough_in_sync(key));
        let followers = partition.isr.iter().filter(|id| **id != leader);
        let copied = followers.map(|id| partition.fetched.get(id).copied().unwrap_or(0)).min();
        let log = self.brokers.get_mut(&leader).and_then(|broker| broker.log_mut(key, Live));
        if let Some(log) = log.filter(|_| has_enough) {
            log.high_watermark = log.high_watermark.max(copied.unwrap_or(log.end).min(log.end));
            self.ledger.acknowledge(log, partition.epoch_start.unwrap_or(log.end));
        }
    }
}
