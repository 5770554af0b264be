//! A plan as the operator has read it, from the JSON output.

use super::state::{Change, Key, PRESENT, TopicAcl};
use crate::support::Ran;
use serde_json::Value;

pub(super) const OPENS_ACCESS: &str = "opensAccess";
pub(super) const CLOSES_ACCESS: &str = "closesAccess";
pub(super) const KEEPS_LESS: &str = "keepsLess";

pub(super) struct Plan {
    /// The changes of the planned items. A new topic has one more for each config.
    pub(super) steps: Vec<Step>,
    pub(super) held: usize,
    /// The printed command, if there is an item.
    pub(super) apply: Option<String>,
}

pub(super) struct Step {
    pub(super) change: Change,
    /// The effects with which its item is marked.
    pub(super) marks: Vec<Mark>,
}

#[derive(Debug, Clone)]
pub(super) struct Mark {
    pub(super) kind: String,
    /// It is only about clusters with `allow.everyone.if.no.acl.found`.
    pub(super) is_conditional: bool,
}

impl Plan {
    pub(super) fn read(ran: &Ran) -> Plan {
        let lines = Vec::from_iter(ran.out.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()));
        let mut steps = Vec::new();

        for item in lines.iter().filter(|line| line["status"] == "planned") {
            let effects = item["effects"].as_array().into_iter().flatten();
            let marks = Vec::from_iter(effects.filter_map(mark));
            steps.extend(changes(item).into_iter().map(|change| Step { change, marks: marks.clone() }));
        }

        let held = lines.iter().filter(|line| line["status"] == "held").count();
        Plan { steps, held, apply: ran.lines("plan")[0]["apply"].as_str().map(str::to_owned) }
    }
}

/// `None` for an effect that is about neither access nor records.
fn mark(effect: &Value) -> Option<Mark> {
    let kind = text(&effect["kind"]);
    let is_conditional = text(&effect["text"]).contains("allow.everyone.if.no.acl.found");

    [OPENS_ACCESS, CLOSES_ACCESS, KEEPS_LESS]
        .contains(&kind.as_str())
        .then_some(Mark { kind, is_conditional })
}

fn changes(item: &Value) -> Vec<Change> {
    let change = |key, value: fn(&Value) -> String| {
        let [before, after] =
            [&item["before"], &item["after"]].map(|side| (!side.is_null()).then(|| value(side)));
        Change { key, before, after }
    };

    match item["kind"].as_str().unwrap() {
        "topic-config" => vec![change(Key::topic_config(&text(&item["topic"]), &text(&item["name"])), text)],
        "broker-config" => {
            vec![change(Key::broker_config(&text(&item["broker"]), &text(&item["name"])), text)]
        }
        "acl" => {
            let side = if item["after"].is_null() { "before" } else { "after" };
            vec![change(Key::Acl(acl(&item[side])), |_| PRESENT.to_owned())]
        }
        "topic" => {
            let topic = text(&item["topic"]);
            let mut changes = vec![change(Key::Topic(topic.clone()), |side| side["partitions"].to_string())];

            for (name, value) in item["after"]["configs"].as_object().into_iter().flatten() {
                changes.push(Change {
                    key: Key::topic_config(&topic, name),
                    before: None,
                    after: Some(text(value)),
                });
            }
            changes
        }
        _ => panic!("no round has this difference: {item}"),
    }
}

fn acl(fields: &Value) -> TopicAcl {
    TopicAcl {
        name: text(&fields["resourceName"]),
        is_prefix: fields["patternType"] == "PREFIXED",
        principal: text(&fields["principal"]),
        host: text(&fields["host"]),
        operation: text(&fields["operation"]),
        permission: text(&fields["permissionType"]),
    }
}

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}
