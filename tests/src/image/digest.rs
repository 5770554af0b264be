//! One line about the images of a history. `tests/interop/driver/Images.java` prints the same line for Kafka's image, and
//! `tests/fixtures/image-4.4.0/ORIGIN.md` explains its fields.

use super::history::History;
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::{PartitionRecord, TopicRecord};
use kraftlog_image::{Loss, SnapshotRecords};
use std::ops::Range;

/// The seeds that are compared with Kafka.
pub const SEEDS: Range<u64> = 0..200;

/// The losses that Kafka reports, in the order of their bits.
const LOSSES: [Loss; 7] = [
    Loss::MigratingZkBrokers,
    Loss::LogDirs,
    Loss::CordonedLogDirs,
    Loss::Controllers,
    Loss::ReplicaDirectories,
    Loss::ScramCredentials,
    Loss::DelegationTokens,
];

/// The line of a seed and its history.
///
/// # Panics
/// If an image cannot be written.
pub fn line(seed: u64, history: &History) -> String {
    let (mut own, mut other, mut lost) = (0, 0, 0);
    let versions = (7..=34).map(MetadataVersion).cycle().skip(seed as usize);
    for (image, version) in history.images().iter().zip(versions) {
        own = chain(own, sum(image.snapshot_records().expect("the version has all fields")));
        other = chain(other, sum(image.snapshot_records_for(version).expect("a known version")));
        let losses = image.losses(version);
        lost =
            chain(lost, (0..).zip(LOSSES).map(|(bit, loss)| u32::from(losses.contains(&loss)) << bit).sum());
    }
    let (log, refused) = (crc32c(&history.batches.concat()), history.conflicts.len());
    format!("seed={seed} log={log:08x} refused={refused} own={own:08x} other={other:08x} lost={lost:08x}")
}

fn chain(before: u32, next: u32) -> u32 {
    before.wrapping_mul(31).wrapping_add(next)
}

/// Depends on the order of the groups, but not on the order inside a group.
fn sum(records: SnapshotRecords<'_>) -> u32 {
    let (mut sum, mut group) = (0, -1);
    for record in records {
        let api_key = i16::from(record[1]);
        let api_key = if api_key == PartitionRecord::API_KEY { TopicRecord::API_KEY } else { api_key };
        sum = if api_key == group { crc32c(&record).wrapping_add(sum) } else { chain(sum, crc32c(&record)) };
        group = api_key;
    }
    sum
}
