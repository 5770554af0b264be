//! Leader epochs. No checksum covers them, neither in a batch nor in `leader-epoch-checkpoint`.
//!
//! If the two disagree, a repair must not copy a damaged epoch into the file. There is a third witness: Kafka begins each epoch with
//! a leader change. The batch is suspect if it breaks this rule, or if no other batch confirms its epoch. Otherwise the file is wrong.
//! A batch that neither the file nor another batch confirms is also suspect if the vote has a lower epoch. In a directory of kraftlog, the
//! witnesses are `kraftlog.state` and the vote.

use crate::offline::finding::{Finding, Fix};
use crate::offline::history::EPOCH_DISTANCE;
use crate::offline::kind::{Kind, Verdict};
use crate::offline::log_map::Gap;
use crate::offline::request::Job;
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_codecs::epochs::{self, EpochsError};
use kraftlog_codecs::names;
use kraftlog_core::internal::{
    Inspected, LogFiles, SegmentsRead, SnapshotPlan, epoch_at, epochs_agree, epochs_difference, epochs_from,
    outdated_vote,
};
use kraftlog_core::{Epoch, Offset};
use std::path::Path;

/// A valid batch.
#[derive(Clone, Copy)]
pub(super) struct Seen {
    pub(super) segment: Offset,
    pub(super) position: u64,
    pub(super) header: BatchHeader,
    pub(super) has_leader_change: bool,
}

impl Seen {
    /// The gap that the log has if this batch is not believed.
    pub(super) fn gap(&self) -> Gap {
        let (bytes, from) =
            (self.position..self.position + self.header.size() as u64, Offset(self.header.base_offset));
        Gap { segment: self.segment, bytes, from, intact: vec![self.header.crc], reached: None }
    }
}

/// Follows batches that come directly after each other.
pub(super) struct EpochCheck<'a> {
    part_dir: &'a Path,
    found: &'a LogFiles,
    /// A store has neither leader changes nor a vote, and the engine's scan has compared each epoch with the state record.
    is_store: bool,
    pub(super) last: Option<Seen>,
    /// The last batch is suspect unless the next one has its epoch, and is no leader change.
    is_unconfirmed: bool,
    /// The first suspect, and the batches that may have the wrong epoch.
    pub(super) suspect: Option<(Finding, Vec<Gap>)>,
}

impl<'a> EpochCheck<'a> {
    pub(super) fn new(part_dir: &'a Path, found: &'a LogFiles, is_store: bool) -> EpochCheck<'a> {
        EpochCheck { part_dir, found, is_store, last: None, is_unconfirmed: false, suspect: None }
    }

    pub(super) fn add(&mut self, batch: Seen) {
        let continues = self.last.as_ref().map(|last| last.header.leader_epoch == batch.header.leader_epoch);
        if self.is_store || (continues == Some(true) && !batch.has_leader_change) {
            self.is_unconfirmed = false;
        } else {
            let before = self.last;
            self.end();
            match self.found.current_state() {
                // Below its durable end, recovery has compared the batch with this file, which has a checksum.
                Some(state) => {
                    self.is_unconfirmed = batch.header.base_offset >= state.durable_end.0
                        && self.contradiction(&batch, before).is_some()
                }
                None => self.compare_with_file(batch, before),
            }
        }
        self.last = Some(batch);
    }

    fn compare_with_file(&mut self, batch: Seen, before: Option<Seen>) {
        let epoch = batch.header.leader_epoch;
        let continues = before.map(|before| before.header.leader_epoch == epoch);
        let recorded = self.recorded(&batch);
        let differs = recorded.map(|recorded| recorded.0 != epoch);
        // A node that uses this crate need not write leader changes, and a restore writes none. One changed bit is no restore.
        let may_be_restore = before.map(|before| before.header.leader_epoch).is_some_and(|last| {
            epoch.saturating_sub(last) >= EPOCH_DISTANCE && (epoch ^ last).count_ones() > 1
        });
        if continues == Some(batch.has_leader_change)
            && differs.unwrap_or(self.found.state().is_none() && !may_be_restore)
        {
            self.blame(batch, before.filter(|_| recorded.is_none()));
        }
        let is_above_vote = differs != Some(false) && self.limit_of_vote(&batch, before).is_some();
        self.is_unconfirmed =
            is_above_vote || (differs == Some(true) && (self.file_has_start(&batch) || continues.is_none()));
    }

    /// What the files of a kraftlog node expect instead of the epoch of a batch that its state file does not have yet. The vote is written
    /// before the first batch of an epoch, and the epoch checkpoint some time after it.
    fn contradiction(&self, batch: &Seen, before: Option<Seen>) -> Option<String> {
        let (base, epoch) = (batch.header.base_offset, batch.header.leader_epoch);
        match self.found.epoch_checkpoint().into_iter().flatten().find(|entry| entry.epoch == epoch) {
            Some(entry) => (entry.start_offset > base).then(|| {
                format!(
                    "a lower epoch, because {} begins it at offset {}",
                    names::LEADER_EPOCH_CHECKPOINT,
                    entry.start_offset
                )
            }),
            // An outdated vote excuses no batch at which the file begins another epoch.
            None => self.limit_of_vote(batch, before.filter(|_| !self.file_has_start(batch))),
        }
    }

    /// True if the epoch checkpoint begins an epoch at this batch.
    fn file_has_start(&self, batch: &Seen) -> bool {
        self.found
            .epoch_checkpoint()
            .into_iter()
            .flatten()
            .any(|entry| entry.start_offset == batch.header.base_offset)
    }

    /// What the vote expects, if the batch has a higher epoch. Each node stores an epoch before it writes a batch of it.
    ///
    /// A copy of a running node can have a vote from before the leader change in this batch. That vote says nothing of its epoch.
    fn limit_of_vote(&self, batch: &Seen, before: Option<Seen>) -> Option<String> {
        let (epoch, end) = (Epoch(batch.header.leader_epoch), Offset(batch.header.next_offset()));
        let stored = outdated_vote(self.found.vote(), epoch, end)?.stored?;
        let is_of_copy =
            batch.has_leader_change && before.is_some_and(|before| stored.0 <= before.header.leader_epoch);
        (!is_of_copy).then(|| format!("at most leader epoch {stored}, as in {}", names::QUORUM_STATE))
    }

    /// No batch follows directly.
    pub(super) fn end(&mut self) {
        if let (Some(last), true) = (self.last.take(), std::mem::take(&mut self.is_unconfirmed)) {
            self.blame(last, None);
        }
    }

    fn recorded(&self, batch: &Seen) -> Option<Epoch> {
        epoch_at(self.found.epoch_checkpoint().ok()?, Offset(batch.header.base_offset))
    }

    /// What the best witness expects instead of the epoch of a suspect.
    fn expected(&self, batch: &Seen) -> String {
        if self.found.current_state().is_some() {
            self.contradiction(batch, None).unwrap_or_default()
        } else if let Some(epoch) = self.recorded(batch) {
            format!("leader epoch {epoch}, as in {}", names::LEADER_EPOCH_CHECKPOINT)
        } else if let Some(limit) = self.limit_of_vote(batch, None) {
            limit
        } else if batch.has_leader_change {
            "a new leader epoch, because the leader changes".to_owned()
        } else {
            "the leader epoch of the batch before, because the leader does not change".to_owned()
        }
    }

    fn blame(&mut self, batch: Seen, or_before: Option<Seen>) {
        let expected = self.expected(&batch);
        let path = self.part_dir.join(names::segment_name(batch.segment.0));
        let finding =
            Finding::new(Kind::WrongEpoch, path, expected, format!("epoch {}", batch.header.leader_epoch));
        let gaps = or_before.iter().chain([&batch]).map(Seen::gap).collect();
        self.suspect.get_or_insert((finding.at(batch.position, Offset(batch.header.base_offset)), gaps));
    }
}

