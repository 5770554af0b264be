//! Holds configs that would give a topic a mix of both states that keeps fewer records than each of them. No I/O.
//!
//! A topic has three layers of configs: its own, those of a broker, and the defaults of all brokers. Each layer changes at once, but
//! any of them can fail alone. So each subset of the layers is judged.
//!
//! For example, somebody has lowered the default `log.retention.ms` from unlimited to one hour, and a colleague has then protected `payments`
//! with `retention.ms=-1`. Both states keep all records of `payments`. But if the revert removed `retention.ms` first, the topic would have
//! one hour for a moment, and lose records. So that removal is held, even if both changes are selected. The default must return first.

use super::effect::Effect;
use super::loss::reaches_topics;
use super::plan::Item;
use crate::wire::Alteration;
use kraftlog_core::image::effects::{
    CLEANUP_POLICY, Origin, RETENTION_SETTINGS, broker_config_of, brokers_with_configs, may_keep_less,
    topic_config_of,
};
use kraftlog_core::image::{ConfigResource, ConfigValue, Image, Topic};
use std::collections::{BTreeMap, BTreeSet};

/// A value for each of [`RETENTION_SETTINGS`].
type Values<'a> = [Option<&'a ConfigValue>; RETENTION_SETTINGS.len()];

/// The configs of one owner.
struct Layer<'a> {
    origin: Origin,
    earlier: Values<'a>,
    live: Values<'a>,
    /// After its items.
    planned: Values<'a>,
    /// Those of its items that may delete records, each with its config of topics. Without one, the layer does no harm.
    risky: Vec<(usize, &'static str)>,
}

/// The places of the items of each topic, of each broker, and of all brokers.
type Owners<'a> = BTreeMap<&'a ConfigResource, Vec<usize>>;

/// What a topic has if some layers have changed.
struct Mix<'l, 'a> {
    /// The strongest comes first.
    layers: &'l [&'l Layer<'a>],
    /// One bit for each layer.
    changed: u8,
}

pub(super) fn add_effects(items: &mut [Item], earlier: &Image, live: &Image) {
    for (at, effect) in find(items, earlier, live) {
        items[at].effects.push(effect);
    }
}

fn find(items: &[Item], earlier: &Image, live: &Image) -> BTreeMap<usize, Effect> {
    let mut found = BTreeMap::new();
    if !items.iter().any(|item| item.risks.deletes_records) {
        return found;
    }

    let mut owners = Owners::new();
    for (at, item) in items.iter().enumerate() {
        if let Alteration::Config { resource, .. } = &item.alteration {
            owners.entry(resource).or_default().push(at);
        }
    }
    let layer = |origin: Origin, topic: &str| Layer::new(origin, topic, &owners, items, [earlier, live]);

    let cluster = layer(Origin::Cluster, "");
    let mut brokers = Vec::from_iter(
        brokers_with_configs(&[earlier, live]).into_iter().map(|id| layer(Origin::Broker(id), "")),
    );
    brokers.retain(|broker| broker.earlier.iter().chain(&broker.live).any(Option::is_some));
    let are_defaults_risky = brokers.iter().chain([&cluster]).any(|layer| !layer.risky.is_empty());

    // A topic that only one state has cannot keep less than both.
    for topic in
        live.topics().iter_by_name().map(Topic::name).filter(|name| earlier.topics().by_name(name).is_some())
    {
        if !are_defaults_risky && !owners.contains_key(&ConfigResource::topic(topic)) {
            continue;
        }
        let own = layer(Origin::Topic, topic);
        judge(topic, &[&own, &cluster], &mut found);
        brokers.iter().for_each(|broker| judge(topic, &[&own, broker, &cluster], &mut found));
    }
    found
}

