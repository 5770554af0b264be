//! What the fit cannot know. In each of these cases, a harmless history gives the same surveys.
//!
//! All need a history in which Kafka has continued without committed records, or has left replicas different, before the loss.

use super::case::Case;
use super::ledger::Fate;
use super::log::{Log, Record};
use super::survey;
use kraftlog::offline::Replica;
use std::collections::BTreeSet;

/// Why the cluster lacks an acknowledged record of a disk, although the fit did not refuse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Limit {
    /// Kafka has committed other records at its offset, and it is above the high watermark on its disk. It looks as if it was never committed.
    Replaced,
    /// A power failure took it from all replicas in sync. One of them has another record there, below a high watermark from before the failure.
    OldHighWatermark,
    /// After a plain restore, it was acknowledged in a lower epoch than an offline broker had, and is above the high watermark on its disk.
    /// That broker looks like a later leader.
    BelowOldEpoch,
    /// Kafka had continued with other records, and then moved the log start above it. It looks as if retention has removed it.
    BeforeStart,
    /// After a plain restore, two replicas have other records in one epoch, but no batch that both surveys have read differs.
    SameEpochTwice,
    /// A replica that copied a compacted log has an epoch from a later offset on. A tail that Kafka has replaced looks like a part of it.
    EpochAfterCompaction,
    /// Kafka has left two replicas different, after a compaction or a plain restore, and has given both the same later records.
    EqualLater,
    /// After a plain restore, a leader had a lower epoch than its records, so Kafka dropped their entries. It cuts at another offset than
    /// the batches say. This concerns only followers.
    EpochsWentBack,
}

/// What a limit costs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Harm {
    /// The leader lacks a record that the cluster owes.
    Owed,
    /// It lacks one that Kafka had replaced before the loss.
    Replaced,
    /// A follower stays different from its leader.
    Follower,
}

/// The limits that one history has met.
pub(super) type Limits = BTreeSet<(Harm, Limit)>;

/// A directory with its broker.
pub(super) type Placed<'a> = (i32, &'a Log);

/// For a record that the leader does not have.
pub(super) fn of_record(
    case: &Case,
    placed: Placed<'_>,
    record: &Record,
    leader: Placed<'_>,
) -> Option<Limit> {
    let (cluster, (broker, log)) = (&case.history.cluster, placed);
    if let Some(limit) = of_difference(case, placed, record, leader) {
        return Some(limit);
    }
    let is_replaced = cluster.ledger.fate(log.key, record.id) == Some(Fate::Replaced);
    let time = |log: &Log| log.records.last().map(|last| last.id);
    if record.offset < leader.1.start {
        let looks_older = time(leader.1).map_or(leader.1.is_in_use(), |ours| Some(ours) >= time(log));
        let looks_equal =
            case.history.was_restored && log.is_in_use() && is_hidden(case, placed, leader, leader.1.start);
        if is_replaced || looks_older || looks_equal {
            return Some(Limit::BeforeStart);
        }
    }
    let is_kept = case.fit.report().kept.iter().any(|kept| kept.broker == broker && kept.name == log.name());
    let looks_open = cluster.brokers[&broker].checkpointed(log).is_some_and(|offset| offset <= record.offset);
    let has_old_epoch = leader.1.epochs.last().is_some_and(|last| {
        last.epoch > record.epoch && (last.offset >= leader.1.end || time(leader.1) > time(log))
    });
    let has_old_watermark = cluster.logs().filter(|(_, other)| other.key == log.key).any(|(id, other)| {
        cluster.brokers[&id]
            .checkpointed(other)
            .is_some_and(|offset| (record.offset + 1..=other.end).contains(&offset))
            && other.at(record.offset).is_some_and(|own| cluster.ledger.fate(log.key, own.id).is_none())
    });
    let limits = [
        (is_replaced, Limit::Replaced),
        (has_old_watermark, Limit::OldHighWatermark),
        (case.history.was_restored && has_old_epoch, Limit::BelowOldEpoch),
    ];
    limits.into_iter().find_map(|(applies, limit)| (applies && is_kept && looks_open).then_some(limit))
}

/// For a record of one replica that the other does not have.
pub(super) fn of_difference(
    case: &Case,
    one: Placed<'_>,
    record: &Record,
    other: Placed<'_>,
) -> Option<Limit> {
    let is_owed = case.history.cluster.ledger.fate(one.1.key, record.id) == Some(Fate::Owed);
    let is_hidden = is_hidden(case, one, other, record.offset);
    if is_hidden && other.1.at(record.offset).is_none() && !is_owed {
        Some(Limit::EpochAfterCompaction)
    } else if is_hidden && case.history.was_restored {
        Some(Limit::SameEpochTwice)
    } else {
        let is_equal_later =
            one.1.records.iter().any(|later| later.offset > record.offset && other.1.has(later.id));
        (is_equal_later && record.offset >= other.1.start).then_some(Limit::EqualLater)
    }
}

/// For a follower and its leader that differ at this offset after the start.
pub(super) fn of_follower(case: &Case, logs: [&Log; 2], offset: i64) -> Option<Limit> {
    let has_other_entry = |log: &&Log| {
        let entry = log.epochs.iter().rfind(|entry| entry.offset <= offset).map(|entry| entry.epoch);
        log.at(offset).is_some_and(|record| Some(record.epoch) != entry)
    };
    (case.history.was_restored && logs.iter().any(has_other_entry)).then_some(Limit::EpochsWentBack)
}

/// True if the surveys do not show that two replicas differ at this offset.
fn is_hidden(case: &Case, a: Placed<'_>, b: Placed<'_>, offset: i64) -> bool {
    let [a, b] = [a, b].map(|(broker, log)| survey::replica(&case.history.cluster.brokers[&broker], log));
    let may_begin_earlier =
        |replica: &Replica, epoch: i32| replica.epochs.iter().any(|one| one.epoch == epoch && !one.is_first);
    let may_be_same = |(of_a, of_b)| {
        of_a == of_b || may_begin_earlier(if of_a < of_b { &a } else { &b }, i32::max(of_a, of_b))
    };
    // Each replica may have a tail of another epoch.
    let is_shared = |(at, is_end): (i64, bool)| {
        let at = at - i64::from(is_end);
        at <= offset || epoch_at(&a, at) == epoch_at(&b, at)
    };
    let has_other_crc = marks(&a).any(|(place, ours)| {
        is_shared(place) && marks(&b).any(|(other, theirs)| place == other && ours != theirs)
    });
    (a.log_start.max(b.log_start)..a.end.min(b.end)).contains(&offset)
        && epoch_at(&a, offset).zip(epoch_at(&b, offset)).is_none_or(may_be_same)
        && !has_other_crc
}

fn epoch_at(replica: &Replica, offset: i64) -> Option<i32> {
    replica.epochs.iter().rfind(|one| one.offset <= offset).map(|one| one.epoch)
}

/// The batches that were read: an offset, and whether the batch ends before it; and the CRC.
fn marks(replica: &Replica) -> impl Iterator<Item = ((i64, bool), u32)> {
    let epochs = replica.epochs.iter();
    let all = epochs.flat_map(|one| [((one.offset, false), one.crc), ((one.offset, true), one.crc_before)]);
    all.chain([((replica.end, true), replica.last_batch_crc)]).filter_map(|(place, crc)| Some((place, crc?)))
}
