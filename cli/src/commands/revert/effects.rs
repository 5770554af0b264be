//! The effects of an item as sentences.

use crate::base::secrets::Secrets;
use crate::views::sentences::values::{self, ConfigChange, Name, Resource};
use crate::views::state::names::{OPERATIONS, RESOURCES, word};
use kraftlog_image::effects::AccessRequest;
use kraftlog_image::{Change, ConfigResource};
use kraftlog_replica::revert::Effect;
use serde::Serialize;

const IF_OPEN: &str = "if allow.everyone.if.no.acl.found is true";

#[derive(Serialize)]
pub(super) struct EffectView {
    kind: &'static str,
    pub(super) text: String,
    /// False for one that is only a warning.
    holds: bool,
}

impl EffectView {
    pub(super) fn new(effect: &Effect, secrets: Secrets) -> EffectView {
        let (kind, text) = describe(effect, secrets);
        EffectView { kind, text, holds: effect.blocks() }
    }
}

fn describe(effect: &Effect, secrets: Secrets) -> (&'static str, String) {
    match effect {
        Effect::OpensAccess(request) => {
            ("opensAccess", format!("it would open access that both states deny: {}", example(request, "could")))
        }
        Effect::ClosesAccess(request) => (
            "closesAccess",
            format!("it would close access that both states grant: {}", example(request, "could not")),
        ),
        Effect::LeavesNoAcl { resource_type, resource_name, .. } => {
            let resource = resource(*resource_type, resource_name);
            ("opensAccess", format!("{IF_OPEN}, everybody can then use {resource}, because it has no ACL left"))
        }
        Effect::MayCloseAccess(request) => (
            "closesAccess",
            format!("{IF_OPEN}, {} until the other ACLs of that resource have changed", example(request, "cannot")),
        ),
        Effect::KeepsLess { topic, broker, name, value, needs, .. } => {
            let owner = ConfigResource::topic(topic);
            let change = Change { before: None, after: value.as_ref().map(|(value, _)| value) };
            let result = ConfigChange { resource: &owner, name, change, secrets, is_exact: true }.result();
            let origin = match value {
                Some((_, origin)) => format!("set on {}", Resource(&origin.resource(topic))),
                None => "from the file of the broker".to_owned(),
            };
            let place = broker.map(|id| format!(" on broker {id}")).unwrap_or_default();
            let needs = Vec::from_iter(needs.iter().map(|(owner, name)| need(owner, name)));

            let text = format!(
                "it could delete records that both states keep: topic {} would have {result}{place}, {origin}. First revert {}",
                Name(topic),
                needs.join(", and ")
            );
            ("keepsLess", text)
        }
        Effect::TrustsTimestamps => (
            "trustsTimestamps",
            "retention may then count from the timestamps of producers, and delete a later record with an old one at once".to_owned(),
        ),
        Effect::ThreadJump { broker, from, to, .. } => {
            let text = format!(
                "{}, and would then ignore the change that keeps more records. Run this revert again after that change",
                jump(*broker, *from, *to)
            );
            ("refusedByBroker", text)
        }
        Effect::ThreadsMayJump { broker, from, to, next, .. } => {
            let text = format!(
                "{}. If kafka-configs.sh --describe --all still shows {from} afterwards, set {next} with it, and revert again",
                jump(*broker, *from, *to)
            );
            ("mayBeRefused", text)
        }
        Effect::LocalRetentionAbove { broker, local, total, .. } => {
            let text = format!(
                "{} would refuse it, because {local} would be above {total}. Revert both, or first change the other one",
                broker_name(*broker)
            );
            ("refusedByBroker", text)
        }
        Effect::BreaksRule { broker, name, rule, .. } => {
            let text = format!(
                "{} would refuse it, because {name} {rule}. Revert these configs together, or set a value that fits with kafka-configs.sh",
                broker_name(*broker)
            );
            ("refusedByBroker", text)
        }
        Effect::MayBeRefused => (
            "mayBeRefused",
            "a broker refuses it if it does not fit its release, its files, or its running values, and can then ignore the other \
                changes of its configs, too"
                .to_owned(),
        ),
        Effect::MayBeIgnored { broker, names, .. } => {
            let names = Vec::from_iter(names.iter().map(|name| Name(name).to_string()));
            let text = format!(
                "{} ignores it if it has refused the present {}. If its log has \"could not be applied\", revert or correct that, too",
                broker_name(*broker),
                names.join(" or ")
            );
            ("mayBeRefused", text)
        }
        Effect::NotValidated => (
            "notValidated",
            "only a broker can validate it; one that refuses it has \"could not be applied\" in its log".to_owned(),
        ),
        other => ("other", format!("{other:?}")),
    }
}

fn jump(broker: Option<i32>, from: u32, to: u32) -> String {
    format!(
        "{} refuses {to} if it runs with {from}, because threads can at most halve or double",
        broker_name(broker)
    )
}

/// As in `User:guest could WRITE on topic payments`.
fn example(request: &AccessRequest, verb: &str) -> String {
    let host = if request.host.is_unspecified() { String::new() } else { format!(" from {}", request.host) };
    format!(
        "{} {verb} {} on {}{host}",
        Name(&request.principal),
        word(OPERATIONS, request.operation),
        resource(request.resource_type, &request.resource_name)
    )
}

fn resource(resource_type: i8, name: &str) -> String {
    format!("{} {}", values::lower_case(&word(RESOURCES, resource_type)), Name(name))
}

fn need(owner: &ConfigResource, name: &str) -> String {
    if owner.resource_type == ConfigResource::BROKER {
        return format!("{name} of {} (--broker-config {name})", Resource(owner));
    }
    format!("{name} of {}", Resource(owner))
}

fn broker_name(broker: Option<i32>) -> String {
    broker.map_or_else(|| "a broker".to_owned(), |id| format!("broker {id}"))
}
