//! Why a broker of Kafka 4.4 may refuse its dynamic configs. No I/O. `operators/tests/config-rules` compares this with a real broker.
//!
//! A broker leaves out a single value that its `ConfigDef` refuses. It checks all others together, on top of its file. If a check fails,
//! it keeps running with its old values, and repeats the check with each later update.
//!
//! The metadata shows neither the file nor the running values. So these rules assume two things:
//! - The broker has applied the earlier configs or the present ones.
//! - Its file sets none of [`RARE_IN_FILES`] to a value that matters. Without this, no retention could ever be confirmed.

use kraftlog_core::codecs::properties::trim;
use kraftlog_core::image::effects::Origin;
use kraftlog_tools::check::internal::{
    Definition, OF_DYNAMIC_KEYS, Relation, Scope, Value, split_listener_key,
};
use std::collections::{BTreeMap, BTreeSet};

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
/// No listener may have 0.
const CONNECTION_LIMITS: [&str; 2] = ["max.connections", "max.connection.creation.rate"];
const CORDONED: &str = "cordoned.log.dirs";
const FLUSH_INTERVAL: &str = "log.flush.interval.ms";
const PROVIDERS: &str = "config.providers";
const RARE_IN_FILES: [&str; 6] = [
    "log.cleaner.dedupe.buffer.size",
    "log.local.retention.bytes",
    "log.local.retention.ms",
    "log.remote.copy.lag.bytes",
    "log.remote.copy.lag.ms",
    "max.connections.per.ip",
];
const SAME_AS_RETENTION: i64 = -2;

/// A broker checks these only when it gets an update.
const OF_UPDATES: &[Relation] = &[
    Relation {
        keys: &["log.local.retention.ms", "log.retention.ms"],
        rule: "must not be above log.retention.ms",
        holds: local_retention_fits,
    },
    Relation {
        keys: &["log.local.retention.bytes", "log.retention.bytes"],
        rule: "must not be above log.retention.bytes",
        holds: local_retention_fits,
    },
    Relation {
        keys: &["log.remote.copy.lag.ms", "log.local.retention.ms", "log.retention.ms"],
        rule: "must not be above log.local.retention.ms or log.retention.ms",
        holds: copy_lag_fits,
    },
    Relation {
        keys: &["log.remote.copy.lag.bytes", "log.local.retention.bytes", "log.retention.bytes"],
        rule: "must not be above log.local.retention.bytes or log.retention.bytes",
        holds: copy_lag_fits,
    },
];

/// The configs of one owner, without those that a broker is sure to leave out.
#[derive(Default)]
pub(super) struct Layer<'a>(BTreeMap<&'a str, &'a str>);

/// The dynamic configs of one broker.
#[derive(Clone, Copy)]
pub(super) struct Layers<'a> {
    pub(super) own: &'a Layer<'a>,
    pub(super) cluster: &'a Layer<'a>,
}

/// What one broker had, has, and would get.
pub(super) struct States<'a> {
    pub(super) earlier: Layers<'a>,
    pub(super) live: Layers<'a>,
    pub(super) planned: Layers<'a>,
}

/// A reason to refuse the planned configs.
pub(super) struct Objection<'a> {
    /// The configs that cause it.
    pub(super) names: Vec<&'a str>,
    pub(super) kind: Kind,
}

