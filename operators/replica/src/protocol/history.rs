//! Does the log of a leader continue the copy?
//!
//! Raft compares offsets and epochs only. A quorum that was formatted again with the same cluster id uses both a second time. So the
//! observer fetches one batch that it already has, and compares it. If the logs have no batch in common, only epochs, voters, and topic
//! ids can show that the quorum is another one. They cannot prove the opposite, so the copy is then saved before it changes.
//!
//! Without a common batch, each of these shows another quorum:
//!
//! - The leader's snapshot ends before the last committed record of the copy, or has an older epoch.
//! - The copy has topics, and that snapshot has none of their ids. This also happens if all these topics were deleted meanwhile.
//! - The copy needs a snapshot from a restored quorum, which is known by an epoch at least 500,000 above that of the copy's last record. A
//!   restore with surveys adds a snapshot in a new epoch. If the leader has no older one, even a copy that is up to date is refused.
//! - The quorum is dynamic, and has none of the voters that the copy knows.

use super::steps::CopyState;
use crate::error::Evidence;
use crate::wire::Quorum;
use kraftlog_core::codecs::batch::BatchHeader;
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::{FetchAnswer, Leader, Offset};
use kraftlog_tools::restore::EPOCH_DISTANCE;

/// A restore counts its distance from the copy that it uses, which may be many elections older than ours. But without pre-votes, a voter that
/// is cut off also skips tens of thousands of epochs in a day.
const RESTORE_EPOCHS_MIN: i32 = EPOCH_DISTANCE / 2;

/// The copy must keep everything below this offset.
///
/// Raft removes only records that were never committed, but a restore may lose others too. So for a restored quorum the copy also keeps
/// records of whose commit it has not heard.
pub(super) fn kept_end(copy: &CopyState, leader: Leader) -> Offset {
    if is_restored(copy, leader) { copy.position.end_offset } else { copy.committed }
}

fn is_restored(copy: &CopyState, leader: Leader) -> bool {
    leader.epoch.0.saturating_sub(copy.position.epoch.0) >= RESTORE_EPOCHS_MIN
}

/// Judges the answer to a Fetch of the batch `own`. False if the leader has removed this part of its log.
pub(super) fn has_batch(own: &BatchHeader, answer: &FetchAnswer) -> Result<bool, Evidence> {
    match answer {
        // The header contains the time of the append and the checksum of the records.
        FetchAnswer::Records { bytes, .. } if bytes.starts_with(&own.encode()) => Ok(true),
        // Epochs never fall, so a snapshot that contains the batch has at least its epoch.
        FetchAnswer::Snapshot(id)
            if id.epoch.0 >= own.leader_epoch || id.end_offset.0 <= own.last_offset() =>
        {
            Ok(false)
        }
        _ => Err(Evidence::Lacks(Offset(own.last_offset()))),
    }
}

/// Checks an answer before it changes the copy. `has_common_batch` is the result of [`has_batch`].
pub(super) fn check(
    copy: &CopyState,
    quorum: &Quorum,
    has_common_batch: bool,
    answer: &FetchAnswer,
) -> Result<(), Evidence> {
    let kept = kept_end(copy, quorum.leader);
    if kept == Offset::ZERO {
        return Ok(());
    }
    let leaders_end = match answer {
        FetchAnswer::Records { .. } => copy.position.end_offset,
        FetchAnswer::Diverging(end) => end.end_offset,
        FetchAnswer::Snapshot(id) => id.end_offset,
    };
    let is_older =
        matches!((answer, copy.snapshot), (FetchAnswer::Snapshot(id), Some(own)) if id.epoch < own.epoch);
    if leaders_end < kept || is_older {
        return Err(Evidence::Lacks(kept - 1));
    }
    let is_doubtful = if is_restored(copy, quorum.leader) {
        !matches!(answer, FetchAnswer::Records { .. })
    } else {
        !copy.voters.is_empty()
            && !quorum.members().any(|member| copy.voters.contains(&member.replica.directory))
    };
    if is_doubtful && !has_common_batch { Err(Evidence::NothingInCommon) } else { Ok(()) }
}

/// Looks for a topic of the copy in the parts of a snapshot. Topic ids are random, so a quorum that was formatted again has none.
///
/// It compares bytes, because this build may not know the versions of the records. Kafka does not compress snapshots.
#[derive(Default)]
pub(super) struct TopicSearch {
    /// The last 16 bytes, also across parts.
    window: u128,
}

impl TopicSearch {
    pub(super) fn finds(&mut self, copy: &CopyState, part: &[u8]) -> bool {
        part.iter().any(|byte| {
            self.window = self.window << 8 | u128::from(*byte);
            copy.image.topics().by_id(Uuid(self.window.to_be_bytes())).is_some()
        })
    }
}

/// Tells a leader that was replaced and does not know it yet from the leader of another quorum. Only the second one can commit.
#[derive(Default)]
pub(super) struct OldLeader {
    /// With the end of its log when it was first seen.
    seen: Option<(Leader, Offset)>,
}

impl OldLeader {
    /// False if the copy knows a newer epoch, and this leader may still learn of it.
    pub(super) fn may_follow(&mut self, copy: &CopyState, quorum: &Quorum) -> Result<bool, Evidence> {
        let leader = quorum.leader;
        let known = copy.election.epoch;
        if leader.epoch >= known {
            let is_second =
                leader.epoch == known && copy.election.leader.is_some_and(|followed| followed != leader.node);
            return if is_second { Err(Evidence::Epoch(known)) } else { Ok(true) };
        }
        let end = quorum.members().map(|member| member.end).fold(quorum.high_watermark, Offset::max);
        self.seen.take_if(|(seen, _)| *seen != leader);
        let (_, first_end) = *self.seen.get_or_insert((leader, end));
        let has_majority = quorum.voters.len() == 1 || quorum.high_watermark > first_end;
        if has_majority { Err(Evidence::Epoch(known)) } else { Ok(false) }
    }
}
