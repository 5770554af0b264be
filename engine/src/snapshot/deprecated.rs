//! Steps of recovery that earlier releases made public.
#![allow(deprecated, reason = "this file defines them")]

use crate::contents::catalog::Catalog;
use crate::files::snapshot::inspect;
use crate::recover::apply::unused_snapshots;
use crate::recover::decide::choose_snapshot;
use crate::recover::read::log_extent;
use crate::values::ids::SnapshotId;
use crate::values::snapshot::head;
use crate::values::snapshot::refusal::SnapshotRefusal;
use kraftlog_io::{Disk, IoError};
use std::path::{Path, PathBuf};

/// A snapshot file, and what its first and last batch and its size say.
#[deprecated(
    note = "only recovery needs this; call `MetadataLog::open`, whose report says what was found and done"
)]
pub type Inspected = head::Inspected;

/// The valid part of the log.
#[deprecated(
    note = "only recovery needs this; call `MetadataLog::open`, whose report says what was found and done"
)]
pub type LogExtent = log_extent::LogExtent;

/// Reasons why a snapshot that ends above the log end may replace the log.
#[deprecated(
    note = "only recovery needs this; call `MetadataLog::open`, whose report says what was found and done"
)]
pub type Truncation = choose_snapshot::Truncation;

/// How the log starts.
#[deprecated(
    note = "only recovery needs this; call `MetadataLog::open`, whose report says what was found and done"
)]
pub type SnapshotPlan = choose_snapshot::SnapshotPlan;

/// Decides how the log starts.
#[deprecated(
    note = "only recovery needs this; call `MetadataLog::open`, whose report says what was found and done"
)]
pub fn choose(
    log: LogExtent,
    inspected: &[Inspected],
    deleted: &[SnapshotId],
    truncation: Truncation,
) -> Result<SnapshotPlan, SnapshotRefusal> {
    choose_snapshot::choose(log, inspected, deleted, truncation)
}

/// Inspects every snapshot of the catalog.
#[deprecated(
    note = "only recovery needs this; call `MetadataLog::open`, whose report says what was found and done"
)]
pub async fn inspect_all(disk: &dyn Disk, dir: &Path, catalog: &Catalog) -> Result<Vec<Inspected>, IoError> {
    inspect::inspect_all(disk, dir, catalog).await
}

/// Renames a snapshot that cannot be used to `<id>.checkpoint.bad`, or to a free name with a number after it.
#[deprecated(
    note = "only recovery needs this; call `MetadataLog::open`, whose report says what was found and done"
)]
pub async fn set_aside(disk: &dyn Disk, dir: &Path, id: SnapshotId) -> Result<PathBuf, IoError> {
    unused_snapshots::set_aside(disk, dir, id).await
}

/// Removes temporary files of earlier processes, durably.
#[deprecated(
    note = "only recovery needs this; call `MetadataLog::open`, whose report says what was found and done"
)]
pub async fn remove_left_overs(disk: &dyn Disk, dir: &Path, names: &[String]) -> Result<(), IoError> {
    unused_snapshots::remove_left_overs(disk, dir, names).await
}

/// Lists the snapshots of a partition directory.
///
/// # Errors
/// Those of [`Catalog::from_listing`] and of the disk.
#[deprecated(note = "use `MetadataLog::snapshots`, or `Catalog::from_listing`")]
pub async fn list(disk: &dyn Disk, dir: &Path) -> Result<Catalog, IoError> {
    Catalog::from_listing(dir, &disk.list(dir).await?)
}
