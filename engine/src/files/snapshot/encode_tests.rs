//! Compares the encoder with files that Kafka's own writer made.

use super::*;
use crate::files::snapshot::without_log::read_batches;
use kraftlog_codecs::batch::{Batch, Batches};
use kraftlog_io::PortableDisk;
use kraftlog_io::rt::block_on;
use std::cell::Cell;
use std::path::{Path, PathBuf};

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(name)
}

/// The input from which Kafka made a snapshot.
struct Source {
    bytes: Vec<u8>,
    epoch: Epoch,
    head: Head,
    times: Vec<i64>,
    values: Vec<Vec<u8>>,
}

impl Source {
    fn read(path: &Path) -> Source {
        let mut source = Source {
            bytes: std::fs::read(path).unwrap(),
            epoch: Epoch(-1),
            head: Head { last_contained_log_timestamp: -1, kraft_version: 0, voters: None },
            times: Vec::new(),
            values: Vec::new(),
        };
        let disk = PortableDisk::new();
        let reading = read_batches(&*disk, path, |_, batch| {
            let header = batch.header();
            source.epoch = Epoch(header.leader_epoch);
            source.times.push(header.base_timestamp);
            if !header.is_control() {
                source.values.extend(batch.records().unwrap().map(|r| r.unwrap().value.unwrap().to_vec()));
            }
        });
        let head = block_on(reading).unwrap();
        source.head = Head {
            last_contained_log_timestamp: head.last_contained_log_timestamp,
            kraft_version: head.kraft_version.unwrap_or(0),
            voters: head.voters,
        };
        source
    }

    /// Encodes it again, with lists of the given lengths and Kafka's times.
    fn encode(&self, bytes_max: usize, mut list_len: impl FnMut(usize) -> usize) -> Vec<u8> {
        let mut out = Vec::new();
        let encoder = SnapshotEncoder::new(self.epoch, &self.head, self.times[0], &mut out);
        let mut encoder = encoder.with_batch_bytes_max(bytes_max);
        let opened = Cell::new(0);
        let now = || {
            opened.set(opened.get() + 1);
            self.times[opened.get()]
        };
        let (mut rest, mut list) = (&self.values[..], 0);
        while !rest.is_empty() {
            let (records, others) = rest.split_at(list_len(list).min(rest.len()));
            let completes = encoder.completes_batch(records);
            let complete = encoder.append(records, now).unwrap();
            assert_eq!(complete.is_some(), completes, "list {list}");
            out.extend(complete.unwrap_or_default());
            (rest, list) = (others, list + 1);
        }
        out.extend(encoder.finish(*self.times.last().unwrap()));
        out
    }
}

/// Reports the first difference, without printing megabytes.
fn assert_same(ours: &[u8], kafkas: &[u8]) {
    let differs = ours.iter().zip(kafkas).position(|(ours, kafkas)| ours != kafkas);
    assert_eq!((differs, ours.len()), (None, kafkas.len()), "first difference, length");
}

#[test]
fn records_are_put_into_the_same_batches_as_by_kafkas_writer() {
    let kafka = Source::read(&fixture("snapshot-writer-4.4.0/00000000000000000020-0000000003.checkpoint"));
    assert_eq!(kafka.values.len(), 155);
    assert_eq!(kafka.head.last_contained_log_timestamp, 1_699_999_999_123);
    assert!(kafka.times.len() > 8, "several data batches, not {}", kafka.times.len());
    assert_same(&kafka.encode(1500, |list| 1 + list % 7), &kafka.bytes);
}

#[test]
fn at_kraft_version_0_the_header_batch_has_one_record() {
    let mut out = Vec::new();
    let voters = Some(VoterSet::default());
    let head = Head { last_contained_log_timestamp: 7, kraft_version: 0, voters };
    let encoder = SnapshotEncoder::new(Epoch(2), &head, 5, &mut out);
    assert_eq!(encoder.next_offset, 1);
}

#[test]
fn records_that_do_not_fit_into_one_batch_are_divided() {
    let head = Head { last_contained_log_timestamp: 0, kraft_version: 0, voters: None };
    let mut encoder = SnapshotEncoder::new(Epoch(1), &head, 0, &mut Vec::new()).with_batch_bytes_max(200);
    assert_eq!(encoder.append(&[[1u8; 50]], || 1), Ok(None));
    assert_eq!(encoder.append::<&[u8]>(&[], || 2), Ok(None));

    let complete = encoder.append(&[60, 0, 80, 300, 1].map(|len| vec![1u8; len]), || 2).unwrap().unwrap();
    let lengths = |batch: Batch<'_>| {
        Vec::from_iter(batch.records().unwrap().map(|record| record.unwrap().payload().len()))
    };
    let batches = Vec::from_iter(Batches::new(&complete).map(|(_, batch)| lengths(batch.unwrap())));
    assert_eq!(batches, [&[50][..], &[60, 0], &[80], &[300], &[1]]);
}
