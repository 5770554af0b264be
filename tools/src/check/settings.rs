//! The rules of Kafka's server between listeners, security protocols, and the quorum. [`NodeConfig`] has checked those that
//! the storage depends on.

use super::cause::Cause;
use super::finding::{Effect, Finding, NotChecked};
use super::setting_types;
use kraftlog_codecs::properties::{split_list, trim};
use kraftlog_core::internal::parse_listener;
use kraftlog_core::node::{Listener, NodeConfig, ProcessRole};
use kraftlog_core::settings::ProviderFault;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

const LISTENERS: &str = "listeners";
const ADVERTISED: &str = "advertised.listeners";
const PROTOCOL_MAP: &str = "listener.security.protocol.map";
const VOTERS: &str = "controller.quorum.voters";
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
    controller_names: Vec<String>,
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
            *error.fault,
            ProviderFault::ForeignClass(_) | ProviderFault::Pattern(_) | ProviderFault::TooLarge
        );
        findings.push(Finding::kafka(if only_kafka_knows { Effect::Warning } else { Effect::Stops }, error));
    }
    findings.extend(setting_types::check(config));
    if config.other_keys().iter().filter(is_read).any(|key| config.settings().get(key).is_err()) {
        return Some(NotChecked::Settings(config.other_keys().to_vec()));
    }
    let values = Values {
        config,
        controller_names: config.controller_listener_names().iter().map(|name| name.to_uppercase()).collect(),
        bound: listeners(value(config, LISTENERS).or(Some("PLAINTEXT://:9092"))),
        advertised: listeners(value(config, ADVERTISED)),
    };
    let mut add = |effect, rules: Vec<Rule>| {
        let broken = rules.into_iter().filter(|(holds, ..)| !holds);
        findings
            .extend(broken.map(|(_, key, rule)| Finding::kafka(effect, Cause::setting(config, key, rule))));
    };
    add(
        Effect::Stops,
        [values.addresses(), values.protocols(), values.between_brokers(), values.node()].concat(),
    );
    add(Effect::Warning, values.doubts());
    let keys: Vec<String> =
        config.other_keys().iter().filter(|key| !KEYS.contains(&key.as_str())).cloned().collect();
    (!keys.is_empty()).then_some(NotChecked::Settings(keys))
}