/// Compares `leader-epoch-checkpoint` with a log that has no damage.
pub(super) fn check_file(
    job: Job<'_>,
    found: &LogFiles,
    snapshots: &[Inspected],
    log: &SegmentsRead,
    plan: &SnapshotPlan,
) -> Option<Finding> {
    let derived = epochs_from(log.epochs.clone(), plan.start);
    let path = job.place.part_dir.join(names::LEADER_EPOCH_CHECKPOINT);
    let finding = |kind, found: String| {
        Finding::new(kind, path, "the leader epochs of the batches", found)
            .fixed_by(Fix::Write(epochs::format(&derived).into()))
    };
    let entries = match found.epoch_checkpoint() {
        Ok(entries) => entries,
        Err(fault @ EpochsError::UnknownVersion { .. }) => {
            return Some(Finding {
                verdict: Verdict::Newer,
                ..finding(Kind::EpochCacheInvalid, fault.to_string())
            });
        }
        Err(fault) => return Some(finding(Kind::EpochCacheInvalid, fault.to_string())),
    };
    let agrees_below = |end: i64| {
        let known = derived.partition_point(|entry| entry.start_offset < end);
        epochs_agree(plan.start..Offset(end), snapshots, &derived[..known], entries)
    };
    let last_start = entries.last().map_or(-1, |entry| entry.start_offset);
    // A start forgets the epochs before the log start, and all of a log that it replaces.
    let is_unused =
        plan.truncate_fully_to.is_some() || (plan.start == log.extent.end && last_start <= log.extent.end.0);
    if is_unused || (last_start <= log.extent.end.0 && agrees_below(log.extent.end.0)) {
        return None;
    }
    if !found.has_epoch_checkpoint() {
        return Some(finding(Kind::DerivedFileOutdated, "no file".to_owned()));
    }
    if let Some(entry) = entries.last().filter(|_| last_start > log.extent.end.0) {
        let (line, end) = (entries.len() + 2, log.extent.end);
        let text =
            format!("line {line} is \"{} {last_start}\", but the log ends at offset {end}", entry.epoch);
        return Some(finding(Kind::EpochCacheInvalid, text));
    }
    // This log adds an epoch to the file some time after its first batch, and both servers add what is missing.
    let may_lag = job.options.live || found.current_state().is_some_and(|state| !state.is_clean);
    let only_lags =
        may_lag && (entries.is_empty() || agrees_below(last_start.max(plan.start.0).saturating_add(1)));
    let text = epochs_difference(&epochs_from(entries.to_vec(), plan.start), &derived);
    Some(finding(if only_lags { Kind::DerivedFileOutdated } else { Kind::EpochCacheInvalid }, text))
}
