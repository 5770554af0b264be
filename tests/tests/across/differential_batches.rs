//! Compares our batch codec with that of the crate `kafka-protocol`, which shares no code with it. Both
//! read the same records from valid batches, and both write the same bytes for KRaft batches.
//!
//! A run prints its seed. `SEEDS=<number>` repeats it, `PROPTEST_CASES` sets the number of cases.

use kraftlog_codecs::batch::Batches;
use kraftlog_tests::differential::{
    Header, Input, InputRecord, kraft_input, read_by_them, read_by_us, written_by_us,
};
use kraftlog_tests::fixtures;
use kraftlog_tests::seeds::first_seed;
use proptest::collection::{btree_map, vec};
use proptest::option;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use std::hash::{BuildHasher as _, RandomState};

/// A runner whose cases depend only on the printed seed.
fn runner() -> TestRunner {
    let seed = first_seed(RandomState::new().hash_one("seed"));
    let mut bytes = [0; 32];
    bytes[..8].copy_from_slice(&seed.to_be_bytes());
    let config = Config { failure_persistence: None, ..Config::default() };
    TestRunner::new_with_rng(config, TestRng::from_seed(RngAlgorithm::ChaCha, &bytes))
}

/// Mostly short values, and some that can be compressed.
fn bytes() -> impl Strategy<Value = Vec<u8>> {
    prop_oneof![
        4 => vec(any::<u8>(), 0..40),
        1 => (any::<u8>(), 0..20_000_usize).prop_map(|(byte, len)| vec![byte; len]),
        1 => vec(any::<u8>(), 4_000..70_000),
    ]
}

fn headers() -> impl Strategy<Value = Vec<Header>> {
    btree_map(".{0,8}", option::of(vec(any::<u8>(), 0..20)), 0..4).prop_map(|map| map.into_iter().collect())
}

prop_compose! {
    fn record()(
        gap in prop_oneof![4 => Just(0_u16), 1 => any::<u16>()],
        // Very different timestamps, before and after 1970. Their difference must fit into 64 bits.
        timestamp in prop_oneof![1_600_000_000_000..1_800_000_000_000_i64, -(1_i64 << 61)..1_i64 << 61],
        key in option::of(bytes()),
        value in option::of(bytes()),
        headers in headers(),
    ) -> InputRecord {
        InputRecord { gap, timestamp, key, value, headers }
    }
}

prop_compose! {
    fn input()(
        compression in 0..5_u8,
        base_offset in prop_oneof![0..1_000_i64, 0..i64::MAX - (1 << 32)],
        epoch in -1..i32::MAX,
        producer_id in -1..i64::MAX,
        producer_epoch in -1..i16::MAX,
        base_sequence in -1..i32::MAX,
        transactional in any::<bool>(),
        control in any::<bool>(),
        records in vec(record(), 1..12),
    ) -> Input {
        Input {
            compression, base_offset, epoch, producer_id, producer_epoch, base_sequence, transactional, control,
            records,
        }
    }
}

#[test]
fn both_codecs_read_the_same_records_from_a_batch_of_kafka_protocol() {
    let ran = runner().run(&input(), |input| {
        let bytes = input.written_by_them();
        let flat = input.flat();
        prop_assert_eq!(&read_by_us(&bytes), &flat);
        prop_assert_eq!(&read_by_them(&bytes), &flat);
        Ok(())
    });
    ran.unwrap_or_else(|error| panic!("{error}"));
}

#[test]
fn both_codecs_write_the_same_bytes_for_a_kraft_batch() {
    let values = vec(vec(any::<u8>(), 1..300), 1..50);
    let at = (0..i64::MAX - (1 << 32), 0..i32::MAX, 0..i64::MAX);
    let ran = runner().run(&(at, values), |((base_offset, epoch, timestamp), values)| {
        let ours = written_by_us(base_offset, epoch, timestamp, &values);
        let input = kraft_input(base_offset, epoch, timestamp, &values);
        prop_assert_eq!(&read_by_them(&ours), &input.flat());
        prop_assert_eq!(&read_by_us(&ours), &input.flat());
        prop_assert_eq!(&ours, &input.written_by_them());
        Ok(())
    });
    ran.unwrap_or_else(|error| panic!("{error}"));
}

#[test]
fn both_codecs_read_the_same_records_from_files_of_kafka() {
    let mut batches = 0;
    for name in ["lived-4.4.0/n1-stopped", "lived-4.0.2/n1-stopped", "quorum-4.4.0/c1-stopped"] {
        let unpacked = fixtures::capture(name).unpack();
        let dir = std::fs::read_dir(unpacked.part_dir()).expect("a directory of the metadata log");
        for entry in dir {
            let path = entry.expect("an entry").path();
            if !path.extension().is_some_and(|suffix| suffix == "log" || suffix == "checkpoint") {
                continue;
            }
            let bytes = std::fs::read(&path).expect("a file");
            for (_, batch) in Batches::new(&bytes) {
                let Ok(batch) = batch else { break };
                assert_eq!(read_by_us(batch.bytes()), read_by_them(batch.bytes()), "{}", path.display());
                batches += 1;
            }
        }
    }
    assert!(batches > 100, "only {batches} batches of Kafka were compared");
}
