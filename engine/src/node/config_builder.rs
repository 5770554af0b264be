//! A [`NodeConfig`] from values in code. It passes the same checks as a `server.properties`.

use super::config::NodeConfig;
use super::timers::Timers;
use super::{fetch_limits, listeners};
use crate::settings::ConfigError;
use crate::values::ids::{Endpoint, NodeId};
use kraftlog_codecs::properties::Properties;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

const LISTENER: &str = "CONTROLLER";

/// Collects the settings of a node with one directory; see [`NodeConfig::builder`].
#[derive(Debug, Clone)]
#[must_use = "call `build`"]
pub struct NodeConfigBuilder {
    id: NodeId,
    dir: PathBuf,
    is_broker: bool,
    listener: Option<Endpoint>,
    voters: Vec<(NodeId, Endpoint)>,
    bootstrap_servers: Vec<Endpoint>,
    timers: Option<Timers>,
    /// By their keys.
    fetch_limits: BTreeMap<&'static str, usize>,
}

impl NodeConfig {
    /// Begins the configuration of a controller that keeps its files in `dir`. Its listener is called `CONTROLLER`. The engine only
    /// stores addresses, and opens no socket.
    ///
    /// ```
    /// use kraftlog::{NodeConfig, NodeId};
    ///
    /// let config = NodeConfig::builder(NodeId(1), "/var/lib/node")
    ///     .voter(NodeId(1), "one.example", 9093)
    ///     .voter(NodeId(2), "two.example", 9093)
    ///     .voter(NodeId(3), "three.example", 9093)
    ///     .build()?;
    /// assert_eq!(config.static_voters().len(), 3);
    /// # Ok::<(), kraftlog::EngineError>(())
    /// ```
    pub fn builder(id: NodeId, dir: impl Into<PathBuf>) -> NodeConfigBuilder {
        NodeConfigBuilder {
            id,
            dir: dir.into(),
            is_broker: false,
            listener: None,
            voters: Vec::new(),
            bootstrap_servers: Vec::new(),
            timers: None,
            fetch_limits: BTreeMap::new(),
        }
    }
}

impl NodeConfigBuilder {
    /// Adds a voter of a static quorum (`controller.quorum.voters`). Each node must list the same voters, also itself.
    pub fn voter(mut self, id: NodeId, host: impl Into<String>, port: u16) -> NodeConfigBuilder {
        self.voters.push((id, endpoint(host, port)));
        self
    }

    /// Adds the address of a controller of a dynamic quorum (`controller.quorum.bootstrap.servers`). The
    /// [format](crate::format::QuorumArgument) names the first voters of such a quorum.
    pub fn bootstrap_server(mut self, host: impl Into<String>, port: u16) -> NodeConfigBuilder {
        self.bootstrap_servers.push(endpoint(host, port));
        self
    }

    /// Sets the address of this controller. In a static quorum, the default is that of its [`voter`](Self::voter).
    pub fn listener(mut self, host: impl Into<String>, port: u16) -> NodeConfigBuilder {
        self.listener = Some(endpoint(host, port));
        self
    }

    /// Makes the node a broker instead of a controller. It only follows, and never votes.
    pub fn broker(mut self) -> NodeConfigBuilder {
        self.is_broker = true;
        self
    }

    /// Changes the timers of the quorum. They count in whole milliseconds.
    pub fn timers(mut self, change: impl FnOnce(&mut Timers)) -> NodeConfigBuilder {
        change(self.timers.get_or_insert_default());
        self
    }

    /// Limits the records that one fetch asks for (`controller.quorum.fetch.max.bytes`). A larger batch still arrives.
    pub fn fetch_bytes_max(mut self, bytes: usize) -> NodeConfigBuilder {
        self.fetch_limits.insert(fetch_limits::RECORDS, bytes);
        self
    }

    /// Limits the part of a snapshot that one fetch asks for (`controller.quorum.fetch.snapshot.max.bytes`).
    pub fn fetch_snapshot_bytes_max(mut self, bytes: usize) -> NodeConfigBuilder {
        self.fetch_limits.insert(fetch_limits::SNAPSHOT, bytes);
        self
    }

    /// Checks the settings.
    ///
    /// # Errors
    /// The first rule that they violate, with the name that Kafka has for the setting.
    pub fn build(self) -> Result<NodeConfig, ConfigError> {
        if self.dir.as_os_str().is_empty() {
            return Err(ConfigError::Empty { key: "log.dirs" });
        }

        let key = "controller.quorum.bootstrap.servers";
        let servers: Vec<String> =
            self.bootstrap_servers.iter().map(|server| address(key, server)).collect::<Result<_, _>>()?;
        let mut entries = vec![
            ("process.roles", if self.is_broker { "broker" } else { "controller" }.to_owned()),
            ("node.id", self.id.to_string()),
            ("controller.listener.names", LISTENER.to_owned()),
            ("controller.quorum.voters", self.voter_list()?),
            (key, servers.join(",")),
        ];
        if let Some(listener) = self.own_listener()? {
            entries.push(("listeners", format!("{LISTENER}://{}", address("listeners", listener)?)));
        }
        if let Some(mut timers) = self.timers {
            entries.extend(timers.by_key().map(|(key, time)| (key, time.as_millis().to_string())));
        }
        entries.extend(self.fetch_limits.iter().map(|(key, bytes)| (*key, bytes.to_string())));

        // A path can have commas and bytes that a properties file cannot.
        let properties: Properties = entries.iter().map(|(key, value)| (*key, value.as_str())).collect();
        let config = NodeConfig::from_properties(&properties)?.with_only_dir(self.dir);
        config.timers()?;
        fetch_limits::ignored(config.settings()).next().map_or(Ok(()), Err)?;
        Ok(config)
    }

    fn voter_list(&self) -> Result<String, ConfigError> {
        let key = "controller.quorum.voters";
        let (mut list, mut ids) = (Vec::new(), BTreeSet::new());

        for (id, endpoint) in &self.voters {
            // Kafka would take the last entry of an id, and count a smaller quorum than the program means.
            if id.0 < 0 || !ids.insert(id) {
                let reason = "Each voter needs an id of its own, which is at least 0";
                return Err(ConfigError::Invalid { key, value: id.to_string(), reason });
            }
            list.push(format!("{id}@{}", address(key, endpoint)?));
        }
        Ok(list.join(","))
    }

    fn own_listener(&self) -> Result<Option<&Endpoint>, ConfigError> {
        if self.is_broker || self.listener.is_some() {
            return Ok(self.listener.as_ref());
        }

        // With any address, a node that is missing among the voters gets the refusal that says so.
        let own = self.voters.iter().find(|(id, _)| *id == self.id).or(self.voters.first());
        own.map(|(_, endpoint)| Some(endpoint)).ok_or(ConfigError::Missing { key: "listeners" })
    }
}

fn endpoint(host: impl Into<String>, port: u16) -> Endpoint {
    Endpoint { host: host.into(), port, ..Endpoint::default() }
}

/// `host:port`, unless a list would not read it as this one address.
fn address(key: &'static str, endpoint: &Endpoint) -> Result<String, ConfigError> {
    let address = endpoint.address();
    let read = listeners::parse(&format!("{LISTENER}://{address}")).and_then(|listener| listener.host);

    if read.as_ref() != Some(&endpoint.host) {
        let reason = "The host must be a name or an address that other nodes can reach, without brackets";
        return Err(ConfigError::Invalid { key, value: address, reason });
    }
    Ok(address)
}
