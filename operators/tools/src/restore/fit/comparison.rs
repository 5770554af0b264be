//! Whether the replicas must be compared by all their batches, and whether the surveys allow that.
//!
//! A restore from an old copy without surveys uses leader epochs twice. For example, the replica on broker 1 ended at offset 100, and that
//! on broker 2 at offset 90. The old copy made broker 2 the leader, in an epoch that both had used before. Broker 2 then wrote ten other
//! records from offset 90 on. Both replicas now end at 100 in the same epoch, and Kafka does not notice that they differ.
//!
//! The sign of such writes is a partition whose highest producer id was given out after that restore. Producers that kept running through
//! it, or that have no producer id, leave no sign. The operator may skip the comparison, which is safe if that restore used the newest
//! metadata log, or if the replicas were compared since.

use super::disks::{Found, OnDisks, all_logs};
use super::input::FitInput;
use crate::restore::distance::is_from_plain_restore;
use std::collections::BTreeSet;

/// True if a survey has sums, or if a producer has written after a restore without surveys.
pub(super) fn is_needed(input: &FitInput<'_>) -> bool {
    all_logs(input.surveys).any(|log| {
        let is_written_after_restore = log.producer_id_max().is_some_and(is_from_plain_restore);
        log.has_sums() || (is_written_after_restore && !input.choices.accepts_uncompared)
    })
}

/// Those that lack a sum at an offset where another replica begins or ends.
pub(super) fn brokers_without_sums<'a>(topics: impl Iterator<Item = &'a OnDisks<'a>>) -> Vec<i32> {
    let lacks_a_sum =
        |one: &Found<'a>, all: &[Found<'a>]| one.log.lacks_a_sum(all.iter().map(|other| other.log));

    let partitions = topics.flat_map(OnDisks::partitions).filter(|all| all.len() > 1);
    let lacking = partitions.flat_map(|all| all.iter().filter(move |one| lacks_a_sum(one, all)));
    let brokers: BTreeSet<i32> = lacking.map(|one| one.broker).collect();
    brokers.into_iter().collect()
}
