//! Packed batches against the same records one by one, also for snapshots that no Kafka writes.

use crate::support::*;
use fastrand::Rng;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::metadata::{ArrayBuf, EntityData};
use kraftlog_image::{Conflict, Image, Incomplete, ReplayError, SnapshotLoader};
use std::collections::BTreeSet;
use std::num::NonZeroUsize;

/// Texts that begin with each other, with the lowest and the highest character.
const TEXTS: [&str; 6] = ["", "\0", "user", "user\0", "user\u{1}", "\u{10ffff}"];

fn quota(rng: &mut Rng, remove: bool) -> Vec<u8> {
    let part = |_| {
        let name = Some(TEXTS[rng.usize(..6)]).filter(|_| rng.bool());
        EntityData { entity_type: TEXTS[rng.usize(..6)], entity_name: name, ..Default::default() }
    };
    let parts = [(); 3].map(part);
    let entity = ArrayBuf::of(parts.into_iter().take(rng.usize(..4))).unwrap();
    record!(ClientQuotaRecord, entity: entity.array(), key: TEXTS[rng.usize(..2)], value: rng.u8(..2).into(), remove)
}

/// `odd` of 1,000 records are out of their place, or wrong.
fn snapshot(rng: &mut Rng, odd: u32) -> Vec<Vec<u8>> {
    let (mut records, mut topics, mut next) = (Vec::new(), 0, 0);
    while records.len() < 300 {
        let (any, name) = (rng.u64(..=topics), &*format!("t{}", rng.u64(..topics + 2)));
        let (resource_type, key) = ([2, 2, 4, -1][rng.usize(..4)], ["a", "b", "c"][rng.usize(..3)]);
        let config = |value| record!(ConfigRecord, resource_type, resource_name: name, name: key, value);
        let nodes = Vec::from_iter((0..rng.u8(1..5)).map(|_| rng.i32(0..9)));
        let of =
            |topic, id| placed(topic, id, &nodes, &Vec::from_iter(nodes.iter().map(|node| *node as u64)));
        let record = match if rng.u32(..1000) < odd { rng.u8(20..38) } else { rng.u8(..20) } {
            _ if records.is_empty() => topic(0),
            0 => {
                (topics, next) = (topics + 1, 0);
                topic(topics)
            }
            1..4 => config(Some(["x", "y"][rng.usize(..2)])),
            4 => record!(AccessControlEntryRecord, id: id(rng.u64(..9)), resource_name: name),
            5..9 => quota(rng, false),
            9 => record!(UserScramCredentialRecord, name, mechanism: resource_type, iterations: rng.i32(..)),
            10 => record!(DelegationTokenRecord, token_id: name, max_timestamp: rng.i64(..)),
            11..20 => {
                next += rng.i32(1..12);
                of(topics, next)
            }
            20 | 21 => of(any, rng.i32(0..150)),
            22 => config(None),
            23 => record!(RemoveTopicRecord, topic_id: id(any)),
            24 => record!(RemoveAccessControlEntryRecord, id: id(rng.u64(..9))),
            25 => new_leader(topics, next, 1),
            26 => record!(TopicRecord, name, topic_id: id(rng.u64(..topics + 9))),
            27 => {
                [of(topics + 1, 0), of(topics, -1), placed(topics, 0, &[1], &[1, 2])][rng.usize(..3)].clone()
            }
            28 => {
                [record!(BeginTransactionRecord), vec![1, 3, 2], record!(NoOpRecord)][rng.usize(..3)].clone()
            }
            29 => vec![1, 99, 0],
            30 => quota(rng, true),
            31 => record!(RemoveUserScramCredentialRecord, name, mechanism: resource_type),
            32 => record!(RemoveDelegationTokenRecord, token_id: name),
            33 => [record!(ProducerIdsRecord), version(999)][rng.usize(..2)].clone(),
            // The only part of this entity has an unknown tag.
            34 => [&[1, 14, 0, 2, 1, 0, 1, 50, 0, 1][..], &[0; 10]].concat(),
            _ => {
                // The last byte is the number of tagged fields.
                let known =
                    [topic(topics + 20), of(topics, 0), config(Some("z")), record!(AccessControlEntryRecord)];
                [known[rng.usize(..4)].split_last().unwrap().1, &[1, 50, 0]].concat()
            }
        };
        records.push(record);
    }
    records
}

fn result(loader: SnapshotLoader, threads: usize) -> Result<(Option<Incomplete>, usize, Image), ReplayError> {
    let image = loader.finish_with_threads(NonZeroUsize::new(threads).unwrap())?;
    assert!(image.topics().iter().all(|topic| image.topics().by_name(topic.name()) == Some(topic)));
    Ok((image.incomplete(), image.topics().partition_count(), image))
}

