//! Which snapshot an open would use, for the tools.

use crate::files::snapshot::inspect::inspect_all;
use crate::recover::decide::scan_result::scan_result;
use crate::recover::decide::snapshot_plan::SnapshotPlan;
use crate::recover::read::directory::read_dir;
use crate::values::config::LogConfig;
use crate::values::outcome::open_error::OpenError;
use kraftlog_io::Disk;
use kraftlog_io::disk::list_through_links;
use std::path::Path;

/// How an open would start the log, if a snapshot cannot be used. Otherwise this reads only the first and the last batch of each.
pub async fn plan_if_snapshot_unusable(
    disk: &dyn Disk,
    part_dir: &Path,
) -> Result<Option<SnapshotPlan>, OpenError> {
    let config = LogConfig::default();
    let found = read_dir(disk, part_dir, list_through_links(disk, part_dir).await?, &config).await?;
    if inspect_all(disk, part_dir, &found.catalog).await?.iter().all(|one| one.content.is_ok()) {
        return Ok(None);
    }
    Ok(Some(scan_result(disk, part_dir, &config, &found).await?.plan))
}
