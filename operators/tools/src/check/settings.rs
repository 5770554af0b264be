//! Whether Kafka's server accepts its settings. This file has its rules between listeners, security protocols, and the quorum, and applies
//! those of `definitions.rs` and `relations.rs`. [`NodeConfig`] has checked those that the storage depends on.

use super::addresses::{WILDCARD, host_of, map_entries};
use super::cause::Cause;
use super::definitions::{self, Definition, Scope, split_listener_key};
use super::finding::{Effect, Finding, NotChecked};
use super::relations::{self, Value};
use kraftlog_codecs::properties::trim;
use kraftlog_core::internal::parse_listener;
use kraftlog_core::node::{Listener, NodeConfig, ProcessRole};
use kraftlog_core::settings::{ConfigError, ProviderFault};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

const LISTENERS: &str = "listeners";
const ADVERTISED: &str = "advertised.listeners";
const PROTOCOL_MAP: &str = "listener.security.protocol.map";
const VOTERS: &str = "controller.quorum.voters";
const BOOTSTRAP_SERVERS: &str = "controller.quorum.bootstrap.servers";
const CONTROLLER_NAMES: &str = "controller.listener.names";
const BROKER_ID: &str = "broker.id";
const INTER_NAME: &str = "inter.broker.listener.name";
const INTER_PROTOCOL: &str = "security.inter.broker.protocol";
const INTER_MECHANISM: &str = "sasl.mechanism.inter.broker.protocol";
const MECHANISMS: &str = "sasl.enabled.mechanisms";
const EARLY_START: &str = "early.start.listeners";
const AUTO_JOIN: &str = "controller.quorum.auto.join.enable";
const CORDONED: &str = "cordoned.log.dirs";
/// The keys that only this file reads.
const KEYS: [&str; 6] = [INTER_NAME, INTER_PROTOCOL, INTER_MECHANISM, EARLY_START, AUTO_JOIN, CORDONED];

const PROTOCOLS: [&str; 4] = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];

struct Values<'a> {
    config: &'a NodeConfig,
    /// As they are written. Kafka compares them with the names of listeners, which it changes to upper case.
    controller_names: &'a [String],
    bound: Vec<Listener>,
    advertised: Vec<Listener>,
}

/// Whether a rule holds, its key, and its text.
type Rule = (bool, &'static str, &'static str);

/// Returns the keys that were not checked.
pub(super) fn check(config: &NodeConfig, findings: &mut Vec<Finding>) -> Option<NotChecked> {
    let is_read = |key: &&String| KEYS.contains(&key.as_str()) || key.ends_with(MECHANISMS);
    for error in config.settings().provider_errors() {
        let only_kafka_knows = matches!(
            &error,
            ConfigError::Provider { fault, .. } if matches!(**fault, ProviderFault::ForeignClass(_) | ProviderFault::Pattern(_) | ProviderFault::TooLarge)
        );
        findings.push(Finding::kafka(if only_kafka_knows { Effect::Warning } else { Effect::Stops }, error));
    }
    let values = Values {
        config,
        controller_names: config.controller_listener_names(),
        bound: listeners(LISTENERS, value(config, LISTENERS).unwrap_or("PLAINTEXT://:9092")),
        advertised: listeners(ADVERTISED, value(config, ADVERTISED).unwrap_or_default()),
    };
    findings.extend(values.refused_values().map(|cause| Finding::kafka(Effect::Stops, cause)));
    findings.extend(broken_relations(config).map(|cause| Finding::kafka(Effect::Stops, cause)));
    if config.other_keys().iter().filter(is_read).any(|key| config.settings().get(key).is_err()) {
        return Some(NotChecked::Settings(config.other_keys().to_vec()));
    }

    let mut add = |effect, rules: Vec<Rule>| {
        let broken = rules.into_iter().filter(|(holds, ..)| !holds);
        findings
            .extend(broken.map(|(_, key, rule)| Finding::kafka(effect, Cause::setting(config, key, rule))));
    };
    add(
        Effect::Stops,
        [values.addresses(), values.protocols(), values.between_brokers(), values.quorum(), values.node()]
            .concat(),
    );
    add(Effect::Warning, values.doubts());
    let keys: Vec<String> =
        config.other_keys().iter().filter(|key| !KEYS.contains(&key.as_str())).cloned().collect();
    (!keys.is_empty()).then_some(NotChecked::Settings(keys))
}

