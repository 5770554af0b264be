//! The snapshot of a cluster with mixed topics, and a log in which its brokers fail and return. Each run creates the same data.
//!
//! There are 90 brokers in three racks, with four directories each. A topic has 1 to 200 partitions with 1 to 5 replicas at random
//! places, two configs, and one ACL. One partition in 30 has lost an in-sync replica, and one in 200 is being moved. As in a snapshot
//! of Kafka, neither the ids nor the names of the topics are sorted.

use crate::input::{Records, TIMESTAMP};
use kraftlog::image::{Image, Partition, Replayer};
use kraftlog_codecs::batch::{Batch, BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::*;
use kraftlog_codecs::uuid::Uuid;
use std::iter::{from_fn, once};

const BROKERS: i32 = 90;
/// Kafka's limit for one batch of the log.
const BATCH_RECORDS: usize = 10_000;
const TOPIC: i8 = 2;
/// The partitions of a topic in [`plain`].
const PLAIN_PARTITIONS: usize = 20;

/// The numbers of `java.util.Random`, which its documentation fixes. So the cluster does not change with the version of a crate.
struct Random(u64);

struct Cluster {
    random: Random,
    directories: Vec<[Uuid; 4]>,
    names: Vec<String>,
}

/// What a broker that fails or returns changes in one of its partitions.
pub(crate) struct PartitionUpdate {
    /// The changes of one group follow each other in a log.
    group: i32,
    isr: Option<ArrayBuf<i32>>,
    leader: Option<i32>,
}

/// The records of a snapshot with this many partitions, piece by piece.
pub fn mixed(partitions: i32) -> impl Iterator<Item = Records> {
    let mut cluster = Cluster { random: Random::new(1), directories: Vec::new(), names: Vec::new() };
    let (mut left, mut has_settings) = (partitions, false);
    once(cluster.brokers()).chain(from_fn(move || {
        if left > 0 {
            return Some(cluster.topic(&mut left));
        }
        (!std::mem::replace(&mut has_settings, true)).then(|| cluster.settings())
    }))
}

/// As [`mixed`], but each topic has 20 partitions with three replicas, and no configs or ACLs.
pub fn plain(partitions: i32) -> impl Iterator<Item = Records> {
    let mut cluster = Cluster { random: Random::new(1), directories: Vec::new(), names: Vec::new() };

    once(cluster.brokers()).chain((0..partitions).step_by(PLAIN_PARTITIONS).map(move |first| {
        let (topic_id, name) = (cluster.random.uuid(), format!("topic-{first}"));
        let mut records = Records::default();
        records.add(0, TopicRecord { name: &name, topic_id, ..Default::default() }.into());

        for id in (0..partitions - first).take(PLAIN_PARTITIONS) {
            cluster.partition(topic_id, id, 3, &mut records);
        }
        records
    }))
}

/// Allows the principal to read the topic.
pub(crate) fn acl<'a>(id: Uuid, topic: &'a str, principal: &'a str) -> AccessControlEntryRecord<'a> {
    AccessControlEntryRecord {
        id,
        resource_type: TOPIC,
        resource_name: topic,
        pattern_type: 3,
        principal,
        host: "*",
        operation: 3,
        permission_type: 3,
        ..Default::default()
    }
}

/// The batches of a log that continues the image with this many partition changes.
///
/// One broker after the other is fenced, joins the in-sync replicas again, and gets its preferred partitions back. It joins by requests
/// of the leaders, so these changes are grouped by leader; the others are grouped by topic.
///
/// # Panics
/// If the image has no partition on the first 90 brokers.
pub fn failing_brokers(image: &Image, changes: usize) -> Vec<u8> {
    let (mut replayer, mut log, mut left) = (Replayer::new(image.clone()), Vec::new(), changes);
    for broker in (0..BROKERS).cycle() {
        let left_before = left;
        for step in [fence, join, prefer] {
            let mut records = Vec::new();
            for topic in replayer.image().topics().iter_by_name() {
                for partition in topic.partitions().filter(|partition| partition.replicas.contains(broker)) {
                    if let Some(change) = step(broker, &partition) {
                        records.push((change.group, encoded(change.record(topic.id(), partition.id))));
                    }
                }
            }
            records.sort_by_key(|(group, _)| *group);
            records.truncate(left);
            left -= records.len();
            for records in records.chunks(BATCH_RECORDS) {
                let start = log.len();
                let mut batch =
                    BatchBuilder::new(&mut log, BatchOptions::data(replayer.next_offset(), 1, TIMESTAMP));
                records.iter().for_each(|(_, record)| batch.append(None, record).expect("a small batch"));
                batch.finish();
                replayer
                    .apply_batch(&Batch::check(&log[start..]).expect("a batch"))
                    .expect("the changes fit");
            }
        }
        if left == 0 {
            break;
        }
        assert!(left < left_before || broker > 0, "broker 0 has no partitions");
    }
    log
}

/// Removes the broker from the in-sync replicas, and moves the leader away from it.
pub(crate) fn fence(broker: i32, partition: &Partition<'_>) -> Option<PartitionUpdate> {
    let isr = list(partition.isr.iter().filter(|id| *id != broker));
    let leader = (partition.leader == broker).then(|| isr.array().get(0).unwrap_or(-1));
    partition.isr.contains(broker).then_some(PartitionUpdate { group: 0, isr: Some(isr), leader })
}

/// Adds the fenced broker to the in-sync replicas.
pub(crate) fn join(broker: i32, partition: &Partition<'_>) -> Option<PartitionUpdate> {
    let isr = list(partition.isr.iter().chain([broker]));
    let leader = (partition.leader == -1).then_some(broker);
    Some(PartitionUpdate { group: partition.leader, isr: Some(isr), leader })
}

/// Makes the broker the leader if it is the first replica.
pub(crate) fn prefer(broker: i32, partition: &Partition<'_>) -> Option<PartitionUpdate> {
    let is_due = partition.replicas.get(0) == Some(broker) && partition.leader != broker;
    is_due.then_some(PartitionUpdate { group: 0, isr: None, leader: Some(broker) })
}

fn encoded(record: PartitionChangeRecord<'_>) -> Vec<u8> {
    let mut value = Vec::new();
    MetadataRecord::from(record).encode(2, &mut value).expect("version 2 has all fields");
    value
}

fn list<T: Element<'static, At<'static> = T>>(items: impl IntoIterator<Item = T>) -> ArrayBuf<T> {
    ArrayBuf::of(items).expect("a short list")
}

impl PartitionUpdate {
    pub(crate) fn record(&self, topic_id: Uuid, partition_id: i32) -> PartitionChangeRecord<'_> {
        let unchanged = PartitionChangeRecord { topic_id, partition_id, ..Default::default() };
        let (isr, leader) = (self.isr.as_ref().map(ArrayBuf::array), self.leader.unwrap_or(unchanged.leader));
        PartitionChangeRecord { isr, leader, ..unchanged }
    }
}

