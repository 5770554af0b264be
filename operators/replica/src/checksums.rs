//! Checks every byte of the copy. Open reads only the end of a log, and nothing else would read the rest before a restore needs it.

use crate::directory::io_failed;
use crate::error::ObserveError;
use kraftlog_core::bare_log::Isolation;
use kraftlog_core::io::Disk;
use kraftlog_core::{ErrorKind, MetadataLog};
use kraftlog_tools::offline::{Directory, Kind, Target, VerifyOptions};
use std::path::Path;

/// Records that this build cannot decode are no damage of the copy: it stores what the leader sends.
const DAMAGE: [Kind; 4] = [Kind::CorruptBatch, Kind::MisplacedBatch, Kind::WrongEpoch, Kind::SnapshotInvalid];

/// The log may clean meanwhile.
pub(crate) async fn check(disk: &dyn Disk, dir: &Path, log: &MetadataLog) -> Result<(), ObserveError> {
    let mut options = VerifyOptions::default();
    options.live = true;
    let report = Directory::read(disk, &Target::dir(dir), options, &|_| {}).await.map_err(io_failed)?.report;
    let Some(damage) = report.findings.into_iter().find(|finding| DAMAGE.contains(&finding.kind)) else {
        return Ok(());
    };
    // A log that has met the damage itself removes it at its next open, and the observer fetches the rest again.
    if let Some(offset) = damage.offset
        && let Err(cause) = log.read(offset, Isolation::Uncommitted, 1).await
        && cause.kind() == ErrorKind::Corrupt
    {
        return Err(ObserveError::storage(ErrorKind::Corrupt, cause));
    }
    Err(ObserveError::storage(ErrorKind::Corrupt, damage))
}
