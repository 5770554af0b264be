//! The parts from which a [`LogCopy`](super::LogCopy) is put together: who owns the directory, and how far its log reaches. `facts` has
//! the third part, which is what the records say.

use super::error::CopyError;
use crate::offline::chain::Chain;
use crate::offline::{Directory, Kind, NodeReport};
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_codecs::names;
use kraftlog_core::internal::META_PROPERTIES_BYTES_MAX;
use kraftlog_core::{Epoch, Offset, SnapshotId};
use kraftlog_io::Disk;
use kraftlog_io::disk::read_file;
use std::path::{Path, PathBuf};

/// An empty file beside `meta.properties`. It marks the directory of a node that only keeps a copy, such as `kraftlog observe`.
pub const OBSERVER_MARKER: &str = "kraftlog.observer";

/// A torn write at the end of a copy. It is not copied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TornEnd {
    /// The segment.
    pub path: PathBuf,
    /// Where the last complete batch ends.
    pub position: u64,
    /// Why the bytes there are not a batch.
    pub reason: String,
}

/// The newest snapshot of a copy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopiedSnapshot {
    /// Its id.
    pub id: SnapshotId,
    /// Append time of the last log batch that it covers, in milliseconds.
    pub last_contained_log_timestamp: i64,
    pub(super) len: u64,
}

/// The part of a log that can be used, and what is lost after it. `LogCopy` describes the fields.
pub(super) struct UsableLog {
    pub(super) chain: Chain,
    pub(super) snapshot: Option<CopiedSnapshot>,
    pub(super) start: Offset,
    pub(super) end: Offset,
    pub(super) last_epoch: Epoch,
    pub(super) torn: Option<TornEnd>,
    pub(super) lost_end: Option<Offset>,
}

impl UsableLog {
    /// Refuses a directory without such a part. `path` is its name in messages.
    pub(super) async fn read(
        disk: &dyn Disk,
        path: &Path,
        directory: &Directory,
    ) -> Result<UsableLog, CopyError> {
        let Directory { place, report, details, .. } = directory;
        if let Some(error) = &details.unusable {
            return Err(error.clone().into());
        }
        if report.log.is_none() {
            return Err(CopyError::NoLog { path: path.to_path_buf() });
        }

        let chain = Chain::newest(disk, report).await?;
        if chain.runs.is_empty() && chain.snapshot.is_none() {
            return Err(CopyError::Empty { path: place.part_dir.clone() });
        }

        let snapshot = newest_snapshot(directory);
        let (last_epoch, end) = match chain.log_end {
            Some(log_end) => (log_end.epoch, log_end.end_offset),
            None => (snapshot.as_ref().map_or(Epoch::ZERO, |snapshot| snapshot.id.epoch), chain.start()),
        };

        Ok(UsableLog {
            start: details.start.unwrap_or(chain.start()),
            end,
            last_epoch,
            torn: torn_end(report),
            lost_end: lost_end(report, end),
            chain,
            snapshot,
        })
    }

    /// True if a snapshot covers records of the log. That of format does not.
    pub(super) fn has_records_in_snapshot(&self) -> bool {
        self.chain.start() > Offset::ZERO
    }

    /// The time of the last record that the snapshot covers.
    pub(super) fn snapshot_ms(&self) -> Option<i64> {
        let snapshot = self.snapshot.as_ref()?;
        self.has_records_in_snapshot().then_some(snapshot.last_contained_log_timestamp)
    }
}

/// The `meta.properties` in `home`, if there is one.
pub(super) async fn read_identity(disk: &dyn Disk, home: &Path) -> Result<Option<MetaProperties>, CopyError> {
    let path = home.join(names::META_PROPERTIES);
    let Some(bytes) = read_file(disk, &path, META_PROPERTIES_BYTES_MAX).await? else { return Ok(None) };

    MetaProperties::parse(&bytes).map(Some).map_err(|cause| CopyError::Identity { path, cause })
}

fn newest_snapshot(Directory { report, details, .. }: &Directory) -> Option<CopiedSnapshot> {
    let id = *report.map.snapshots.last()?;
    let snapshot = details.snapshots.iter().find(|one| one.id == id)?;
    let last_contained_log_timestamp = snapshot.content.as_ref().ok()?.last_contained_log_timestamp;

    Some(CopiedSnapshot { id, last_contained_log_timestamp, len: snapshot.len })
}

fn torn_end(report: &NodeReport) -> Option<TornEnd> {
    let mut all = report.findings.iter().chain(&report.notes);
    let torn = all.find(|one| one.kind == Kind::TornTail && one.offset.is_some())?;

    Some(TornEnd { path: torn.path.clone(), position: torn.position, reason: torn.found.clone() })
}

/// The offset that the log had reached, if that is after `end`.
fn lost_end(report: &NodeReport, end: Offset) -> Option<Offset> {
    let reached = if report.map.gaps.is_empty() {
        report.lost_end().and(report.reached)
    } else {
        // The batches after a gap cannot be used, but they show how far the log went.
        report.log.as_ref().map(|log| log.end).max(report.reached)
    };

    reached.filter(|reached| *reached > end)
}
