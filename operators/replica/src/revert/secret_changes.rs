//! Binds the id of a plan to the last changes of the secrets that it overwrites.
//!
//! An id is printed, so it must not depend on the value of a secret: a guessed password could be checked against it. The offset from which
//! the secret has had its value takes its place.

use super::binding::public_text;
use super::plan::Plan;
use super::planner::Revert;
use crate::wire::Alteration;
use kraftlog_core::image::{ConfigResource, Difference, Event};
use kraftlog_core::io::Disk;
use kraftlog_tools::PlanId;
use kraftlog_tools::offline::{ChangeOptions, ChangeReader, Passage, StateError};
use std::collections::HashSet;
use std::ops::ControlFlow;
use std::path::Path;

impl Revert<'_> {
    /// The [id](Plan::id) of a plan of this revert. If the plan changes secrets, the id also changes when somebody sets one of them, when the
    /// earlier state has another offset, and when a new snapshot hides the last change of one.
    ///
    /// `copy` is the directory in which [`live_state`](super::live_state) has left the state for which the plan was made. It is read only
    /// for a plan with secrets.
    ///
    /// # Errors
    /// [`StateError`], if that copy cannot be read.
    pub async fn plan_id(&self, plan: &Plan, disk: &dyn Disk, copy: &Path) -> Result<PlanId, StateError> {
        let secrets: HashSet<_> = plan.items.iter().filter_map(|item| secret_of(&item.alteration)).collect();
        if secrets.is_empty() {
            return Ok(plan.id());
        }

        let unchanged_from = unchanged_from(&secrets, disk, copy).await?;
        Ok(PlanId::of(&(plan.id(), self.earlier.provenance().end_offset, unchanged_from)))
    }
}

/// The config that this alteration changes, if one of its two values is a secret.
fn secret_of(alteration: &Alteration) -> Option<(&ConfigResource, &str)> {
    let Alteration::Config { resource, name, change } = alteration else { return None };
    let mut values = change.before.iter().chain(&change.after);

    values.any(|value| public_text(resource.resource_type, name, value).is_none()).then_some((resource, name))
}

/// The first offset from which the copy shows that none of these configs has changed.
async fn unchanged_from(
    configs: &HashSet<(&ConfigResource, &str)>,
    disk: &dyn Disk,
    copy: &Path,
) -> Result<i64, StateError> {
    let mut from = 0;
    let visit = |passage: Passage<'_>| {
        from = match passage {
            Passage::Begin { state, .. } => state.end_offset,
            Passage::Gap { after, .. } => after.provenance().end_offset,
            Passage::Change { offset, event, .. } if sets_one_of(configs, &event) => offset.0 + 1,
            _ => from,
        };
        ControlFlow::Continue(())
    };

    ChangeReader::new(ChangeOptions::default()).read(disk, copy, None, &|_| {}, visit).await?;
    Ok(from)
}

fn sets_one_of(configs: &HashSet<(&ConfigResource, &str)>, event: &Event<'_>) -> bool {
    match event {
        Event::Difference(Difference::Config(resource, name, _)) => configs.contains(&(*resource, *name)),
        Event::TopicCreated { topic, configs: Some(first), .. } => {
            let resource = ConfigResource::topic(topic.name());
            first.iter().any(|(name, _)| configs.contains(&(&resource, &**name)))
        }
        _ => false,
    }
}
