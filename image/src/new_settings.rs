//! Configs and ACLs of a snapshot that are not in the trees yet. As with new topics, the trees are built from sorted lists.
//!
//! These records only add or replace, and never conflict. So they can wait until a record needs their trees.

use crate::image::State;
use crate::name_order::name_order;
use crate::prefetch::{prefetched, touch_bytes};
use crate::security::Acl;
use crate::settings::{ConfigResource, ConfigValue, Settings, TOPIC};
use kraftlog_codecs::uuid::Uuid;
use std::ops::Range;
use std::sync::Arc;

/// With fewer resources, they do not share the names of their topics.
const TOPICS_FOR_EACH_RESOURCE_MAX: usize = 16;

/// In the order of their records.
#[derive(Default)]
pub(crate) struct NewSettings {
    /// The type of a resource, the place of its name in `names`, and some of its configs.
    configs: Vec<(i8, Range<usize>, Arc<Settings<ConfigValue>>)>,
    names: String,
    acls: Vec<(Uuid, Arc<Acl>)>,
}

/// Each key comes once.
pub(crate) struct SortedSettings {
    settings: NewSettings,
    /// The indexes of the configs, in the order of their resources. The ACLs are sorted themselves.
    order: Vec<usize>,
}

impl NewSettings {
    pub(crate) fn len(&self) -> usize {
        self.configs.len() + self.acls.len()
    }

    pub(crate) fn push_configs(
        &mut self,
        resource_type: i8,
        name: &str,
        configs: Arc<Settings<ConfigValue>>,
    ) {
        let start = self.names.len();
        self.names.push_str(name);
        self.configs.push((resource_type, start..self.names.len(), configs));
    }

    pub(crate) fn push_acl(&mut self, id: Uuid, acl: Arc<Acl>) {
        self.acls.push((id, acl));
    }

    pub(crate) fn append(&mut self, later: NewSettings) {
        if self.len() == 0 {
            *self = later;
            return;
        }
        for (resource_type, name, configs) in later.configs {
            self.push_configs(resource_type, &later.names[name], configs);
        }
        self.acls.extend(later.acls);
    }

    /// Of two values with one key, the later one counts.
    pub(crate) fn sort(self) -> SortedSettings {
        let NewSettings { mut configs, names, mut acls } = self;
        acls.sort_by_key(|(id, _)| *id);
        acls.dedup_by(|later, kept| {
            let is_same = later.0 == kept.0;
            if is_same {
                std::mem::swap(later, kept);
            }
            is_same
        });
        let mut order = name_order(configs.len(), |index| names[configs[index].1.clone()].as_bytes());
        order.sort_by_key(|index| configs[*index].0);
        order.dedup_by(|later, kept| {
            let key = |index: usize| (configs[index].0, &names[configs[index].1.clone()]);
            let is_same = key(*later) == key(*kept);
            if is_same {
                let later = Arc::clone(&configs[*later].2);
                add_all(&mut configs[*kept].2, &later);
            }
            is_same
        });
        SortedSettings { settings: NewSettings { configs, names, acls }, order }
    }
}

impl SortedSettings {
    pub(crate) fn move_to(self, state: &mut State) {
        let SortedSettings { settings: NewSettings { configs, names, acls }, order } = self;
        state.acls.0.insert_sorted(acls.len(), acls.into_iter());
        let sorted = order.iter().map(|index| &configs[*index]);
        let sorted = prefetched(sorted, |(_, name, _)| touch_bytes(&names[name.clone()])).map(
            |(resource_type, name, configs)| (*resource_type, &names[name.clone()], Arc::clone(configs)),
        );
        // The pass over all topics must not be repeated for a few resources at a time.
        if state.configs.is_empty() && order.len() >= state.topics.len() / TOPICS_FOR_EACH_RESOURCE_MAX {
            // Both lists are sorted, so one pass finds each topic whose name a resource can share.
            let topics = state.topics.ids.iter().map(|(name, _)| name);
            let mut topics = prefetched(topics, |name| touch_bytes(name.as_bytes())).peekable();
            let resources = sorted.map(|(resource_type, name, configs)| {
                while topics.next_if(|topic| resource_type == TOPIC && ***topic < *name).is_some() {}
                let name = topics.next_if(|topic| ***topic == *name).map_or_else(|| name.into(), Arc::clone);
                (ConfigResource { resource_type, name }, configs)
            });
            return state.configs.0.insert_sorted(order.len(), resources);
        }
        for (resource_type, name, configs) in sorted {
            let resource = ConfigResource { resource_type, name: name.into() };
            match state.configs.0.get_mut(&resource) {
                Some(earlier) => add_all(earlier, &configs),
                None => drop(state.configs.0.insert(resource, configs)),
            }
        }
    }
}

fn add_all(earlier: &mut Arc<Settings<ConfigValue>>, later: &Settings<ConfigValue>) {
    let earlier = Arc::make_mut(earlier);
    later.0.iter().for_each(|(name, value)| drop(earlier.0.insert(Arc::clone(name), Arc::clone(value))));
}
