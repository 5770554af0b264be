//! A reader cannot tell in which form a partition is stored.

use crate::support::*;
use fastrand::Rng;
use kraftlog_codecs::metadata::{Array, ArrayBuf};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Image, Partition, REPLICAS_MAX, Replayer};

/// With more pairs of broker and directory than there are codes.
const COUNT: i32 = 100_000;

fn image_of(partitions: impl IntoIterator<Item = Vec<u8>>) -> Image {
    loaded([topic(1)].into_iter().chain(partitions))
}

#[test]
fn each_partition_keeps_its_placement_in_any_order_of_records() {
    let placement = |number: i32| match number % 3 {
        0 => (vec![1, 2, number], vec![1, 2, 3]),
        1 => (vec![1, 2, 3], vec![1, 2, number as u64]),
        _ => (vec![number; number as usize % 11], vec![]),
    };
    let records = (0..COUNT).map(|number| placed(1, number, &placement(number).0, &placement(number).1));
    let images = [image_of(records.clone()), image_of(records.rev())];
    for image in &images {
        for number in 0..COUNT {
            let partition = image.topics().by_id(id(1)).unwrap().partition(number).unwrap();
            let (replicas, directories) = placement(number);
            let mut directories = Vec::from_iter(directories.into_iter().map(id));
            directories.resize(replicas.len(), Uuid::ZERO);
            assert_eq!(Vec::from_iter(partition.replicas), replicas);
            assert_eq!(Vec::from_iter(partition.directories), directories);
        }
    }
    assert_eq!(images[0], images[1]);
    assert_eq!(images[0].differences(&images[1]).count(), 0);
}

#[test]
fn images_differ_also_if_their_replicas_have_the_same_codes() {
    let images =
        Vec::from_iter((0..300).map(|node: i32| image_of([placed(1, 0, &[node.pow(3), node], &[])])));
    for (index, image) in images.iter().enumerate() {
        assert!(images[..index].iter().all(|other| image != other && image.differences(other).count() > 0));
    }
}

/// A partition as plain lists. `brokers` are the replicas, the in-sync replicas, and the four rare lists.
#[derive(Debug, Clone, PartialEq)]
struct Plain {
    numbers: [i32; 3],
    brokers: [Vec<i32>; 6],
    directories: Vec<Uuid>,
    recovery: i8,
}

impl Plain {
    fn random(rng: &mut Rng) -> Plain {
        let replicas = brokers(rng, &[]);
        let is_rare = rng.u8(..4) == 0;
        let rare = |rng: &mut Rng| if is_rare && rng.bool() { brokers(rng, &replicas) } else { Vec::new() };
        let epoch = |rng: &mut Rng| [0, 7, 9, 65_534, 65_535, 65_536, -1, i32::MAX][rng.usize(..8)];
        Plain {
            numbers: [leader(rng, &replicas), epoch(rng), epoch(rng)],
            directories: replicas.iter().map(|_| id(rng.u64(..3))).collect(),
            recovery: (is_rare && rng.bool()).into(),
            brokers: [replicas.clone(), brokers(rng, &replicas), rare(rng), rare(rng), rare(rng), rare(rng)],
        }
    }

    /// Also checks that the other ways to read a list agree with its iterator.
    fn of(partition: Partition<'_>) -> Plain {
        let Partition {
            replicas,
            isr,
            removing_replicas,
            adding_replicas,
            eligible_leader_replicas,
            last_known_elr,
            ..
        } = partition;
        let read = |list: Array<'_, i32>| {
            let (all, len) = (Vec::from_iter(list), list.len());
            let encoded = ArrayBuf::of(all.clone()).unwrap();
            assert_eq!((list, list.as_bytes()), (encoded.array(), encoded.array().as_bytes()));
            assert_eq!(
                (len, list.iter().len(), list.get(len), list.get(len / 2)),
                (all.len(), all.len(), None, all.get(len / 2).copied())
            );
            all
        };
        let directories = Vec::from_iter(partition.directories);
        assert_eq!(partition.directories.as_bytes(), Vec::from_iter(directories.iter().flat_map(|id| id.0)));
        Plain {
            numbers: [partition.leader, partition.leader_epoch, partition.partition_epoch],
            brokers: [
                replicas,
                isr,
                removing_replicas,
                adding_replicas,
                eligible_leader_replicas,
                last_known_elr,
            ]
            .map(read),
            directories,
            recovery: partition.leader_recovery_state,
        }
    }

    fn record(&self, partition_id: i32) -> Vec<u8> {
        let (lists, directories) = (
            self.brokers.clone().map(|list| ArrayBuf::of(list).unwrap()),
            ArrayBuf::of(self.directories.clone()).unwrap(),
        );
        let ([leader, leader_epoch, partition_epoch], lists) =
            (self.numbers, lists.each_ref().map(ArrayBuf::array));
        let [replicas, isr, removing_replicas, adding_replicas, eligible, last_known] = lists;
        let [eligible_leader_replicas, last_known_elr] =
            [eligible, last_known].map(|list| Some(list).filter(|list| !list.is_empty()));
        record!(PartitionRecord, topic_id: id(1), partition_id, leader, leader_epoch, partition_epoch, replicas, isr, removing_replicas,
            adding_replicas, eligible_leader_replicas, last_known_elr, directories: directories.array(), leader_recovery_state: self.recovery)
    }

    /// Changes the partition by Kafka's rules, and returns the record for that.
    fn change(&mut self, rng: &mut Rng, partition_id: i32) -> Vec<u8> {
        let leader = if rng.bool() { leader(rng, &self.brokers[0]) } else { -2 };
        if leader != -2 {
            (self.numbers[0], self.numbers[1]) = (leader, self.numbers[1].wrapping_add(1));
        }
        self.numbers[2] = self.numbers[2].wrapping_add(1);
        let [isr, eligible] = [(1, 2), (4, 8)].map(|(list, one_in)| {
            (rng.u8(..one_in) == 0).then(|| {
                self.brokers[list] = brokers(rng, &self.brokers[0]);
                ArrayBuf::of(self.brokers[list].clone()).unwrap()
            })
        });
        let (isr, eligible_leader_replicas) =
            (isr.as_ref().map(ArrayBuf::array), eligible.as_ref().map(ArrayBuf::array));
        record!(PartitionChangeRecord, topic_id: id(1), partition_id, leader, isr, eligible_leader_replicas)
    }
}

