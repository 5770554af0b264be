//! Whether the other files of a directory show that the log has lost its last records. Open and `kraftlog
//! verify` both use these rules.
//!
//! A *sign* is a file that names an offset. If the log ends before that offset, the sign is a *proof* that records are lost, unless a
//! crash can have left it there. Then it is a *hint*. `crash_states` describes these crashes.
//!
//! | sign | it is only a hint |
//! | --- | --- |
//! | `kraftlog.state`: durable end, high watermark, and the segment of an announced batch | never |
//! | a snapshot that this node has written, or one that is marked as deleted | never |
//! | a producer snapshot | while Kafka truncates the log, or rolls it before a sync |
//! | an index after the last segment | during a truncation, and while this log creates a segment |
//! | an epoch in `leader-epoch-checkpoint` | during a truncation; while Kafka appends as a follower; on a node that is no voter |
//! | an entry in the last index | always: an index is written without a sync, and Kafka leaves entries when it truncates |
//! | `quorum-state` with a later epoch | if there is a segment; and then it is a sign only on a leader of Kafka |

use crate::log_state::epochs::epoch_at;
use crate::log_state::state::STATE_FILE;
use crate::recover::decide::crash_states::LogEnd;
use crate::recover::read::found_dir::FoundDir;
use crate::recover::read::index_files::IndexFiles;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::open_error::Evidence;
use kraftlog_codecs::names;
use kraftlog_io::{Disk, IoError};
use std::path::Path;

/// A file which says that the log has reached an offset.
#[derive(Debug, Clone)]
pub struct Sign {
    pub(crate) evidence: Evidence,
    /// The log end offset that the file names.
    pub reached: Offset,
    /// Its name, for messages.
    pub file: String,
}

impl Sign {
    fn new(evidence: Evidence, reached: Offset, file: impl Into<String>) -> Sign {
        Sign { evidence, reached, file: file.into() }
    }

    fn of_snapshot(id: SnapshotId) -> Sign {
        Sign::new(Evidence::Snapshot, id.end_offset, names::checkpoint_name(id.end_offset.0, id.epoch.0))
    }

    /// The proof in `kraftlog.state` that a log with this end has lost records.
    ///
    /// If Kafka has used the directory, it may have truncated batches that were not committed, so only the
    /// high watermark counts. There is one exception: another process has changed the segment while this log
    /// was open. Kafka's files may then have come with an old copy of the directory, so the durable end still
    /// counts.
    pub(crate) fn of_state(found: &FoundDir, end: Offset) -> Option<Sign> {
        // While a snapshot replaces the log, the state file describes the old log.
        let state = found.state.as_ref().filter(|_| found.intent().is_none())?;
        if (!found.kafka_was_here() || state.is_segment_changed) && end < state.durable_end {
            return Some(Sign::new(Evidence::DurableEnd, state.durable_end, STATE_FILE));
        }
        (end < state.committed).then(|| Sign::new(Evidence::HighWatermark, state.committed, STATE_FILE))
    }

    /// `kraftlog.state` announces a batch, and the segment for it is gone.
    fn of_missing_segment(found: &FoundDir) -> Option<Sign> {
        let state = found.current_state()?;
        let (next, active) = (state.next_epochs.as_ref()?.first()?, state.segments.last()?);

        let is_missing = found.segments.last().is_none_or(|last| last.base < active.base);
        let reached = Offset(next.start_offset.saturating_add(1));
        is_missing.then(|| Sign::new(Evidence::Segment, reached, STATE_FILE))
    }
}

/// What the signs mean for a log.
pub(crate) struct Conclusion {
    /// The snapshot that replaces the log, unless it proves a loss.
    pub(crate) replacement: Option<SnapshotId>,
    /// Where the log ends, after that replacement.
    pub(crate) end: Offset,
    /// The highest proof and the highest hint beyond that end.
    pub(crate) proof: Option<Sign>,
    pub(crate) hint: Option<Sign>,
}

#[derive(Default)]
pub(crate) struct Signs {
    proofs: Vec<Sign>,
    hints: Vec<Sign>,
}

impl Signs {
    /// Collects all signs except the snapshots in use, whose meaning depends on how the log starts.
    pub(crate) async fn gather(disk: &dyn Disk, part_dir: &Path, log: LogEnd<'_>) -> Result<Signs, IoError> {
        let (found, mut signs) = (log.found, Signs::default());
        let is_truncating = log.may_be_in_truncation_of_kafka();

        // Kafka writes its producer state when it opens, rolls, or closes the log.
        for end in found.producer_ends() {
            let sign = Sign::new(Evidence::ProducerSnapshot, end, names::producer_snapshot_name(end.0));
            signs.add(sign, is_truncating || log.may_be_in_roll_of_kafka(end));
        }

        // While a snapshot replaces the log, the other files describe the old log.
        if found.intent().is_some() {
            return Ok(signs);
        }

        signs.proofs.extend(Sign::of_state(found, log.extent.end));
        for id in found.catalog.deleted() {
            let file = Sign::of_snapshot(*id).file + ".deleted";
            signs.proofs.push(Sign::new(Evidence::DeletedSnapshot, id.end_offset, file));
        }

        let is_truncating = is_truncating || log.may_be_in_own_truncation();
        // A running log creates and removes segments while they are listed.
        let is_changing = log.is_live && found.current_state().is_some();
        if !is_changing {
            signs.add_index_without_segment(disk, part_dir, log, is_truncating).await?;
        }
        if log.is_live {
            return Ok(signs);
        }

        signs.proofs.extend(Sign::of_missing_segment(found));
        if let Some(sign) = later_epoch(log) {
            signs.add(sign, is_truncating || log.may_be_in_append_of_kafka() || log.may_be_unsynced());
        }
        signs.hints.push(Sign::new(Evidence::Index, log.indexed_end, "the last index"));
        signs.add_vote(log);
        Ok(signs)
    }

