//! Whether the replicas must be compared by all their batches, and whether the surveys allow that.

use super::disks::OnDisks;
use super::doubt::Doubt;
use super::input::FitInput;
use crate::offline::Survey;
use crate::tools::restore::distance::is_from_plain_restore;
use std::collections::BTreeSet;

/// Returns true if the surveys have all sums.
pub(super) fn check<'a>(
    input: &FitInput<'_>,
    topics: impl Iterator<Item = &'a OnDisks<'a>>,
) -> Result<bool, Doubt> {
    let replicas = || input.surveys.iter().flat_map(Survey::replicas);
    let is_needed =
        !input.choices.accepts_uncompared && replicas().any(|one| is_from_plain_restore(one.producer_id_max));
    if !is_needed && replicas().all(|one| one.sums.is_empty()) {
        return Ok(false);
    }
    let mut brokers = BTreeSet::new();
    for all in topics.flat_map(OnDisks::partitions).filter(|all| all.len() > 1) {
        for one in all {
            let offsets = one.replica.offsets_to_compare(all.iter().map(|other| other.replica));
            if offsets.into_iter().any(|offset| one.replica.sum_at(offset).is_none()) {
                brokers.insert(one.broker);
            }
        }
    }
    if brokers.is_empty() { Ok(true) } else { Err(Doubt::NotCompared { brokers: Vec::from_iter(brokers) }) }
}