impl Cluster {
    fn brokers(&mut self) -> Records {
        let mut records = Records::default();
        for (name, feature_level) in [("metadata.version", 27), ("eligible.leader.replicas.version", 1)] {
            records.add(0, FeatureLevelRecord { name, feature_level, ..Default::default() }.into());
        }
        for broker_id in 0..BROKERS {
            let directories = [(); 4].map(|()| self.random.uuid());
            let (rack, log_dirs) = (format!("rack-{}", broker_id % 3), list(directories));
            let record = RegisterBrokerRecord {
                broker_id,
                incarnation_id: self.random.uuid(),
                broker_epoch: broker_id.into(),
                rack: Some(&rack),
                fenced: false,
                log_dirs: log_dirs.array(),
                ..Default::default()
            };
            records.add(3, record.into());
            self.directories.push(directories);
        }
        records
    }

    fn topic(&mut self, partitions_left: &mut i32) -> Records {
        let (mut records, random) = (Records::default(), &mut self.random);
        let (topic_id, team) = (random.uuid(), random.below(400));
        let name = format!("team-{team}.events.{}-{}", base_36(random.long() >> 24), self.names.len());
        records.add(0, TopicRecord { name: &name, topic_id, ..Default::default() }.into());
        self.names.push(name);
        let count = random.pick([1, 1, 1, 3, 3, 6, 6, 12, 12, 24, 50, 200]).min(*partitions_left);
        let factor = random.pick([1, 2, 2, 3, 3, 3, 3, 4, 4, 5]);
        (0..count).for_each(|id| self.partition(topic_id, id, factor, &mut records));
        *partitions_left -= count;
        records
    }

