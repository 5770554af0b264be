//! The items of a revert as lines: in the plan, and with what has become of them.

use super::args::{marks, missing_options};
use crate::base::exit::{Failure, chain};
use crate::base::output::Output;
use crate::base::quoting::printable;
use crate::base::secrets::{REDACTED, Secrets};
use crate::options::selection::{About, Kind};
use crate::views::sentences::event_json::{Details, Side};
use crate::views::sentences::values::{self, ConfigChange, Name};
use kraftlog_image::{Change, ConfigResource, ConfigValue};
use kraftlog_replica::revert::{Alteration, Item, NewPartitions, Plan, Refusal, Risks, Standing};
use serde::Serialize;
use std::collections::BTreeSet;

pub(crate) struct Items<'a> {
    secrets: Secrets,
    accepted: Risks,
    /// The secret values of the plan. Kafka quotes a value that it refuses.
    hidden: BTreeSet<&'a str>,
    /// The topics that the plan creates. A large one grows in several steps.
    created: BTreeSet<&'a str>,
}

#[derive(Serialize)]
struct ItemView<'a> {
    kind: String,
    text: String,
    status: &'a str,
    notes: Vec<String>,
    needs: Vec<&'static str>,
    reason: Option<String>,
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

impl<'a> Items<'a> {
    pub(crate) fn new(plan: &'a Plan, secrets: Secrets, accepted: Risks) -> Items<'a> {
        let mut hidden = BTreeSet::new();
        let mut created = BTreeSet::new();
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
                _ => {}
            }
        }
        Items { secrets, accepted, hidden, created }
    }

    pub(crate) fn print_planned(&self, item: &Item, out: &mut Output) -> Result<(), Failure> {
        self.print(item, if item.is_held { "held" } else { "planned" }, None, out)
    }

    pub(crate) fn print_result(
        &self,
        item: &Item,
        standing: &Standing,
        out: &mut Output,
    ) -> Result<(), Failure> {
        let (status, reason) = match standing {
            Standing::Done => ("done", None),
            Standing::Held => ("held", None),
            Standing::Refused(refusal) => ("failed", Some(self.reason(refusal, &item.alteration))),
            Standing::Accepted => {
                ("unknown", Some("the controller has accepted it, but the result was not seen".to_owned()))
            }
            Standing::Unanswered(fault) => {
                ("unknown", Some(format!("the controller has not confirmed it: {}", chain(fault))))
            }
            Standing::AwaitsAcls => {
                ("left", Some("it waits for another change of an ACL, which is not done".to_owned()))
            }
            Standing::NotPlanned => ("left", Some("the cluster has changed during the revert".to_owned())),
            _ => ("left", Some("it was not sent".to_owned())),
        };
        self.print(item, status, reason, out)
    }

    fn print(
        &self,
        item: &Item,
        status: &str,
        reason: Option<String>,
        out: &mut Output,
    ) -> Result<(), Failure> {
        let (kind, text, details) = self.describe(&item.alteration);
        let notes = self.notes(item, status);

        let marks: String = notes.iter().map(|note| format!("   [{note}]")).collect();
        out.line(format_args!("  {status:7}  {text}{marks}"))?;
        if let Some(configs) = self.configs_of_new_topic(&item.alteration) {
            out.line(format_args!("           with {configs}"))?;
        }
        if let Some(reason) = &reason {
            out.line(format_args!("           {}", printable(reason)))?;
        }

        let needs = missing_options(item.risks, self.accepted).collect();
        out.object(&ItemView { kind: kind.name(), text, status, notes, needs, reason, details })
    }

    fn notes(&self, item: &Item, status: &str) -> Vec<String> {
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
            notes.push(format!("may open too much alone: also select {}", values::acl(acl)));
        } else if status == "held" && self.accepted.cover(item.risks) {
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

    fn describe<'i>(&self, alteration: &'i Alteration) -> (Kind, String, ItemDetails<'i>) {
        let secrets = self.secrets;

        match alteration {
            Alteration::Config { resource, name, change: Change { before, after }, .. } => {
                let change = Change { before: before.as_ref(), after: after.as_ref() };
                let text = ConfigChange { resource, name, change, secrets, is_exact: true }.to_string();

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
            other => (Kind::Config, format!("{other:?}"), ItemDetails::Event(Details::None {})),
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
