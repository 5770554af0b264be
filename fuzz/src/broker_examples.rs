//! The first inputs of `survey_dir` and `survey`.

use crate::broker::{self, NAMES};
use crate::dir::{Choices, join};
use crate::fit::{self, TOPIC_ID};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::partition_metadata::PartitionMetadata;
use std::ops::Range;

/// A replica with two segments: after a kill, after a clean stop, and beside a stray one with other records.
pub fn directories() -> Vec<Vec<u8>> {
    let id = PartitionMetadata { version: 0, topic_id: TOPIC_ID }.format();
    let (first, second, stray) = (batches(0..5, 0), batches(5..7, 2), batches(0..2, 1));
    // The version, room for the CRC, and one producer.
    let producers = [&[0, 1, 0, 0, 0, 0, 0, 0, 0, 1][..], &[0; 46]].concat();
    let files: [(&str, &[u8]); 13] = [
        ("a-0/00000000000000000000.log", &first),
        ("a-0/00000000000000000005.log", &second),
        ("a-0/00000000000000000000.index", &[0, 0, 0, 1, 0, 0, 0, 69]),
        ("a-0/00000000000000000005.snapshot", &producers),
        ("a-0/leader-epoch-checkpoint", b"0\n2\n0 0\n2 5\n"),
        ("a-0/partition.metadata", id.as_bytes()),
        ("recovery-point-offset-checkpoint", b"0\n1\na 0 3\n"),
        ("log-start-offset-checkpoint", b"0\n1\na 0 1\n"),
        ("replication-offset-checkpoint", b"0\n1\na 0 6\n"),
        (".kafka_cleanshutdown", b""),
        ("a-0.00000000000000000000000000000001-stray/00000000000000000000.log", &stray),
        ("a-0.00000000000000000000000000000001-stray/leader-epoch-checkpoint", b"0\n1\n1 0\n"),
        ("a-0.00000000000000000000000000000001-stray/partition.metadata", id.as_bytes()),
    ];
    [9, 10, 13].map(|count| join(Choices(1), &files[..count], &NAMES)).into()
}

/// The reports of these directories: alone, and with that of a second broker; with and without sums.
pub fn reports() -> Vec<Vec<u8>> {
    let surveys = Vec::from_iter(directories().iter().flat_map(|bytes| broker::surveys(bytes)));
    assert!(surveys.iter().all(|survey| survey.problems.is_empty()), "{surveys:?}");
    let mut other = surveys[0].clone();
    other.node_id = 2;
    let both = |survey| format!("{}\n{}", fit::report(survey), fit::report(&other));
    let reports = [fit::report(&surveys[0]), both(&surveys[2]), both(&surveys[4]), fit::report(&surveys[5])];
    reports.map(String::into_bytes).into()
}

fn batches(offsets: Range<i64>, epoch: i32) -> Vec<u8> {
    let mut bytes = Vec::new();
    for offset in offsets {
        let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(offset, epoch, epoch.into()));
        builder.append(None, b"x").expect("a small record");
        builder.finish();
    }
    bytes
}
