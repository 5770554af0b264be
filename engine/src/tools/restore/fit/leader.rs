//! Which replica of a partition has all committed records, and which others can follow it.
//!
//! Where two replicas differ, at most one side is committed, and only a high watermark tells which: a leader can commit older records
//! without a record of its own epoch. After a restore without surveys, epochs and high watermarks prove nothing. Replicas are then compared
//! by their sums, and the leader must have every batch of the others.

use super::disks::Found;
use super::input::ReplicaChoice;
use super::pair::{common_end, entry_before, equal_batches, is_overlap_equal, last_epoch};
use crate::offline::Replica;
use kraftlog_codecs::names::PartitionDirState;
use std::cmp::Reverse;

/// The replica that can lead without the loss of a committed record, or else the one that the operator has chosen.
/// Of equal ones, it is that with the lowest `preference`. `name` is what a choice calls a replica.
pub(super) fn choose<'a>(
    all: &[Found<'a>],
    choices: &[ReplicaChoice],
    name: impl Fn(&Found<'_>) -> String,
    preference: impl Fn(&Found<'_>) -> u32,
) -> Option<Found<'a>> {
    let mut ranked = all.to_vec();
    ranked.sort_by_key(|one| {
        let Replica { end, log_start, gap, .. } = *one.replica;
        (Reverse(end), gap >= 0, log_start, one.state != PartitionDirState::Live, preference(one))
    });
    let has_all = |leader: &&Found<'_>| {
        let committed = committed_end(leader, all);
        all.iter().all(|other| copy_start(other, leader, committed).is_some())
    };
    let chosen = || {
        choices.iter().find_map(|choice| {
            ranked.iter().find(|one| {
                one.broker == choice.broker
                    && choice.name.as_deref().map_or(!one.replica.is_damaged(), |chosen| chosen == name(one))
            })
        })
    };
    ranked.iter().find(has_all).filter(|_| !has_two_histories(all)).or_else(chosen).copied()
}

