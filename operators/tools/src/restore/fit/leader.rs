//! Which replica of a partition has all committed records, and which others can follow it.
//!
//! Where two replicas differ, at most one side is committed, and only a high watermark tells which: a leader can commit older records
//! without a record of its own epoch. After a restore without surveys, epochs and high watermarks prove nothing. Replicas are then compared
//! by their sums, and the leader must have every batch of the others.
//!
//! Invariants: what is known to be committed ends in the leader, and a follower begins to copy at an offset that both have reached.

use super::disks::Found;
use super::input::ReplicaChoice;
use super::pair::{common_end, equal_batches, is_overlap_equal};
use super::replica_log::ReplicaLog;
use kraftlog_codecs::names::PartitionDirState;
use kraftlog_core::Offset;
use std::cmp::Reverse;

/// A replica as the leader of its partition.
#[derive(Clone, Copy)]
pub(super) struct Leader<'a> {
    pub(super) found: Found<'a>,
    /// Below this offset, its records are known to be committed.
    committed_end: Offset,
}

/// The replica that can lead without the loss of a committed record, or else the one that the operator has chosen.
/// `name` is what a choice calls a replica. `old` are the replicas in the copy.
pub(super) fn choose<'a>(
    all: &[Found<'a>],
    choices: &[ReplicaChoice],
    name: impl Fn(&Found<'_>) -> String,
    old: &[i32],
) -> Option<Leader<'a>> {
    let mut ranked = all.to_vec();
    ranked.sort_by_key(|one| {
        let is_live = one.state == PartitionDirState::Live;
        (Reverse(one.log.end()), one.log.gap().is_some(), one.log.start(), !is_live, preference(one, old))
    });

    let has_all = |leader: &Leader<'_>| all.iter().all(|other| leader.copy_start(other).is_some());
    if let Some(leader) = ranked.iter().map(|one| Leader::new(*one, all)).find(has_all)
        && !has_two_histories(all)
    {
        return Some(leader);
    }

    let is_meant = |one: &Found<'_>, choice: &ReplicaChoice| {
        one.broker == choice.broker
            && choice.name.as_deref().map_or(!one.log.is_damaged(), |chosen| chosen == name(one))
    };
    let chosen = choices.iter().find_map(|choice| ranked.iter().find(|one| is_meant(one, choice)))?;
    Some(Leader::new(*chosen, all))
}

/// Of equal replicas, the one with the lowest number leads: the first one in the copy.
fn preference(replica: &Found<'_>, old: &[i32]) -> u32 {
    if let Some((place, _)) = (0..).zip(old).find(|(_, known)| **known == replica.broker) {
        return place;
    }

    // Without an order in the copy, this spreads the leaders over the brokers.
    let mixed = replica.broker.cast_unsigned() ^ replica.partition.cast_unsigned().wrapping_mul(0x85eb_ca6b);
    mixed.wrapping_mul(0x9e37_79b9) | 1 << 16
}

/// See [`Doubt::Diverged`](super::Doubt::Diverged).
pub(super) fn are_overlaps_equal(all: &[Found<'_>]) -> Option<bool> {
    if !all.iter().all(|one| one.log.has_sums()) {
        return None;
    }
    if !pairs(all).all(|(a, b)| is_overlap_equal(a, b)) {
        return Some(false);
    }

    let all_overlap = pairs(all).all(|(a, b)| a.start() < b.end() && b.start() < a.end());
    all_overlap.then_some(true)
}

impl<'a> Leader<'a> {
    fn new(found: Found<'a>, all: &[Found<'_>]) -> Leader<'a> {
        let known = all.iter().filter_map(|other| {
            // A high watermark above its end was meant for records that it has lost. Those that it has now may be others.
            let watermark = other.log.high_watermark().filter(|watermark| *watermark <= other.log.end());
            let own = watermark.map_or(other.log.start(), |watermark| watermark.max(other.log.start()));
            Some(own.min(common_end(found.log, other.log)?))
        });
        let committed_end = known.max().unwrap_or(Offset::ZERO);

        let end = found.log.end();
        assert!(
            committed_end <= end,
            "{} ends at {end}, and is committed up to {committed_end}",
            found.log.name()
        );
        Leader { found, committed_end }
    }

    /// The offset from which `other` would copy this one. `None` if it may have a committed record that this one lacks, and has not
    /// removed by retention.
    pub(super) fn copy_start(&self, other: &Found<'_>) -> Option<Offset> {
        let ours = self.found.log;
        let theirs = other.log;
        if other.is(&self.found) || theirs.records() == 0 {
            return (theirs.end() <= ours.end()).then_some(theirs.end());
        }

        let common = common_end(ours, theirs)?;
        let shorter_end = ours.end().min(theirs.end());
        assert!(
            common <= shorter_end,
            "two replicas of {} agree up to {common}, but one ends at {shorter_end}",
            ours.name()
        );

        let has_tail = common < theirs.end();
        let loses_nothing = if theirs.has_sums() {
            !has_tail && ours.start() <= theirs.start() && is_overlap_equal(ours, theirs)
        } else if ours.gap().is_some_and(|gap| gap < theirs.end()) {
            // The survey has neither the end of this gap nor later ones.
            false
        } else if ours.has_lost_epochs() {
            // Neither its survey nor Kafka could find a tail.
            !has_tail && equal_batches(ours, theirs).any(|offset| offset == theirs.end() - 1)
        } else if has_tail {
            self.committed_end > common && has_uncommitted_tail(other, &self.found, common)
        } else {
            equal_batches(ours, theirs).next().is_some() || !may_have_begun_again(other, &self.found)
        };
        loses_nothing.then_some(common)
    }
}