    /// Adds a snapshot that the log does not reach, and that cannot replace it.
    pub(crate) fn add_snapshot(&mut self, id: SnapshotId) {
        self.proofs.push(Sign::of_snapshot(id));
    }

    /// The highest offset in any proof or hint.
    pub(crate) fn reached(&self) -> Option<Offset> {
        self.proofs.iter().chain(&self.hints).map(|sign| sign.reached).max()
    }

    /// `replacement` is the snapshot that would replace the log. `is_sound` says that it has no damage.
    pub(crate) fn conclude(
        mut self,
        log: LogEnd<'_>,
        mut replacement: Option<SnapshotId>,
        is_sound: bool,
    ) -> Conclusion {
        let log_end = log.extent.end;
        if log.found.intent().is_none() && !log.is_live {
            // A snapshot after the end of the log proves a loss if this node has written it. So does a
            // damaged snapshot, because it cannot replace the log: its records are lost, and the log keeps
            // its own end.
            let is_own = self.excludes_fetch(log);
            let shows_loss = |id: &mut SnapshotId| id.end_offset > log_end && (is_own || !is_sound);
            self.proofs.extend(replacement.take_if(shows_loss).map(Sign::of_snapshot));
        }

        let end = replacement.map_or(log_end, |id| id.end_offset.max(log_end));
        let highest = |signs: Vec<Sign>| {
            let beyond = signs.into_iter().filter(|sign| sign.reached > end);
            beyond.max_by(|one, other| (one.reached, &one.file).cmp(&(other.reached, &other.file)))
        };
        Conclusion { replacement, end, proof: highest(self.proofs), hint: highest(self.hints) }
    }

    /// True if the node cannot have fetched the snapshot that ends after its log. The node has then written
    /// that snapshot itself, so the log once had its records.
    ///
    /// A node that fetches a snapshot is not appending, and an only voter fetches none.
    fn excludes_fetch(&self, log: LogEnd<'_>) -> bool {
        let is_ahead = |signs: &[Sign]| signs.iter().any(|sign| sign.reached > log.extent.end);
        // A follower may get a snapshot directly after a truncation.
        let was_longer =
            is_ahead(&self.proofs) || (is_ahead(&self.hints) && !log.may_be_in_truncation_of_kafka());
        was_longer || log.is_torn || log.membership.is_only_voter() || log.found.segments.is_empty()
    }

    fn add(&mut self, sign: Sign, is_hint: bool) {
        if is_hint { &mut self.hints } else { &mut self.proofs }.push(sign);
    }

    async fn add_index_without_segment(
        &mut self,
        disk: &dyn Disk,
        part_dir: &Path,
        log: LogEnd<'_>,
        is_truncating: bool,
    ) -> Result<(), IoError> {
        let is_after_segments = |base: Offset| log.found.segments.last().is_none_or(|last| last.base < base);
        let Some((base, name)) = log.found.indexes.last().filter(|(base, _)| is_after_segments(*base)) else {
            return Ok(());
        };

        let files = IndexFiles::read(disk, part_dir, *base).await?;
        // Also a segment without an entry may have had records.
        let reached = files.end_beyond(*base, 0, i64::MIN).max(Offset(base.0.saturating_add(1)));
        let is_hint = is_truncating || log.may_be_in_own_creation(*base, &files);
        self.add(Sign::new(Evidence::Index, reached, name), is_hint);
        Ok(())
    }

    /// Adds `quorum-state`, if its epoch is later than the last batch. Without any segment that is a proof,
    /// because a node has a segment before it takes part in an election. On a leader of Kafka it is a hint,
    /// because a leader appends at once.
    fn add_vote(&mut self, log: LogEnd<'_>) {
        let LogEnd { found, extent, .. } = log;
        let Some(vote) = found.quorum.as_ref().filter(|vote| vote.leader_epoch > extent.last_epoch.0) else {
            return;
        };

        let sign = Sign::new(Evidence::Vote, Offset(extent.end.0.saturating_add(1)), names::QUORUM_STATE);
        let is_in_snapshot = found.catalog.known().any(|(id, _)| id.epoch.0 >= vote.leader_epoch);
        if found.segments.is_empty() {
            self.proofs.push(sign);
        } else if log.membership.leads(vote) && !is_in_snapshot && found.current_state().is_none() {
            self.hints.push(sign);
        }
    }
}

impl Conclusion {
    /// The end offset that the log had reached, if it has lost its end or may have.
    pub(crate) fn reached(&self) -> Option<Offset> {
        self.proof.iter().chain(&self.hint).map(|sign| sign.reached).max()
    }
}

/// The start of the last epoch in the checkpoint. A file that contradicts the last batch is damaged, and says nothing.
///
/// An epoch that begins after the end of the log normally proves a loss, because a voter syncs its log before it begins another epoch.
fn later_epoch(log: LogEnd<'_>) -> Option<Sign> {
    let entries = log.found.epochs.as_deref().ok()?;
    let is_wrong =
        log.last.is_some_and(|last| epoch_at(entries, last.base).is_some_and(|epoch| epoch != last.epoch));

    let entry = entries.last().filter(|_| !is_wrong)?;
    Some(Sign::new(Evidence::EpochCheckpoint, Offset(entry.start_offset), names::LEADER_EPOCH_CHECKPOINT))
}
