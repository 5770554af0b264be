//! Finds the value of a key. In a `server.properties`, the key of a listener comes before the general one.

use crate::error::Cause;
use kraftlog_core::settings::{ConfigError, Location, ProviderFault, Settings};
use std::error::Error;

const STRIMZI: &str = "io.strimzi.kafka.Kubernetes";
const STRIMZI_ADVICE: &str = "Strimzi's provider needs the Kubernetes API, which kraftlog does not use. Mount the secrets as files, and give \
    --command-config a file with security.protocol=SSL, ssl.truststore.location (ca.crt), and ssl.keystore.location (one file with the .key and the .crt)";

/// A setting that cannot be used. Its source says why, without a secret.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{location}: cannot use {}", key.escape_debug())]
pub struct SettingError {
    location: Location,
    key: String,
    #[source]
    cause: Cause,
}

impl SettingError {
    /// The key that is wrong or missing.
    pub fn key(&self) -> &str {
        &self.key
    }
}

pub(super) struct Keys<'a> {
    pub(super) settings: &'a Settings,
    /// In the file of a node: the name of the listener, in lower case.
    pub(super) listener: Option<String>,
}

impl<'a> Keys<'a> {
    /// The trimmed value.
    pub(super) fn get(&self, key: &str) -> Result<Option<&'a str>, SettingError> {
        let value = self.settings.get(&self.name(key)).map_err(|cause| match &cause {
            ConfigError::Provider { fault, .. } if matches!(&**fault, ProviderFault::ForeignClass(class) if class.starts_with(STRIMZI)) => {
                self.error(key, STRIMZI_ADVICE)
            }
            _ => self.error(key, cause),
        })?;
        Ok(value.map(str::trim_ascii))
    }

    pub(super) fn require(&self, key: &str) -> Result<&'a str, SettingError> {
        self.get(key)?.ok_or_else(|| self.error(key, "it is not set"))
    }

    pub(super) fn list(&self, key: &str) -> Result<Vec<&'a str>, SettingError> {
        Ok(self
            .get(key)?
            .unwrap_or_default()
            .split(',')
            .map(str::trim)
            .filter(|item| !item.is_empty())
            .collect())
    }

    pub(super) fn is_from_provider(&self, key: &str) -> bool {
        self.settings.is_from_provider(&self.name(key))
    }

    pub(super) fn error(&self, key: &str, cause: impl Into<Box<dyn Error + Send + Sync>>) -> SettingError {
        let key = self.name(key);
        SettingError { location: self.settings.location(&key), key, cause: Cause::from(cause.into()) }
    }

    /// The key with the prefix of the listener, if there is one.
    pub(super) fn of_listener(&self, key: &str) -> String {
        self.listener
            .as_ref()
            .map_or_else(|| key.to_owned(), |listener| format!("listener.name.{listener}.{key}"))
    }

    fn name(&self, key: &str) -> String {
        let of_listener = self.of_listener(key);
        if self.settings.written().get(&of_listener).is_some() { of_listener } else { key.to_owned() }
    }
}
