//! Where a copy ends, and whether it was longer once.
//!
//! The state file of a copy is evidence: it tells a torn write from corruption, and it knows of a snapshot that replaces the log.
//! Its hints, which let the node itself skip batches, are not used.

use crate::recover::found::FoundDir;
use crate::recover::survey::{Survey, survey};
use crate::values::config::LogConfig;
use crate::values::ids::Offset;
use crate::values::outcome::open_error::OpenError;
use kraftlog_io::Disk;
use std::path::Path;

/// Reads every batch. Also returns the highest offset that the log must reach to be complete.
///
/// Unlike recovery, this accepts a log that has lost its end: it may be the best copy that is left.
pub(super) async fn survey_copy(
    disk: &dyn Disk,
    part_dir: &Path,
    config: &LogConfig,
    found: &mut FoundDir,
) -> Result<(Survey, Option<Offset>), OpenError> {
    assert!(config.check_records, "recovery would skip batches");
    let known = found.known_end();
    let Some(state) = &mut found.state else {
        return Ok((survey(disk, part_dir, config, found).await?, known));
    };
    // Recovery reads the whole log if no build has checked its records.
    state.checked_level = 0;
    let intent = state.intent;
    match survey(disk, part_dir, config, found).await {
        // The other files describe the log that the snapshot replaces.
        Ok(read) if intent.is_some() && read.plan.latest == intent => Ok((read, None)),
        Ok(read) => Ok((read, known)),
        Err(refusal) => {
            found.state = None;
            match survey(disk, part_dir, config, found).await {
                Ok(read) if Some(read.gathered.end) < known => Ok((read, known)),
                _ => Err(refusal),
            }
        }
    }
}
