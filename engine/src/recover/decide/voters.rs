//! The voters and kraft.version that a directory has recorded.

use crate::log_state::control::ControlHistory;
use crate::recover::decide::scan_result::ScanResult;
use crate::values::config::{LogConfig, Role};
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::names;
use kraftlog_codecs::quorum::{QuorumState, VersionData};
use std::collections::BTreeSet;
use std::path::Path;

/// Voters and kraft.version from the newest snapshot and the log after it.
pub(crate) fn control_history(
    config: &LogConfig,
    scan_result: &ScanResult,
) -> Result<ControlHistory, OpenError> {
    let mut control = ControlHistory::new(config.static_voters.clone());
    let latest = scan_result.plan.latest.and_then(|id| scan_result.inspected.iter().find(|one| one.id == id));
    match latest.map(|one| (one.id, &one.content)) {
        Some((id, Ok(head))) => control.load_snapshot(id, head.kraft_version, head.voters.clone())?,
        _ => control.reset(scan_result.plan.start),
    }
    for (_, bytes) in &scan_result.gathered.control {
        if let Ok(batch) = Batch::parse(bytes) {
            batch.with_decompressed(|batch| control.apply(batch))?;
        }
    }
    control.known_up_to(scan_result.gathered.end);
    Ok(control)
}

/// Refuses another static voter set than the one in `quorum-state`. The old and the new set may have no common majority, and
/// could elect two leaders.
pub fn check_static_voters(
    config: &LogConfig,
    part_dir: &Path,
    vote: Option<&QuorumState>,
    kraft_version: i16,
) -> Result<(), OpenError> {
    let recorded = vote.map(|state| &state.version_data);
    let (Some(set), Some(VersionData::V0 { current_voters, .. })) = (&config.static_voters, recorded) else {
        return Ok(());
    };
    // An observer does not vote, and since kraft.version 1 the voters are in the log.
    if config.role == Role::Observer || kraft_version > 0 || current_voters.is_empty() {
        return Ok(());
    }
    let recorded: BTreeSet<i32> = current_voters.iter().copied().collect();
    let configured: BTreeSet<i32> = set.voters.iter().map(|voter| voter.id).collect();
    if recorded == configured {
        return Ok(());
    }
    Err(OpenError::VoterSetMismatch { path: part_dir.join(names::QUORUM_STATE), recorded, configured })
}
