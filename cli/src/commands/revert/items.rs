//! The items of a revert as lines: in the plan, and with what has become of them.

use super::args::{marks, missing_options};
use super::effects::EffectView;
use crate::base::exit::{Failure, chain};
use crate::base::output::Output;
use crate::base::quoting::printable;
use crate::base::secrets::{REDACTED, Secrets};
use crate::options::selection::{About, Kind};
use crate::views::sentences::event_json::{Details, Side};
use crate::views::sentences::values::{self, ConfigChange, Name, Resource};
use kraftlog_image::{Acl, Change, ConfigResource, ConfigValue};
use kraftlog_replica::revert::{Alteration, Effect, Item, NewPartitions, Plan, Refusal, Risks, Standing};
use serde::Serialize;
use std::collections::BTreeSet;

const NOT_PLANNED: &str = "the cluster has changed during the revert, and the plan has not shown this";
const UNCONFIRMED: &str = "the log has it, but the brokers may refuse this or another one of their configs, and then ignore all; \
    check them with kafka-configs.sh --describe --all";

/// An item, and what has become of it.
pub(super) struct Row<'i> {
    pub(super) item: &'i Item,
    pub(super) status: &'static str,
    reason: Option<String>,
}

pub(crate) struct Items<'a> {
    secrets: Secrets,
    accepted: Risks,
    /// The secret values of the plan. Kafka quotes a value that it refuses.
    hidden: BTreeSet<&'a str>,
    /// The topics that the plan creates. A large one grows in several steps.
    created: BTreeSet<&'a str>,
    /// The ACLs that are selected.
    acls: BTreeSet<&'a Acl>,
}

#[derive(Serialize)]
struct ItemView<'a> {
    kind: String,
    text: String,
    status: &'a str,
    notes: Vec<String>,
    needs: Vec<&'static str>,
    reason: Option<&'a str>,
    effects: Vec<EffectView>,
    #[serde(flatten)]
    details: ItemDetails<'a>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum ItemDetails<'a> {
    /// As in `history`.
    Event(Details),
    NewPartitions {
        action: &'static str,
        topic: &'a str,
        /// `None` for a new topic.
        #[serde(skip_serializing_if = "Option::is_none")]
        before: Option<Side>,
        after: Side,
        assignment: Option<&'a [Vec<i32>]>,
    },
}

impl<'a> ItemDetails<'a> {
    fn of_partitions(new: &'a NewPartitions, before: Option<Side>, after: Side) -> ItemDetails<'a> {
        let action = if before.is_some() { "changed" } else { "added" };
        ItemDetails::NewPartitions {
            action,
            topic: &new.topic,
            before,
            after,
            assignment: new.assignment.as_deref(),
        }
    }
}

impl Row<'_> {
    pub(super) fn planned(item: &Item) -> Row<'_> {
        if item.is_unplanned {
            return Row { item, status: "left", reason: Some(NOT_PLANNED.to_owned()) };
        }
        Row { item, status: if item.is_held { "held" } else { "planned" }, reason: None }
    }
}

impl<'a> Items<'a> {
    pub(crate) fn new(plan: &'a Plan, secrets: Secrets, accepted: Risks) -> Items<'a> {
        let mut hidden = BTreeSet::new();
        let mut created = BTreeSet::new();
        let mut acls = BTreeSet::new();
        let mut add = |resource_type, name: &str, value: &'a ConfigValue| {
            let value = value.as_str();
            hidden.extend(
                (!value.is_empty() && secrets.config(resource_type, name, value) != value).then_some(value),
            );
        };

        for item in &plan.items {
            match &item.alteration {
                Alteration::Config { resource, name, change, .. } => change
                    .before
                    .iter()
                    .chain(&change.after)
                    .for_each(|value| add(resource.resource_type, name, value)),
                Alteration::CreateTopic { new, configs, .. } => {
                    created.insert(&*new.topic);
                    configs.iter().for_each(|(name, value)| add(ConfigResource::TOPIC, name, value))
                }
                Alteration::CreateAcl(acl) | Alteration::DeleteAcl(acl) => {
                    acls.insert(acl);
                }
                _ => {}
            }
        }
        Items { secrets, accepted, hidden, created, acls }
    }

