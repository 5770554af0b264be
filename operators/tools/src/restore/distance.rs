//! How far a restore stays from the epochs and producer ids that were used before.

use crate::offline::history::EPOCH_DISTANCE;

/// Up to this much is added, at random. If the same copy is restored twice, both logs have other records at the same offsets; with
/// the same epochs, a broker that followed the first one would take them for equal.
const EPOCH_SPREAD: u64 = 100_000;
/// The restored cluster needs epochs for its own elections.
const EPOCH_MAX: i32 = i32::MAX - EPOCH_DISTANCE;
/// The least distance of the next producer id from the known one. If a producer id is given out twice, brokers take new records for
/// duplicates and drop them.
const PRODUCER_ID_DISTANCE: i64 = 1_000_000_000_000;
/// Up to this much is added, at random. An earlier restore of the same copy may have given out ids that this one does not know.
const PRODUCER_ID_SPREAD: i64 = PRODUCER_ID_DISTANCE / 2;
/// A restore with surveys continues just above a multiple of this. So every other range of ids is from a restore without them.
const FITTED_PRODUCER_IDS: i64 = 100 * PRODUCER_ID_DISTANCE;

/// The next producer id after a restore without surveys.
pub(super) fn producer_id_above(known: i64, random: u64) -> i64 {
    known.saturating_add(PRODUCER_ID_DISTANCE + producer_id_spread(random))
}

/// The next producer id after a restore with surveys, or `None` if none is left.
pub(super) fn fitted_producer_id(known: i64, random: u64) -> Option<i64> {
    let multiple = known.checked_add(PRODUCER_ID_DISTANCE)? / FITTED_PRODUCER_IDS + 1;
    multiple.checked_mul(FITTED_PRODUCER_IDS)?.checked_add(producer_id_spread(random))
}

fn producer_id_spread(random: u64) -> i64 {
    (random >> 1).cast_signed() % PRODUCER_ID_SPREAD
}

/// True if a controller that was restored without surveys has given out this producer id.
pub(super) fn is_from_plain_restore(producer_id: i64) -> bool {
    producer_id % FITTED_PRODUCER_IDS >= PRODUCER_ID_DISTANCE
}

/// An epoch far above `known`, or `None` if none is left.
pub(super) fn epoch_above(known: i32, random: u64) -> Option<i32> {
    let distance = EPOCH_DISTANCE + i32::try_from(random % EPOCH_SPREAD).unwrap_or_default();
    known.checked_add(distance).filter(|epoch| *epoch <= EPOCH_MAX)
}
