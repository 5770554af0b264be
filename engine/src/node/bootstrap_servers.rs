//! The entries of `controller.quorum.bootstrap.servers`.
//!
//! An entry that Kafka refuses stays as it is written, because the network of a program may understand it.

use super::listeners::host_and_port;
use crate::settings::{ConfigError, Settings};
use crate::values::ids::Endpoint;
use kraftlog_codecs::properties::split_list;

pub(super) const KEY: &str = "controller.quorum.bootstrap.servers";

/// Returns each entry as `host:port`. As in Kafka, the name of a listener before it has no effect.
pub(super) fn parse(list: &str) -> Vec<String> {
    let address = |entry: String| match host_and_port(&entry) {
        Some((host, port)) => Endpoint { host: host.to_owned(), port, ..Endpoint::default() }.address(),
        None => entry,
    };
    split_list(list).into_iter().map(address).collect()
}

/// An error for each of these entries that Kafka refuses.
pub(super) fn refused_by_kafka(servers: &[String], settings: &Settings) -> impl Iterator<Item = ConfigError> {
    let reason =
        "Each entry must have the form host:port, without a node id, and with one comma between two entries";
    let refused = servers.iter().filter(|entry| host_and_port(entry).is_none());

    refused.map(move |entry| {
        ConfigError::Invalid { key: KEY, value: format!("\"{}\"", entry.escape_debug()), reason }
            .without_secrets(settings)
    })
}
