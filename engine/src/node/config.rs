//! The settings of a node, from its `server.properties`.
//!
//! This file reads the keys for identity, directories, quorum, and bootstrap, and `log_properties.rs` those of
//! the metadata log. It checks the same rules between them as Kafka does before `kafka-storage` or a server
//! starts. It does not check the other keys, which [`NodeConfig::other_keys`] lists: the server does that.

use super::listeners::{Listener, Listeners};
use super::log_properties::{NOT_AN_INT, number};
use super::timers::{self, Timers};
use super::{bootstrap_servers, fetch_limits};
use crate::settings::{ConfigError, Mistake, Remark, Settings};
use crate::values::config::{LogConfig, Role};
use crate::values::ids::{Endpoint, NodeId, Voter, VoterSet};
use kraftlog_codecs::properties::{AddressParts, Properties, split_list, trim};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A role of a node (`process.roles`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ProcessRole {
    /// Serves clients, and follows the metadata log as an observer.
    Broker,
    /// Is a member of the metadata quorum, or can become one.
    Controller,
}

/// The most entries of `controller.quorum.voters`. Some steps compare each voter with each other one.
const VOTERS_MAX: usize = 1000;

/// One entry of `controller.quorum.voters`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StaticVoter {
    /// Node id.
    pub id: NodeId,
    /// Host.
    pub host: String,
    /// Port.
    pub port: u16,
}

impl StaticVoter {
    /// Its `host:port`, with brackets around an IPv6 address.
    pub fn address(&self) -> String {
        Endpoint { host: self.host.clone(), port: self.port, ..Endpoint::default() }.address()
    }
}

/// The settings of a node for its storage and its quorum.
#[derive(Debug, Clone)]
pub struct NodeConfig {
    roles: BTreeSet<ProcessRole>,
    node_id: NodeId,
    log_dirs: Vec<PathBuf>,
    metadata_dir: PathBuf,
    controller_listener_names: Vec<String>,
    controller_listeners: Vec<Listener>,
    voters: Vec<StaticVoter>,
    bootstrap_servers: Vec<String>,
    unstable_features: bool,
    min_insync_replicas: i32,
    idle_interval_ms: i32,
    /// The options that the log reads itself.
    log: LogConfig,
    other_keys: Vec<String>,
    settings: Arc<Settings>,
}

const KEYS: [&str; 15] = [
    "process.roles",
    "node.id",
    "broker.id",
    "log.dirs",
    "log.dir",
    "metadata.log.dir",
    "listeners",
    "advertised.listeners",
    "listener.security.protocol.map",
    "controller.listener.names",
    "controller.quorum.voters",
    "controller.quorum.bootstrap.servers",
    "unstable.feature.versions.enable",
    "min.insync.replicas",
    "metadata.max.idle.interval.ms",
];

/// The keys that must be valid in each configuration.
fn storage_keys() -> impl Iterator<Item = &'static str> {
    KEYS.iter().chain(LogConfig::KEYS).copied()
}

/// All keys that this crate reads.
fn keys() -> impl Iterator<Item = &'static str> {
    storage_keys().chain(timers::KEYS).chain(fetch_limits::KEYS)
}

impl NodeConfig {
    /// Like [`from_settings`](NodeConfig::from_settings), for properties that are already parsed.
    ///
    /// # Errors
    /// The same.
    pub fn from_properties(properties: &Properties) -> Result<NodeConfig, ConfigError> {
        NodeConfig::from_settings(&Settings::from_properties(properties))
    }

    /// Reads and checks the storage settings. Their [config providers](crate::settings) can read the environment and files.
    ///
    /// # Errors
    /// A provider fails, or the first of Kafka's rules that the configuration violates. [`ConfigError::details`] has the lines.
    pub fn from_settings(settings: &Settings) -> Result<NodeConfig, ConfigError> {
        let properties = settings.resolve(storage_keys())?;
        NodeConfig::from_resolved(&properties, settings).map_err(|error| error.without_secrets(settings))
    }

    /// The settings of a node that only keeps a copy of the metadata log in `dir`. It has no role, no listener, and no address of a
    /// controller. Like a broker, it need not be formatted. Like a voter, it refuses a damaged log, which may be the last one that exists.
    ///
    /// # Errors
    /// The node id is negative.
    #[doc(hidden)]
    pub fn of_copy(node_id: NodeId, dir: &Path) -> Result<NodeConfig, ConfigError> {
        check_node_id(node_id.0)?;
        Ok(NodeConfig {
            roles: BTreeSet::new(),
            node_id,
            log_dirs: vec![dir.to_owned()],
            metadata_dir: dir.to_owned(),
            controller_listener_names: Vec::new(),
            controller_listeners: Vec::new(),
            voters: Vec::new(),
            bootstrap_servers: Vec::new(),
            unstable_features: false,
            min_insync_replicas: 1,
            idle_interval_ms: 0,
            log: LogConfig::default(),
            other_keys: Vec::new(),
            settings: Arc::default(),
        })
    }

