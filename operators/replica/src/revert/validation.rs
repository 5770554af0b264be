//! What it means for the items of a plan that a broker may refuse its configs. No I/O. `broker_rules` has the reasons.
//!
//! A controller stores any value. A broker that refuses one ignores the whole update, and each later one until that value fits. So only
//! the state after all items counts. An item is held if a broker is sure to refuse that state because of it, and marked if one may.

use super::broker_rules::{Kind, Layer, Layers, Objection, States, is_unusable};
use super::effect::Effect;
use super::plan::{Item, Risks};
use crate::wire::Alteration;
use kraftlog_core::image::effects::{Origin, RETENTION_SETTINGS, topic_config_of};
use kraftlog_core::image::{ConfigResource, ConfigValue, Image};
use std::collections::{BTreeMap, BTreeSet};

/// An item for the brokers that counts as sent.
struct Sent<'a> {
    at: usize,
    origin: Origin,
    name: &'a str,
    value: Option<&'a str>,
    /// It is sent with any options, and brokers delete records until they have it.
    is_urgent: bool,
}

/// The configs of one owner in each state.
#[derive(Default)]
struct Owner<'a> {
    earlier: Layer<'a>,
    live: Layer<'a>,
    planned: Layer<'a>,
}

pub(super) fn add_effects(items: &mut [Item], earlier: &Image, live: &Image) {
    // Without one item, a broker may refuse another one.
    loop {
        let mut found = find(items, earlier, live);
        let is_last = !found.values().any(Effect::blocks);
        found.retain(|_, effect| is_last || effect.blocks());

        found.into_iter().for_each(|(at, effect)| items[at].effects.push(effect));
        if is_last {
            return;
        }
    }
}

/// True if a broker may refuse the configs of `now`. That can be because an item that would have corrected them was not applied.
pub(super) fn may_refuse(earlier: &Image, now: &Image) -> bool {
    let cluster = Owner::new(Origin::Cluster, earlier, now, &[]);
    brokers(now, &[]).into_iter().any(|broker| {
        let own = Owner::of_broker(broker, earlier, now, &[]);
        own.on(&cluster).objections().iter().any(|objection| !matches!(objection.kind, Kind::Security))
    })
}

/// Returns the most important effect of each item for the brokers.
fn find(items: &[Item], earlier: &Image, live: &Image) -> BTreeMap<usize, Effect> {
    let sent = Vec::from_iter(items.iter().enumerate().filter_map(|(at, item)| Sent::of(at, item)));
    let mut found = BTreeMap::from_iter(sent.iter().map(|item| (item.at, item.own_effect())));
    if sent.is_empty() {
        return found;
    }

    let cluster = Owner::new(Origin::Cluster, earlier, live, &sent);
    for broker in brokers(live, &sent) {
        let own = Owner::of_broker(broker, earlier, live, &sent);
        let is_own = |item: &Sent<'_>| broker.map(Origin::Broker) == Some(item.origin);
        let received =
            Vec::from_iter(sent.iter().filter(|item| item.origin == Origin::Cluster || is_own(item)));
        let has_urgent = received.iter().any(|item| item.is_urgent);

        for objection in own.on(&cluster).objections() {
            let is_cause = |item: &Sent<'_>| {
                objection.names.contains(&item.name) && (is_own(item) || !own.planned.has(item.name))
            };
            let mut affected = Vec::from_iter(received.iter().filter(|item| is_cause(item)));
            // It counts only if it is sent together with a change that keeps more records.
            if matches!(objection.kind, Kind::Security) && (affected.is_empty() || !has_urgent) {
                continue;
            }

            let mut effect = effect_on_cause(&objection, broker, has_urgent);
            if affected.is_empty() {
                affected.extend(&received);
                let names = objection.names.iter().map(|name| (*name).to_owned()).collect();
                effect = Effect::MayBeIgnored { broker, names };
            }

            for item in affected {
                if found.get(&item.at).is_none_or(|other| importance(other) < importance(&effect)) {
                    found.insert(item.at, effect.clone());
                }
            }
        }
    }
    found
}