#[derive(Clone, Copy)]
pub(super) enum Kind {
    /// The broker refuses them.
    Broken(&'static Relation),
    /// The broker refuses them if it runs with the stored number of threads. It does not if it has refused that one.
    Jump { from: u32, to: u32, next: u32 },
    /// Something that the metadata does not show decides.
    Undecided,
    /// A config of TLS or SASL depends on key stores and plugins. Such configs change all the time, and seldom wrongly.
    Security,
}

/// True if a broker never applies this config.
pub(super) fn is_unusable(origin: Origin, name: &str, value: &str) -> bool {
    let has_wrong_scope = Definition::of(name).is_some_and(|definition| match definition.scope {
        Scope::ReadOnly => true,
        Scope::PerBroker => origin == Origin::Cluster,
        Scope::ClusterWide | Scope::OnlyDynamic => false,
    });
    let needs_broker = name != general(name) && !is_for_any_listener(general(name));

    has_wrong_scope || (needs_broker && origin == Origin::Cluster) || is_invalid(name, value)
}

impl<'a> Layer<'a> {
    pub(super) fn set(&mut self, origin: Origin, name: &'a str, value: Option<&'a str>) {
        // Of the values that several listeners have for one config, Kafka looks at only one before it leaves any out. It never
        // looks at the providers.
        let may_be_missed = name != general(name) || is_for_any_listener(name) || name == PROVIDERS;

        match value.filter(|value| may_be_missed || !is_unusable(origin, name, value)) {
            Some(value) => self.0.insert(name, value),
            None => self.0.remove(name),
        };
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }
}

impl<'a> Layers<'a> {
    /// `None` if the file decides.
    fn get(self, name: &str) -> Option<&'a str> {
        self.own.0.get(name).or_else(|| self.cluster.0.get(name)).copied()
    }
}

impl<'a> States<'a> {
    pub(super) fn objections(&self) -> Vec<Objection<'a>> {
        let relations = OF_DYNAMIC_KEYS.iter().chain(OF_UPDATES);
        let mut objections = Vec::from_iter(relations.filter_map(|relation| self.by_relation(relation)));

