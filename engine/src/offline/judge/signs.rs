//! What the files beside a log say about its end.
//!
//! A node syncs its log before it acknowledges, and before it begins another epoch. A *proof* is a file that is written only after such a
//! sync, and that a truncation removes first. A *hint* is one that a power cut or a truncation can leave ahead of the log.

use super::indexes::indexed_end;
use super::segments::Log;
use crate::contents::epochs::epoch_at;
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use crate::recover::found::FoundDir;
use crate::recover::index_files::IndexFiles;
use crate::values::ids::{Offset, SnapshotId};
use kraftlog_codecs::names;
use kraftlog_io::IoError;

/// A file which says that the log has reached an offset.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Sign {
    pub(super) reached: Offset,
    pub(super) file: String,
}

impl Sign {
    pub(super) fn new(reached: Offset, file: impl Into<String>) -> Sign {
        Sign { reached, file: file.into() }
    }

    pub(super) fn of_snapshot(id: SnapshotId) -> Sign {
        Sign::new(id.end_offset, names::checkpoint_name(id.end_offset.0, id.epoch.0))
    }
}

#[derive(Default)]
pub(super) struct Signs {
    pub(super) proofs: Vec<Sign>,
    pub(super) hints: Vec<Sign>,
}

impl Signs {
    /// All except those of `kraftlog.state` and of the snapshots in use, for which recovery has the rules.
    pub(super) async fn gather(
        job: Job<'_>,
        found: &FoundDir,
        log: &Log,
        report: &NodeReport,
    ) -> Result<Signs, IoError> {
        let mut signs = Signs::default();
        // Kafka writes its producer state when it opens, rolls, or closes the log.
        signs
            .proofs
            .extend(found.producer_end.map(|end| Sign::new(end, names::producer_snapshot_name(end.0))));
        // The other files describe the log that the snapshot of an intent replaces.
        if found.intent().is_some() {
            return Ok(signs);
        }
        let deleted = found.catalog.deleted().iter().map(|id| Sign::of_snapshot(*id));
        signs.proofs.extend(deleted.map(|sign| Sign { file: sign.file + ".deleted", ..sign }));
        // Kafka removes indexes before their segment. An interrupted truncation of kraftlog leaves them, and the epoch checkpoint.
        // Only a voter syncs its log.
        let is_follower = found.current_state().is_some() && !report.is_only_voter();
        let may_be_old = (is_follower || report.is_voter() == Some(false)) && !found.segments.is_empty();
        let without_segment = index_without_segment(job, found).await?;
        if job.options.live {
            signs.proofs.extend(without_segment.filter(|_| found.current_state().is_none()));
            return Ok(signs);
        }
        if is_follower && may_be_old { &mut signs.hints } else { &mut signs.proofs }.extend(without_segment);
        if may_be_old { &mut signs.hints } else { &mut signs.proofs }.extend(later_epoch(found, log));
        signs.hints.push(Sign::new(log.indexed_end, "the last index"));
        signs.add_vote(found, log, report);
        Ok(signs)
    }

    /// The highest offset in all of them.
    pub(super) fn reached(&self) -> Option<Offset> {
        self.proofs.iter().chain(&self.hints).map(|sign| sign.reached).max()
    }

    /// A node has a segment before it takes part in an election, and a leader appends at once.
    fn add_vote(&mut self, found: &FoundDir, log: &Log, report: &NodeReport) {
        let Some(vote) = found.quorum.as_ref().filter(|vote| vote.leader_epoch > log.gathered.last_epoch.0)
        else {
            return;
        };
        let sign = Sign::new(Offset(log.gathered.end.0.saturating_add(1)), names::QUORUM_STATE);
        let has_led = vote.leader_id.is_some() && vote.leader_id == report.node_id.map(|id| id.0);
        let is_in_snapshot = found.catalog.known().any(|(id, _)| id.epoch.0 >= vote.leader_epoch);
        if found.segments.is_empty() {
            self.proofs.push(sign);
        } else if has_led && !is_in_snapshot && found.current_state().is_none() {
            self.hints.push(sign);
        }
    }
}

async fn index_without_segment(job: Job<'_>, found: &FoundDir) -> Result<Option<Sign>, IoError> {
    let last = found.indexes.iter().max();
    let Some((base, name)) =
        last.filter(|(base, _)| found.segments.last().is_none_or(|last| last.base < *base))
    else {
        return Ok(None);
    };
    let files = IndexFiles::read(job.disk, &job.place.part_dir, *base).await?;
    // Also a segment without an entry may have had records.
    let reached = indexed_end(*base, &files, 0, i64::MIN).max(Offset(base.0.saturating_add(1)));
    Ok(Some(Sign::new(reached, name)))
}

/// The start of the last epoch in the checkpoint. A file that contradicts the last batch is damaged, and says nothing.
fn later_epoch(found: &FoundDir, log: &Log) -> Option<Sign> {
    let entries = found.epochs.as_deref().ok()?;
    let is_wrong = log
        .gathered
        .last
        .is_some_and(|last| epoch_at(entries, last.base).is_some_and(|epoch| epoch != last.epoch));
    entries
        .last()
        .filter(|_| !is_wrong)
        .map(|entry| Sign::new(Offset(entry.start_offset), names::LEADER_EPOCH_CHECKPOINT))
}
