//! What the surveys show of two replicas of one partition.
//!
//! One leader writes all records of an epoch. So two replicas with the same epoch at one offset are equal up to there. A restore without
//! surveys breaks this rule: it uses epochs twice. The few CRCs of a survey often show that, and its sums always do.

use crate::offline::{Replica, ReplicaEpoch};
use std::cmp::Ordering;

/// The offset from which their epochs differ, or at which one of them ends. `None` if two leaders have written in one epoch.
pub(super) fn common_end(a: &Replica, b: &Replica) -> Option<i64> {
    if a.end == b.end && last_epoch(a) == last_epoch(b) && differ(a.last_batch_crc, b.last_batch_crc) {
        return None;
    }
    // Most replicas are in sync, and the comparisons below would take most of the time of a fit.
    if a.end == b.end && a.epochs == b.epochs {
        return Some(a.end);
    }
    let end = end_of_common_epochs(a, b);
    let shared = a.log_start.max(b.log_start)..end;
    // Compaction can make an entry later than its epoch, but never earlier. Retention moves the first one.
    let has_older_record = |a: &Replica, b: &Replica| {
        let mut entries = a.written_epochs().iter().filter(|one| one.offset == 0 || one.offset > a.log_start);
        entries.any(|one| {
            shared.contains(&one.offset)
                && entry_before(b, one.offset + 1).is_some_and(|other| other.epoch > one.epoch)
        })
    };
    let contradict = has_epoch_with_two_starts(a, b)
        || has_older_record(a, b)
        || has_older_record(b, a)
        || read_in_both(a, b).any(|(offset, ours, theirs)| ours != theirs && shared.contains(&offset));
    (!contradict).then_some(end)
}

/// True if the sums show the same batches at all offsets that both have.
pub(super) fn is_overlap_equal(a: &Replica, b: &Replica) -> bool {
    let (from, to) = (a.log_start.max(b.log_start), a.end.min(b.end));
    let sum = |one: &Replica| Some(one.sum_at(to)?.sum?.wrapping_sub(one.sum_at(from)?.sum?));
    from >= to || sum(a).is_some_and(|ours| sum(b) == Some(ours))
}

/// The offsets at which both surveys have read the same batch.
pub(super) fn equal_batches<'a>(a: &'a Replica, b: &'a Replica) -> impl Iterator<Item = i64> + 'a {
    read_in_both(a, b).filter_map(|(offset, ours, theirs)| (ours == theirs).then_some(offset))
}

/// The epoch of the last record.
pub(super) fn last_epoch(replica: &Replica) -> Option<i32> {
    replica.written_epochs().last().map(|last| last.epoch)
}

pub(super) fn entry_before(replica: &Replica, offset: i64) -> Option<ReplicaEpoch> {
    let epochs = replica.written_epochs();
    epochs[..epochs.partition_point(|one| one.offset < offset)].last().copied()
}

fn end_of_common_epochs(a: &Replica, b: &Replica) -> i64 {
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

fn has_epoch_with_two_starts(a: &Replica, b: &Replica) -> bool {
    let mut common = a.written_epochs().iter().filter_map(|ours| Some((ours, entry(b, ours.epoch)?)));
    common.any(|(a, b)| match a.offset.cmp(&b.offset) {
        Ordering::Less => b.is_first,
        Ordering::Equal => differ(a.crc, b.crc),
        Ordering::Greater => a.is_first,
    })
}

fn differ(a: Option<u32>, b: Option<u32>) -> bool {
    a.zip(b).is_some_and(|(a, b)| a != b)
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

fn entry(replica: &Replica, epoch: i32) -> Option<ReplicaEpoch> {
    let epochs = replica.written_epochs();
    epochs.binary_search_by_key(&epoch, |one| one.epoch).ok().map(|at| epochs[at])
}