#[test]
fn batches_that_are_packed_in_any_order_give_the_image_or_the_error_of_single_records() {
    let mut seen = BTreeSet::new();
    for seed in 0..1500 {
        let rng = &mut Rng::with_seed(seed);
        let records = snapshot(rng, [0, 5, 20, 200][seed as usize % 4]);
        let mut one_by_one = SnapshotLoader::new(100, EPOCH);
        let first_error = records.iter().try_for_each(|record| one_by_one.apply_record(record));
        let expected = result(one_by_one, 1);

        let (mut loader, size) = (SnapshotLoader::new(100, EPOCH), rng.usize(1..150));
        let mut packers = [loader.packer(), loader.packer(), loader.packer()];
        let batches =
            records.chunks(size).enumerate().map(|(index, part)| batch((index * size) as i64, part));
        let pack = |bytes: Vec<u8>| packers[rng.usize(..3)].pack(&Batch::check(&bytes).unwrap());
        let packed = Vec::from_iter(batches.rev().map(pack));
        let applied = packed.into_iter().rev().try_for_each(|batch| loader.apply_packed(batch));

        // Only a topic that exists may be left to the end.
        let is_late =
            matches!(&first_error, Err(error) if matches!(error.conflict, Conflict::TopicExists { .. }));
        assert!(applied == first_error || (is_late && applied.is_ok()), "seed {seed}: {applied:?}");
        assert_eq!(result(loader, 2), expected, "seed {seed}");
        seen.insert(match expected {
            Ok((incomplete, ..)) => format!("{}", incomplete.is_some()),
            Err(error) => format!("{:?}", std::mem::discriminant(&error.conflict)),
        });
    }
    assert_eq!(seen.len(), 2 + 8, "{seen:?}");
}

#[test]
fn many_topics_and_settings_are_sorted_on_two_threads_as_on_one() {
    let numbers = || (0..3000).map(|number: u64| number * 7919 % 3000);
    let acl = |number| record!(AccessControlEntryRecord, id: id(number));
    let config = |number| record!(ConfigRecord, resource_type: 2, resource_name: &format!("t{number}"), name: "k", value: Some("v"));
    let records = Vec::from_iter(numbers().map(topic).chain(numbers().map(config)).chain(numbers().map(acl)));
    let mut loader = SnapshotLoader::new(100, EPOCH);
    loader.apply_batch(&Batch::check(&batch(0, &records)).unwrap()).unwrap();
    let image = result(loader, 2).unwrap().2;
    assert_eq!((image.topics().len(), image.configs().len(), image.acls().len()), (3000, 3000, 3000));
    assert!(image == loaded(records));
}

#[test]
#[should_panic(expected = "another loader")]
fn a_batch_that_was_packed_for_another_loader_is_a_bug_of_the_caller() {
    let packed = SnapshotLoader::new(1, 1).packer().pack(&Batch::check(&batch(0, &[topic(1)])).unwrap());
    let _ = SnapshotLoader::new(1, 1).apply_packed(packed);
}

#[test]
fn the_other_records_and_later_single_records_have_their_offsets() {
    let records = [version(27), topic(1), partition(1, 0), new_leader(1, 0, 2), vec![1, 99, 0]];
    let mut loader = SnapshotLoader::new(1, 1);
    let packed = loader.packer().pack(&Batch::check(&batch(10, &records)).unwrap());
    assert_eq!(
        Vec::from_iter(packed.other_records()),
        [0, 3, 4].map(|index| (10 + index as i64, &records[index][..]))
    );
    loader.apply_packed(packed).unwrap();
    assert_eq!(loader.apply_record(&[]).unwrap_err().offset, 15);
}

/// The index has 32 bits of each hash, so about ten pairs of these names collide.
#[test]
fn topics_whose_names_have_the_same_hash_are_told_apart() {
    let records = Vec::from_iter((0..300_000).map(topic));
    let mut loader = SnapshotLoader::new(100, EPOCH);
    for (part, base) in records.chunks(5000).zip((0..).step_by(5000)) {
        loader.apply_batch(&Batch::check(&batch(base, part)).unwrap()).unwrap();
    }

    let image = loader.finish().unwrap();
    let topics = image.topics();
    assert!(topics.iter().all(|topic| topics.by_name(topic.name()).unwrap().id() == topic.id()));
}

#[test]
fn changed_bytes_give_the_same_image_or_error_in_batches_as_one_by_one() {
    for seed in 0..300 {
        let rng = &mut Rng::with_seed(seed);
        let mut records = snapshot(rng, [0, 0, 5][seed as usize % 3]);
        records.truncate(80);
        for _ in 0..rng.usize(1..4) {
            let record = rng.usize(..records.len());
            let byte = rng.usize(..records[record].len());
            records[record][byte] = [0, 1, 2, 127, 128, 255, rng.u8(..)][rng.usize(..7)];
        }

        // The first error comes again from `finish`.
        let mut one_by_one = SnapshotLoader::new(100, EPOCH);
        let _ = records.iter().try_for_each(|record| one_by_one.apply_record(record));

        let (mut in_batches, size) = (SnapshotLoader::new(100, EPOCH), rng.usize(1..50));
        for (part, base) in records.chunks(size).zip((0..).step_by(size)) {
            let _ = in_batches.apply_batch(&Batch::check(&batch(base, part)).unwrap());
        }
        assert_eq!(in_batches.finish(), one_by_one.finish(), "seed {seed}");
    }
}
