//! The id of a repair, and whether a plan is the rest of one that was interrupted.
//!
//! The id comes from the steps, so it can be computed again from a journal. It has the names of the files without their directories,
//! and nothing about the source of new bytes or the place of old ones.

use super::change::Action;
use super::journal::{Journal, Step, short_name};
use super::transfer::Fingerprint;
use crate::offline::NodeReport;
use crate::offline::place::Place;
use crate::plan_id::PlanId;
use kraftlog_codecs::names::META_PROPERTIES;

/// `repaired` is the node after the steps.
pub(super) fn of_repair(place: &Place, steps: &[Step], repaired: &NodeReport) -> PlanId {
    PlanId::of(&("repair", of_steps(place, steps), repaired.node_id, &repaired.cluster_id))
}

pub(super) fn of_steps(place: &Place, steps: &[Step]) -> PlanId {
    let content = |step: &Step| (short_name(place, &step.path), step.before, fixed_result(step));
    PlanId::of(&Vec::from_iter(steps.iter().map(content)))
}

/// True if nothing else has changed the files since `earlier` began, and `now` has only steps that it has not done.
pub(super) fn is_rest_of(now: &Journal, earlier: &Journal) -> bool {
    let is_left = |step: &Step| {
        earlier.steps.iter().any(|old| {
            old.path == step.path && fixed_result(old) == fixed_result(step) && has_same_start(old, step)
        })
    };
    earlier.other_changes(&now.files).next().is_none() && now.steps.iter().all(is_left)
}

/// A new `meta.properties` has the time, and may have a random directory id.
fn fixed_result(step: &Step) -> Option<Fingerprint> {
    step.after.filter(|_| !step.path.ends_with(META_PROPERTIES))
}

/// An interrupted cut can leave the old length, with zeros after the new end.
fn has_same_start(old: &Step, step: &Step) -> bool {
    let len = |step: &Step| step.before.map(|content| content.len);
    old.before == step.before || (old.action() == Action::Cut && len(old) == len(step))
}
