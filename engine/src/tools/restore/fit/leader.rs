//! Which replica of a partition has all committed records.
//!
//! One leader writes all records of an epoch. So two replicas with the same epoch at one offset are equal up to there. Where they differ,
//! at most one side is committed, and only a high watermark tells which: a leader can commit older records without a record of its own
//! epoch. An earlier restore may have used epochs twice. That is seen only if a batch differs that both surveys have read.

use super::disks::Found;
use super::input::ReplicaChoice;
use crate::offline::{Replica, ReplicaEpoch};
use kraftlog_codecs::names::PartitionDirState;
use std::cmp::{Ordering, Reverse};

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
        all.iter().all(|other| can_follow(other, leader, committed))
    };
    let chosen = || {
        choices.iter().find_map(|choice| {
            ranked.iter().find(|one| {
                one.broker == choice.broker && choice.name.as_deref().is_none_or(|chosen| chosen == name(one))
            })
        })
    };
    ranked.iter().find(has_all).filter(|_| !has_two_histories(all)).or_else(chosen).copied()
}

/// True if two replicas with records contradict each other. A third one may show no difference to either, after retention or compaction.
fn has_two_histories(all: &[Found<'_>]) -> bool {
    let written = || all.iter().map(|one| one.replica).filter(|replica| replica.records() > 0);
    written().enumerate().any(|(at, a)| written().take(at).any(|b| contradict(a, b)))
}

/// Below this offset, the records of `leader` are known to be committed.
pub(super) fn committed_end(leader: &Found<'_>, all: &[Found<'_>]) -> i64 {
    let witnesses = all.iter().filter(|other| !contradict(leader.replica, other.replica));
    let known = witnesses.map(|other| {
        let Replica { high_watermark, log_start, end, .. } = *other.replica;
        // One above its end was meant for records that it has lost. Those that it has now may be others.
        let own = if high_watermark > end { log_start } else { high_watermark.max(log_start) };
        own.min(common_end(leader.replica, other.replica))
    });
    known.max().unwrap_or(0)
}

/// True if `other` has no committed record that `leader` lacks, except those before its log start.
pub(super) fn can_follow(other: &Found<'_>, leader: &Found<'_>, committed: i64) -> bool {
    let (ours, theirs) = (leader.replica, other.replica);
    if other.is(leader) || theirs.records() == 0 {
        return theirs.end <= ours.end;
    }
    if contradict(ours, theirs)
        || (ours.gap != theirs.gap && (theirs.log_start..theirs.end).contains(&ours.gap))
    {
        return false;
    }
    let common = common_end(ours, theirs);
    if common < theirs.end {
        // Without a high watermark, everything may be committed. One above the end of the leader may be meant for this tail.
        // After an earlier restore, an unused or empty directory can look like a later leader, and a tail can have lost its epochs.
        return committed > common
            && ours.high_watermark <= ours.end
            && (0..=common).contains(&theirs.high_watermark)
            && has_led_later(ours, theirs)
            && entry_before(theirs, common.max(theirs.log_start) + 1).is_some()
            && ours.bytes > 0
            && (other.is_set_aside() || !leader.is_set_aside());
    }
    // Kafka drops the entries of higher epochs when an earlier restore makes the epochs go back.
    let has_no_epoch = theirs.end > ours.log_start && entry_before(ours, theirs.end).is_none();
    share_a_batch(ours, theirs) || !(has_no_epoch || may_have_begun_again(other, leader))
}

/// True if `ours` has seen a leader after the last record of `theirs`. If not, a leader that had lost records may have committed that
/// record, after a power failure or an earlier restore. Its high watermark is written late, and such a restore makes the epochs go back.
fn has_led_later(ours: &Replica, theirs: &Replica) -> bool {
    let newest = |replica: &Replica| replica.epochs.last().map(|last| last.epoch);
    (ours.epochs.is_empty() || newest(ours) > newest(theirs)) && !is_against_time(ours, theirs)
}

/// True if `ours` ends in a later epoch, but with an older batch.
fn is_against_time(ours: &Replica, theirs: &Replica) -> bool {
    last_epoch(ours) > last_epoch(theirs) && (0..theirs.last_batch_ms).contains(&ours.last_batch_ms)
}

/// The offset from which the epochs of two replicas differ, or at which one of them ends.
pub(super) fn common_end(a: &Replica, b: &Replica) -> i64 {
    // After a compaction or an earlier restore, the first entry can begin after the log start. Kafka takes the records before it for older.
    let before = |replica: &Replica, end: i64| {
        entry_before(replica, end).or(replica.written_epochs().first().copied())
    };
    let mut end = a.end.min(b.end);
    while end > a.log_start.max(b.log_start)
        && let (Some(of_a), Some(of_b)) = (before(a, end), before(b, end))
    {
        let (higher, other) = if of_a.epoch > of_b.epoch { (of_a, b) } else { (of_b, a) };
        // A replica that copied a compacted log can have this epoch from a later offset on.
        if entry(other, higher.epoch).is_some() || higher.offset >= end {
            break;
        }
        end = higher.offset;
    }
    end
}

