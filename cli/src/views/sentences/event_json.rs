//! The keys of one event in JSON. Values have the form of `diff`.

use super::event_text::verb;
use crate::base::secrets::Secrets;
use crate::views::state::change::locate;
use crate::views::state::entry;
use crate::views::state::names::{MECHANISMS, word};
use kraftlog_codecs::features::METADATA_VERSION;
use kraftlog_image::{
    Acl, Change, ConfigResource, ConfigValue, Difference, Event, Quota, QuotaEntity, Settings, Topic,
};
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The keys that depend on the kind of an event.
#[derive(Serialize)]
#[serde(untagged, rename_all_fields = "camelCase")]
pub(crate) enum Details {
    Change {
        #[serde(flatten)]
        of: Changed,
        action: &'static str,
        before: Option<Side>,
        after: Option<Side>,
    },
    Election {
        action: &'static str,
        node_id: i32,
        epoch: i32,
    },
    Voters {
        action: &'static str,
        voters: Vec<i32>,
    },
    UnknownRecord {
        api_key: i16,
    },
    None {},
}

/// The keys that name what has changed.
#[derive(Serialize)]
#[serde(untagged, rename_all_fields = "camelCase")]
pub(crate) enum Changed {
    Topic {
        topic: String,
        topic_id: String,
    },
    Partition {
        topic: String,
        topic_id: String,
        partition: i32,
    },
    Config {
        #[serde(flatten)]
        owner: ConfigOwner,
        name: String,
    },
    Quota {
        entity: BTreeMap<String, Option<String>>,
        name: String,
    },
    Acl {
        principal: Option<String>,
    },
    User {
        user: String,
        mechanism: String,
    },
    Node {
        node_id: i32,
    },
    Feature {
        name: String,
    },
    Cluster {},
}

#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ConfigOwner {
    Topic(String),
    Group(String),
    Broker(String),
    Resource(String),
}

/// A value before or after a change.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum Side {
    Topic {
        partitions: usize,
        replicas: usize,
        configs: BTreeMap<String, String>,
    },
    Partitions {
        partitions: usize,
    },
    /// As in the tree of `shell`.
    Entry(Value),
}

impl Details {
    pub(super) fn of(event: &Event<'_>, secrets: Secrets) -> Details {
        match event {
            Event::TopicCreated { topic, configs, .. } => {
                let after = Some(Side::of_topic(topic, *configs, secrets));
                Details::change(Changed::topic(topic), Change { before: None, after })
            }
            Event::TopicDeleted { topic, configs, .. } => {
                let before = Some(Side::of_topic(topic, *configs, secrets));
                Details::change(Changed::topic(topic), Change { before, after: None })
            }
            Event::PartitionsAdded { topic, before, .. } => {
                let counts = Change { before: Some(*before), after: Some(topic.partition_count()) };
                Details::change(
                    Changed::topic(topic),
                    counts.map(|partitions| Side::Partitions { partitions }),
                )
            }
            Event::Election { leader_id, epoch, .. } => {
                Details::Election { action: "elected", node_id: *leader_id, epoch: *epoch }
            }
            Event::Voters(voters) => Details::Voters { action: "changed", voters: voters.to_vec() },
            Event::UnknownRecord(api_key) => Details::UnknownRecord { api_key: *api_key },
            Event::Difference(difference) => Details::of_difference(difference, secrets),
            _ => Details::None {},
        }
    }

    fn of_difference(difference: &Difference<'_>, secrets: Secrets) -> Details {
        use Difference as D;
        let changed = match *difference {
            D::Config(resource, name, change) => return Details::config(resource, name, change, secrets),
            D::Quota(entity, name, change) => return Details::quota(entity, name, change),
            D::Acl(_, change) => return Details::acl(change),
            D::Partition(topic, partition, _) => Changed::Partition {
                topic: topic.name().to_owned(),
                topic_id: topic.id().to_string(),
                partition,
            },
            D::ScramCredential(user, _) => Changed::User {
                user: user.name.to_string(),
                mechanism: word(MECHANISMS, user.mechanism).to_string(),
            },
            D::Broker(node_id, _) | D::Controller(node_id, _) => Changed::Node { node_id },
            D::Feature(name, _) => Changed::Feature { name: name.to_string() },
            D::MetadataVersion(_) => Changed::Feature { name: METADATA_VERSION.to_owned() },
            _ => Changed::Cluster {},
        };

        let (_, entries) = locate(difference.clone(), secrets);
        Details::change(changed, entries.map(|entry| Side::Entry(entry.json)))
    }

    pub(crate) fn config(
        resource: &ConfigResource,
        name: &str,
        change: Change<&ConfigValue>,
        secrets: Secrets,
    ) -> Details {
        let owner = resource.name.to_string();
        let owner = match resource.resource_type {
            ConfigResource::TOPIC => ConfigOwner::Topic(owner),
            ConfigResource::GROUP => ConfigOwner::Group(owner),
            ConfigResource::BROKER => ConfigOwner::Broker(owner),
            _ => ConfigOwner::Resource(owner),
        };

        let shown = change.map(|value| secrets.config(resource.resource_type, name, value.as_str()));
        Details::change(
            Changed::Config { owner, name: name.to_owned() },
            shown.map(|text| Side::Entry(text.into())),
        )
    }

    pub(crate) fn quota(entity: &QuotaEntity, name: &str, change: Change<Quota>) -> Details {
        let entity = entity.parts().map(|(kind, name)| (kind.to_owned(), name.map(str::to_owned))).collect();
        let sides = change.map(|quota| Side::Entry(entry::quota(quota).json));

        Details::change(Changed::Quota { entity, name: name.to_owned() }, sides)
    }

    pub(crate) fn acl(change: Change<&Acl>) -> Details {
        let principal = change.after.or(change.before).map(|acl| acl.principal.to_string());
        Details::change(Changed::Acl { principal }, change.map(|acl| Side::Entry(entry::acl(acl).json)))
    }

    fn change(of: Changed, Change { before, after }: Change<Side>) -> Details {
        let sides = Change { before: before.as_ref(), after: after.as_ref() };
        Details::Change { of, action: verb(sides, ["added", "changed", "removed"]), before, after }
    }
}

impl Changed {
    fn topic(topic: &Topic) -> Changed {
        Changed::Topic { topic: topic.name().to_owned(), topic_id: topic.id().to_string() }
    }
}

impl Side {
    fn of_topic(topic: &Topic, configs: Option<&Settings<ConfigValue>>, secrets: Secrets) -> Side {
        let configs = configs.into_iter().flat_map(|configs| configs.iter());
        Side::topic(topic.partition_count(), topic.replication_factor(), configs, secrets)
    }

    pub(crate) fn topic<'a>(
        partitions: usize,
        replicas: usize,
        configs: impl Iterator<Item = (&'a Arc<str>, &'a ConfigValue)>,
        secrets: Secrets,
    ) -> Side {
        let shown = |(name, value): (&Arc<str>, &ConfigValue)| {
            (name.to_string(), secrets.config(ConfigResource::TOPIC, name, value.as_str()).to_owned())
        };
        Side::Topic { partitions, replicas, configs: configs.map(shown).collect() }
    }
}
