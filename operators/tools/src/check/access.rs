//! Locks, permissions, owners, and free space.
//!
//! Root may use every file. So for root, this looks for files that the owner of the log directory cannot use.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use crate::offline::{self, Kind, Remedy};
use kraftlog_codecs::names::{self, Name};
use kraftlog_core::internal::{Ensemble, LogDir, PlannedFile, STATE_FILE, StartPlan};
use kraftlog_core::node::{LogDirError, NodeConfig, OfflineDir};
use kraftlog_io::access::{Need, free_inodes, is_mount_point, is_root};
use kraftlog_io::{DirLock, Disk, Entry, IoError, LockError, Op};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// A start replaces several small files and appends some batches.
const START_BYTES_MIN: u64 = 64 << 10;
/// Each new segment and partition needs several inodes.
const INODES_MIN: u64 = 100;

/// Finds other nodes or tools that use a directory.
pub(super) fn locks(ensemble: &Ensemble) -> Vec<Finding> {
    let holder = |dir: &LogDir| {
        let holder = DirLock::probe(&dir.path).ok()??;
        let (path, this_process) = (dir.path.clone(), holder.this_process);
        Some(Finding::both(Effect::Stops, LockError::Locked { path, holder_pid: holder.pid, this_process }))
    };
    ensemble.dirs().iter().filter_map(holder).collect()
}

/// A start writes at least a lock file into each directory. A data directory in which that is not possible is offline, unless
/// it is new.
pub(super) async fn check_log_dirs(
    disk: &dyn Disk,
    config: &NodeConfig,
    plan: &StartPlan,
    offline: &mut Vec<OfflineDir>,
    findings: &mut Vec<Finding>,
) {
    for file in plan.files() {
        let dir = &file.dir;
        let existing = dir.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."));
        let needs = [
            (existing.to_path_buf(), Need::Create),
            (dir.join(names::LOCK), Need::Write),
            (dir.join(names::META_PROPERTIES), Need::Read),
            (dir.join(names::BOOTSTRAP_CHECKPOINT), Need::Read),
        ];
        match denied(&needs[..2], Op::Lock).or_else(|| mounted_identity(file)) {
            Some(error) if file.found.is_some() && dir != config.metadata_dir() => {
                offline.push(OfflineDir { path: dir.clone(), cause: LogDirError::Io { error } });
            }
            Some(error) => findings.push(Finding::both(Effect::Stops, Cause::PermissionDenied(error))),
            None => check_owner(dir, &needs, findings),
        }
        if let Ok(free_bytes) = disk.free_bytes(dir).await
            && free_bytes < config.log_config().disk_free_bytes_min
        {
            let effect = if free_bytes < START_BYTES_MIN { Effect::Unsafe } else { Effect::Warning };
            findings.push(Finding::both(effect, Cause::LittleSpace { dir: dir.clone(), free_bytes }));
        }
        findings.extend(few_inodes(existing));
    }
}

fn mounted_identity(file: &PlannedFile) -> Option<IoError> {
    let path = file.dir.join(names::META_PROPERTIES);
    let why = "the start must replace this file, but it is a mount point; mount its directory instead";

    (file.needs_write() && is_mount_point(&path))
        .then(|| IoError::new(Op::Write, path, std::io::Error::other(why)))
}

fn few_inodes(dir: &Path) -> Option<Finding> {
    let free = free_inodes(dir).filter(|free| *free < INODES_MIN)?;
    let mut finding = offline::Finding::new(
        Kind::LittleSpace,
        dir,
        "room for new files",
        format!("only {free} free inodes"),
    );
    finding.remedy = Remedy::Advice("remove other files from this disk, but no file of the node");

    let effect = if free == 0 { Effect::Unsafe } else { Effect::Warning };
    Some(Finding::both(effect, Cause::Judged(Box::new(finding))))
}

/// Returns the first file of a partition that this process may not use. Kafka opens all segments and indexes for writing.
pub(super) fn check_partition(
    part_dir: &Path,
    entries: &[Entry],
    findings: &mut Vec<Finding>,
) -> Option<Cause> {
    let files = entries.iter().filter_map(|entry| {
        let need = match Name::parse(&entry.name) {
            Name::Segment(_) | Name::OffsetIndex(_) | Name::TimeIndex(_) | Name::TxnIndex(_) => Need::Write,
            Name::Checkpoint { .. }
            | Name::LeaderEpochCheckpoint
            | Name::PartitionMetadata
            | Name::QuorumState => Need::Read,
            _ if entry.name == STATE_FILE => Need::Read,
            _ => return None,
        };
        Some((part_dir.join(&entry.name), need))
    });
    let needs: Vec<_> = [(part_dir.to_path_buf(), Need::Create)].into_iter().chain(files).collect();
    check_owner(&kraftlog_io::disk::parent(part_dir), &needs, findings);
    denied(&needs, Op::Open).map(Cause::PermissionDenied)
}

fn denied(needs: &[(PathBuf, Need)], op: Op) -> Option<IoError> {
    needs.iter().find_map(|(path, need)| {
        let error = need.check(path).err().filter(|error| error.kind() != std::io::ErrorKind::NotFound)?;
        Some(IoError::new(op, path, error))
    })
}

/// Root may do everything, but the node probably runs as the owner of the log directory. Each directory is reported once.
fn check_owner(log_dir: &Path, needs: &[(PathBuf, Need)], findings: &mut Vec<Finding>) {
    let is_reported =
        |finding: &Finding| matches!(&finding.cause, Cause::OtherOwner { dir, .. } if dir == log_dir);
    if !is_root() || findings.iter().any(is_reported) {
        return;
    }
    let Ok(owner) = log_dir.metadata() else { return };
    let is_denied =
        |path: &Path, need: Need| path.metadata().is_ok_and(|file| !need.is_met_for_owner(&owner, &file));
    if let Some((path, _)) = needs.iter().find(|(path, need)| is_denied(path, *need)) {
        let cause = Cause::OtherOwner { dir: log_dir.to_path_buf(), path: path.clone(), user: owner.uid() };
        findings.push(Finding::both(Effect::Warning, cause));
    }
}
