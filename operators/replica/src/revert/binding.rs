//! Binds a revert to the plan that somebody has read: the id of a plan, and which items of a later plan it covers. No I/O.

use super::effect::Effect;
use super::plan::{Item, Plan, Remark};
use super::target::Target;
use crate::wire::Alteration;
use kraftlog_core::image::{ConfigResource, ConfigValue, is_secret_config};
use kraftlog_tools::PlanId;
use std::collections::{HashMap, HashSet};
use std::hash::{Hash, Hasher};
use std::mem::discriminant;

/// The items of a plan that was read, by their targets.
pub(super) struct Shown<'a> {
    items: HashMap<Target, &'a Item>,
    /// The topics of which that plan has said that their records are gone.
    lost_topics: HashSet<&'a str>,
}

/// Whether the items of a plan have their effects yet.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Judged {
    No,
    Yes,
}

/// The part of a plan that its id stands for.
struct Content<'a>(&'a Plan);

impl Plan {
    /// Two plans have the same id if they have the same alterations, from and to the same values, with the same risks and kinds of
    /// effects, and if the same topics were replaced.
    ///
    /// The id does not depend on the accepted risks, on the places of replicas, or on the value of a secret. So it stays the same if somebody
    /// sets a secret anew; that of [`Revert::plan_id`](super::Revert::plan_id) does not.
    pub fn id(&self) -> PlanId {
        PlanId::of(&Content(self))
    }

    fn replaced_topics(&self) -> impl Iterator<Item = &str> {
        self.remarks.iter().filter_map(|remark| match remark {
            Remark::ReplacedTopic(name) => Some(name.as_str()),
            _ => None,
        })
    }
}

impl<'a> Shown<'a> {
    /// Only `items` of `plan` count.
    pub(super) fn new(plan: &'a Plan, items: impl Iterator<Item = &'a Item>) -> Shown<'a> {
        let lost_topics = plan.remarks.iter().filter_map(|remark| match remark {
            Remark::DeletedTopic(name) | Remark::ReplacedTopic(name) => Some(name.as_str()),
            _ => None,
        });
        Shown {
            items: items.map(|item| (Target::of(&item.alteration), item)).collect(),
            lost_topics: lost_topics.collect(),
        }
    }

    /// Marks the items that this plan does not cover. Returns true if one was not marked before.
    pub(super) fn mark_others(&self, later: &mut Plan, judged: Judged) -> bool {
        let is_new = |name: &&str| !self.lost_topics.contains(name);
        let replaced: HashSet<String> = later.replaced_topics().filter(is_new).map(str::to_owned).collect();
        // A later part of the partitions of a topic would add the earlier ones, too.
        let mut cannot_grow = HashSet::new();

        let mut has_marked = false;
        for item in &mut later.items {
            let topic = topic_of(&item.alteration);
            let grows =
                matches!(item.alteration, Alteration::CreateTopic { .. } | Alteration::AddPartitions(_));
            let is_blocked =
                topic.is_some_and(|name| replaced.contains(name) || (grows && cannot_grow.contains(name)));

            if !item.is_unplanned && (is_blocked || !self.covers(item, judged)) {
                (item.is_unplanned, has_marked) = (true, true);
            }
            if item.is_unplanned && grows {
                cannot_grow.extend(topic.map(str::to_owned));
            }
        }
        has_marked
    }

    fn covers(&self, item: &Item, judged: Judged) -> bool {
        let Some(shown) = self.items.get(&Target::of(&item.alteration)) else { return false };
        let has_shown = |effect: &Effect| {
            // The other effects of a config of brokers say more than these.
            matches!(effect, Effect::NotValidated | Effect::MayBeIgnored { .. })
                || shown.effects.iter().any(|other| discriminant(other) == discriminant(effect))
        };

        // Who has read that an item is not sent has not agreed to it.
        let is_blocked = |item: &Item| item.effects.iter().any(Effect::blocks);
        let is_released = judged == Judged::Yes && is_blocked(shown) && !is_blocked(item);

        is_same(&shown.alteration, &item.alteration)
            && !is_released
            && shown.risks.cover(item.risks)
            && item.effects.iter().all(has_shown)
    }
}

impl Hash for Content<'_> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.items.len().hash(state);
        for Item { alteration, risks, effects, .. } in &self.0.items {
            hash_alteration(alteration, state);
            (risks.removes_config, risks.removes_acl, risks.deletes_records).hash(state);
            Vec::from_iter(effects.iter().map(discriminant)).hash(state);
        }
        self.0.replaced_topics().for_each(|name| name.hash(state));
    }
}

fn hash_alteration(alteration: &Alteration, state: &mut impl Hasher) {
    (discriminant(alteration), Target::of(alteration)).hash(state);

    match alteration {
        Alteration::Config { resource, name, change } => {
            for value in [&change.before, &change.after] {
                value.as_ref().map(|value| public_text(resource.resource_type, name, value)).hash(state);
            }
        }
        Alteration::CreateTopic { new, configs } => {
            (&new.ids, new.replicas, configs.len()).hash(state);
            for (name, value) in configs {
                (name, public_text(ConfigResource::TOPIC, name, value)).hash(state);
            }
        }
        Alteration::AddPartitions(new) => (&new.ids, new.replicas).hash(state),
        Alteration::Quota { change, .. } => {
            [change.before, change.after].map(|quota| quota.map(|quota| quota.0.to_bits())).hash(state)
        }
        Alteration::CreateAcl(_) | Alteration::DeleteAcl(_) => {}
    }
}

/// `None` for a secret.
pub(super) fn public_text<'v>(resource_type: i8, name: &str, value: &'v ConfigValue) -> Option<&'v str> {
    Some(value.as_str()).filter(|text| !is_secret_config(resource_type, name, text))
}

/// For two alterations with one target. The places of replicas follow the brokers that can be used at the moment.
fn is_same(one: &Alteration, other: &Alteration) -> bool {
    match (one, other) {
        (
            Alteration::CreateTopic { new, configs },
            Alteration::CreateTopic { new: other, configs: others },
        ) => new.ids == other.ids && new.replicas == other.replicas && configs == others,
        (Alteration::AddPartitions(new), Alteration::AddPartitions(other)) => {
            new.ids == other.ids && new.replicas == other.replicas
        }
        _ => one == other,
    }
}

fn topic_of(alteration: &Alteration) -> Option<&str> {
    match alteration {
        Alteration::Config { resource, .. } if resource.resource_type == ConfigResource::TOPIC => {
            Some(&resource.name)
        }
        Alteration::CreateTopic { new, .. } | Alteration::AddPartitions(new) => Some(&new.topic),
        _ => None,
    }
}
