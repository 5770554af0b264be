//! The settings of a connection, from the file of a client or of a node.

use super::java::JavaProperties;
use super::keys::{Keys, SettingError};
use super::sasl::Sasl;
use super::tls::Tls;
use crate::wire::{Address, AddressError};
use kraftlog_core::settings::Settings;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// How to reach the controllers. The default has no address, and neither TLS nor SASL.
#[derive(Clone)]
pub struct ConnectionConfig {
    /// Some controllers of the quorum. The observer learns the others.
    pub controllers: Vec<Address>,
    pub(crate) credentials: Credentials,
    /// `None` without TLS and SASL.
    pub(crate) source: Option<Arc<Source>>,
    /// For TCP, TLS, and SASL together.
    pub(crate) connect_timeout: Duration,
    pub(crate) request_timeout: Duration,
}

#[derive(Clone, Default)]
pub(crate) struct Credentials {
    pub(crate) tls: Option<Tls>,
    pub(crate) sasl: Option<Sasl>,
}

/// Where the credentials come from.
pub(crate) struct Source {
    settings: Settings,
    java: JavaProperties,
    /// Of a node: the name of its listener, in lower case.
    listener: Option<String>,
    has_tls: bool,
    has_sasl: bool,
}

impl Default for ConnectionConfig {
    fn default() -> ConnectionConfig {
        ConnectionConfig {
            controllers: Vec::new(),
            credentials: Credentials::default(),
            source: None,
            connect_timeout: Duration::from_secs(10),
            request_timeout: Duration::from_secs(2),
        }
    }
}

impl ConnectionConfig {
    /// Reads the keys of a Kafka client, and the certificates and tokens that they name. An observer reads these files, and asks the
    /// config providers, again before each login.
    ///
    /// # Errors
    /// The first setting that cannot be used.
    pub fn of_client(settings: &Settings) -> Result<ConnectionConfig, SettingError> {
        ConnectionConfig::of_client_with(settings, JavaProperties::default())
    }

    /// As [`of_client`](ConnectionConfig::of_client). Without `sasl.jaas.config`, it reads the section `KafkaClient` of the JAAS file.
    ///
    /// # Errors
    /// The first setting that cannot be used.
    pub fn of_client_with(
        settings: &Settings,
        java: JavaProperties,
    ) -> Result<ConnectionConfig, SettingError> {
        let keys = Keys { settings, listener: None };
        let protocol = keys.get("security.protocol")?.unwrap_or("PLAINTEXT");
        let layers = layers(protocol).map_err(|cause| keys.error("security.protocol", cause))?;
        let controllers = addresses(&keys, "bootstrap.controllers")?;
        ConnectionConfig::read(controllers, &keys, layers, java, "request.timeout.ms")
    }

    /// Reads a `server.properties`, to connect as that node does. Its id and its directories are not used.
    ///
    /// If the listener has no `sasl.jaas.config` for the mechanism, it reads the section
    /// `KafkaServer` of the JAAS file.
    ///
    /// # Errors
    /// The first setting that cannot be used.
    pub fn of_node(settings: &Settings, java: JavaProperties) -> Result<ConnectionConfig, SettingError> {
        const MAP: &str = "listener.security.protocol.map";
        let mut keys = Keys { settings, listener: None };
        let listener =
            keys.require("controller.listener.names")?.split(',').next().unwrap_or_default().trim();
        let map = keys.list(MAP)?;
        let mut entries = map.iter().filter_map(|entry| entry.split_once(':'));
        let layers = match entries.find(|(name, _)| name.trim().eq_ignore_ascii_case(listener)) {
            Some((_, protocol)) => layers(protocol.trim()).map_err(|cause| keys.error(MAP, cause))?,
            // Without a map, a listener has the protocol of its name, or else PLAINTEXT.
            None if map.is_empty() => layers(listener).unwrap_or_default(),
            None => return Err(keys.error(MAP, "it lacks the first of controller.listener.names")),
        };
        let mut controllers = addresses(&keys, "controller.quorum.bootstrap.servers")?;
        if controllers.is_empty() {
            controllers = addresses(&keys, "controller.quorum.voters")?;
        }
        keys.listener = Some(listener.to_lowercase());
        ConnectionConfig::read(controllers, &keys, layers, java, "controller.quorum.request.timeout.ms")
    }

    fn read(
        controllers: Vec<Address>,
        keys: &Keys<'_>,
        (has_tls, has_sasl): (bool, bool),
        java: JavaProperties,
        timeout_key: &str,
    ) -> Result<ConnectionConfig, SettingError> {
        let default = ConnectionConfig::default();
        let source = Source {
            settings: keys.settings.clone(),
            java,
            listener: keys.listener.clone(),
            has_tls,
            has_sasl,
        };
        Ok(ConnectionConfig {
            controllers,
            credentials: source.read(keys)?,
            source: (has_tls || has_sasl).then(|| Arc::new(source)),
            connect_timeout: time(keys, "socket.connection.setup.timeout.ms")?
                .unwrap_or(default.connect_timeout),
            request_timeout: time(keys, timeout_key)?.unwrap_or(default.request_timeout),
        })
    }
}

impl Source {
    /// Reads the files and asks the config providers again. It blocks.
    pub(crate) fn read_again(&self) -> Result<Credentials, SettingError> {
        self.read(&Keys { settings: &self.settings.unresolved(), listener: self.listener.clone() })
    }

    fn read(&self, keys: &Keys<'_>) -> Result<Credentials, SettingError> {
        let mechanism =
            if keys.listener.is_some() { "sasl.mechanism.controller.protocol" } else { "sasl.mechanism" };
        Ok(Credentials {
            sasl: self.has_sasl.then(|| Sasl::read(keys, mechanism, &self.java)).transpose()?,
            tls: self.has_tls.then(|| Tls::read(keys, &self.java)).transpose()?,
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
    let refusal = |cause: AddressError| {
        if keys.is_from_provider(key) {
            keys.error(key, "the value from its config provider is not a list of host:port")
        } else {
            keys.error(key, cause)
        }
    };
    without_ids.map(|text| text.parse().map_err(refusal)).collect()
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