impl Values<'_> {
    fn refused_values(&self) -> impl Iterator<Item = Cause> {
        let settings = self.config.settings();
        settings.written().iter().filter_map(move |(written, _)| {
            let is_read = |listener: &str| self.bound.iter().any(|one| one.name.to_lowercase() == listener);
            let of_listener = split_listener_key(written).filter(|(listener, _)| is_read(listener));
            let key = of_listener.map_or(written, |(_, key)| key);

            let definition =
                Definition::of(key).filter(|definition| definition.scope != Scope::OnlyDynamic)?;
            let rule = definition.broken_rule(self.get(written)?)?;
            Some(Cause::Setting { key: definition.key, rule, location: settings.location(written) })
        })
    }

    fn addresses(&self) -> Vec<Rule> {
        const NAMES: &str = "must not have two listeners with the same name";
        const PORTS: &str = "must have ports from 0 to 65535";
        let is_unique =
            |all: &[Listener]| all.iter().map(|one| &one.name).collect::<BTreeSet<_>>().len() == all.len();
        let has_port = |one: &Listener| u16::try_from(one.port).is_ok();
        let has_no_sign = |key| !self.list(key).iter().any(|entry| entry.contains(":+"));
        let is_wildcard = |one: &Listener| one.host.as_deref() == Some(WILDCARD);
        let is_used = |one: &&Listener| {
            let is_for_controllers = self.controller_names.contains(&one.name);
            self.config.has_role(if is_for_controllers {
                ProcessRole::Controller
            } else {
                ProcessRole::Broker
            })
        };

        vec![
            (is_unique(&self.bound), LISTENERS, NAMES),
            (is_unique(&self.advertised), ADVERTISED, NAMES),
            (self.bound.iter().all(has_port) && has_no_sign(LISTENERS), LISTENERS, PORTS),
            (
                self.advertised.iter().filter(is_used).all(has_port) && has_no_sign(ADVERTISED),
                ADVERTISED,
                PORTS,
            ),
            (
                has_own_ports(&self.bound),
                LISTENERS,
                "must not use a port twice, except for one IPv4 and one IPv6 address",
            ),
            (
                !self.for_brokers().chain(&self.advertised).any(is_wildcard),
                ADVERTISED,
                "must give each listener an address that others can reach, which 0.0.0.0 is not",
            ),
            (
                self.list(EARLY_START).iter().all(|name| self.is_bound(name)),
                EARLY_START,
                "must have only names from listeners, in upper case",
            ),
        ]
    }

    fn protocols(&self) -> Vec<Rule> {
        let map = map_entries(self.get(PROTOCOL_MAP).unwrap_or_default());
        let is_protocol = |text: &&str| PROTOCOLS.contains(&text.to_uppercase().as_str());
        let is_unique = |map: &BTreeMap<&str, &str>| {
            BTreeSet::from_iter(map.keys().map(|name| name.to_uppercase())).len() == map.len()
        };

        vec![
            (
                map.as_ref().is_some_and(|map| map.values().all(is_protocol)),
                PROTOCOL_MAP,
                "must have entries NAME:PROTOCOL, with PLAINTEXT, SSL, SASL_PLAINTEXT, or SASL_SSL",
            ),
            (map.as_ref().is_none_or(is_unique), PROTOCOL_MAP, "must not have a name in two spellings"),
            (
                map.is_none()
                    || self
                        .controller_names
                        .iter()
                        .all(|name| name.is_empty() || self.protocol(name).is_some()),
                PROTOCOL_MAP,
                "must have each name of controller.listener.names, if it is set or if a listener uses SSL or SASL",
            ),
        ]
    }

    /// Kafka checks the first three on a controller, too.
    fn between_brokers(&self) -> Vec<Rule> {
        let protocol = self.get(INTER_PROTOCOL).unwrap_or("PLAINTEXT");
        let name = self.get(INTER_NAME).unwrap_or(protocol).to_uppercase();
        let protocol = self.get(INTER_NAME).map_or(Some(protocol.to_owned()), |name| self.protocol(name));

        let own_mechanisms = self.get(&format!("listener.name.{}.{MECHANISMS}", name.to_lowercase()));
        let mut mechanisms = own_mechanisms.or(self.get(MECHANISMS)).unwrap_or("GSSAPI").split(',');
        let is_enabled = mechanisms.any(|one| trim(one) == self.get(INTER_MECHANISM).unwrap_or("GSSAPI"));
        let uses_sasl = protocol.as_ref().is_some_and(|protocol| protocol.starts_with("SASL"));

        let mut rules = vec![
            (
                self.get(INTER_NAME).is_none() || self.get(INTER_PROTOCOL).is_none(),
                INTER_NAME,
                "must not be set together with security.inter.broker.protocol",
            ),
            (protocol.is_some(), INTER_NAME, "must be in listener.security.protocol.map"),
            (is_enabled || !uses_sasl, INTER_MECHANISM, "must be one of sasl.enabled.mechanisms"),
        ];
        if !self.config.has_role(ProcessRole::Broker) {
            let is_valid = self.get(INTER_NAME).is_none() || !self.controller_names.contains(&name);
            rules.push((is_valid, INTER_NAME, "must not be in controller.listener.names"));
            return rules;
        }

        rules.extend([
            (
                self.for_brokers().any(|one| one.name == name),
                INTER_NAME,
                "must name an advertised listener that is not for controllers (its default is security.inter.broker.protocol, or PLAINTEXT)",
            ),
            (
                self.for_brokers().all(|one| self.is_bound(&one.name)),
                ADVERTISED,
                "must have only names from listeners",
            ),
        ]);
        rules
    }

    fn quorum(&self) -> Vec<Rule> {
        let is_controller = self.config.has_role(ProcessRole::Controller);
        let voters = self.list(VOTERS);
        let hosts = Vec::from_iter(voters.iter().map(|voter| host_of(voter.split_once('@')?.1)));
        let joins = self.get(AUTO_JOIN).is_some_and(|text| text.eq_ignore_ascii_case("true"));

        vec![
            (!hosts.contains(&None), VOTERS, "must have entries ID@HOST:PORT"),
            (!hosts.contains(&Some(WILDCARD)), VOTERS, "must not have the address 0.0.0.0"),
            (
                self.list(BOOTSTRAP_SERVERS).iter().all(|server| host_of(server).is_some()),
                BOOTSTRAP_SERVERS,
                "must have entries HOST:PORT",
            ),
            (
                !is_controller || self.controller_names.iter().all(|name| self.is_bound(name)),
                CONTROLLER_NAMES,
                "must be in upper case on a controller",
            ),
            (is_controller || !joins, AUTO_JOIN, "must be false on a node that is no controller"),
        ]
    }

    fn node(&self) -> Vec<Rule> {
        let config = self.config;
        let is_log_dir = |text: &String| config.log_dirs().iter().any(|dir| dir.as_os_str() == text.as_str());
        let cordoned = self.list(CORDONED);

        vec![
            (
                self.get(BROKER_ID).is_none_or(|id| id.parse() == Ok(config.node_id().0)),
                BROKER_ID,
                "must be equal to node.id, or not be set",
            ),
            (
                !config.has_role(ProcessRole::Broker) || cordoned == ["*"] || cordoned.iter().all(is_log_dir),
                CORDONED,
                "must be * or have only entries of log.dirs",
            ),
        ]
    }

    /// Kafka accepts these, and fails later unless something outside of this file makes them right.
    fn doubts(&self) -> Vec<Rule> {
        let own = self.config.static_voters().iter().find(|voter| voter.id == self.config.node_id());
        let mut first = self
            .bound
            .iter()
            .chain(&self.advertised)
            .filter(|one| self.controller_names.first() == Some(&one.name));
        vec![(
            own.is_none_or(|voter| first.any(|one| one.port == i32::from(voter.port))),
            VOTERS,
            "must have the port of this node's first controller listener, unless the port is forwarded",
        )]
    }

    fn get(&self, key: &str) -> Option<&str> {
        value(self.config, key)
    }

    fn list(&self, key: &str) -> Vec<String> {
        definitions::entries(key, self.get(key).unwrap_or_default())
    }

    fn is_bound(&self, name: &str) -> bool {
        self.bound.iter().any(|one| one.name == name)
    }

    /// The listeners that a broker tells its clients.
    fn for_brokers(&self) -> impl Iterator<Item = &Listener> {
        let all = if self.advertised.is_empty() { &self.bound } else { &self.advertised };
        all.iter().filter(|one| !self.controller_names.contains(&one.name))
    }

    /// Without a map, a controller listener uses PLAINTEXT if all other listeners do.
    fn protocol(&self, name: &str) -> Option<String> {
        let name = name.to_uppercase();
        if let Some(map) = self.get(PROTOCOL_MAP) {
            let (_, protocol) = map_entries(map)?.into_iter().find(|(key, _)| key.to_uppercase() == name)?;
            return Some(protocol.to_uppercase());
        }
        if PROTOCOLS.contains(&name.as_str()) {
            return Some(name);
        }

        let is_controller = |name: &str| self.controller_names.iter().any(|other| other == name);
        let is_plain = !PROTOCOLS[1..].iter().any(|secure| self.is_bound(secure) || is_controller(secure));
        (is_plain && is_controller(&name)).then(|| PROTOCOLS[0].to_owned())
    }
}