/// True if two replicas with records contradict each other. A third one may show no difference to either, after retention or compaction.
fn has_two_histories(all: &[Found<'_>]) -> bool {
    pairs(all).any(|(a, b)| common_end(a, b).is_none())
}

/// See [`Doubt::Diverged`](super::Doubt::Diverged).
pub(super) fn are_overlaps_equal(all: &[Found<'_>]) -> Option<bool> {
    let is_compared = all.iter().all(|one| one.replica.has_sums());
    let are_equal = is_compared.then(|| pairs(all).all(|(a, b)| is_overlap_equal(a, b)))?;
    (!are_equal || pairs(all).all(|(a, b)| a.log_start < b.end && b.log_start < a.end)).then_some(are_equal)
}

/// Each two replicas with records.
fn pairs<'a>(all: &'a [Found<'a>]) -> impl Iterator<Item = (&'a Replica, &'a Replica)> {
    let written = || all.iter().map(|one| one.replica).filter(|replica| replica.records() > 0);
    written().enumerate().flat_map(move |(at, a)| written().take(at).map(move |b| (a, b)))
}

/// Below this offset, the records of `leader` are known to be committed.
pub(super) fn committed_end(leader: &Found<'_>, all: &[Found<'_>]) -> i64 {
    let known = all.iter().filter_map(|other| {
        let Replica { high_watermark, log_start, end, .. } = *other.replica;
        // A high watermark above its end was meant for records that it has lost. Those that it has now may be others.
        let own = if high_watermark > end { log_start } else { high_watermark.max(log_start) };
        Some(own.min(common_end(leader.replica, other.replica)?))
    });
    known.max().unwrap_or(0)
}

/// The offset from which `other` would copy `leader`. `None` if it may have a committed record that `leader` lacks, and has not removed
/// by retention.
pub(super) fn copy_start(other: &Found<'_>, leader: &Found<'_>, committed: i64) -> Option<i64> {
    let (ours, theirs) = (leader.replica, other.replica);
    if other.is(leader) || theirs.records() == 0 {
        return (theirs.end <= ours.end).then_some(theirs.end);
    }
    let common = common_end(ours, theirs)?;
    let has_tail = common < theirs.end;
    let loses_nothing = if theirs.has_sums() {
        !has_tail && ours.log_start <= theirs.log_start && is_overlap_equal(ours, theirs)
    } else if (0..theirs.end).contains(&ours.gap) {
        // The survey has neither the end of this gap nor later ones.
        false
    } else if ours.has_lost_epochs {
        // Neither its survey nor Kafka could find a tail.
        !has_tail && equal_batches(ours, theirs).any(|offset| offset == theirs.end - 1)
    } else if has_tail {
        committed > common && has_uncommitted_tail(other, leader, common)
    } else {
        equal_batches(ours, theirs).next().is_some() || !may_have_begun_again(other, leader)
    };
    loses_nothing.then_some(common)
}

/// True if the records of `other` from `common` on are known to be uncommitted. `leader` has committed others there.
fn has_uncommitted_tail(other: &Found<'_>, leader: &Found<'_>, common: i64) -> bool {
    let (ours, theirs) = (leader.replica, other.replica);
    // Without a high watermark, everything may be committed. If that of the leader is above its end, it may be meant for this tail.
    let is_above_watermark = (0..=common).contains(&theirs.high_watermark) && ours.high_watermark <= ours.end;
    // After an earlier restore, an unused or empty directory can look like a later leader, and a tail can have lost its epochs.
    let is_plausible = ours.bytes > 0
        && (other.is_set_aside() || !leader.is_set_aside())
        && entry_before(theirs, common.max(theirs.log_start) + 1).is_some();
    is_above_watermark && is_plausible && has_seen_later_epoch(ours, theirs)
}

/// True if `ours` has seen a leader after the last record of `theirs`. If not, a leader that had lost records may have committed that
/// record, after a power failure or an earlier restore. Its high watermark is written late, and such a restore makes the epochs go back.
fn has_seen_later_epoch(ours: &Replica, theirs: &Replica) -> bool {
    let newest = |replica: &Replica| replica.epochs.last().map(|last| last.epoch);
    (ours.epochs.is_empty() || newest(ours) > newest(theirs))
        && !has_later_epoch_but_older_batch(ours, theirs)
}

/// True if `ours` ends in a later epoch, but with an older batch.
fn has_later_epoch_but_older_batch(ours: &Replica, theirs: &Replica) -> bool {
    last_epoch(ours) > last_epoch(theirs) && (0..theirs.last_batch_ms).contains(&ours.last_batch_ms)
}

/// After an earlier restore or a power failure, a partition can begin again at a lower offset. If no batch can be compared, the epochs alone
/// make one log look like an older state of the other.
fn may_have_begun_again(other: &Found<'_>, leader: &Found<'_>) -> bool {
    let (ours, theirs) = (leader.replica, other.replica);
    // Kafka drops the entries of higher epochs when an earlier restore makes the epochs go back.
    if theirs.end > ours.log_start && entry_before(ours, theirs.end).is_none() {
        return true;
    }
    let is_newer = ours.epochs.last().is_none_or(|last| last_epoch(theirs) > Some(last.epoch))
        || (0..theirs.last_batch_ms).contains(&ours.last_batch_ms);
    match (leader.is_set_aside(), other.is_set_aside()) {
        // Its broker has set the leader aside, so the other one may have begun after that.
        (true, false) => true,
        // An empty directory has no batch whose time could tell which is newer.
        (true, true) if ours.records() == 0 => true,
        // A log start never goes back, so the leader is not a later state of the other.
        (false, true) if theirs.log_start > ours.log_start => true,
        // Producers set the times, so a follower that is a little behind can look newer.
        (_, is_set_aside) => {
            is_newer
                && (is_set_aside
                    || theirs.end <= ours.log_start
                    || has_later_epoch_but_older_batch(ours, theirs))
        }
    }
}
