//! Whether the replicas must be compared by all their batches, and whether the surveys allow that.

use super::disks::{Found, OnDisks};
use super::input::FitInput;
use crate::offline::Survey;
use crate::tools::restore::distance::is_from_plain_restore;
use std::collections::BTreeSet;

/// True if a survey has sums, or if a producer has written after a restore without surveys.
pub(super) fn is_needed(input: &FitInput<'_>) -> bool {
    input.surveys.iter().flat_map(Survey::replicas).any(|one| {
        one.has_sums() || (is_from_plain_restore(one.producer_id_max) && !input.choices.accepts_uncompared)
    })
}

/// Those that lack a sum at an offset where another replica begins or ends.
pub(super) fn brokers_without_sums<'a>(topics: impl Iterator<Item = &'a OnDisks<'a>>) -> Vec<i32> {
    let lacks_a_sum = |one: &Found<'_>, all: &[Found<'_>]| {
        let offsets = one.replica.offsets_to_compare(all.iter().map(|other| other.replica));
        offsets.into_iter().any(|offset| one.replica.sum_at(offset).is_none())
    };
    let partitions = topics.flat_map(OnDisks::partitions).filter(|all| all.len() > 1);
    let lacking = partitions.flat_map(|all| all.iter().filter(move |one| lacks_a_sum(one, all)));
    Vec::from_iter(BTreeSet::from_iter(lacking.map(|one| one.broker)))
}
