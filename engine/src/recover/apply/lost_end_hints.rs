//! The first change that open makes: it corrects the files that name offsets after the log that it keeps.
//!
//! On a voter these files are only hints, because a crash explains the state of the directory
//! (`decide/crash_states.rs`). The later steps of open change that state: they remove a torn write, or
//! replace the indexes of Kafka. After a crash between those steps, a hint that is still there would count as
//! a proof, and the next open would refuse the log.
//!
//! No step here needs free space.

use crate::files::steps::FILE_MODE;
use crate::recover::decide::scan_result::ScanResult;
use crate::recover::read::found_dir::FoundDir;
use crate::values::error::fences;
use crate::values::ids::Offset;
use kraftlog_codecs::{epochs, names};
use kraftlog_io::disk::remove_if_exists;
use kraftlog_io::{Disk, IoError, IoErrorKind, atomic};
use std::path::Path;

/// The changes are durable on return, and `found` has the new name of a producer snapshot.
pub(crate) async fn correct(
    disk: &dyn Disk,
    part_dir: &Path,
    found: &mut FoundDir,
    scan_result: &ScanResult,
) -> Result<(), IoError> {
    // A log that a snapshot replaces may be longer or shorter than the snapshot.
    let log_end = scan_result.gathered.end;
    let end = scan_result.plan.truncate_fully_to.map_or(log_end, |id| id.end_offset.min(log_end));

    rename_producer_snapshots(disk, part_dir, found, end).await?;
    remove_later_indexes(disk, part_dir, found, scan_result).await?;
    cut_epochs(disk, part_dir, found, end).await
}

/// Renames the producer snapshots after `end` to the name for `end`. They are not removed: they show that
/// Kafka has used the directory, so one must stay until the state file is replaced. All have the same
/// content.
async fn rename_producer_snapshots(
    disk: &dyn Disk,
    part_dir: &Path,
    found: &mut FoundDir,
    end: Offset,
) -> Result<(), IoError> {
    let later = Vec::from_iter(found.producer_ends().filter(|offset| *offset > end));
    if later.is_empty() {
        return Ok(());
    }

    let kept = names::producer_snapshot_name(end.0);
    for offset in later {
        disk.rename(&part_dir.join(names::producer_snapshot_name(offset.0)), &part_dir.join(&kept)).await?;
    }
    found.producer_snapshots.push(kept);
    disk.sync_dir(part_dir).await
}

/// Removes the indexes after the last segment that stays. Their own segment is missing, or is about to be
/// removed.
async fn remove_later_indexes(
    disk: &dyn Disk,
    part_dir: &Path,
    found: &FoundDir,
    scan_result: &ScanResult,
) -> Result<(), IoError> {
    let last = scan_result.segments.last().map(|segment| segment.base);
    let later = Vec::from_iter(found.indexes.iter().filter(|(base, _)| Some(*base) > last));
    if later.is_empty() {
        return Ok(());
    }

    for (_, name) in later {
        remove_if_exists(disk, &part_dir.join(name)).await?;
    }
    disk.sync_dir(part_dir).await
}

async fn cut_epochs(disk: &dyn Disk, part_dir: &Path, found: &FoundDir, end: Offset) -> Result<(), IoError> {
    if !found.has_epoch_after(end) {
        return Ok(());
    }

    let path = part_dir.join(names::LEADER_EPOCH_CHECKPOINT);
    let kept =
        Vec::from_iter(found.epochs.iter().flatten().copied().filter(|entry| entry.start_offset <= end.0));
    match atomic::replace(disk, &path, epochs::format(&kept).as_bytes(), FILE_MODE).await {
        Err(cause) if cause.kind() == IoErrorKind::NoSpace && !fences(&cause) => {
            remove_if_exists(disk, &path).await?;
            disk.sync_dir(part_dir).await
        }
        replaced => replaced,
    }
}
