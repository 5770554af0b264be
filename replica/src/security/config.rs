//! The settings of a connection, from the file of a client or of a node.

use super::keys::{Keys, SettingError};
use super::sasl::Sasl;
use super::tls;
use crate::wire::Address;
use kraftlog::settings::Settings;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// How to reach the controllers. The default has no address, and neither TLS nor SASL.
#[derive(Clone)]
pub struct ConnectionConfig {
    /// Some controllers of the quorum. The observer learns the others.
    pub controllers: Vec<Address>,
    pub(crate) tls: Option<Arc<rustls::ClientConfig>>,
    pub(crate) sasl: Option<Sasl>,
    /// For TCP, TLS, and SASL together.
    pub(crate) connect_timeout: Duration,
    pub(crate) request_timeout: Duration,
}

impl Default for ConnectionConfig {
    fn default() -> ConnectionConfig {
        ConnectionConfig {
            controllers: Vec::new(),
            tls: None,
            sasl: None,
            connect_timeout: Duration::from_secs(10),
            request_timeout: Duration::from_secs(2),
        }
    }
}

impl ConnectionConfig {
    /// Reads the keys of a Kafka client, and the certificates that they name.
    ///
    /// # Errors
    /// The first setting that cannot be used.
    pub fn of_client(settings: &Settings) -> Result<ConnectionConfig, SettingError> {
        let keys = Keys { settings, prefix: String::new() };
        let protocol = keys.get("security.protocol")?.unwrap_or("PLAINTEXT");
        let (has_tls, has_sasl) = layers(protocol).map_err(|cause| keys.error("security.protocol", cause))?;
        Ok(ConnectionConfig {
            controllers: addresses(&keys, "bootstrap.controllers")?,
            sasl: has_sasl.then(|| Sasl::read(&keys, "sasl.mechanism")).transpose()?,
            ..ConnectionConfig::transport(&keys, has_tls, "request.timeout.ms")?
        })
    }

    /// Reads a `server.properties`, to connect as that node does. Its id and its directories are not used.
    ///
    /// # Errors
    /// The first setting that cannot be used.
    pub fn of_node(settings: &Settings) -> Result<ConnectionConfig, SettingError> {
        const MAP: &str = "listener.security.protocol.map";
        let mut keys = Keys { settings, prefix: String::new() };
        let listener =
            keys.require("controller.listener.names")?.split(',').next().unwrap_or_default().trim();
        let map = keys.list(MAP)?;
        let mut entries = map.iter().filter_map(|entry| entry.split_once(':'));
        let (has_tls, has_sasl) = match entries.find(|(name, _)| name.trim().eq_ignore_ascii_case(listener)) {
            Some((_, protocol)) => layers(protocol.trim()).map_err(|cause| keys.error(MAP, cause))?,
            // Without a map, a listener has the protocol of its name, or else PLAINTEXT.
            None if map.is_empty() => layers(listener).unwrap_or_default(),
            None => return Err(keys.error(MAP, "it lacks the first of controller.listener.names")),
        };
        let mut controllers = addresses(&keys, "controller.quorum.bootstrap.servers")?;
        if controllers.is_empty() {
            controllers = addresses(&keys, "controller.quorum.voters")?;
        }
        keys.prefix = format!("listener.name.{}.", listener.to_lowercase());
        Ok(ConnectionConfig {
            controllers,
            sasl: has_sasl.then(|| Sasl::read(&keys, "sasl.mechanism.controller.protocol")).transpose()?,
            ..ConnectionConfig::transport(&keys, has_tls, "controller.quorum.request.timeout.ms")?
        })
    }

    fn transport(
        keys: &Keys<'_>,
        has_tls: bool,
        timeout_key: &str,
    ) -> Result<ConnectionConfig, SettingError> {
        let default = ConnectionConfig::default();
        Ok(ConnectionConfig {
            tls: has_tls.then(|| tls::read(keys)).transpose()?,
            connect_timeout: time(keys, "socket.connection.setup.timeout.ms")?
                .unwrap_or(default.connect_timeout),
            request_timeout: time(keys, timeout_key)?.unwrap_or(default.request_timeout),
            ..default
        })
    }
}

impl fmt::Debug for ConnectionConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConnectionConfig").field("controllers", &self.controllers).finish_non_exhaustive()
    }
}

/// Whether a security protocol has TLS, and whether it has SASL.
fn layers(protocol: &str) -> Result<(bool, bool), &'static str> {
    match protocol.to_ascii_uppercase().as_str() {
        "PLAINTEXT" => Ok((false, false)),
        "SSL" => Ok((true, false)),
        "SASL_PLAINTEXT" => Ok((false, true)),
        "SASL_SSL" => Ok((true, true)),
        _ => Err("the protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT, or SASL_SSL"),
    }
}

fn addresses(keys: &Keys<'_>, key: &str) -> Result<Vec<Address>, SettingError> {
    let without_ids =
        keys.list(key)?.into_iter().map(|item| item.split_once('@').map_or(item, |(_, address)| address));
    without_ids.map(|text| text.parse::<Address>().map_err(|cause| keys.error(key, cause))).collect()
}

fn time(keys: &Keys<'_>, key: &str) -> Result<Option<Duration>, SettingError> {
    let Some(text) = keys.get(key)? else { return Ok(None) };
    let ms = text
        .parse()
        .ok()
        .filter(|ms| *ms > 0)
        .ok_or_else(|| keys.error(key, "it must be a number above 0"))?;
    Ok(Some(Duration::from_millis(ms)))
}
