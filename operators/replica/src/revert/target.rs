//! What an alteration is about, and whether a state has its result.

use crate::wire::Alteration;
use kraftlog_core::image::{Acl, ConfigResource, Image, QuotaEntity};
use std::collections::HashSet;
use std::sync::Arc;

/// The same in each plan for one earlier state, whatever the cluster has meanwhile.
#[derive(PartialEq, Eq, Hash)]
pub(super) enum Target {
    Config(ConfigResource, Arc<str>),
    Topic(String),
    Partitions(String, i32),
    Quota(QuotaEntity, Arc<str>),
    Acl(Acl),
}

/// A state, with its ACLs by their content. An ACL that is created again has a new id.
pub(super) struct Indexed<'a> {
    image: &'a Image,
    pub(super) acls: HashSet<&'a Acl>,
}

impl Target {
    pub(super) fn of(alteration: &Alteration) -> Target {
        match alteration {
            Alteration::Config { resource, name, .. } => Target::Config(resource.clone(), name.clone()),
            Alteration::CreateTopic { new, .. } => Target::Topic(new.topic.clone()),
            Alteration::AddPartitions(new) => Target::Partitions(new.topic.clone(), new.ids.end),
            Alteration::Quota { entity, name, .. } => Target::Quota(entity.clone(), name.clone()),
            Alteration::CreateAcl(acl) | Alteration::DeleteAcl(acl) => Target::Acl(acl.clone()),
        }
    }
}

impl<'a> Indexed<'a> {
    pub(super) fn new(image: &'a Image) -> Indexed<'a> {
        Indexed { image, acls: image.acls().values().collect() }
    }

    pub(super) fn has_result(&self, alteration: &Alteration) -> bool {
        let config = |resource: &ConfigResource, name: &str| self.image.configs().get(resource)?.get(name);
        let has_partitions = |name: &str, count: i32| {
            self.image.topics().by_name(name).is_some_and(|topic| topic.partition(count - 1).is_some())
        };
        match alteration {
            Alteration::Config { resource, name, change } => config(resource, name) == change.after.as_ref(),
            Alteration::CreateTopic { new, configs } => {
                let resource = ConfigResource::topic(&new.topic);
                has_partitions(&new.topic, new.ids.end)
                    && configs.iter().all(|(name, value)| config(&resource, name) == Some(value))
            }
            Alteration::AddPartitions(new) => has_partitions(&new.topic, new.ids.end),
            Alteration::Quota { entity, name, change } => {
                self.image.quotas().get(entity).and_then(|quotas| quotas.get(name)) == change.after.as_ref()
            }
            Alteration::CreateAcl(acl) => self.acls.contains(acl),
            Alteration::DeleteAcl(acl) => !self.acls.contains(acl),
        }
    }
}