/// True if two leaders have written in one epoch.
fn contradict(a: &Replica, b: &Replica) -> bool {
    let differ = |a: Option<u32>, b: Option<u32>| a.zip(b).is_some_and(|(a, b)| a != b);
    // Most replicas are in sync, and the comparisons below would take most of the time of a fit.
    if a.end == b.end && a.epochs == b.epochs {
        return differ(a.last_batch_crc, b.last_batch_crc);
    }
    let has_other_start = |(a, b): (ReplicaEpoch, ReplicaEpoch)| match a.offset.cmp(&b.offset) {
        Ordering::Less => b.is_first,
        Ordering::Equal => differ(a.crc, b.crc),
        Ordering::Greater => a.is_first,
    };
    let shared = a.log_start.max(b.log_start)..common_end(a, b);
    // Compaction can make an entry later than its epoch, but never earlier. Retention moves the first one.
    let has_older_record = |a: &Replica, b: &Replica| {
        let mut entries = a.written_epochs().iter().filter(|one| one.offset == 0 || one.offset > a.log_start);
        entries.any(|one| {
            shared.contains(&one.offset)
                && entry_before(b, one.offset + 1).is_some_and(|other| other.epoch > one.epoch)
        })
    };
    common_epochs(a, b).any(has_other_start)
        || has_older_record(a, b)
        || has_older_record(b, a)
        || (a.end == b.end && last_epoch(a) == last_epoch(b) && differ(a.last_batch_crc, b.last_batch_crc))
        || read_in_both(a, b).any(|(offset, ours, theirs)| ours != theirs && shared.contains(&offset))
}

fn share_a_batch(a: &Replica, b: &Replica) -> bool {
    read_in_both(a, b).any(|(_, ours, theirs)| ours == theirs)
}

/// The places at which both surveys have read a batch: one of its offsets, and the two CRCs.
fn read_in_both<'a>(a: &'a Replica, b: &'a Replica) -> impl Iterator<Item = (i64, u32, u32)> + 'a {
    let beginning_at = |replica: &Replica, offset: i64| {
        let epochs = replica.written_epochs();
        epochs.binary_search_by_key(&offset, |one| one.offset).ok().map(|at| epochs[at])
    };
    let ending_at = move |replica: &Replica, offset: i64| {
        if offset == replica.end { replica.last_batch_crc } else { beginning_at(replica, offset)?.crc_before }
    };
    let epochs = a.written_epochs().iter();
    let first =
        epochs.clone().filter_map(move |one| Some((one.offset, one.crc?, beginning_at(b, one.offset)?.crc?)));
    let ends = epochs.map(|one| (one.offset, one.crc_before)).chain([(a.end, a.last_batch_crc)]);
    first.chain(ends.filter_map(move |(end, crc)| Some((end - 1, crc?, ending_at(b, end)?))))
}

/// After an earlier restore, a partition can begin again at offset 0 with its old epochs. If no batch can be compared, the epochs alone
/// make one log look like an older state of the other.
fn may_have_begun_again(other: &Found<'_>, leader: &Found<'_>) -> bool {
    let (ours, theirs) = (leader.replica, other.replica);
    let is_newer = ours.epochs.last().is_some_and(|last| last_epoch(theirs) > Some(last.epoch))
        || (0..theirs.last_batch_ms).contains(&ours.last_batch_ms);
    match (leader.is_set_aside(), other.is_set_aside()) {
        (true, false) => true,
        (true, true) if ours.records() == 0 => true,
        (false, true) if theirs.log_start > ours.log_start => true,
        // Producers set the times, so a follower that is a little behind can look newer.
        (_, is_set_aside) => {
            is_newer && (is_set_aside || theirs.end <= ours.log_start || is_against_time(ours, theirs))
        }
    }
}

/// The epoch of the last record.
pub(super) fn last_epoch(replica: &Replica) -> Option<i32> {
    replica.written_epochs().last().map(|last| last.epoch)
}

fn common_epochs<'a>(
    a: &'a Replica,
    b: &'a Replica,
) -> impl Iterator<Item = (ReplicaEpoch, ReplicaEpoch)> + 'a {
    a.written_epochs().iter().filter_map(|ours| Some((*ours, entry(b, ours.epoch)?)))
}

fn entry_before(replica: &Replica, offset: i64) -> Option<ReplicaEpoch> {
    let epochs = replica.written_epochs();
    epochs[..epochs.partition_point(|one| one.offset < offset)].last().copied()
}

fn entry(replica: &Replica, epoch: i32) -> Option<ReplicaEpoch> {
    let epochs = replica.written_epochs();
    epochs.binary_search_by_key(&epoch, |one| one.epoch).ok().map(|at| epochs[at])
}