    fn from_resolved(properties: &Properties, settings: &Settings) -> Result<NodeConfig, ConfigError> {
        let get = |key: &str| properties.get(key);
        let roles = roles(
            get("process.roles").map(split_list).ok_or(ConfigError::Missing { key: "process.roles" })?,
        )?;
        let node_id = get("node.id").or(get("broker.id")).ok_or(ConfigError::Missing { key: "node.id" })?;
        let node_id: i32 = number("node.id", node_id, NOT_AN_INT)?;
        let controller_listener_names = get("controller.listener.names")
            .map(split_list)
            .ok_or(ConfigError::Missing { key: "controller.listener.names" })?;
        if controller_listener_names.is_empty() {
            return Err(ConfigError::Empty { key: "controller.listener.names" });
        }
        check_node_id(node_id)?;
        let (log_dirs, metadata_dir) = directories(properties)?;
        let unstable_features = boolean(properties, "unstable.feature.versions.enable")?;
        let min_insync_replicas = match get("min.insync.replicas") {
            Some(text) => number("min.insync.replicas", text, NOT_AN_INT)?,
            None => 1,
        };
        let idle_interval_ms = idle_interval_ms(properties)?;
        let log = LogConfig::from_resolved(properties)?;
        let listeners = Listeners::from_properties(properties, &controller_listener_names)?;
        let voters = voters(get("controller.quorum.voters").map(split_list).unwrap_or_default())?;
        let bootstrap_servers = get(bootstrap_servers::KEY).map(bootstrap_servers::parse).unwrap_or_default();
        if voters.is_empty() && bootstrap_servers.is_empty() {
            return Err(ConfigError::NoQuorum);
        }
        check_roles(&roles, NodeId(node_id), &voters, &listeners)?;
        let is_read = |key: &&str| keys().any(|read| read == *key);
        let other_keys = settings.written().iter().map(|(key, _)| key).filter(|key| !is_read(key));
        Ok(NodeConfig {
            roles,
            node_id: NodeId(node_id),
            log_dirs,
            metadata_dir,
            controller_listener_names,
            controller_listeners: listeners.for_controllers(),
            voters,
            bootstrap_servers,
            unstable_features,
            min_insync_replicas,
            idle_interval_ms,
            log,
            other_keys: other_keys.map(str::to_owned).collect(),
            settings: Arc::new(settings.clone()),
        })
    }

    pub(super) fn with_only_dir(self, dir: PathBuf) -> NodeConfig {
        NodeConfig { log_dirs: vec![dir.clone()], metadata_dir: dir, ..self }
    }

    /// Returns true if the node has this role.
    pub fn has_role(&self, role: ProcessRole) -> bool {
        self.roles.contains(&role)
    }

    /// Returns `node.id`.
    pub fn node_id(&self) -> NodeId {
        self.node_id
    }

    /// Returns `log.dirs` as configured.
    pub fn log_dirs(&self) -> &[PathBuf] {
        &self.log_dirs
    }

    /// Returns `metadata.log.dir`, or else the first of `log.dirs`.
    pub fn metadata_dir(&self) -> &Path {
        &self.metadata_dir
    }

    /// Returns `log.dirs` and the metadata directory, sorted and without duplicates.
    ///
    /// Like Kafka, this compares the paths as text. If two paths lead to the same directory, a format and a start
    /// refuse them.
    #[doc(hidden)]
    pub fn all_dirs(&self) -> Vec<PathBuf> {
        let mut dirs: Vec<PathBuf> = self.log_dirs.iter().chain([&self.metadata_dir]).cloned().collect();
        // Java sorts the complete strings. `Path` compares one component after the other.
        dirs.sort_by(|a, b| a.as_os_str().cmp(b.as_os_str()));
        dirs.dedup_by(|a, b| a.as_os_str() == b.as_os_str());
        dirs
    }

    /// Returns `controller.listener.names` as configured. There is at least one, unless the node only keeps a copy of the log.
    pub fn controller_listener_names(&self) -> &[String] {
        &self.controller_listener_names
    }