        let layers = self.all().into_iter().flat_map(|state| [state.own, state.cluster]);
        for name in BTreeSet::from_iter(layers.flat_map(|layer| layer.0.keys().copied())) {
            objections.extend(if THREAD_COUNTS.contains(&general(name)) {
                self.by_threads(name)
            } else if CONNECTION_LIMITS.contains(&general(name)) {
                self.by_connection_limit(name)
            } else if name == FLUSH_INTERVAL {
                self.by_flush_interval()
            } else {
                self.by_surroundings(name)
            });
        }
        objections
    }

    fn all(&self) -> [Layers<'a>; 3] {
        [self.earlier, self.live, self.planned]
    }

    /// The broker has accepted values that all states share.
    fn doubt(&self, names: &[&'a str]) -> Option<Objection<'a>> {
        let differs = |name: &&str| self.all().iter().any(|state| state.get(name) != self.planned.get(name));
        names.iter().any(differs).then(|| Objection { names: names.to_vec(), kind: Kind::Undecided })
    }

    fn by_relation(&self, relation: &'static Relation) -> Option<Objection<'a>> {
        let values = Vec::from_iter(relation.keys.iter().map(|name| Value(self.planned.get(name).map(trim))));
        // The broker has started with its file.
        if values.iter().all(|value| value.0.is_none()) {
            return None;
        }
        if values.iter().any(|value| value.0.is_some_and(has_placeholder)) {
            return self.doubt(relation.keys);
        }
        if let Some(holds) = (relation.holds)(&values) {
            return (!holds)
                .then(|| Objection { names: relation.keys.to_vec(), kind: Kind::Broken(relation) });
        }

        let usual = |name| Definition::of(name).filter(|_| RARE_IN_FILES.contains(&name));
        let assumed =
            relation.keys.iter().zip(values).map(|(name, Value(value))| {
                Value(value.or_else(|| usual(name).map(Definition::default_number)))
            });
        let probably_holds = (relation.holds)(&Vec::from_iter(assumed)) == Some(true);
        self.doubt(relation.keys).filter(|_| !probably_holds)
    }

    /// A broker compares with the number that it runs with. That can be the one of any state, or of a mix of two.
    fn by_threads(&self, name: &'a str) -> Option<Objection<'a>> {
        let count = |state: Layers<'_>| trim(state.get(name)?).parse::<u32>().ok().filter(|count| *count > 0);
        let step_from = |running: Layers<'_>| {
            let (from, to) = (count(running)?, count(self.planned)?);
            Some((from, to, to.clamp(from / 2, from.saturating_mul(2))))
        };

        if let Some((from, to, next)) = step_from(self.live).filter(|(_, to, next)| to != next) {
            return Some(Objection { names: vec![name], kind: Kind::Jump { from, to, next } });
        }

        let is_accepted = |running: Layers<'_>| {
            (running.get(name), self.planned.get(name)) == (None, None)
                || step_from(running).is_some_and(|(_, to, next)| to == next)
        };
        let mixes =
            self.all().map(|one| self.all().map(|other| Layers { own: one.own, cluster: other.cluster }));
        let is_certain = mixes.into_iter().flatten().all(is_accepted);
        (!is_certain).then(|| Objection { names: vec![name], kind: Kind::Undecided })
    }

    /// The file decides which listeners exist, and which ones have a limit of their own.
    fn by_connection_limit(&self, name: &'a str) -> Option<Objection<'a>> {
        let limit = self.planned.get(name).or_else(|| self.planned.get(general(name)))?;
        let names = vec![name, general(name)];
        if is_invalid(name, limit) {
            return Some(Objection { names, kind: Kind::Undecided });
        }

        let is_positive = trim(limit).parse().is_ok_and(|limit: i32| limit > 0);
        self.doubt(&names).filter(|_| !is_positive)
    }

    /// A negative one passes all checks. But each update of the defaults of topics then fails while the broker applies it.
    fn by_flush_interval(&self) -> Option<Objection<'a>> {
        let fits = trim(self.planned.get(FLUSH_INTERVAL)?).parse().is_ok_and(|interval: i64| interval >= 0);
        (!fits).then(|| Objection { names: vec![FLUSH_INTERVAL], kind: Kind::Undecided })
    }

    /// Listeners, key stores, directories, classes, and config providers are on the machine of the broker.
    fn by_surroundings(&self, name: &'a str) -> Option<Objection<'a>> {
        let value = self.planned.get(name);
        if name == CORDONED && matches!(value, None | Some("" | "*")) {
            return None;
        }

        // A broker leaves out such a config without the name of a listener.
        if name != general(name) && ["ssl.", "sasl."].iter().any(|prefix| general(name).starts_with(prefix)) {
            return self.doubt(&[name]).map(|objection| Objection { kind: Kind::Security, ..objection });
        }

        let depends = Definition::of(name).is_some_and(|definition| definition.scope == Scope::PerBroker)
            || name != general(name)
            || name == "metric.reporters"
            || name.starts_with(PROVIDERS)
            || value.is_some_and(has_placeholder);
        // Kafka 4.4 reads these numbers once more, without trimming them.
        let has_blank = name.ends_with(".assignment.interval.ms") && value.map(trim) != value;
        self.doubt(&[name]).filter(|_| depends || has_blank)
    }
}

/// The name without its listener.
fn general(name: &str) -> &str {
    split_listener_key(name).map_or(name, |(_, general)| general)
}

/// Only these configs of a listener can be set for all brokers.
fn is_for_any_listener(name: &str) -> bool {
    name == NETWORK_THREADS || CONNECTION_LIMITS.contains(&name)
}

fn is_invalid(name: &str, value: &str) -> bool {
    let Some(definition) = Definition::of(general(name)) else { return false };
    !has_placeholder(value) && (definition.broken_rule(value).is_some() || definition.has_duplicates(value))
}

fn has_placeholder(value: &str) -> bool {
    value.contains("${")
}

/// A negative retention means no limit.
fn local_retention_fits(values: &[Value<'_>]) -> Option<bool> {
    let (local, total) = (values[0].number(), values[1].number());
    if local == Some(SAME_AS_RETENTION) || total? < 0 {
        return Some(true);
    }
    Some((0..=total?).contains(&local?))
}

fn copy_lag_fits(values: &[Value<'_>]) -> Option<bool> {
    let (lag, local, total) = (values[0].number()?, values[1].number(), values[2].number());
    if lag <= 0 {
        return Some(true);
    }

    let exceeds = |retention: i64| (0..lag).contains(&retention);
    // No local retention can be above the total one.
    if total.is_some_and(exceeds) {
        return Some(false);
    }
    let kept_locally = if local? == SAME_AS_RETENTION { total? } else { local? };
    Some(!exceeds(kept_locally))
}
