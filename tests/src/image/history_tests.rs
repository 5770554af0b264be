//! Random histories: Kafka's stored results, and properties. The variable `SEEDS` changes only the seeds of the properties.

use super::digest::{self, SEEDS};
use super::history::History;
use crate::seeds::{each_seed, seeds};
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::metadata::{ClusterIdRecord, RECORD_TYPES};
use kraftlog_image::{Change, Difference, Image, Replayer, SnapshotLoader};
use std::collections::BTreeSet;
use std::ops::Range;

/// They follow the seeds for which the results of Kafka are stored.
const DEFAULT_SEEDS: Range<u64> = SEEDS.end..SEEDS.end + 50;

fn histories() -> impl Iterator<Item = (u64, History)> {
    each_seed(DEFAULT_SEEDS).map(|seed| (seed, History::new(seed)))
}

fn loses_nothing(image: &Image) -> bool {
    image.losses(image.metadata_version().unwrap()).is_empty()
}

#[test]
fn histories_with_every_record_type_and_version_have_the_snapshot_records_of_kafka() {
    let kafka = Vec::from_iter(include_str!("../../fixtures/image-4.4.0/digests.txt").lines());
    let mut seen = BTreeSet::new();
    for seed in SEEDS {
        let history = History::new(seed);
        assert_eq!(digest::line(seed, &history), kafka[seed as usize]);
        for record in history.batches.iter().flat_map(|bytes| Batch::check(bytes).unwrap().records().unwrap())
        {
            let value = record.unwrap().payload();
            seen.insert((i16::from(value[1]), i16::from(value[2])));
        }
    }
    let of_kafka = RECORD_TYPES.iter().filter(|(api_key, ..)| *api_key != ClusterIdRecord::API_KEY);
    let all = of_kafka.flat_map(|(api_key, _, highest)| (0..=*highest).map(|version| (*api_key, version)));
    assert_eq!(seen, all.collect());
}

#[test]
fn a_snapshot_loads_to_an_equal_image_and_the_log_continues_from_it() {
    for (seed, history) in histories() {
        let images = history.images();
        for image in images.iter().step_by(3) {
            let mut loader = SnapshotLoader::new(image.provenance().end_offset, 1);
            image.snapshot_records().unwrap().for_each(|record| loader.apply_record(&record).unwrap());
            let mut replayer = Replayer::new(loader.finish().unwrap());
            assert_eq!(replayer.image() == image, loses_nothing(image), "SEEDS={seed}");
            if loses_nothing(image) {
                history
                    .batches
                    .iter()
                    .for_each(|bytes| replayer.apply_batch(&Batch::check(bytes).unwrap()).unwrap());
                assert_eq!(Some(replayer.image()), images.last(), "SEEDS={seed}");
            }
        }
    }
}

#[test]
fn there_is_one_difference_for_each_snapshot_record_that_differs() {
    // The first image of a history is compared with the last one of another history.
    let images =
        histories().flat_map(|(seed, history)| history.images().into_iter().map(move |image| (seed, image)));
    let images = Vec::from_iter(images.filter(|(_, image)| loses_nothing(image)));
    let images_min = if seeds(DEFAULT_SEEDS).count() < DEFAULT_SEEDS.count() { 1 } else { 1000 };
    assert!(images.len() > images_min, "{}", images.len());
    for ((first, before), (last, after)) in images.iter().zip(&images[1..]) {
        let repeat = format!("SEEDS={first}..{}", last + 1);
        let [old, new] = [before, after].map(|image| BTreeSet::from_iter(image.snapshot_records().unwrap()));
        let differences = before.differences(after).filter(|one| !has_only_moved(one, [before, after]));
        let changes = Vec::from_iter(differences.map(sides));
        assert_eq!(changes.iter().flat_map(|change| change.before).count(), (&old - &new).len(), "{repeat}");
        assert_eq!(changes.iter().flat_map(|change| change.after).count(), (&new - &old).len(), "{repeat}");
        assert_eq!(before == after, changes.is_empty(), "{repeat}");
    }
}

/// True for a partition that is removed and added again with its topic, which has another name. Its record has no name.
/// `broker_tests.rs` checks these differences.
fn has_only_moved(difference: &Difference<'_>, images: [&Image; 2]) -> bool {
    let Difference::Partition(topic, id, _) = difference else { return false };
    let [Some(old), Some(new)] = images.map(|image| image.topics().by_id(topic.id())) else { return false };
    old.name() != new.name() && old.partition(*id) == new.partition(*id)
}

fn sides(difference: Difference<'_>) -> Change<()> {
    match difference {
        Difference::MetadataVersion(change) => change.map(drop),
        Difference::Feature(_, change) => change.map(drop),
        Difference::Broker(_, change) => change.map(drop),
        Difference::Controller(_, change) => change.map(drop),
        Difference::Topic(_, change) => change.map(drop),
        Difference::Partition(.., change) => change.map(drop),
        Difference::Config(.., change) => change.map(drop),
        Difference::Quota(.., change) => change.map(drop),
        Difference::NextProducerId(change) => change.map(drop),
        Difference::Acl(_, change) => change.map(drop),
        Difference::ScramCredential(_, change) => change.map(drop),
        Difference::DelegationToken(_, change) => change.map(drop),
        other => panic!("no history has {other:?}"),
    }
}
