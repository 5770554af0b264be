//! What the surveys show of two replicas of one partition.
//!
//! One leader writes all records of an epoch. So two replicas with the same epoch at one offset are equal up to there. A restore without
//! surveys breaks this rule: it uses epochs twice. The few CRCs of a survey often show that, and its sums always do.

use super::replica_log::ReplicaLog;
use kraftlog_core::Offset;
use std::cmp::Ordering;

/// A batch that the surveys of both replicas have read.
struct ReadInBoth {
    /// One of its offsets.
    offset: Offset,
    has_equal_crcs: bool,
}

/// The offset from which their epochs differ, or at which one of them ends. `None` if two leaders have written in one epoch.
pub(super) fn common_end(a: ReplicaLog<'_>, b: ReplicaLog<'_>) -> Option<Offset> {
    let have_one_end = a.end() == b.end();
    if have_one_end && a.last_epoch() == b.last_epoch() && differ(a.last_batch_crc(), b.last_batch_crc()) {
        return None;
    }

    // Most replicas are in sync, and the comparisons below would take most of the time of a fit.
    if have_one_end && a.has_same_epochs(b) {
        return Some(a.end());
    }

    let end = end_of_common_epochs(a, b);
    let shared = a.start().max(b.start())..end;

    // Compaction can make an entry later than its epoch, but never earlier. Retention moves the first one.
    let has_older_record = |a: ReplicaLog<'_>, b: ReplicaLog<'_>| {
        let mut entries = a.entries().filter(|one| one.offset == Offset::ZERO || one.offset > a.start());
        entries.any(|one| {
            shared.contains(&one.offset)
                && b.entry_at(one.offset).is_some_and(|other| other.epoch > one.epoch)
        })
    };
    let contradict = has_epoch_with_two_starts(a, b)
        || has_older_record(a, b)
        || has_older_record(b, a)
        || read_in_both(a, b).any(|batch| !batch.has_equal_crcs && shared.contains(&batch.offset));

    (!contradict).then_some(end)
}

/// True if the sums show the same batches at all offsets that both have.
pub(super) fn is_overlap_equal(a: ReplicaLog<'_>, b: ReplicaLog<'_>) -> bool {
    let from = a.start().max(b.start());
    let to = a.end().min(b.end());

    from >= to || a.sum_between(from, to).is_some_and(|ours| b.sum_between(from, to) == Some(ours))
}

/// The offsets at which both surveys have read the same batch.
pub(super) fn equal_batches<'a>(a: ReplicaLog<'a>, b: ReplicaLog<'a>) -> impl Iterator<Item = Offset> + 'a {
    read_in_both(a, b).filter(|batch| batch.has_equal_crcs).map(|batch| batch.offset)
}

fn end_of_common_epochs(a: ReplicaLog<'_>, b: ReplicaLog<'_>) -> Offset {
    let mut end = a.end().min(b.end());

    while end > a.start().max(b.start())
        && let Some(of_a) = a.entry_counting_for(end - 1)
        && let Some(of_b) = b.entry_counting_for(end - 1)
    {
        let (higher, other) = if of_a.epoch > of_b.epoch { (of_a, b) } else { (of_b, a) };

        // A replica that copied a compacted log can have this epoch from a later offset on.
        if other.entry_of(higher.epoch).is_some() || higher.offset >= end {
            break;
        }
        end = higher.offset;
    }
    end
}

fn has_epoch_with_two_starts(a: ReplicaLog<'_>, b: ReplicaLog<'_>) -> bool {
    let mut common = a.entries().filter_map(|ours| Some((ours, b.entry_of(ours.epoch)?)));

    common.any(|(a, b)| match a.offset.cmp(&b.offset) {
        Ordering::Less => b.is_first,
        Ordering::Equal => differ(a.crc, b.crc),
        Ordering::Greater => a.is_first,
    })
}

fn differ(a: Option<u32>, b: Option<u32>) -> bool {
    a.zip(b).is_some_and(|(a, b)| a != b)
}

/// A survey reads the first batch of each epoch, the batch before that, and the last batch.
fn read_in_both<'a>(a: ReplicaLog<'a>, b: ReplicaLog<'a>) -> impl Iterator<Item = ReadInBoth> + 'a {
    let compare = |offset, ours: Option<u32>, theirs: Option<u32>| {
        Some(ReadInBoth { offset, has_equal_crcs: ours? == theirs? })
    };
    let crc_ending_at = move |end: Offset| {
        if end == b.end() { b.last_batch_crc() } else { b.entry_beginning_at(end)?.crc_before }
    };

    let first = a
        .entries()
        .filter_map(move |one| compare(one.offset, one.crc, b.entry_beginning_at(one.offset)?.crc));
    let ends = a.entries().map(|one| (one.offset, one.crc_before)).chain([(a.end(), a.last_batch_crc())]);
    first.chain(ends.filter_map(move |(end, crc)| compare(end - 1, crc, crc_ending_at(end))))
}
