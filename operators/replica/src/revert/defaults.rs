//! What `default` means for a config of a topic or of one broker, as far as the log tells it. No I/O.

use super::loss::reaches_topics;
use super::plan::Item;
use crate::wire::Alteration;
use kraftlog_core::image::effects::{Origin, broker_config_of};
use kraftlog_core::image::{ConfigResource, Image};

/// Sets [`Item::defaults`].
pub(super) fn add(items: &mut [Item], live: &Image) {
    // The defaults of all brokers have the empty name, and so come first.
    let of_brokers = live.configs().iter().filter(|(owner, _)| owner.resource_type == ConfigResource::BROKER);
    let of_brokers = Vec::from_iter(of_brokers);
    let cluster = Origin::Cluster.resource("");

    for item in items {
        let Alteration::Config { resource, name, change } = &item.alteration else { continue };
        let (name, is_of_topic) = match resource.resource_type {
            _ if change.before.is_some() && change.after.is_some() => continue,
            ConfigResource::TOPIC => (broker_config_of(name), true),
            ConfigResource::BROKER if *resource != cluster => (Some(&**name), false),
            _ => continue,
        };
        let Some(name) = name else { continue };

        let counts =
            |owner: &ConfigResource| *owner == cluster || (is_of_topic && reaches_topics(owner, name, live));
        let owners = of_brokers.iter().filter(|(owner, _)| counts(owner));
        let defaults =
            owners.filter_map(|(owner, configs)| Some(((*owner).clone(), configs.get(name)?.clone())));
        item.defaults = defaults.collect();
    }
}