/// True if two replicas with records contradict each other. A third one may show no difference to either, after retention or compaction.
fn has_two_histories(all: &[Found<'_>]) -> bool {
    pairs(all).any(|(a, b)| common_end(a, b).is_none())
}

/// Each two replicas with records.
fn pairs<'a>(all: &'a [Found<'a>]) -> impl Iterator<Item = (ReplicaLog<'a>, ReplicaLog<'a>)> {
    let written = || all.iter().map(|one| one.log).filter(|log| log.records() > 0);
    written().enumerate().flat_map(move |(at, a)| written().take(at).map(move |b| (a, b)))
}

/// True if the records of `other` from `common` on are known to be uncommitted. `leader` has committed others there.
fn has_uncommitted_tail(other: &Found<'_>, leader: &Found<'_>, common: Offset) -> bool {
    let ours = leader.log;
    let theirs = other.log;

    // Without a high watermark, everything may be committed. If that of the leader is above its end, it may be meant for this tail.
    let is_above_watermark = theirs.high_watermark().is_some_and(|watermark| watermark <= common)
        && ours.high_watermark().is_none_or(|watermark| watermark <= ours.end());

    // After an earlier restore, an unused or empty directory can look like a later leader, and a tail can have lost its epochs.
    let is_plausible = ours.bytes() > 0
        && (other.is_set_aside() || !leader.is_set_aside())
        && theirs.entry_at(common.max(theirs.start())).is_some();

    is_above_watermark && is_plausible && has_seen_later_epoch(ours, theirs)
}

/// True if `ours` has seen a leader after the last record of `theirs`. If not, a leader that had lost records may have committed that
/// record, after a power failure or an earlier restore. Its high watermark is written late, and such a restore makes the epochs go back.
fn has_seen_later_epoch(ours: ReplicaLog<'_>, theirs: ReplicaLog<'_>) -> bool {
    let is_later = ours.newest_epoch().is_none_or(|newest| Some(newest) > theirs.newest_epoch());
    is_later && !has_later_epoch_but_older_batch(ours, theirs)
}

/// True if `ours` ends in a later epoch, but with an older batch.
fn has_later_epoch_but_older_batch(ours: ReplicaLog<'_>, theirs: ReplicaLog<'_>) -> bool {
    ours.last_epoch() > theirs.last_epoch() && has_older_batch(ours, theirs)
}

/// False if one of the times is not known.
fn has_older_batch(ours: ReplicaLog<'_>, theirs: ReplicaLog<'_>) -> bool {
    ours.last_batch_ms().zip(theirs.last_batch_ms()).is_some_and(|(ours, theirs)| ours < theirs)
}

/// After an earlier restore or a power failure, a partition can begin again at a lower offset. If no batch can be compared, the epochs alone
/// make one log look like an older state of the other.
fn may_have_begun_again(other: &Found<'_>, leader: &Found<'_>) -> bool {
    let ours = leader.log;
    let theirs = other.log;

    // Kafka drops the entries of higher epochs when an earlier restore makes the epochs go back.
    if theirs.end() > ours.start() && ours.entry_at(theirs.end() - 1).is_none() {
        return true;
    }

    let has_later_epoch = ours.newest_epoch().is_none_or(|newest| theirs.last_epoch() > Some(newest));
    let is_newer = has_later_epoch || has_older_batch(ours, theirs);

    match (leader.is_set_aside(), other.is_set_aside()) {
        // Its broker has set the leader aside, so the other one may have begun after that.
        (true, false) => true,
        // An empty directory has no batch whose time could tell which is newer.
        (true, true) if ours.records() == 0 => true,
        // A log start never goes back, so the leader is not a later state of the other.
        (false, true) if theirs.start() > ours.start() => true,
        // Producers set the times, so a follower that is a little behind can look newer.
        (_, is_set_aside) => {
            is_newer
                && (is_set_aside
                    || theirs.end() <= ours.start()
                    || has_later_epoch_but_older_batch(ours, theirs))
        }
    }
}
