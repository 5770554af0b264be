//! The first batch of a snapshot file, and what open learns from it.

use crate::values::ids::{SnapshotId, VoterSet};
use crate::values::outcome::control::KRAFT_VERSION_MAX;
use crate::values::snapshot::fault::SnapshotFault;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::error::DecodeError;

/// The contents of the first batch of a snapshot.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct SnapshotHead {
    /// Append time of the last log batch that the snapshot covers, in milliseconds.
    pub last_contained_log_timestamp: i64,
    /// kraft.version; absent means 0.
    pub kraft_version: Option<i16>,
    /// The voter set, if the log or an earlier snapshot had one.
    pub voters: Option<VoterSet>,
}

/// Which control records a reader accepts after the header.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Quorums {
    /// Those of a kraft.version that this build knows.
    Known,
    /// All. The reader judges them itself.
    Any,
}

impl SnapshotHead {
    /// Reads the first batch of a file of `len` bytes.
    ///
    /// Kafka's writers put all control records there. Kafka's reader also accepts later ones, which no writer
    /// makes.
    ///
    /// # Errors
    /// [`SnapshotFault`]: a record is invalid, there is no SnapshotHeader, or only a newer build knows the
    /// kraft.version.
    pub(crate) fn read(batch: &Batch<'_>, len: u64, quorums: Quorums) -> Result<SnapshotHead, SnapshotFault> {
        let bad = |cause: DecodeError| SnapshotFault::BadBatch { position: 0, cause };
        let mut head = None;
        for record in batch.records().map_err(bad)? {
            let record = record.map_err(bad)?;
            let (key, value) = (record.key.unwrap_or_default(), record.value.unwrap_or_default());
            let control = match ControlRecord::decode(key, value) {
                Err(_) if quorums == Quorums::Any && head.is_some() => continue,
                decoded => decoded.map_err(bad)?,
            };
            match (control, &mut head) {
                (ControlRecord::SnapshotHeader(header), None) => {
                    let last_contained_log_timestamp = header.last_contained_log_timestamp;
                    head = Some(SnapshotHead { last_contained_log_timestamp, ..SnapshotHead::default() });
                }
                (ControlRecord::KRaftVersion(version), Some(head)) => {
                    let found = version.kraft_version;
                    if quorums == Quorums::Known && !(0..=KRAFT_VERSION_MAX).contains(&found) {
                        return Err(SnapshotFault::UnsupportedKRaftVersion { found });
                    }
                    head.kraft_version = Some(found);
                }
                (ControlRecord::Voters(voters), Some(head)) => head.voters = Some(voters),
                _ => {}
            }
        }
        head.ok_or(SnapshotFault::NoHeader { len })
    }
}

/// A snapshot file, and what its first and last batch and its size say.
#[derive(Debug, Clone, PartialEq)]
pub struct Inspected {
    /// The id in the file name.
    pub id: SnapshotId,
    /// Length of the file in bytes.
    pub len: u64,
    /// The first batch, or why the file cannot be used.
    pub content: Result<SnapshotHead, SnapshotFault>,
}
