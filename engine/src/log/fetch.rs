//! Replication in two calls: what a leader answers to a fetch, and what a follower does with the answer.

use crate::lane::shared::ops::{Asked, TruncateTo};
use crate::lane::shared::received::{Belongs, check_received};
use crate::log::append_as_follower::{Answered, FollowerAppend};
use crate::log::handle::MetadataLog;
use crate::log::snapshot::receive::SnapshotReceiver;
use crate::log::ticket::Ticket;
use crate::log_state::log::LogState;
use crate::values::ids::{Leader, Offset, SnapshotId};
use crate::values::outcome::append::AppendError;
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::Isolation;
use crate::values::position::{EpochEnd, Validity};
use crate::values::snapshot::error::SnapshotError;
use bytes::Bytes;
use kraftlog_codecs::secrets::Length;
use std::fmt;

/// A leader's answer to a fetch.
#[derive(Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum FetchAnswer {
    /// The logs are equal up to the follower's end.
    Records {
        /// Batches from there on, perhaps none. The last one may be incomplete.
        #[cfg_attr(feature = "serde", serde(with = "crate::values::serialized::bytes"))]
        bytes: Bytes,
        /// What is committed, or [`FetchAnswer::NO_HIGH_WATERMARK`].
        high_watermark: Offset,
    },
    /// The logs differ: the leader's log has this end of an epoch.
    Diverging(EpochEnd),
    /// The leader has removed the records, or the follower has none: fetch this snapshot.
    Snapshot(SnapshotId),
}

impl fmt::Debug for FetchAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FetchAnswer::Records { bytes, high_watermark } => f
                .debug_struct("Records")
                .field("bytes", &Length::of(bytes))
                .field("high_watermark", high_watermark)
                .finish(),
            FetchAnswer::Diverging(end) => f.debug_tuple("Diverging").field(end).finish(),
            FetchAnswer::Snapshot(id) => f.debug_tuple("Snapshot").field(id).finish(),
        }
    }
}

impl FetchAnswer {
    /// The high watermark of a leader that does not know yet what is committed: -1, as in Kafka. A follower ignores it.
    pub const NO_HIGH_WATERMARK: Offset = Offset(-1);
}

/// What became of a leader's answer, and what to do next.
#[derive(Debug)]
#[must_use = "nothing is durable before the ticket says so, and a snapshot has to be fetched"]
pub enum FetchOutcome {
    /// Records were queued. When the ticket says that they are durable, fetch from the new log end.
    Queued(Ticket),
    /// There was no complete batch of an epoch up to the leader's, or the end of the log was replaced after the request. Fetch again from
    /// the unchanged log end.
    Nothing,
    /// The log ends here now. Fetch from this offset.
    Truncated(Offset),
    /// Fetch the parts of this snapshot, and give them to the receiver.
    Snapshot(SnapshotReceiver),
}

impl MetadataLog {
    /// Answers the fetch of a follower, whose log ends at `asked`: at most `bytes_max` bytes of records from there on, but at
    /// least one batch if there is one; or where the logs differ; or the snapshot that it has to fetch first.
    /// A `bytes_max` above 8 MiB counts as 8 MiB, so the value of a request can be passed unchecked.
    /// As in Kafka, a fetch at offset 0 gets the newest snapshot, unless that is the zero checkpoint. So does a fetch of a batch that
    /// cannot be read, if that snapshot has its records.
    ///
    /// The answer has a high watermark only after a record of the newest epoch of this log is committed. Until then, an
    /// earlier leader may have told a higher one, and the answer has [`FetchAnswer::NO_HIGH_WATERMARK`].
    ///
    /// If records are removed during the call, the complete answer is that of the log after the removal. Send it only if this node
    /// still leads the epoch of the request.
    ///
    /// # Errors
    /// Those of [`read`](MetadataLog::read). [`LogError::OutOfRange`] if the follower needs a snapshot and all are lost or
    /// damaged. After that, and after a damaged batch, write a new snapshot. A `Loader` does so by itself.
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    pub async fn answer_fetch(&self, asked: EpochEnd, bytes_max: usize) -> Result<FetchAnswer, LogError> {
        self.answer_fetch_with(asked, Isolation::Uncommitted, bytes_max).await
    }

    pub(crate) async fn answer_fetch_with(
        &self,
        asked: EpochEnd,
        isolation: Isolation,
        bytes_max: usize,
    ) -> Result<FetchAnswer, LogError> {
        match self.answer_from_log(asked, isolation, bytes_max).await {
            Err(error) if error.is_unreadable() => {
                self.shared().snapshots.note_unreadable(asked.end_offset, &error);

                let newest = self.latest_snapshot().filter(|id| id.end_offset > asked.end_offset);
                newest.map(FetchAnswer::Snapshot).ok_or(error)
            }
            answer => answer,
        }
    }

    async fn answer_from_log(
        &self,
        asked: EpochEnd,
        isolation: Isolation,
        bytes_max: usize,
    ) -> Result<FetchAnswer, LogError> {
        let state = &self.shared().log_state;
        loop {
            self.shared().check_open()?;
            let (generation, validity) =
                state.with(|state| (state.ends().generation, validate_fetch(state, asked)));
            match validity? {
                Validity::Valid => {}
                Validity::Diverging(end) => return Ok(FetchAnswer::Diverging(end)),
                Validity::Snapshot(id) => return Ok(FetchAnswer::Snapshot(id)),
            }
            let read = self.read(asked.end_offset, isolation, bytes_max).await;
            let high_watermark = self.leaders_high_watermark();
            // If records were removed since the check, then check, records, and high watermark may be of different histories.
            if state.with(|state| state.ends().generation) == generation {
                return Ok(FetchAnswer::Records { bytes: read?.bytes, high_watermark });
            }
        }
    }

