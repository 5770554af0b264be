//! The random life of a cluster, up to the loss of its metadata.

use super::broker::Stop;
use super::cluster::Cluster;
use super::log::Key;
use super::metadata::{Metadata, OFFSETS_TOPIC};
use fastrand::Rng;
use kraftlog_codecs::names::PartitionDirState;

const NAMES: [&str; 3] = ["orders", "a-1", OFFSETS_TOPIC];
const STOPS: [Stop; 3] = [Stop::Clean, Stop::Kill, Stop::PowerLoss];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Produce,
    ProduceAndReplicate,
    Fetch,
    Replicate,
    Checkpoint,
    Start,
    Backup,
    Sync,
    Shrink,
    Elect,
    Stop(Stop),
    Clean,
    Reassign,
    ChangeDirectory,
    Purge,
    Create,
    Grow,
    Delete,
    Lose,
    Restore,
}

/// Every history has these steps, with these weights.
const USUAL: [(Step, usize); 7] = [
    (Step::Produce, 10),
    (Step::ProduceAndReplicate, 10),
    (Step::Fetch, 10),
    (Step::Replicate, 6),
    (Step::Checkpoint, 6),
    (Step::Start, 12),
    (Step::Backup, 2),
];
/// A history has some of these, so that rare orders of a few steps occur.
const OPTIONAL: [(Step, usize); 14] = [
    (Step::Sync, 2),
    (Step::Shrink, 3),
    (Step::Elect, 8),
    (Step::Stop(Stop::Clean), 3),
    (Step::Stop(Stop::Kill), 3),
    (Step::Stop(Stop::PowerLoss), 3),
    (Step::Clean, 6),
    (Step::Reassign, 8),
    (Step::ChangeDirectory, 10),
    (Step::Purge, 3),
    (Step::Create, 2),
    (Step::Grow, 1),
    (Step::Delete, 1),
    (Step::Lose, 1),
];

pub(super) struct History {
    /// All brokers are stopped.
    pub(super) cluster: Cluster,
    /// The state in the copy. It is empty if there is none.
    pub(super) copy: Metadata,
    /// True if a restore without surveys was a part of it.
    pub(super) was_restored: bool,
    /// True if a broker lost power while the cluster continued.
    pub(super) had_power_loss: bool,
    backups: Vec<Metadata>,
}

impl History {
    pub(super) fn new(mut rng: Rng) -> History {
        let mut weights = Vec::from(USUAL);
        weights.extend(OPTIONAL.into_iter().filter(|_| rng.u8(..5) < 3));
        weights.extend((rng.u8(..3) == 0).then_some((Step::Restore, 2)));
        let steps = Vec::from_iter(weights.into_iter().flat_map(|(step, weight)| vec![step; weight]));
        let mut cluster = Cluster::new(rng.fork(), rng.i32(3..=5));
        let mut backups = vec![cluster.metadata.clone()];
        cluster.create_topic(NAMES[0]);
        backups.push(cluster.metadata.clone());
        let mut history = History {
            cluster,
            copy: Metadata::default(),
            was_restored: false,
            had_power_loss: false,
            backups,
        };
        for _ in 0..rng.usize(5..150) {
            history.take(steps[rng.usize(..steps.len())], &mut rng);
        }
        let together = rng.choice(STOPS).filter(|_| rng.bool());
        for id in history.cluster.metadata.brokers.clone() {
            history.cluster.stop(id, together.unwrap_or(STOPS[rng.usize(..STOPS.len())]));
        }
        if rng.u8(..5) > 0 {
            history.copy = history.backups.swap_remove(rng.usize(..history.backups.len()));
        }
        history
    }

    fn take(&mut self, step: Step, rng: &mut Rng) {
        let cluster = &mut self.cluster;
        let id = rng.i32(1..=cluster.brokers.len() as i32);
        match step {
            Step::Backup => self.backups.push(cluster.metadata.clone()),
            Step::Restore => {
                cluster.restore(&self.backups[rng.usize(..self.backups.len())]);
                self.was_restored = true;
            }
            Step::Start => {
                cluster.start(id);
                cluster.settle();
            }
            Step::Stop(how) => {
                self.had_power_loss |= how == Stop::PowerLoss && cluster.broker(id).is_up();
                cluster.stop(id, how);
                cluster.settle();
            }
            Step::Lose if cluster.brokers.values().all(|broker| !broker.is_lost) => {
                cluster.stop(id, Stop::Kill);
                (cluster.broker(id).is_lost, cluster.broker(id).stays_down) = (true, true);
                cluster.settle();
            }
            Step::Create => cluster.create_topic(NAMES[rng.usize(..NAMES.len())]),
            Step::Delete => {
                let name = NAMES[rng.usize(..2)];
                cluster.delete_topic(name);
                if rng.u8(..4) > 0 {
                    cluster.create_topic(name);
                }
            }
            Step::Checkpoint | Step::Sync | Step::Purge if !cluster.broker(id).is_up() => {}
            Step::Checkpoint => cluster.broker(id).write_checkpoint(),
            Step::Sync => cluster.broker(id).sync(),
            Step::Purge => cluster.broker(id).logs.retain(|log| log.state != PartitionDirState::Delete),
            _ => match rng.choice(cluster.metadata.partitions.keys().copied()) {
                Some(key) => change_partition(cluster, step, (key, id), rng),
                None => cluster.create_topic(NAMES[0]),
            },
        }
    }
}

fn change_partition(cluster: &mut Cluster, step: Step, (key, broker): (Key, i32), rng: &mut Rng) {
    let partition = cluster.partition(key);
    let replica = partition.replicas[rng.usize(..partition.replicas.len())];
    match step {
        Step::Produce => cluster.produce(key),
        Step::ProduceAndReplicate => {
            (0..rng.u8(1..4)).for_each(|_| cluster.produce(key));
            cluster.replicate(key, rng.usize(2..4));
        }
        Step::Fetch => cluster.fetch(key, replica, rng.usize(..4)),
        Step::Replicate => cluster.replicate(key, rng.usize(1..4)),
        Step::Shrink if replica != partition.leader => partition.leave_isr(replica),
        Step::Elect if partition.isr.contains(&replica) => {
            partition.elect(replica);
            cluster.settle();
        }
        Step::Clean => cluster.clean(key, replica),
        Step::Reassign => cluster.reassign(key, broker),
        Step::ChangeDirectory => cluster.change_directory(key, replica),
        Step::Grow if key.name != OFFSETS_TOPIC => cluster.add_partition(key.name),
        _ => {}
    }
}