/// The cause has the place of the first key that is in the file.
fn broken_relations(config: &NodeConfig) -> impl Iterator<Item = Cause> {
    let settings = config.settings();
    let value_of = |key: &&str| {
        let definition = Definition::of(key).expect("the table has each key of a relation");
        match settings.get(key) {
            Ok(Some(text)) => Value(definition.broken_rule(text).is_none().then(|| trim(text))),
            Ok(None) => Value(Some(definition.default_number())),
            Err(_) => Value(None),
        }
    };

    relations::all().filter_map(move |relation| {
        let values = Vec::from_iter(relation.keys.iter().map(value_of));
        if (relation.holds)(&values)? {
            return None;
        }
        let written = relation.keys.iter().find(|key| settings.written().get(key).is_some())?;
        Some(Cause::Setting {
            key: relation.keys[0],
            rule: relation.rule,
            location: settings.location(written),
        })
    })
}

/// [`check`] has reported the keys whose provider fails.
fn value<'a>(config: &'a NodeConfig, key: &str) -> Option<&'a str> {
    config.settings().get(key).ok().flatten().map(trim)
}

/// Unlike the listeners of [`NodeConfig`], these keep the host 0.0.0.0.
fn listeners(key: &str, text: &str) -> Vec<Listener> {
    let one = |entry: &String| {
        let listener = parse_listener(entry)?;
        let wildcard = (host_of(entry) == Some(WILDCARD)).then(|| WILDCARD.to_owned());
        Some(Listener { host: listener.host.or(wildcard), ..listener })
    };
    definitions::entries(key, text).iter().filter_map(one).collect()
}

fn has_own_ports(listeners: &[Listener]) -> bool {
    let mut by_port: BTreeMap<i32, Vec<Option<IpAddr>>> = BTreeMap::new();
    for listener in listeners.iter().filter(|listener| listener.port != 0) {
        by_port
            .entry(listener.port)
            .or_default()
            .push(listener.host.as_ref().and_then(|host| host.parse().ok()));
    }
    by_port.values().all(|hosts| match hosts[..] {
        [Some(first), Some(second)] => first.is_ipv4() != second.is_ipv4(),
        _ => hosts.len() == 1,
    })
}