/// `None` stands for a broker without configs of its own, if the cluster has no broker now.
fn brokers(live: &Image, sent: &[Sent<'_>]) -> BTreeSet<Option<i32>> {
    let mut brokers = BTreeSet::from_iter(live.brokers().keys().copied().map(Some));
    brokers.extend(brokers.is_empty().then_some(None));
    for item in sent {
        if let Origin::Broker(id) = item.origin {
            brokers.insert(Some(id));
        }
    }
    brokers
}

fn effect_on_cause(objection: &Objection<'_>, broker: Option<i32>, has_urgent: bool) -> Effect {
    match objection.kind {
        Kind::Broken(relation) => match *relation.keys {
            [local, total] if local.starts_with("log.local.retention.") => {
                Effect::LocalRetentionAbove { broker, local, total }
            }
            _ => Effect::BreaksRule { broker, name: relation.keys[0], rule: relation.rule },
        },
        Kind::Jump { from, to, next } if has_urgent => Effect::ThreadJump { broker, from, to, next },
        Kind::Jump { from, to, next } => Effect::ThreadsMayJump { broker, from, to, next },
        Kind::Undecided | Kind::Security => Effect::MayBeRefused,
    }
}

fn importance(effect: &Effect) -> u8 {
    match effect {
        Effect::NotValidated => 0,
        Effect::MayBeIgnored { .. } => 1,
        Effect::MayBeRefused => 2,
        Effect::ThreadsMayJump { .. } => 3,
        Effect::ThreadJump { .. } => 4,
        _ => 5,
    }
}

impl<'a> Sent<'a> {
    fn of(at: usize, item: &'a Item) -> Option<Sent<'a>> {
        let Alteration::Config { resource, name, change } = &item.alteration else { return None };
        if resource.resource_type != ConfigResource::BROKER || item.is_blocked() {
            return None;
        }

        let keeps_records = topic_config_of(name).is_some_and(|name| RETENTION_SETTINGS.contains(&name));
        Some(Sent {
            at,
            origin: resource.name.parse().map_or(Origin::Cluster, Origin::Broker),
            name,
            value: change.after.as_ref().map(ConfigValue::as_str),
            is_urgent: keeps_records && item.risks == Risks::default(),
        })
    }

    /// Its effect if no broker has an objection.
    fn own_effect(&self) -> Effect {
        if self.value.is_some_and(|value| is_unusable(self.origin, self.name, value)) {
            return Effect::MayBeRefused;
        }
        Effect::NotValidated
    }
}

impl<'a> Owner<'a> {
    fn new(origin: Origin, earlier: &'a Image, live: &'a Image, sent: &[Sent<'a>]) -> Owner<'a> {
        let [earlier, live, mut planned] = [earlier, live, live].map(|image| {
            let mut layer = Layer::default();
            let configs = image.configs().get(&origin.resource(""));
            for (name, value) in configs.into_iter().flat_map(|configs| configs.iter()) {
                layer.set(origin, name, Some(value.as_str()));
            }
            layer
        });

        for item in sent.iter().filter(|item| item.origin == origin) {
            planned.set(origin, item.name, item.value);
        }
        Owner { earlier, live, planned }
    }

    fn of_broker(broker: Option<i32>, earlier: &'a Image, live: &'a Image, sent: &[Sent<'a>]) -> Owner<'a> {
        broker.map(|id| Owner::new(Origin::Broker(id), earlier, live, sent)).unwrap_or_default()
    }

    /// These configs of a broker, on top of those of all brokers.
    fn on(&'a self, cluster: &'a Owner<'a>) -> States<'a> {
        States {
            earlier: Layers { own: &self.earlier, cluster: &cluster.earlier },
            live: Layers { own: &self.live, cluster: &cluster.live },
            planned: Layers { own: &self.planned, cluster: &cluster.planned },
        }
    }
}
