//! The command line, and the keys of `server.properties` that the engine does not read.

use anyhow::{Context, Result, ensure};
use kraftlog::node::{NodeConfig, ProcessRole, Timers};
use kraftlog::settings::Settings;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

/// An example of a voter in a quorum of Kafka's controllers, in plain text. It is no controller: as a leader it serves
/// no broker and no client. It may append topics, and then hands over. Use it only in a cluster for tests.
#[derive(clap::Parser)]
pub(crate) struct Options {
    /// The server.properties of a controller whose directory is formatted
    properties: PathBuf,
    /// In each leadership, append this many topics, each with one partition on a registered broker
    #[arg(long, default_value_t = 0)]
    pub(crate) topics: u32,
    /// Then append this many records in one call; more than 10,000 become a transaction
    #[arg(long, default_value_t = 0)]
    pub(crate) records: u16,
    /// After that, lead for this long before the hand-over
    #[arg(long, default_value_t = 0)]
    pub(crate) lead_seconds: u32,
    /// During that time, let this many clients append records, and print the commits a second
    #[arg(long, default_value_t = 0, requires = "lead_seconds")]
    pub(crate) clients: u16,
}

pub(crate) struct Config {
    pub(crate) options: Options,
    pub(crate) node: NodeConfig,
    pub(crate) listener_name: String,
    pub(crate) listen_address: String,
    pub(crate) timers: Timers,
    pub(crate) idle_timeout: Duration,
    pub(crate) connections_max: usize,
}

impl Config {
    pub(crate) fn read(options: Options) -> Result<Config> {
        let settings = Settings::read(&options.properties)?;
        let node = NodeConfig::from_settings(&settings)?;
        ensure!(!node.has_role(ProcessRole::Broker), "this voter is no broker; set process.roles=controller");

        // As in Kafka, the voters use the first controller listener. Without an entry in the map, a name can be its protocol.
        let name = node.controller_listener_names()[0].to_uppercase();
        let address = of_listener(&settings, "listeners", &name)?.unwrap_or_default();
        let protocol = of_listener(&settings, "listener.security.protocol.map", &name)?.unwrap_or(&name);
        ensure!(
            !["SSL", "SASL_SSL", "SASL_PLAINTEXT"].contains(&protocol.to_uppercase().as_str()),
            "{protocol} is not supported; map {name} to PLAINTEXT in listener.security.protocol.map on all nodes"
        );

        Ok(Config {
            options,
            timers: node.timers()?,
            node,
            listen_address: address.trim_start_matches('/').to_owned(),
            listener_name: name,
            idle_timeout: Duration::from_millis(number(&settings, "connections.max.idle.ms", 600_000)?),
            connections_max: number(&settings, "max.connections", 256)?.try_into()?,
        })
    }
}

/// Finds the value for one listener in a list such as `A:value,B:value`.
fn of_listener<'a>(settings: &'a Settings, key: &str, listener: &str) -> Result<Option<&'a str>> {
    let list = settings.get(key)?.unwrap_or_default();
    let mut entries = list.split(',').filter_map(|entry| entry.split_once(':'));

    Ok(entries.rfind(|(name, _)| name.trim().eq_ignore_ascii_case(listener)).map(|(_, value)| value.trim()))
}

fn number(settings: &Settings, key: &str, default: u64) -> Result<u64> {
    let Some(text) = settings.get(key)? else { return Ok(default) };
    let value: NonZeroU32 = text.trim().parse().context(format!("{key} must be a positive number"))?;
    Ok(value.get().into())
}