/// Mostly some of the replicas. Other ids often have the same last byte.
fn brokers(rng: &mut Rng, replicas: &[i32]) -> Vec<i32> {
    let count =
        if rng.u8(..40) == 0 { REPLICAS_MAX } else { [0, 1, 2, 3, 3, 3, 4, 14, 15, 16][rng.usize(..10)] };
    let other = |rng: &mut Rng| [1, 2, 3, 257, 513, 70_001, -1, i32::MIN][rng.usize(..8)];
    (0..count)
        .map(|_| rng.choice(replicas).filter(|_| rng.u8(..9) > 0).copied().unwrap_or_else(|| other(rng)))
        .collect()
}

fn leader(rng: &mut Rng, replicas: &[i32]) -> i32 {
    brokers(rng, replicas).last().copied().unwrap_or(-1)
}

#[test]
fn the_partitions_of_a_broker_are_found_in_each_form() {
    for seed in 0..30 {
        let rng = &mut Rng::with_seed(seed);
        let all = Vec::from_iter((0..70).map(|_| Plain::random(rng)));
        let image = image_of(all.iter().zip(0..).map(|(one, id)| one.record(id)));

        for broker in [0, 1, 3, 257, 70_001, -1, i32::MIN] {
            let expected = (0..).zip(all.iter().cloned()).filter(|(_, one)| one.brokers[0].contains(&broker));
            let found =
                image.partitions_of(broker).map(|(_, partition)| (partition.id, Plain::of(partition)));
            assert!(found.eq(expected), "seed {seed}, broker {broker}");
        }
    }
}

#[test]
fn random_partitions_are_read_changed_and_written_as_plain_lists_are() {
    for seed in 0..30 {
        let rng = &mut Rng::with_seed(seed);
        let mut all = Vec::from_iter((0..70).map(|_| Plain::random(rng)));
        let head = [
            version(27),
            record!(FeatureLevelRecord, name: "eligible.leader.replicas.version", feature_level: 1),
            topic(1),
        ];
        let records = |all: &[Plain]| {
            Vec::from_iter(head.iter().cloned().chain(all.iter().zip(0..).map(|(one, id)| one.record(id))))
        };
        let mut replayer = replayed(&records(&all));
        let mut images = vec![(replayer.image().clone(), all.clone())];
        for _ in 0..3 {
            let changes = Vec::from_iter((0..100).map(|_| {
                let index = rng.usize(..all.len());
                all[index].change(rng, index as i32)
            }));
            apply(&mut replayer, &changes).unwrap();
            images.push((replayer.image().clone(), all.clone()));
        }
        for (image, expected) in images {
            let found = Vec::from_iter(image.topics().by_id(id(1)).unwrap().partitions().map(Plain::of));
            assert!(found == expected, "seed {seed}");
            assert!(image.snapshot_records().unwrap().eq(records(&expected)), "seed {seed}");
            assert!(image == loaded(records(&expected)), "seed {seed}");
        }
    }
}

#[test]
fn pages_around_the_largest_size_with_small_ends_are_read_as_written() {
    // 32 sizes in steps of four bytes, from below 65,535 to above it.
    for extra in 0..32 {
        let (nodes, isr) = (ArrayBuf::of(0..3200).unwrap(), ArrayBuf::of(0..340 + extra).unwrap());
        let large = record!(PartitionRecord, topic_id: id(1), partition_id: 0, replicas: nodes.array(), isr: isr.array());
        let image = image_of([large, partition(1, 1), partition(1, 2), partition(1, 3)]);
        let lengths = image.topics().by_id(id(1)).unwrap().partitions().map(|partition| partition.isr.len());
        assert_eq!(Vec::from_iter(lengths), [340 + extra as usize, 3, 3, 3]);
    }
}

#[test]
fn the_first_topic_may_be_aborted() {
    let (begin, abort) = (record!(BeginTransactionRecord), record!(AbortTransactionRecord));
    let kept = [topic(1), placed(1, 0, &[4, 5], &[4, 5]), new_leader(1, 0, 5)];
    let first = replayed(&[&[begin, topic(1), partition(1, 0), abort], &kept[..2]].concat());
    // A new replayer takes the table of codes from the image.
    let mut second = Replayer::new(first.image().clone());
    apply(&mut second, &kept[2..]).unwrap();
    assert_eq!(*second.image(), loaded(kept));
}
