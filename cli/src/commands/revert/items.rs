//! The items of a revert as lines: in the plan, and with what has become of them.

use super::args::{marks, missing_options};
use crate::base::exit::{Failure, chain};
use crate::base::output::Output;
use crate::base::quoting::printable;
use crate::base::secrets::{REDACTED, Secrets};
use crate::options::selection::{About, Kind};
use crate::views::sentences::words::{self, ConfigChange, Name};
use crate::views::sentences::{acl_fields, config_fields, definition_fields, quota_fields};
use kraftlog_image::{Change, ConfigResource, ConfigValue};
use kraftlog_replica::revert::{Alteration, Item, Plan, Refusal, Risks, Standing};
use serde_json::{Value, json};
use std::collections::BTreeSet;

pub(crate) struct Items<'a> {
    secrets: Secrets,
    accepted: Risks,
    /// The secret values of the plan. Kafka quotes a value that it refuses.
    hidden: BTreeSet<&'a str>,
    /// The topics that the plan creates. A large one grows in several steps.
    created: BTreeSet<&'a str>,
}

impl<'a> Items<'a> {
    pub(crate) fn new(plan: &'a Plan, secrets: Secrets, accepted: Risks) -> Items<'a> {
        let (mut hidden, mut created) = (BTreeSet::new(), BTreeSet::new());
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
        let (kind, text, mut object) = self.describe(&item.alteration);
        let mut notes = Vec::from_iter(marks(item.risks).map(|(mark, option)| {
            if missing_options(item.risks, self.accepted).any(|missing| missing == option) {
                format!("{mark}: needs {option}")
            } else {
                mark.to_owned()
            }
        }));
        if matches!(&item.alteration, Alteration::AddPartitions(new) if !self.created.contains(&*new.topic)) {
            notes.push("cannot be undone, and keys go to other partitions".to_owned());
        }
        if let Some(acl) = &item.needs_acl {
            notes.push(format!("may open too much alone: also select {}", words::acl(acl)));
        } else if status == "held" && self.accepted.cover(item.risks) {
            notes.push("only together with the other configs of its owner".to_owned());
        }
        let marks = String::from_iter(notes.iter().map(|note| format!("   [{note}]")));
        out.line(format_args!("  {status:7}  {text}{marks}"))?;
        if let Alteration::CreateTopic { new, configs, .. } = &item.alteration
            && !configs.is_empty()
        {
            let resource = &ConfigResource::topic(&new.topic);
            let configs = configs.iter().map(|(name, value)| {
                let change = Change { before: None, after: Some(value) };
                ConfigChange { resource, name, change, secrets: self.secrets, is_exact: true }.result()
            });
            out.line(format_args!("           with {}", Vec::from_iter(configs).join("; ")))?;
        }
        reason.iter().try_for_each(|reason| out.line(format_args!("           {}", printable(reason))))?;
        (object["kind"], object["text"], object["status"]) = (kind.name().into(), text.into(), status.into());
        object["notes"] = notes.into();
        (object["needs"], object["reason"]) =
            (missing_options(item.risks, self.accepted).collect(), reason.into());
        out.object(&object)
    }

    fn describe(&self, alteration: &Alteration) -> (Kind, String, Value) {
        let secrets = self.secrets;
        match alteration {
            Alteration::Config { resource, name, change: Change { before, after }, .. } => {
                let change = Change { before: before.as_ref(), after: after.as_ref() };
                let text = ConfigChange { resource, name, change, secrets, is_exact: true }.to_string();
                (About::config(resource).0, text, config_fields(resource, name, change, secrets))
            }
            Alteration::CreateTopic { new, configs, .. } => {
                let definition =
                    words::definition(new.ids.len(), new.replicas.unsigned_abs().into(), configs.len());
                let place = if new.assignment.is_some() { "on its old brokers" } else { "placed anew" };
                let configs = configs.iter().map(|(name, value)| (name, value));
                let after =
                    definition_fields(new.ids.len(), new.replicas.unsigned_abs().into(), configs, secrets);
                let object = json!({ "action": "added", "topic": new.topic, "after": after, "assignment": new.assignment });
                (Kind::Topic, format!("create topic {} ({definition}), {place}", Name(&new.topic)), object)
            }
            Alteration::AddPartitions(new) => {
                let [before, after] =
                    [new.ids.start, new.ids.end].map(|count| json!({ "partitions": count }));
                let object = json!({ "action": "changed", "topic": new.topic, "before": before, "after": after, "assignment": new.assignment });
                (
                    Kind::Topic,
                    format!("topic {}: {} -> {} partitions", Name(&new.topic), new.ids.start, new.ids.end),
                    object,
                )
            }
            Alteration::Quota { entity, name, change, .. } => {
                (Kind::Quota, words::quota_change(entity, name, *change), quota_fields(entity, name, *change))
            }
            Alteration::CreateAcl(acl) => (
                Kind::Acl,
                format!("add ACL: {}", words::acl(acl)),
                acl_fields(Change { before: None, after: Some(acl) }),
            ),
            Alteration::DeleteAcl(acl) => (
                Kind::Acl,
                format!("remove ACL: {}", words::acl(acl)),
                acl_fields(Change { before: Some(acl), after: None }),
            ),
            other => (Kind::Config, format!("{other:?}"), json!({})),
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