impl Values<'_> {
    fn addresses(&self) -> Vec<Rule> {
        const NAMES: &str = "must not have two listeners with the same name";
        const PORTS: &str = "must have ports from 0 to 65535";
        let is_unique =
            |all: &[Listener]| all.iter().map(|one| &one.name).collect::<BTreeSet<_>>().len() == all.len();
        let has_ports = |all: &[Listener]| all.iter().all(|one| u16::try_from(one.port).is_ok());
        let is_wildcard = |one: &Listener| one.host.as_deref() == Some("0.0.0.0");
        let is_known =
            |name: &String| self.is_bound(&name.to_uppercase()) || self.controller_names.contains(name);
        vec![
            (is_unique(&self.bound), LISTENERS, NAMES),
            (is_unique(&self.advertised), ADVERTISED, NAMES),
            (has_ports(&self.bound), LISTENERS, PORTS),
            (has_ports(&self.advertised), ADVERTISED, PORTS),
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
            (self.list(EARLY_START).iter().all(is_known), EARLY_START, "must have only names from listeners"),
        ]
    }

    fn protocols(&self) -> Vec<Rule> {
        let is_protocol = |text: &str| PROTOCOLS.contains(&text.trim().to_uppercase().as_str());
        let is_entry =
            |entry: &String| entry.rsplit_once(':').is_some_and(|(_, protocol)| is_protocol(protocol));
        vec![
            (
                self.list(PROTOCOL_MAP).iter().all(is_entry),
                PROTOCOL_MAP,
                "must have entries NAME:PROTOCOL, with PLAINTEXT, SSL, SASL_PLAINTEXT, or SASL_SSL",
            ),
            (
                self.controller_names.iter().all(|name| self.protocol(name).is_some()),
                PROTOCOL_MAP,
                "must have each name of controller.listener.names, if it is set or if a listener uses SSL or SASL",
            ),
            (
                self.get(INTER_NAME).is_none() || self.get(INTER_PROTOCOL).is_none(),
                INTER_NAME,
                "must not be set together with security.inter.broker.protocol",
            ),
            (
                self.get(INTER_PROTOCOL).is_none_or(|text| PROTOCOLS.contains(&text)),
                INTER_PROTOCOL,
                "must be PLAINTEXT, SSL, SASL_PLAINTEXT, or SASL_SSL",
            ),
        ]
    }

    fn between_brokers(&self) -> Vec<Rule> {
        let name = self.get(INTER_NAME).or(self.get(INTER_PROTOCOL)).unwrap_or("PLAINTEXT").to_uppercase();
        if !self.config.has_role(ProcessRole::Broker) {
            let is_valid = self.protocol(&name).is_some() && !self.controller_names.contains(&name);
            let rule = "must be in listener.security.protocol.map, and not in controller.listener.names";
            return vec![(is_valid || self.get(INTER_NAME).is_none(), INTER_NAME, rule)];
        }
        let own_mechanisms = self.get(&format!("listener.name.{}.{MECHANISMS}", name.to_lowercase()));
        let mut mechanisms = own_mechanisms.or(self.get(MECHANISMS)).unwrap_or("GSSAPI").split(',');
        let is_enabled = mechanisms.any(|one| one.trim() == self.get(INTER_MECHANISM).unwrap_or("GSSAPI"));
        let uses_sasl = self.protocol(&name).is_some_and(|protocol| protocol.starts_with("SASL"));
        vec![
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
            (is_enabled || !uses_sasl, INTER_MECHANISM, "must be one of sasl.enabled.mechanisms"),
        ]
    }

    fn node(&self) -> Vec<Rule> {
        let config = self.config;
        let is_address = |text: &String| {
            text.rsplit_once(':')
                .is_some_and(|(host, port)| !host.contains(['@', ' ']) && port.parse::<u16>().is_ok())
        };
        let may_join = |text: &str| {
            text.eq_ignore_ascii_case("false")
                || (text.eq_ignore_ascii_case("true") && config.has_role(ProcessRole::Controller))
        };
        let is_log_dir = |text: &String| config.log_dirs().iter().any(|dir| dir.as_os_str() == text.as_str());
        let cordoned = self.list(CORDONED);
        vec![
            (
                self.get(BROKER_ID).is_none_or(|id| id.parse() == Ok(config.node_id().0)),
                BROKER_ID,
                "must be equal to node.id, or not be set",
            ),
            (
                config.bootstrap_servers().iter().all(is_address),
                "controller.quorum.bootstrap.servers",
                "must have entries HOST:PORT",
            ),
            (self.get(AUTO_JOIN).is_none_or(may_join), AUTO_JOIN, "must be false, or true on a controller"),
            (
                cordoned == ["*"] || cordoned.iter().all(is_log_dir),
                CORDONED,
                "must be * or have only entries of log.dirs",
            ),
            (
                config.static_voters().iter().all(|voter| voter.host != "0.0.0.0"),
                VOTERS,
                "must not have the address 0.0.0.0",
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
        self.get(key).map(split_list).unwrap_or_default()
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
        if let Some(map) = self.get(PROTOCOL_MAP) {
            let mut entries = map.split(',').filter_map(|entry| entry.rsplit_once(':'));
            return entries
                .rfind(|(key, _)| key.trim().eq_ignore_ascii_case(name))
                .map(|(_, value)| value.trim().to_uppercase());
        }
        if PROTOCOLS.contains(&name) {
            return Some(name.to_owned());
        }
        let is_controller = |name: &str| self.controller_names.iter().any(|other| other == name);
        let is_plain = !PROTOCOLS[1..].iter().any(|secure| self.is_bound(secure) || is_controller(secure));
        (is_plain && is_controller(name)).then(|| PROTOCOLS[0].to_owned())
    }
}

/// [`check`] has reported the keys whose provider fails.
fn value<'a>(config: &'a NodeConfig, key: &str) -> Option<&'a str> {
    config.settings().get(key).ok().flatten().map(trim)
}

/// Unlike the listeners of [`NodeConfig`], these keep the host 0.0.0.0.
fn listeners(text: Option<&str>) -> Vec<Listener> {
    let one = |entry: &String| {
        let listener = parse_listener(entry)?;
        let wildcard = entry.contains("://0.0.0.0:").then(|| "0.0.0.0".to_owned());
        Some(Listener { host: listener.host.or(wildcard), ..listener })
    };
    text.map(split_list).unwrap_or_default().iter().filter_map(one).collect()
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
