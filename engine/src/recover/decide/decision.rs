//! What open decides about the log before it changes a file.

use crate::log_state::control::ControlHistory;
use crate::log_state::vote::OwnId;
use crate::recover::decide::crash_states::LogEnd;
use crate::recover::decide::lost_end::{Conclusion, Signs};
use crate::recover::decide::membership::{Membership, voter_ids};
use crate::recover::decide::node_id::own_id;
use crate::recover::decide::scan_result::{ScanResult, lost_records, scan_result};
use crate::recover::decide::vanished_log::check_not_vanished;
use crate::recover::decide::voters::{check_static_voters, control_history};
use crate::recover::read::directory::read_dir;
use crate::recover::read::found_dir::FoundDir;
use crate::recover::read::snapshot_places;
use crate::values::config::{LogConfig, Role};
use crate::values::ids::{Offset, VoterSet};
use crate::values::outcome::open_error::OpenError;
use crate::values::outcome::open_report::LostEnd;
use kraftlog_codecs::names;
use kraftlog_io::disk::{BoxFuture, list_through_links, parent};
use kraftlog_io::{Disk, IoError};
use std::path::Path;

/// A directory that can be opened.
pub(crate) struct Decision {
    pub(crate) found: FoundDir,
    pub(crate) scan_result: ScanResult,
    pub(crate) accepted: Accepted,
}

/// The result of the last checks of an open.
pub(crate) struct Accepted {
    /// A file that names an offset after the end of the log. On a voter it is only a hint, because a proof
    /// refuses the log.
    pub(crate) lost_end: Option<LostEnd>,
    pub(crate) own_id: OwnId,
}

/// A log whose segments and snapshots can be used. Its other files and the configuration can still contradict them.
pub(crate) struct Reading {
    pub(crate) found: FoundDir,
    pub(crate) scan_result: ScanResult,
    pub(crate) control: ControlHistory,
}

/// Reads the partition directory, and decides.
#[inline(never)]
pub(crate) fn decide<'a>(
    disk: &'a dyn Disk,
    part_dir: &'a Path,
    config: &'a LogConfig,
) -> BoxFuture<'a, Result<Decision, OpenError>> {
    Box::pin(async move {
        let found = read_dir(disk, part_dir, list_through_links(disk, part_dir).await?, config).await?;
        let reading = Reading::of(disk, part_dir, config, found).await?;
        let accepted = reading.accept(disk, part_dir, config).await?;

        Ok(Decision { found: reading.found, scan_result: reading.scan_result, accepted })
    })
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
        check_not_vanished(disk, dir, config).await?;
        return Ok(None);
    }

    let Decision { found, scan_result, .. } = decide(disk, &part_dir, config).await?;
    let control = control_history(config, &scan_result)?;
    Ok(Reading { found, scan_result, control }.recorded_voters().cloned())
}

impl Reading {
    pub(crate) async fn of(
        disk: &dyn Disk,
        part_dir: &Path,
        config: &LogConfig,
        found: FoundDir,
    ) -> Result<Reading, OpenError> {
        let scan_result = scan_result(disk, part_dir, config, &found).await?;
        let control = control_history(config, &scan_result)?;
        Ok(Reading { found, scan_result, control })
    }

    /// Refuses other static voters, a voter that has lost records, and the directory of another node.
    pub(crate) async fn accept(
        &self,
        disk: &dyn Disk,
        part_dir: &Path,
        config: &LogConfig,
    ) -> Result<Accepted, OpenError> {
        let Reading { found, scan_result, control } = self;
        check_static_voters(config, part_dir, found.quorum.as_ref(), control.last_kraft_version())?;

        let Conclusion { end, proof, hint, .. } = self.judge_end(disk, part_dir, config).await?;
        if let Some(proof) = proof.as_ref().filter(|_| config.role == Role::Voter) {
            return Err(lost_records(proof, part_dir, &scan_result.segments, scan_result.gathered.end));
        }
        if found.segments.is_empty() && !found.is_resetting {
            check_not_vanished(disk, &parent(part_dir), config).await?;
        }

        let is_proved = proof.is_some();
        let lost_end = proof.or(hint).map(|sign| LostEnd {
            end,
            reached: sign.reached,
            evidence: sign.evidence,
            is_proved,
        });
        Ok(Accepted { lost_end, own_id: own_id(part_dir, config, found, self.recorded_voters())? })
    }

    /// The newest voter set in the log or in a snapshot.
    fn recorded_voters(&self) -> Option<&VoterSet> {
        // The static voters have no offset.
        self.control.last_voters().and_then(|(offset, voters)| offset.map(|_| voters))
    }

    /// Decides whether the log has lost its last records. `internal/log_end.rs` applies the same rules for
    /// the tools.
    async fn judge_end(
        &self,
        disk: &dyn Disk,
        part_dir: &Path,
        config: &LogConfig,
    ) -> Result<Conclusion, IoError> {
        let Reading { found, scan_result, .. } = self;
        let voters = voter_ids(self.recorded_voters(), config, found.quorum.as_ref());
        let log = LogEnd {
            found,
            extent: scan_result.extent(),
            last: scan_result.gathered.last,
            is_torn: scan_result.is_torn(),
            indexed_end: scan_result.segments.last().map_or(Offset::ZERO, |last| last.indexed_end),
            membership: Membership { node_id: config.node_id.or(found.node_id.known()), voters: &voters },
            is_live: false,
        };

        let replacement = scan_result.plan.truncate_fully_to;
        let is_sound = match replacement {
            // The scan has already checked the CRCs of this snapshot.
            Some(id) => snapshot_places::are_right(disk, part_dir, id).await?,
            None => true,
        };
        Ok(Signs::gather(disk, part_dir, log).await?.conclude(log, replacement, is_sound))
    }
}