/// Holds the first layer of each subset that keeps less, the smallest subset first.
fn judge(topic: &str, layers: &[&Layer<'_>], found: &mut BTreeMap<usize, Effect>) {
    let mut subsets = Vec::from_iter(1..1u8 << layers.len());
    subsets.sort_by_key(|subset| subset.count_ones());
    let mut cannot_change = 0;

    for changed in subsets {
        let mix = Mix { layers, changed };
        let is_possible = changed & cannot_change == 0
            && mix.changed_layers().all(|(_, layer)| layer.planned != layer.live);
        let first = mix.changed_layers().find(|(_, layer)| !layer.risky.is_empty());
        let Some((place, layer)) = first.filter(|_| is_possible) else { continue };
        let Some(name) = mix.keeps_less_by() else { continue };

        // The other risky items of the layer are held with these.
        let is_cause = |key: &str| key == name || key == CLEANUP_POLICY;
        let has_cause = layer.risky.iter().any(|(_, key)| is_cause(key));
        for (at, _) in layer.risky.iter().filter(|(_, key)| !has_cause || is_cause(key)) {
            found.entry(*at).or_insert_with(|| mix.effect(topic, name));
        }
        cannot_change |= 1 << place;
    }
}

impl<'a> Layer<'a> {
    fn new(
        origin: Origin,
        topic: &str,
        owners: &Owners<'_>,
        items: &'a [Item],
        states: [&'a Image; 2],
    ) -> Layer<'a> {
        let resource = origin.resource(topic);
        let used_place =
            |name: &str| place_of(origin, name).filter(|_| reaches_topics(&resource, name, states[1]));
        let [earlier, live] = states.map(|state| {
            let mut values = Values::default();
            for (name, value) in state.configs().get(&resource).into_iter().flat_map(|configs| configs.iter())
            {
                if let Some(place) = used_place(name) {
                    values[place] = Some(value);
                }
            }
            values
        });

        let places = owners.get(&resource).map_or(&[][..], Vec::as_slice);
        let is_partial = places.iter().any(|at| items[*at].is_blocked());
        let mut layer = Layer { origin, earlier, live, planned: live, risky: Vec::new() };
        for at in places {
            let item = &items[*at];
            let Alteration::Config { name, change, .. } = &item.alteration else { continue };
            let is_sent = !(item.is_blocked() || (is_partial && item.risks.deletes_records));
            let Some(place) = used_place(name).filter(|_| is_sent) else { continue };

            layer.planned[place] = change.after.as_ref();
            layer.risky.extend(item.risks.deletes_records.then_some((*at, RETENTION_SETTINGS[place])));
        }
        layer
    }
}

impl<'l, 'a> Mix<'l, 'a> {
    fn changed_layers(&self) -> impl Iterator<Item = (usize, &'l Layer<'a>)> {
        self.layers.iter().copied().enumerate().filter(|(place, _)| self.changed & 1 << place != 0)
    }

    /// The values of each layer in this mix.
    fn values(&self) -> impl Iterator<Item = (&'l Layer<'a>, &'l Values<'a>)> {
        let layers = self.layers.iter().copied().enumerate();
        layers.map(|(place, layer)| {
            (layer, if self.changed & 1 << place != 0 { &layer.planned } else { &layer.live })
        })
    }

    fn keeps_less_by(&self) -> Option<&'static str> {
        let mixed = strongest(self.values().map(|(_, values)| values));
        let earlier = strongest(self.layers.iter().map(|layer| &layer.earlier));
        let live = strongest(self.layers.iter().map(|layer| &layer.live));
        if mixed == earlier || mixed == live {
            return None;
        }

        let text =
            |values: &Values<'a>, name: &str| values[place_of(Origin::Topic, name)?].map(ConfigValue::as_str);
        RETENTION_SETTINGS.into_iter().find(|name| {
            [&earlier, &live]
                .iter()
                .all(|old| may_keep_less(name, |key| text(&mixed, key), |key| text(old, key)))
        })
    }

    fn effect(&self, topic: &str, name: &'static str) -> Effect {
        let place = |key| place_of(Origin::Topic, key).expect("it is a setting of the retention");
        let value =
            self.values().find_map(|(layer, values)| Some((values[place(name)]?.clone(), layer.origin)));

        let mut needs = Vec::new();
        for key in BTreeSet::from([name, CLEANUP_POLICY]) {
            for (layer, values) in self.values() {
                let own_name = if layer.origin == Origin::Topic { Some(key) } else { broker_config_of(key) };
                let differs = values[place(key)] != layer.earlier[place(key)];
                needs.extend(own_name.filter(|_| differs).map(|name| (layer.origin.resource(topic), name)));
                // The earlier state has used none of the weaker layers.
                if layer.earlier[place(key)].is_some() {
                    break;
                }
            }
        }

        let broker = self.layers.iter().find_map(|layer| match layer.origin {
            Origin::Broker(id) => Some(id),
            Origin::Topic | Origin::Cluster => None,
        });
        Effect::KeepsLess { topic: topic.to_owned(), broker, name, value, needs }
    }
}

/// The place of a config of this layer in [`Values`].
fn place_of(origin: Origin, name: &str) -> Option<usize> {
    let name = if origin == Origin::Topic { name } else { topic_config_of(name)? };
    RETENTION_SETTINGS.iter().position(|setting| *setting == name)
}

fn strongest<'l, 'a: 'l>(layers: impl Iterator<Item = &'l Values<'a>>) -> Values<'a> {
    let mut strongest = Values::default();
    for values in layers {
        strongest.iter_mut().zip(values).for_each(|(value, weaker)| *value = value.or(*weaker));
    }
    strongest
}