    /// Returns the one among the endpoints of a controller that other nodes use: that of the first of `controller.listener.names`.
    /// Kafka stores them in any order. If none has this name, it is the first one.
    pub fn controller_endpoint<'a>(
        &self,
        endpoints: impl IntoIterator<Item = &'a Endpoint>,
    ) -> Option<&'a Endpoint> {
        let first_name = self.controller_listener_names.first();
        let is_used =
            |endpoint: &Endpoint| first_name.is_some_and(|name| name.eq_ignore_ascii_case(&endpoint.name));

        endpoints.into_iter().min_by_key(|endpoint| !is_used(endpoint))
    }

    /// Returns the addresses at which other nodes reach this controller: for each controller listener the
    /// advertised address, or else the one that it binds to.
    pub fn controller_listeners(&self) -> &[Listener] {
        &self.controller_listeners
    }

    /// Returns `controller.quorum.voters`. It is empty for a dynamic quorum.
    pub fn static_voters(&self) -> &[StaticVoter] {
        &self.voters
    }

    /// Returns `controller.quorum.bootstrap.servers`, each as `host:port`, without the name of a listener. An entry that Kafka
    /// refuses stays as it is written, and a start warns of it.
    pub fn bootstrap_servers(&self) -> &[String] {
        &self.bootstrap_servers
    }

    /// Returns `unstable.feature.versions.enable`.
    #[doc(hidden)]
    pub fn unstable_features(&self) -> bool {
        self.unstable_features
    }

    /// Returns `min.insync.replicas`. [`MetadataLog::activate`](crate::MetadataLog::activate) writes it to
    /// the log of a new cluster that has eligible leader replicas.
    pub fn min_insync_replicas(&self) -> i32 {
        self.min_insync_replicas
    }

    /// Returns `metadata.max.idle.interval.ms`: the active controller appends a NoOpRecord when it has appended nothing for
    /// this time. 0 means never. `Member::run` does it after `MemberBuilder::no_op_records`.
    pub fn idle_interval_ms(&self) -> i32 {
        self.idle_interval_ms
    }

    /// Reads the timers of the quorum. Only a node that runs needs them, so they are not checked before.
    ///
    /// # Errors
    /// A value is no number, or is too low.
    pub fn timers(&self) -> Result<Timers, ConfigError> {
        Timers::from_settings(&self.settings)
    }

    pub(crate) fn fetch_limits(&self) -> fetch_limits::FetchLimits {
        fetch_limits::FetchLimits::from_settings(&self.settings)
    }

    /// Returns the keys that this crate does not read: other settings of the server, or misspelled ones.
    pub fn other_keys(&self) -> &[String] {
        &self.other_keys
    }

    /// Returns the complete configuration, with the value and the line of every key.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Returns the probable mistakes that Kafka accepts in the keys of this crate, such as a placeholder that stays in the name
    /// of a directory.
    pub fn remarks(&self) -> Vec<Remark> {
        let remarks = keys().chain(["config.providers"]).flat_map(|key| self.settings.remarks(key));
        // The values are trimmed.
        remarks.filter(|remark| remark.mistake != Mistake::StrayBlank).collect()
    }

    /// Returns the options of the metadata log that follow from this configuration. They have no cluster id.
    pub fn log_config(&self) -> LogConfig {
        LogConfig {
            role: if self.roles.iter().eq([&ProcessRole::Broker]) { Role::Observer } else { Role::Voter },
            node_id: Some(self.node_id),
            static_voters: self.static_voter_set(),
            ..self.log.clone()
        }
    }

    /// Returns the static voters as Kafka puts them into a voter set: without directory ids, at kraft.version
    /// 0.
    fn static_voter_set(&self) -> Option<VoterSet> {
        let listener = self.controller_listener_names.first()?.to_uppercase();
        let voters = self.voters.iter().map(|voter| Voter {
            id: voter.id.0,
            endpoints: vec![Endpoint {
                name: listener.clone(),
                host: voter.host.clone(),
                port: voter.port,
                ..Endpoint::default()
            }],
            ..Voter::default()
        });
        let voters: Vec<Voter> = voters.collect();
        (!voters.is_empty()).then(|| VoterSet { voters, ..VoterSet::default() })
    }
}

fn check_node_id(id: i32) -> Result<(), ConfigError> {
    if id < 0 {
        return Err(ConfigError::Invalid {
            key: "node.id",
            value: id.to_string(),
            reason: "Value must be at least 0",
        });
    }
    Ok(())
}

/// Checks the rules between roles, voters, and listeners, in Kafka's order.
fn check_roles(
    roles: &BTreeSet<ProcessRole>,
    node_id: NodeId,
    voters: &[StaticVoter],
    listeners: &Listeners,
) -> Result<(), ConfigError> {
    let is_broker = roles.contains(&ProcessRole::Broker);
    let is_voter = voters.iter().any(|voter| voter.id == node_id);
    let voter_ids = || voters.iter().map(|voter| voter.id).collect();
    if !roles.contains(&ProcessRole::Controller) {
        if is_voter {
            return Err(ConfigError::BrokerIsVoter { node_id, voters: voter_ids() });
        }
        if listeners.has_controller_listener {
            return Err(ConfigError::BrokerHasControllerListener);
        }
        return Ok(());
    }
    if !is_broker && !listeners.has_only_controller_listeners() {
        return Err(ConfigError::ForeignListener);
    }
    if !voters.is_empty() && !is_voter {
        return Err(ConfigError::NotAVoter { node_id, voters: voter_ids() });
    }
    if !listeners.has_every_controller_listener() {
        return Err(ConfigError::ControllerListenerUnknown);
    }
    if is_broker && !listeners.has_listener_for_clients() {
        return Err(ConfigError::NoBrokerListener);
    }
    Ok(())
}