    pub(super) fn result<'i>(&self, item: &'i Item, standing: &Standing) -> Row<'i> {
        let (status, reason) = match standing {
            Standing::Done => ("done", None),
            Standing::Held => ("held", None),
            Standing::Refused(refusal) => ("failed", Some(self.reason(refusal, &item.alteration))),
            Standing::Accepted => {
                ("unknown", Some("the controller has accepted it, but the result was not seen".to_owned()))
            }
            Standing::Unconfirmed => ("unknown", Some(UNCONFIRMED.to_owned())),
            Standing::Unanswered(fault) => {
                ("unknown", Some(format!("the controller has not confirmed it: {}", chain(fault))))
            }
            Standing::AwaitsAcls => {
                ("left", Some("it waits for another change of an ACL, which is not done".to_owned()))
            }
            Standing::NotPlanned => ("left", Some(NOT_PLANNED.to_owned())),
            _ => ("left", Some("it was not sent".to_owned())),
        };
        Row { item, status, reason }
    }

    pub(super) fn print(&self, row: &Row<'_>, out: &mut Output) -> Result<(), Failure> {
        let Row { item, status, reason } = row;
        let (kind, text, details) = self.describe(item);

        out.line(format_args!("  {status:7}  {text}{}", self.marks(row)))?;
        self.more_lines(row).iter().try_for_each(|line| out.line(format_args!("           {line}")))?;

        out.object(&ItemView {
            kind: kind.name(),
            text,
            status,
            notes: self.notes(row),
            needs: missing_options(item.risks, self.accepted).collect(),
            reason: reason.as_deref(),
            effects: self.effects(item).collect(),
            details,
        })
    }

    /// The end of the first line of a row.
    pub(super) fn marks(&self, row: &Row<'_>) -> String {
        self.notes(row).iter().map(|note| format!("   [{note}]")).collect()
    }

    /// The lines after the first one.
    pub(super) fn more_lines(&self, row: &Row<'_>) -> Vec<String> {
        let configs =
            self.configs_of_new_topic(&row.item.alteration).map(|configs| format!("with {configs}"));
        let effects = self.effects(row.item).map(|effect| effect.text);
        configs.into_iter().chain(effects).chain(row.reason.as_deref().map(printable)).collect()
    }

    /// As in `retention.ms unlimited -> default (now 1 hour)`. `None` if the item is not about a config.
    pub(super) fn config_change(&self, item: &Item) -> Option<String> {
        let Alteration::Config { resource, name, change, .. } = &item.alteration else { return None };
        let of = |change| ConfigChange { resource, name, change, secrets: self.secrets, is_exact: true };

        let mut defaults = Vec::new();
        for (owner, value) in &item.defaults {
            let place =
                if owner.name.is_empty() { String::new() } else { format!(" on {}", Resource(owner)) };
            defaults.push(of(Change { before: None, after: Some(value) }).value_after() + &place);
        }
        let about_default =
            if defaults.is_empty() { String::new() } else { format!(" (now {})", defaults.join("; ")) };

        let mut text = String::new();
        let change = Change { before: change.before.as_ref(), after: change.after.as_ref() };
        of(change).write_change(&about_default, &mut text).ok()?;
        Some(text)
    }

    fn effects(&self, item: &Item) -> impl Iterator<Item = EffectView> {
        item.effects.iter().map(|effect| EffectView::new(effect, self.secrets))
    }

    fn notes(&self, &Row { item, status, .. }: &Row<'_>) -> Vec<String> {
        let note = |(mark, option): (&str, &str)| {
            if missing_options(item.risks, self.accepted).any(|missing| missing == option) {
                format!("{mark}: needs {option}")
            } else {
                mark.to_owned()
            }
        };
        let mut notes: Vec<String> = marks(item.risks).map(note).collect();

        if matches!(&item.alteration, Alteration::AddPartitions(new) if !self.created.contains(&*new.topic)) {
            notes.push("cannot be undone, and keys go to other partitions".to_owned());
        }
        if let Some(acl) = &item.needs_acl {
            let closes = item.effects.iter().any(|effect| matches!(effect, Effect::ClosesAccess(_)));
            let verb = if closes { "close" } else { "open" };
            let advice = if self.acls.contains(acl) { "it needs the change of" } else { "also select" };
            notes.push(format!("may {verb} too much alone: {advice} {}", values::acl(acl)));
        } else if status == "held"
            && self.accepted.cover(item.risks)
            && !item.effects.iter().any(Effect::blocks)
        {
            notes.push("only together with the other configs of its owner".to_owned());
        }
        notes
    }

    fn configs_of_new_topic(&self, alteration: &Alteration) -> Option<String> {
        let Alteration::CreateTopic { new, configs, .. } = alteration else { return None };
        let resource = &ConfigResource::topic(&new.topic);

        let mut texts = Vec::new();
        for (name, value) in configs {
            let change = Change { before: None, after: Some(value) };
            texts.push(
                ConfigChange { resource, name, change, secrets: self.secrets, is_exact: true }.result(),
            );
        }
        (!texts.is_empty()).then(|| texts.join("; "))
    }

    fn describe<'i>(&self, item: &'i Item) -> (Kind, String, ItemDetails<'i>) {
        let secrets = self.secrets;

        match &item.alteration {
            Alteration::Config { resource, name, change: Change { before, after }, .. } => {
                let change = Change { before: before.as_ref(), after: after.as_ref() };
                let text =
                    format!("{}: {}", Resource(resource), self.config_change(item).unwrap_or_default());

                let details = Details::config(resource, name, change, secrets);
                (About::config(resource).0, text, ItemDetails::Event(details))
            }
            Alteration::CreateTopic { new, configs, .. } => {
                let replicas = new.replicas.unsigned_abs().into();
                let definition = values::definition(new.ids.len(), replicas, configs.len());
                let place = if new.assignment.is_some() { "on its old brokers" } else { "placed anew" };
                let text = format!("create topic {} ({definition}), {place}", Name(&new.topic));

                let configs = configs.iter().map(|(name, value)| (name, value));
                let after = Side::topic(new.ids.len(), replicas, configs, secrets);
                (Kind::Topic, text, ItemDetails::of_partitions(new, None, after))
            }
            Alteration::AddPartitions(new) => {
                let text =
                    format!("topic {}: {} -> {} partitions", Name(&new.topic), new.ids.start, new.ids.end);

                let side = |end: i32| Side::Partitions { partitions: (0..end).len() };
                (
                    Kind::Topic,
                    text,
                    ItemDetails::of_partitions(new, Some(side(new.ids.start)), side(new.ids.end)),
                )
            }
            Alteration::Quota { entity, name, change, .. } => {
                let details = Details::quota(entity, name, *change);
                (Kind::Quota, values::quota_change(entity, name, *change), ItemDetails::Event(details))
            }
            Alteration::CreateAcl(acl) => {
                let details = Details::acl(Change { before: None, after: Some(acl) });
                (Kind::Acl, format!("add ACL: {}", values::acl(acl)), ItemDetails::Event(details))
            }
            Alteration::DeleteAcl(acl) => {
                let details = Details::acl(Change { before: Some(acl), after: None });
                (Kind::Acl, format!("remove ACL: {}", values::acl(acl)), ItemDetails::Event(details))
            }
        }
    }

    fn reason(&self, refusal: &Refusal, alteration: &Alteration) -> String {
        let reason =
            self.hidden.iter().rev().fold(refusal.to_string(), |text, secret| text.replace(secret, REDACTED));
        let right = match alteration {
            _ if refusal.is_throttled() => {
                return format!("{reason} (raise --timeout, or the quota controller_mutation_rate)");
            }
            _ if !refusal.lacks_acl() => return reason,
            Alteration::Config { resource, .. } if resource.resource_type == ConfigResource::TOPIC => {
                "AlterConfigs on this topic"
            }
            Alteration::Config { resource, .. } if resource.resource_type == ConfigResource::GROUP => {
                "AlterConfigs on this group"
            }
            Alteration::CreateTopic { .. } => "Create on this topic",
            Alteration::AddPartitions(_) => "Alter on this topic",
            Alteration::CreateAcl(_) | Alteration::DeleteAcl(_) => "Alter on the cluster",
            _ => "AlterConfigs on the cluster",
        };
        format!("{reason} (the principal of this command needs the ACL {right})")
    }
}