    fn partition(&mut self, topic_id: Uuid, partition_id: i32, factor: usize, records: &mut Records) {
        let random = &mut self.random;
        let (is_moving, mut nodes) = (random.below(200) == 0, Vec::new());
        while nodes.len() < factor + usize::from(is_moving) {
            let node = random.below(BROKERS);
            nodes.extend((!nodes.contains(&node)).then_some(node));
        }
        let mut in_sync = nodes.clone();
        (1..nodes.len()).rev().for_each(|last| in_sync.swap(last, random.below(last as i32 + 1) as usize));
        let directories = list(nodes.iter().map(|node| random.pick(self.directories[*node as usize])));
        let (leader_epoch, partition_epoch) = (random.below(300), 300 + random.below(900));
        let eligible = (factor > 1 && random.below(30) == 0).then(|| list(in_sync.pop()));
        let (adding, removing) = (list(nodes.get(factor).copied()), list(is_moving.then_some(nodes[0])));
        let (leader, replicas, isr) = (in_sync[0], list(nodes), list(in_sync));
        let record = PartitionRecord {
            partition_id,
            topic_id,
            replicas: replicas.array(),
            isr: isr.array(),
            removing_replicas: removing.array(),
            adding_replicas: adding.array(),
            leader,
            leader_epoch,
            partition_epoch,
            directories: directories.array(),
            eligible_leader_replicas: eligible.as_ref().map(ArrayBuf::array),
            ..Default::default()
        };
        records.add(2, record.into());
    }

    fn settings(&mut self) -> Records {
        let mut records = Records::default();
        for resource_name in &self.names {
            let retention = (self.random.pick([1, 7, 30]) * 86_400_000_i64).to_string();
            for (name, value) in [("retention.ms", &*retention), ("cleanup.policy", "delete")] {
                let record = ConfigRecord {
                    resource_type: TOPIC,
                    resource_name,
                    name,
                    value: Some(value),
                    ..Default::default()
                };
                records.add(0, record.into());
            }
        }
        for resource_name in &self.names {
            let (id, principal) = (self.random.uuid(), format!("User:app-{}", self.random.below(2000)));
            records.add(0, acl(id, resource_name, &principal).into());
        }
        records
    }
}

impl Random {
    const FACTOR: u64 = 0x5_deec_e66d;

    fn new(seed: u64) -> Random {
        Random(seed ^ Random::FACTOR)
    }

    fn int(&mut self) -> i32 {
        self.0 = self.0.wrapping_mul(Random::FACTOR).wrapping_add(11);
        (self.0 >> 16) as i32
    }

    fn long(&mut self) -> u64 {
        (i64::from(self.int()) << 32).wrapping_add(self.int().into()).cast_unsigned()
    }

    fn uuid(&mut self) -> Uuid {
        Uuid::from_halves(self.long(), self.long())
    }

    fn below(&mut self, bound: i32) -> i32 {
        loop {
            let bits = (self.int().cast_unsigned() >> 1).cast_signed();
            if bound.count_ones() == 1 {
                return ((i64::from(bound) * i64::from(bits)) >> 31) as i32;
            }
            if (bits - bits % bound).checked_add(bound - 1).is_some() {
                return bits % bound;
            }
        }
    }

    fn pick<T: Copy, const N: usize>(&mut self, values: [T; N]) -> T {
        values[self.below(N as i32) as usize]
    }
}

fn base_36(number: u64) -> String {
    let digit = char::from_digit((number % 36) as u32, 36).expect("a digit");
    if number < 36 { digit.into() } else { format!("{}{digit}", base_36(number / 36)) }
}
