//! Which configs of brokers a broker would refuse. No I/O.
//!
//! A controller stores any value. A broker that refuses one ignores the whole update, and each later one until that value fits.

use super::effect::Effect;
use super::plan::Item;
use crate::wire::Alteration;
use kraftlog_core::image::effects::Origin;
use kraftlog_core::image::{ConfigResource, ConfigValue, Image};
use std::collections::{BTreeSet, HashMap};

/// A listener can have its own value.
const NETWORK_THREADS: &str = "num.network.threads";
/// Each can at most halve or double in one step.
const THREAD_COUNTS: [&str; 10] = [
    "background.threads",
    "log.cleaner.threads",
    "num.io.threads",
    NETWORK_THREADS,
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.manager.follower.thread.pool.size",
    "remote.log.reader.threads",
];
/// The first of each pair must not be above the second.
const RETENTIONS: [(&str, &str); 2] =
    [("log.local.retention.ms", "log.retention.ms"), ("log.local.retention.bytes", "log.retention.bytes")];
const NO_LIMIT: i64 = -1;
const SAME_AS_RETENTION: i64 = -2;

struct Configs<'a> {
    live: &'a Image,
    /// The values of the items that count as sent.
    planned: HashMap<(&'a ConfigResource, &'a str), Option<&'a ConfigValue>>,
    /// `None` stands for a broker without configs of its own, if the cluster has no broker now.
    brokers: BTreeSet<Option<i32>>,
}

/// What one broker has after the items of some owners.
#[derive(Clone, Copy)]
struct View<'v> {
    configs: &'v Configs<'v>,
    broker: Option<i32>,
    changed: &'v [Origin],
}

pub(super) fn add_effects(items: &mut [Item], live: &Image) {
    // Without one item, a broker may refuse another one.
    loop {
        let mut found = find(items, live);
        let is_last = !found.iter().any(|(_, effect)| effect.blocks());
        found.retain(|(_, effect)| is_last || effect.blocks());

        found.into_iter().for_each(|(at, effect)| items[at].effects.push(effect));
        if is_last {
            return;
        }
    }
}

fn find(items: &[Item], live: &Image) -> Vec<(usize, Effect)> {
    let of_brokers = items.iter().enumerate().filter_map(|(at, item)| match &item.alteration {
        Alteration::Config { resource, name, change } if resource.resource_type == ConfigResource::BROKER => {
            (!item.is_blocked()).then_some((at, resource, &**name, change.after.as_ref()))
        }
        _ => None,
    });

    let mut configs = Configs {
        live,
        planned: of_brokers.clone().map(|(_, resource, name, value)| ((resource, name), value)).collect(),
        brokers: live.brokers().keys().copied().map(Some).collect(),
    };
    configs.brokers.extend(live.brokers().is_empty().then_some(None));

    of_brokers.map(|(at, resource, name, _)| (at, configs.judge(resource, name))).collect()
}

impl Configs<'_> {
    fn judge(&self, resource: &ConfigResource, name: &str) -> Effect {
        let id = resource.name.parse().ok();
        let brokers = if id.is_some() { &BTreeSet::from([id]) } else { &self.brokers };
        let mut doubt = None;

        for broker in brokers.iter().copied() {
            let of_broker = broker.map(Origin::Broker);
            let (own, other) = match id {
                Some(id) => (Origin::Broker(id), Some(Origin::Cluster)),
                None => (Origin::Cluster, of_broker),
            };

            // The configs of the other owner may come before these, or not.
            for first in [&[][..], other.as_slice()] {
                let both = [first, &[own]].concat();
                let [before, after] =
                    [first, &both[..]].map(|changed| View { configs: self, broker, changed });
                match judge_threads(name, before, after).or_else(|| judge_retention(name, before, after)) {
                    Some(effect) if effect.blocks() => return effect,
                    effect => doubt = doubt.or(effect),
                }
            }
        }
        doubt.unwrap_or(Effect::NotValidated)
    }
}

impl View<'_> {
    /// `None` if the file of the broker decides.
    fn number(self, name: &str) -> Option<i64> {
        let Configs { live, planned, .. } = self.configs;
        let value = self.broker.map(Origin::Broker).into_iter().chain([Origin::Cluster]).find_map(|origin| {
            let resource = origin.resource("");
            match planned.get(&(&resource, name)).filter(|_| self.changed.contains(&origin)) {
                Some(value) => value.cloned(),
                None => live.configs().get(&resource)?.get(name).cloned(),
            }
        });
        value?.as_str().trim().parse().ok()
    }
}

fn judge_threads(name: &str, before: View<'_>, after: View<'_>) -> Option<Effect> {
    let of_listener = name.strip_prefix("listener.name.").and_then(|rest| rest.split_once('.'));
    let general = of_listener.map(|(_, own)| own).filter(|own| *own == NETWORK_THREADS).unwrap_or(name);
    if !THREAD_COUNTS.contains(&general) {
        return None;
    }

    let counts = [before, after].map(|view| view.number(name).or_else(|| view.number(general)));
    match counts.map(|count| u32::try_from(count?).ok().filter(|count| *count > 0)) {
        [Some(from), Some(to)] => {
            let next = to.clamp(from / 2, from.saturating_mul(2));
            (next != to).then_some(Effect::ThreadJump { broker: after.broker, from, to, next })
        }
        _ => Some(Effect::MayBeRefused),
    }
}

fn judge_retention(name: &str, before: View<'_>, after: View<'_>) -> Option<Effect> {
    let (local, total) = RETENTIONS.into_iter().find(|(local, total)| name == *local || name == *total)?;
    if before.number(name) == after.number(name) {
        return None;
    }

    match (after.number(local), after.number(total)) {
        (Some(SAME_AS_RETENTION), _) | (_, Some(NO_LIMIT)) => None,
        (Some(kept_locally), Some(kept)) => (kept_locally == NO_LIMIT || kept_locally > kept)
            .then_some(Effect::LocalRetentionAbove { broker: after.broker, local, total }),
        // Few files have a local retention. Without this, no retention could ever be confirmed.
        (None, _) if name == total => None,
        _ => Some(Effect::MayBeRefused),
    }
}