    /// The high watermark that followers may be told. A Kafka follower stops if it gets a lower one than before.
    pub(crate) fn leaders_high_watermark(&self) -> Offset {
        self.shared().log_queue.with(|order, _| {
            let (high_watermark, newest) = self.shared().log_state.with(|state| {
                (
                    state.ends().high_watermark,
                    state.epochs().entries().last().map(|newest| Offset(newest.start_offset)),
                )
            });
            // A log that has begun no epoch, or does not lead any more, has only its records to go by.
            let is_known = Some(high_watermark) > order.leading.map(|leading| leading.start).or(newest);
            if is_known { high_watermark } else { FetchAnswer::NO_HIGH_WATERMARK }
        })
    }

    /// Does what the leader's answer to a fetch asks for: appends records and raises the high watermark, truncates what
    /// diverges, or begins to store a snapshot. `asked` is the [`durable_position`](MetadataLog::durable_position) in the request.
    /// If the log has changed since, an answer
    /// that would remove records is refused, so it does no harm to apply an answer late or twice.
    ///
    /// # Errors
    /// [`LogError`]; the log is unchanged, except that records that diverge from the snapshot may be truncated. An answer
    /// of a leader that this node does not follow any more is refused, also one without records. So is each answer to a log that is
    /// closed or fenced.
    ///
    /// # Cancel safety
    /// The log may be truncated anyway.
    pub async fn apply_fetch(
        &self,
        leader: Leader,
        asked: EpochEnd,
        answer: FetchAnswer,
    ) -> Result<FetchOutcome, LogError> {
        self.check_writable()?;
        let position = asked;
        let asked = Some(Asked { leader: leader.epoch, position });
        match answer {
            FetchAnswer::Records { bytes, high_watermark } => {
                let answered = Some(Answered { asked: position, high_watermark });
                if !bytes.is_empty()
                    && let FollowerAppend::Queued(ticket) =
                        self.append_fetched(leader.epoch, bytes, answered)?
                {
                    return Ok(FetchOutcome::Queued(ticket));
                }
                self.check_is_no_leader()?;
                self.check_follows(leader)?;
                self.shared().log_state.change(|state| {
                    if state.position() == position {
                        state.quorum_committed(high_watermark, position.end_offset);
                    }
                });
                Ok(FetchOutcome::Nothing)
            }
            FetchAnswer::Diverging(end) => {
                self.check_follows(leader)?;
                Ok(FetchOutcome::Truncated(self.truncate(TruncateTo::EndOf(end), asked).await?))
            }
            FetchAnswer::Snapshot(id) => {
                self.check_follows(leader)?;
                match check_received(self.shared(), id, Some(leader.epoch)) {
                    // The leader has no newer epoch before the end of the snapshot, so these records diverge.
                    Err(SnapshotError::Diverged { .. }) => {
                        let end = EpochEnd { epoch: id.epoch, end_offset: id.end_offset };
                        self.truncate(TruncateTo::EndOf(end), asked).await?;
                    }
                    // The file of a known one may be gone; `store_snapshot` looks.
                    Ok(Belongs::InLog) | Err(SnapshotError::AlreadyKnown { .. }) => {
                        // A log without a node id need not call `follow`. It would ask with its empty epoch again.
                        if id.end_offset > Offset::ZERO
                            && self.shared().log_state.with(LogState::empty_epoch).is_some()
                        {
                            self.truncate(TruncateTo::Offset(position.end_offset), asked).await?;
                        }
                    }
                    checked => drop(checked?),
                }
                Ok(FetchOutcome::Snapshot(self.store_snapshot(id, leader).await?))
            }
        }
    }

    /// A leader counts its high watermark itself.
    fn check_is_no_leader(&self) -> Result<(), AppendError> {
        let leading = self.shared().log_queue.with(|order, _| order.leading);
        leading.map_or(Ok(()), |leading| Err(AppendError::IsLeader { epoch: leading.epoch }))
    }

    /// Refuses an answer of an earlier leader: it must not truncate what the new one has sent.
    fn check_follows(&self, leader: Leader) -> Result<(), AppendError> {
        let (shared, epoch) = (self.shared(), leader.epoch);
        let has_node_id = shared.config.node_id.is_some();
        shared.log_queue.with(|order, _| match order.follows(epoch, has_node_id) {
            true => Ok(()),
            false => Err(AppendError::NotFollowing { epoch, recorded: order.epoch_in_refusal(epoch) }),
        })
    }
}

/// What a follower needs whose log ends at `asked`.
pub(crate) fn validate_fetch(state: &LogState, asked: EpochEnd) -> Result<Validity, LogError> {
    let (extent, offset) = (state.extent(), asked.end_offset);
    match extent.latest_snapshot {
        Some(id) if offset == Offset::ZERO && id.end_offset > Offset::ZERO => Ok(Validity::Snapshot(id)),
        // The logs differ before the start of this one, so its records must not continue the other.
        None if extent.start > Offset::ZERO && asked.epoch < extent.epoch_before => {
            Err(LogError::OutOfRange {
                offset: offset.min(extent.start - 1),
                start: extent.start,
                end: extent.end,
            })
        }
        _ => Ok(state.epochs().validate(offset, asked.epoch, extent)),
    }
}