/// Returns `log.dirs` and the metadata directory.
fn directories(properties: &Properties) -> Result<(Vec<PathBuf>, PathBuf), ConfigError> {
    let dirs = properties.get("log.dirs").or(properties.get("log.dir")).map(split_list);
    let dirs = dirs.unwrap_or_else(|| vec!["/tmp/kafka-logs".to_owned()]);
    let Some(first) = dirs.first() else { return Err(ConfigError::Empty { key: "log.dirs" }) };
    if dirs.iter().any(String::is_empty) {
        return Err(ConfigError::EmptyElement { key: "log.dirs" });
    }
    let metadata_dir = properties.get("metadata.log.dir").map(trim).filter(|dir| !dir.is_empty());
    let metadata_dir = PathBuf::from(metadata_dir.unwrap_or(first));
    let dirs: Vec<PathBuf> = dirs.into_iter().map(PathBuf::from).collect();
    let all = || dirs.iter().chain([&metadata_dir]);
    // `Path` ignores a slash at the end, but Kafka compares the complete strings.
    let other_spelling =
        |dir: &PathBuf| all().find(|other| *other == dir && other.as_os_str() != dir.as_os_str());
    if let Some((first, second)) = all().find_map(|dir| Some((dir, other_spelling(dir)?))) {
        return Err(ConfigError::TwoSpellings { first: first.clone(), second: second.clone() });
    }
    Ok((dirs, metadata_dir))
}

fn idle_interval_ms(properties: &Properties) -> Result<i32, ConfigError> {
    const KEY: &str = "metadata.max.idle.interval.ms";
    let Some(text) = properties.get(KEY) else { return Ok(500) };
    let value: i32 = number(KEY, text, NOT_AN_INT)?;
    if value < 0 {
        let reason = "Value must be at least 0";
        return Err(ConfigError::Invalid { key: KEY, value: value.to_string(), reason });
    }
    Ok(value)
}

/// Reads a boolean that is false by default.
fn boolean(properties: &Properties, key: &'static str) -> Result<bool, ConfigError> {
    match properties.get(key).map(trim) {
        None => Ok(false),
        Some(text) if text.eq_ignore_ascii_case("true") => Ok(true),
        Some(text) if text.eq_ignore_ascii_case("false") => Ok(false),
        Some(text) => Err(ConfigError::Invalid {
            key,
            value: text.to_owned(),
            reason: "Expected value to be either true or false",
        }),
    }
}

fn roles(texts: Vec<String>) -> Result<BTreeSet<ProcessRole>, ConfigError> {
    if texts.is_empty() {
        return Err(ConfigError::NoRoles);
    }
    let role = |text: &String| match text.as_str() {
        "broker" => Ok(ProcessRole::Broker),
        "controller" => Ok(ProcessRole::Controller),
        other => Err(ConfigError::Invalid {
            key: "process.roles",
            value: other.to_owned(),
            reason: "String must be one of: broker, controller",
        }),
    };
    texts.iter().map(role).collect()
}

fn voters(entries: Vec<String>) -> Result<Vec<StaticVoter>, ConfigError> {
    if entries.len() > VOTERS_MAX {
        let value = format!("with {} entries", entries.len());
        let reason = "kraftlog takes at most 1000 voters; a usual quorum has 3 or 5";
        return Err(ConfigError::Invalid { key: "controller.quorum.voters", value, reason });
    }

    let mut voters: Vec<StaticVoter> = Vec::new();
    for entry in entries {
        let bad = || ConfigError::VoterEntry { entry: entry.clone() };
        let (id, address) = entry.split_once('@').ok_or_else(bad)?;
        let id = NodeId(id.parse().map_err(|_| ConfigError::VoterId { text: id.to_owned() })?);
        let AddressParts { host, port, .. } = AddressParts::split(address).ok_or_else(bad)?;
        let port: u16 = port.parse().map_err(|_| bad())?;
        // If an id is repeated, the last entry counts, as in Kafka.
        voters.retain(|v| v.id != id);
        voters.push(StaticVoter { id, host: host.to_owned(), port });
    }
    voters.sort_by_key(|v| v.id);
    Ok(voters)
}
