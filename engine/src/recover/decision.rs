//! What open decides about the log before it changes a file.

use crate::contents::control::ControlHistory;
use crate::recover::crash_states::LogEnd;
use crate::recover::found::{self, FoundDir};
use crate::recover::membership::{Membership, voter_ids};
use crate::recover::signs::{Conclusion, Signs};
use crate::recover::snapshot_places;
use crate::recover::survey::{Survey, lost_records, survey};
use crate::recover::voters::{check_static_voters, control_history};
use crate::values::config::{LogConfig, Role};
use crate::values::ids::{Offset, VoterSet};
use crate::values::outcome::open_error::OpenError;
use crate::values::outcome::open_report::LostEnd;
use kraftlog_codecs::names;
use kraftlog_io::{Disk, IoError};
use std::path::Path;

/// A directory that can be opened.
pub(crate) struct Decision {
    pub(crate) found: FoundDir,
    pub(crate) survey: Survey,
    /// The newest voter set in the log or in a snapshot.
    pub(crate) voters: Option<VoterSet>,
    /// On a voter, this is never a proof.
    pub(crate) lost_end: Option<LostEnd>,
}

/// Reads the partition directory, and decides.
pub(crate) async fn decide(
    disk: &dyn Disk,
    part_dir: &Path,
    config: &LogConfig,
) -> Result<Decision, OpenError> {
    let found = found::look(disk, part_dir, config).await?;
    let survey = survey(disk, part_dir, config, &found).await?;
    let control = control_history(config, &survey)?;
    check_static_voters(config, part_dir, &found, control.last_kraft_version())?;

    let voters = recorded(&control).cloned();
    let Conclusion { end, proof, hint, .. } =
        judge_end(disk, part_dir, config, &found, &survey, voters.as_ref()).await?;
    if let Some(proof) = proof.as_ref().filter(|_| config.role == Role::Voter) {
        return Err(lost_records(proof, part_dir, &survey.segments, survey.gathered.end));
    }

    let is_proved = proof.is_some();
    let lost_end =
        proof.or(hint).map(|sign| LostEnd { end, reached: sign.reached, evidence: sign.evidence, is_proved });
    Ok(Decision { found, survey, voters, lost_end })
}

/// The newest voter set in the log or in a snapshot of this log directory. This changes nothing, and refuses each log that an open would
/// refuse.
pub(crate) async fn recorded_voters(
    disk: &dyn Disk,
    dir: &Path,
    config: &LogConfig,
) -> Result<Option<VoterSet>, OpenError> {
    let part_dir = dir.join(names::METADATA_PARTITION_DIR);
    if disk.stat(&part_dir).await?.is_none() {
        return Ok(None);
    }
    Ok(decide(disk, &part_dir, config).await?.voters)
}

fn recorded(control: &ControlHistory) -> Option<&VoterSet> {
    // The static voters have no offset.
    control.last_voters().and_then(|(offset, voters)| offset.map(|_| voters))
}

async fn judge_end(
    disk: &dyn Disk,
    part_dir: &Path,
    config: &LogConfig,
    found: &FoundDir,
    survey: &Survey,
    recorded: Option<&VoterSet>,
) -> Result<Conclusion, IoError> {
    let voters = voter_ids(recorded, config, found.quorum.as_ref());
    let log = LogEnd {
        found,
        gathered: &survey.gathered,
        is_torn: survey.is_torn(),
        indexed_end: survey.segments.last().map_or(Offset::ZERO, |last| last.indexed_end),
        membership: Membership { node_id: config.node_id.or(found.node_id.known()), voters: &voters },
        is_live: false,
    };

    let replacement = survey.plan.truncate_fully_to;
    let is_sound = match replacement {
        // The survey has checked its CRCs.
        Some(id) => snapshot_places::are_right(disk, part_dir, id).await?,
        None => true,
    };
    Ok(Signs::gather(disk, part_dir, log).await?.conclude(log, replacement, is_sound))
}
