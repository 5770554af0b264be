//! The fields of one event in JSON. Values have the form of `diff`.

use super::sentence::verb;
use crate::base::secrets::Secrets;
use crate::views::state::change::locate;
use crate::views::state::entry;
use crate::views::state::names::{MECHANISMS, word};
use kraftlog_image::{
    Acl, Change, ConfigResource, ConfigValue, Difference, Event, Quota, QuotaEntity, Settings, Topic,
};
use serde_json::{Map, Value, json};
use std::sync::Arc;

pub(super) fn fields(event: &Event<'_>, secrets: Secrets) -> Value {
    match event {
        Event::TopicCreated { topic, configs, .. } => with_change(
            of_topic(topic),
            Change { before: None, after: Some(definition(topic, *configs, secrets)) },
        ),
        Event::TopicDeleted { topic, configs, .. } => with_change(
            of_topic(topic),
            Change { before: Some(definition(topic, *configs, secrets)), after: None },
        ),
        Event::PartitionsAdded { topic, before, .. } => {
            let counts = Change { before: Some(*before), after: Some(topic.partition_count()) };
            with_change(of_topic(topic), counts.map(|count| json!({ "partitions": count })))
        }
        Event::Election { leader_id: leader, epoch, .. } => {
            json!({ "action": "elected", "nodeId": leader, "epoch": epoch })
        }
        Event::Voters(voters) => json!({ "action": "changed", "voters": voters }),
        Event::UnknownRecord(api_key) => json!({ "apiKey": api_key }),
        Event::Difference(difference) => of_difference(difference, secrets),
        _ => json!({}),
    }
}

fn of_difference(difference: &Difference<'_>, secrets: Secrets) -> Value {
    use Difference as D;
    let names = match *difference {
        D::Config(resource, name, change) => return config_fields(resource, name, change, secrets),
        D::Quota(entity, name, change) => return quota_fields(entity, name, change),
        D::Acl(_, change) => return acl_fields(change),
        D::Partition(topic, id, _) => {
            json!({ "topic": topic.name(), "topicId": topic.id().to_string(), "partition": id })
        }
        D::ScramCredential(user, _) => {
            json!({ "user": *user.name, "mechanism": word(MECHANISMS, user.mechanism) })
        }
        D::Broker(id, _) | D::Controller(id, _) => json!({ "nodeId": id }),
        D::Feature(name, _) => json!({ "name": name }),
        D::MetadataVersion(_) => json!({ "name": "metadata.version" }),
        _ => json!({}),
    };
    with_change(names, locate(difference.clone(), secrets).1.map(|entry| entry.json))
}

pub(crate) fn config_fields(
    resource: &ConfigResource,
    name: &str,
    change: Change<&ConfigValue>,
    secrets: Secrets,
) -> Value {
    let owner = match resource.resource_type {
        ConfigResource::TOPIC => "topic",
        ConfigResource::GROUP => "group",
        ConfigResource::BROKER => "broker",
        _ => "resource",
    };
    let change = change.map(|value| secrets.config(resource.resource_type, name, value.as_str()).into());
    with_change(json!({ owner: *resource.name, "name": name }), change)
}

pub(crate) fn quota_fields(entity: &QuotaEntity, name: &str, change: Change<Quota>) -> Value {
    let entity = Map::from_iter(entity.parts().map(|(kind, name)| (kind.to_owned(), name.into())));
    with_change(json!({ "entity": entity, "name": name }), change.map(|quota| entry::quota(quota).json))
}

pub(crate) fn acl_fields(change: Change<&Acl>) -> Value {
    let principal = change.after.or(change.before).map(|acl| &acl.principal);
    with_change(json!({ "principal": principal }), change.map(|acl| entry::acl(acl).json))
}

fn of_topic(topic: &Topic) -> Value {
    json!({ "topic": topic.name(), "topicId": topic.id().to_string() })
}

fn definition(topic: &Topic, configs: Option<&Settings<ConfigValue>>, secrets: Secrets) -> Value {
    let configs = configs.into_iter().flat_map(|configs| configs.iter());
    definition_fields(topic.partition_count(), topic.replication_factor(), configs, secrets)
}

pub(crate) fn definition_fields<'a>(
    partitions: usize,
    replicas: usize,
    configs: impl Iterator<Item = (&'a Arc<str>, &'a ConfigValue)>,
    secrets: Secrets,
) -> Value {
    let configs = configs.map(|(name, value)| {
        (name.to_string(), secrets.config(ConfigResource::TOPIC, name, value.as_str()).into())
    });
    json!({ "partitions": partitions, "replicas": replicas, "configs": Map::from_iter(configs) })
}

fn with_change(mut object: Value, change: Change<Value>) -> Value {
    let sides = Change { before: change.before.as_ref(), after: change.after.as_ref() };
    object["action"] = verb(sides, ["added", "changed", "removed"]).into();
    (object["before"], object["after"]) = (change.before.into(), change.after.into());
    object
}
