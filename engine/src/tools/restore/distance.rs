//! How far a restore stays from the epochs and producer ids that were used before.

use crate::offline::history::EPOCH_DISTANCE;

/// Up to this much is added, at random. If the same copy is restored twice, both logs have other records at the same offsets; with
/// the same epochs, a broker that followed the first one would take them for equal.
const EPOCH_SPREAD: u64 = 100_000;
/// The restored cluster needs epochs for its own elections.
const EPOCH_MAX: i32 = i32::MAX - EPOCH_DISTANCE;
/// The distance of the next producer id from the known one. If a producer id is given out twice, brokers take new records for
/// duplicates and drop them.
pub(super) const PRODUCER_ID_DISTANCE: i64 = 1_000_000_000_000;

/// An epoch far above `known`, or `None` if none is left.
pub(super) fn epoch_above(known: i32, random: u64) -> Option<i32> {
    let distance = EPOCH_DISTANCE + i32::try_from(random % EPOCH_SPREAD).unwrap_or_default();
    known.checked_add(distance).filter(|epoch| *epoch <= EPOCH_MAX)
}
