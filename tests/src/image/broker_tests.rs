//! A model broker keeps its partitions by name, as its directories are, and follows the changes between random images.

use super::history::History;
use crate::seeds::each_seed;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{BrokerChange, Change, Difference, Image, Partition, SnapshotLoader, Topic};
use std::collections::BTreeMap;
use std::ops::Range;

const DEFAULT_SEEDS: Range<u64> = 0..30;
/// No history has a replica on the last one.
const BROKERS: Range<i32> = 0..5;

/// The id of the topic and the partition, by the name of the topic and the number of the partition.
type Directories<'a> = BTreeMap<(&'a str, i32), (Uuid, Partition<'a>)>;

/// The empty image, and then images of two histories in random order. Some are loaded from a snapshot, and share nothing.
pub(super) fn random_images(seed: u64) -> Vec<Image> {
    let mut rng = fastrand::Rng::with_seed(seed);
    let in_order = History::new(seed).images();

    let mut shuffled = [in_order.clone(), History::new(rng.u64(..)).images()].concat();
    shuffled.extend(in_order.iter().step_by(3).map(loaded_again));
    rng.shuffle(&mut shuffled);

    [vec![Image::default()], in_order, shuffled].concat()
}

fn loaded_again(image: &Image) -> Image {
    let mut loader = SnapshotLoader::new(image.provenance().end_offset, 1);
    image.snapshot_records().unwrap().for_each(|record| loader.apply_record(&record).unwrap());
    loader.finish().unwrap()
}

fn all_partitions(image: &Image) -> impl Iterator<Item = (&Topic, Partition<'_>)> {
    image.topics().iter().flat_map(|topic| topic.partitions().map(move |partition| (topic, partition)))
}

fn directories<'a>(partitions: impl Iterator<Item = (&'a Topic, Partition<'a>)>) -> Directories<'a> {
    partitions.map(|(topic, partition)| ((topic.name(), partition.id), (topic.id(), partition))).collect()
}

#[test]
fn the_partitions_of_a_broker_are_those_that_name_it_as_a_replica() {
    for image in each_seed(DEFAULT_SEEDS).flat_map(random_images) {
        for broker in BROKERS {
            let expected =
                all_partitions(&image).filter(|(_, partition)| partition.replicas.contains(broker));
            assert_eq!(Vec::from_iter(image.partitions_of(broker)), Vec::from_iter(expected));
        }
    }
}

#[test]
fn a_broker_that_follows_its_changes_has_exactly_its_partitions() {
    for images in each_seed(DEFAULT_SEEDS).map(random_images) {
        for broker in BROKERS {
            let mut held = Directories::new();
            for (before, after) in images.iter().zip(&images[1..]) {
                follow_changes(&mut held, before, after, broker);
                assert_eq!(held, directories(after.partitions_of(broker)));
            }
        }
    }
}

fn follow_changes<'a>(held: &mut Directories<'a>, before: &'a Image, after: &'a Image, broker: i32) {
    let changes = Vec::from_iter(before.changes_for_broker(after, broker));
    assert!(changes.is_sorted_by_key(|change| !matches!(change, BrokerChange::Lost(..))), "{changes:?}");

    for change in changes {
        match change {
            BrokerChange::Lost(topic, partition) => {
                assert_eq!(held.remove(&(topic.name(), partition.id)), Some((topic.id(), partition)));

                let same_topic = after.topics().by_name(topic.name()).filter(|now| now.id() == topic.id());
                let now = same_topic.and_then(|topic| topic.partition(partition.id));
                assert!(now.is_none_or(|now| !now.replicas.contains(broker)), "it still has {change:?}");
            }
            BrokerChange::Leads(topic, partition) | BrokerChange::Follows(topic, partition) => {
                assert_eq!(matches!(change, BrokerChange::Leads(..)), partition.leader == broker);

                let earlier = held.insert((topic.name(), partition.id), (topic.id(), partition));
                if let Some((earlier_id, earlier)) = earlier {
                    assert_eq!(earlier_id, topic.id(), "the directory belongs to another topic");
                    assert_ne!(earlier, partition, "nothing has changed");
                }
            }
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn a_reader_that_follows_the_differences_by_name_has_exactly_the_partitions() {
    for images in each_seed(DEFAULT_SEEDS).map(random_images) {
        let (mut ids, mut held) = (BTreeMap::new(), Directories::new());
        for (before, after) in images.iter().zip(&images[1..]) {
            for difference in before.differences(after) {
                match difference {
                    Difference::Topic(_, change) => follow_topic(&mut ids, &mut held, change),
                    Difference::Partition(topic, id, change) => {
                        let earlier = match change.after {
                            Some(now) => held.insert((topic.name(), id), (topic.id(), now)),
                            None => held.remove(&(topic.name(), id)),
                        };
                        assert_eq!(earlier, change.before.map(|partition| (topic.id(), partition)));
                    }
                    _ => {}
                }
            }

            assert_eq!(ids, after.topics().iter().map(|topic| (topic.name(), topic.id())).collect());
            assert_eq!(held, directories(all_partitions(after)));
        }
    }
}

fn follow_topic<'a>(ids: &mut BTreeMap<&'a str, Uuid>, held: &mut Directories<'a>, topic: Change<&'a Topic>) {
    if let Some(old) = topic.before {
        assert_eq!(ids.remove(old.name()), Some(old.id()));
    }

    if let Some(new) = topic.after {
        assert_eq!(ids.insert(new.name(), new.id()), None, "the name belongs to another topic");
        assert!(held.keys().all(|(name, _)| *name != new.name()), "another topic has left partitions");
    }

    if let Some((old, new)) = topic.before.zip(topic.after) {
        for partition in old.partitions() {
            let directory = held.remove(&(old.name(), partition.id)).unwrap();
            held.insert((new.name(), partition.id), directory);
        }
    }
}
