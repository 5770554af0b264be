//! The first half of recovery, which reads and decides, for callers that do not want the second half.

use super::log_files::{LogFiles, wrong_dir};
use super::tail::Tail;
use crate::files::dir::check_path;
use crate::recover::decide::choose_snapshot::is_redundant;
use crate::recover::decide::decision::Reading;
use crate::recover::decide::snapshot_plan::SnapshotPlan;
use crate::recover::read::directory::read_dir;
use crate::recover::read::log_extent::LogExtent;
use crate::values::config::LogConfig;
use crate::values::ids::{Offset, SnapshotId, VoterSet};
use crate::values::outcome::open_error::OpenError;
use crate::values::outcome::open_report::LostEnd;
use crate::values::snapshot::fault::SnapshotFault;
use kraftlog_codecs::names;
use kraftlog_io::Disk;
use kraftlog_io::disk::list_through_links;
use std::fmt;
use std::path::Path;

/// What an open would keep of a log, and what it would remove.
#[derive(Debug)]
#[non_exhaustive]
pub struct OpenPlan {
    /// The files as they are now.
    #[doc(hidden)]
    pub files: LogFiles,
    /// The valid part of the segments.
    #[doc(hidden)]
    pub extent: LogExtent,
    /// The base offset of its last batch.
    pub last_batch: Option<Offset>,
    /// What an open removes after it. An observer also removes damage and all later batches.
    pub tail: Option<Tail>,
    /// Where the log starts, and what happens to each snapshot.
    #[doc(hidden)]
    pub snapshots: SnapshotPlan,
    /// The newest voters in the log or a snapshot, or else the configured ones.
    pub voters: Option<VoterSet>,
    /// As in [`OpenReport`](crate::OpenReport).
    pub lost_end: Option<LostEnd>,
    usable_snapshots: Vec<SnapshotId>,
}

/// Why an open would fail.
#[derive(Debug)]
#[non_exhaustive]
pub struct OpenRefusal {
    /// The error of the open.
    pub error: OpenError,
    /// What the log has, if the refusal comes after its segments and snapshots were accepted. Other configured voters are such a case.
    pub plan: Option<Box<OpenPlan>>,
}

/// Says what [`MetadataLog::open`](crate::MetadataLog::open) would do with the log directory `dir`, which contains `__cluster_metadata-0`.
///
/// It reads what an open reads. After a clean close that is only the last batch, so use `kraftlog verify`, or its library,
/// to find all damage. The answer is reliable only while no node is running on the directory.
///
/// # Errors
/// Those of an open, except for locks and writes. [`OpenError::Io`] if `dir` is missing, or is `__cluster_metadata-0` itself.
///
/// # Cancel safety
/// Dropping the future has no effect.
pub async fn would_open(disk: &dyn Disk, dir: &Path, config: &LogConfig) -> Result<OpenPlan, OpenRefusal> {
    let part_dir = dir.join(names::METADATA_PARTITION_DIR);
    let reading =
        read(disk, dir, &part_dir, config).await.map_err(|error| OpenRefusal { error, plan: None })?;

    let accepted = reading.accept(disk, &part_dir, config).await;
    let plan = OpenPlan::new(&part_dir, reading);

    match accepted {
        Ok(accepted) => Ok(OpenPlan { lost_end: accepted.lost_end, ..plan }),
        Err(error) => Err(OpenRefusal { error, plan: Some(Box::new(plan)) }),
    }
}

async fn read(
    disk: &dyn Disk,
    dir: &Path,
    part_dir: &Path,
    config: &LogConfig,
) -> Result<Reading, OpenError> {
    check_path(dir).map_err(|error| wrong_dir(dir, &error.to_string()))?;
    config.check()?;

    // An open creates the partition directory, but not the log directory.
    let is_new = disk.stat(part_dir).await?.is_none() && disk.stat(dir).await?.is_some();
    let entries = if is_new { Vec::new() } else { list_through_links(disk, part_dir).await? };
    let found = read_dir(disk, part_dir, entries, config).await?;
    Reading::of(disk, part_dir, config, found).await
}

impl OpenPlan {
    /// The log end offset after the open. It is that of a snapshot, if one replaces the log.
    pub fn end(&self) -> Offset {
        self.snapshots.truncate_fully_to.map_or(self.extent.end, |id| id.end_offset)
    }

    /// True if the segments and the other snapshots have the state of the snapshot `id`. `fault` says why that one cannot be used.
    #[doc(hidden)]
    pub fn can_start_without(&self, id: SnapshotId, fault: Option<&SnapshotFault>) -> bool {
        if self.files.segments().is_empty() || self.snapshots.truncate_fully_to.is_some() {
            return false;
        }

        let others =
            self.usable_snapshots.iter().filter(|other| **other != id && self.extent.reaches(**other));
        is_redundant(id, fault, self.extent, others.max().copied())
    }

    fn new(part_dir: &Path, Reading { found, scan_result, control }: Reading) -> OpenPlan {
        let extent = scan_result.extent();
        let tail = scan_result.truncate_at.map(|at| Tail {
            path: scan_result.segments[at.segment].path.clone(),
            position: at.position,
            data_bytes: at.data_end - at.position,
            reason: at.reason,
            later_segments: scan_result.after_truncation,
        });
        let usable = scan_result.inspected.iter().filter(|one| one.content.is_ok());

        OpenPlan {
            files: LogFiles { part_dir: part_dir.to_path_buf(), found },
            extent,
            last_batch: scan_result.gathered.last.map(|last| last.base),
            tail,
            snapshots: scan_result.plan,
            voters: control.last_voters().map(|(_, voters)| voters.clone()),
            lost_end: None,
            usable_snapshots: usable.map(|one| one.id).collect(),
        }
    }
}

impl fmt::Display for OpenRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.error.fmt(f)
    }
}

impl std::error::Error for OpenRefusal {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.error.source()
    }
}
