//! The records that fill a cluster, and those that its clients append. Each run has the same ones.

use crate::cluster;
use crate::input::Records;
use kraftlog::image::Image;
use kraftlog::quorum::Leadership;
use kraftlog_codecs::metadata::*;
use kraftlog_codecs::uuid::Uuid;
use std::cell::{Cell, RefCell};

/// The most records in one append that fills the cluster.
const FILL_RECORDS_MAX: usize = 5_000;
/// The mixed load repeats its types after this many records.
const CYCLE_RECORDS: usize = 20;
/// A new topic or ACL is removed after this many cycles, so the cluster keeps its size.
const LIFE_CYCLES: usize = 100;

/// The types of the records in a cluster and in its load.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Mix {
    /// [`cluster::plain`]. Each record of the load sets the leader of a random partition.
    Plain,
    /// [`cluster::mixed`]. Of 20 records, 13 set a leader and two a config. Three create a topic, its
    /// partition, and an ACL, and two remove an earlier topic and ACL.
    Mixed,
}

/// An endless sequence of records. They are valid if all are appended, in their order.
pub struct Load {
    mix: Mix,
    targets: Vec<Target>,
    topic_names: Vec<String>,
    new_names: Vec<String>,
    new_replicas: ArrayBuf<i32>,
    new_directories: ArrayBuf<Uuid>,
    random: RefCell<fastrand::Rng>,
    next: Cell<usize>,
}

/// A partition, with its first and its last in-sync replica.
struct Target {
    topic_id: Uuid,
    partition_id: i32,
    leaders: [i32; 2],
}

impl Load {
    /// Commits a cluster with this many partitions, and returns its load.
    pub async fn fill(leadership: &Leadership, mix: Mix, partitions: usize) -> Load {
        let pieces: Box<dyn Iterator<Item = Records>> = match mix {
            Mix::Plain => Box::new(cluster::plain(partitions as i32)),
            Mix::Mixed => Box::new(cluster::mixed(partitions as i32)),
        };

        let (mut load, mut last) = (Load::empty(mix), None);
        for piece in pieces {
            for records in load.learn(&piece).chunks(FILL_RECORDS_MAX) {
                leadership.room().await.expect("the leader stays");
                last = Some(leadership.append(records.to_vec()).expect("the leader takes the cluster"));
            }
        }
        last.expect("a record").committed().await.expect("the leader stays");
        load
    }

    /// The plain load, for a peer that has a state of its own.
    pub fn plain(partitions: usize) -> Load {
        let mut load = Load::empty(Mix::Plain);
        for piece in cluster::plain(partitions as i32) {
            load.learn(&piece);
        }
        load
    }

    /// The topic id and the index of each partition that the load changes.
    pub fn partitions(&self) -> impl Iterator<Item = (Uuid, i32)> {
        self.targets.iter().map(|target| (target.topic_id, target.partition_id))
    }

    /// The next records.
    pub fn records(&self, count: usize) -> impl Iterator<Item = MetadataRecord<'_>> {
        let first = self.next.replace(self.next.get() + count);
        (first..first + count).map(|number| match self.mix {
            Mix::Plain => self.leader_change(),
            Mix::Mixed => self.mixed(number),
        })
    }

    /// Reads a random partition.
    pub fn look(&self, image: &Image) {
        let target = self.pick(&self.targets);
        let topic = image.topics().by_id(target.topic_id).expect("the topic exists");
        std::hint::black_box(topic.partition(target.partition_id).expect("the partition exists"));
    }

    fn empty(mix: Mix) -> Load {
        Load {
            mix,
            targets: Vec::new(),
            topic_names: Vec::new(),
            new_names: (0..=LIFE_CYCLES).map(|number| format!("team-{number}.new")).collect(),
            new_replicas: ArrayBuf::of([0, 1, 2]).expect("a short list"),
            new_directories: ArrayBuf::of([Uuid::ZERO; 3]).expect("a short list"),
            random: RefCell::new(fastrand::Rng::with_seed(1)),
            next: Cell::new(0),
        }
    }

    /// Notes the topics and partitions. Returns the records without the features, which the format has set.
    fn learn<'a>(&mut self, piece: &'a Records) -> Vec<MetadataRecord<'a>> {
        let mut records = Vec::new();
        for value in piece.iter() {
            let record = MetadataRecord::decode(value).expect("a record of the cluster").record;
            match record {
                MetadataRecord::FeatureLevel(_) => continue,
                MetadataRecord::Topic(TopicRecord { name, .. }) => self.topic_names.push(name.to_owned()),
                MetadataRecord::Partition(PartitionRecord {
                    topic_id, partition_id, leader, isr, ..
                }) => {
                    let leaders = [leader, isr.iter().last().unwrap_or(leader)];
                    self.targets.push(Target { topic_id, partition_id, leaders });
                }
                _ => {}
            }
            records.push(record);
        }
        records
    }

    fn leader_change(&self) -> MetadataRecord<'_> {
        let Target { topic_id, partition_id, ref leaders } = *self.pick(&self.targets);
        let leader = *self.pick(leaders);
        PartitionChangeRecord { topic_id, partition_id, leader, ..Default::default() }.into()
    }

    fn mixed(&self, number: usize) -> MetadataRecord<'_> {
        let cycle = number / CYCLE_RECORDS;
        let (id, name) = (id_of(cycle), &self.new_names[cycle % self.new_names.len()]);
        let old_id = cycle.checked_sub(LIFE_CYCLES).map(id_of);

        match (number % CYCLE_RECORDS, old_id) {
            (0, _) => TopicRecord { name, topic_id: id, ..Default::default() }.into(),
            (1, _) => MetadataRecord::from(PartitionRecord {
                topic_id: id,
                partition_id: 0,
                replicas: self.new_replicas.array(),
                isr: self.new_replicas.array(),
                directories: self.new_directories.array(),
                leader: 0,
                ..Default::default()
            }),
            (2, _) => cluster::acl(id, name, "User:new").into(),
            (5 | 15, _) => MetadataRecord::from(ConfigRecord {
                resource_type: ConfigRecord::TOPIC,
                resource_name: self.pick(&self.topic_names).as_str(),
                name: "retention.ms",
                value: Some(*self.pick(&["3600000", "86400000", "604800000"])),
                ..Default::default()
            }),
            (10, Some(id)) => RemoveAccessControlEntryRecord { id, ..Default::default() }.into(),
            (11, Some(topic_id)) => RemoveTopicRecord { topic_id, ..Default::default() }.into(),
            _ => self.leader_change(),
        }
    }

    fn pick<'a, T>(&self, values: &'a [T]) -> &'a T {
        &values[self.random.borrow_mut().usize(..values.len())]
    }
}

fn id_of(cycle: usize) -> Uuid {
    Uuid::from_halves(fastrand::Rng::with_seed(cycle as u64).u64(1..), cycle as u64)
}
