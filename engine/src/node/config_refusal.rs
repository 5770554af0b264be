//! Connects a refusal of a configuration with the lines that cause it, and keeps resolved values out of it.

use crate::settings::{ConfigError, Settings};
use kraftlog_codecs::properties::split_list;

const ROLES: &str = "process.roles";
const LISTENERS: &str = "listeners";
const ADVERTISED: &str = "advertised.listeners";
const NAMES: &str = "controller.listener.names";
const VOTERS: &str = "controller.quorum.voters";

impl ConfigError {
    /// Returns lines for a user: where the keys of this error are set, and the probable mistakes in them.
    pub fn details(&self, settings: &Settings) -> Vec<String> {
        let mut keys = self.keys(settings);
        let of_provider = self.provider_key();
        keys.extend(of_provider.as_deref());
        let set = keys.iter().filter(|key| settings.written().get(key).is_some());
        let mut lines: Vec<String> = set.map(|key| format!("in {}: {key}", settings.location(key))).collect();
        if lines.is_empty() {
            lines.extend(keys.first().map(|key| format!("in {}", settings.location(key))));
        }
        lines.extend(keys.iter().flat_map(|key| settings.remarks(key)).map(|remark| remark.to_string()));
        lines
    }

    /// Shows the placeholders instead of an invalid value [from a provider](Settings::is_from_provider).
    pub(crate) fn without_secrets(self, settings: &Settings) -> ConfigError {
        let Some(&key) = self.keys(settings).first() else { return self };
        let written = match settings.written().get(key) {
            Some(written) if settings.is_from_provider(key) => written.to_owned(),
            _ => return self,
        };
        match self {
            ConfigError::Invalid { key, reason, .. } => ConfigError::Invalid { key, value: written, reason },
            ConfigError::VoterEntry { .. } => ConfigError::VoterEntry { entry: written },
            ConfigError::VoterId { .. } => ConfigError::VoterId { text: written },
            ConfigError::Listeners { .. } => ConfigError::Listeners {
                listeners: joined(&written),
                reason: "a resolved entry is not NAME://host:port, or no security protocol is defined for its name".to_owned(),
            },
            other => other,
        }
    }

    /// The keys that cause the error. If the message shows a value, it is that of the first.
    fn keys(&self, settings: &Settings) -> Vec<&str> {
        let is_set = |key| settings.written().get(key).is_some();
        let or_synonym = |key| match key {
            "node.id" if !is_set(key) && is_set("broker.id") => "broker.id",
            "log.dirs" if !is_set(key) => "log.dir",
            _ => key,
        };
        match self {
            ConfigError::Missing { key }
            | ConfigError::Empty { key }
            | ConfigError::EmptyElement { key }
            | ConfigError::Invalid { key, .. } => vec![or_synonym(key)],
            ConfigError::NoRoles => vec![ROLES],
            ConfigError::NoQuorum => vec![VOTERS, "controller.quorum.bootstrap.servers"],
            ConfigError::NotAVoter { .. } | ConfigError::BrokerIsVoter { .. } => {
                vec![or_synonym("node.id"), VOTERS, ROLES]
            }
            ConfigError::Listeners { listeners, .. } => {
                let shows = |key| {
                    let forms = [settings.written().get(key), settings.get(key).ok().flatten()];
                    forms.into_iter().flatten().any(|value| joined(value) == *listeners)
                };
                let key = [LISTENERS, ADVERTISED].into_iter().find(|key| shows(key));
                vec![key.unwrap_or(LISTENERS), "listener.security.protocol.map", NAMES]
            }
            ConfigError::VoterEntry { .. } | ConfigError::VoterId { .. } => vec![VOTERS],
            ConfigError::ControllerListenerUnknown
            | ConfigError::ForeignListener
            | ConfigError::BrokerHasControllerListener => {
                vec![LISTENERS, NAMES, ROLES]
            }
            ConfigError::NoBrokerListener => vec![LISTENERS, ADVERTISED, NAMES],
            ConfigError::TwoSpellings { .. } => vec![or_synonym("log.dirs"), "metadata.log.dir"],
            ConfigError::Provider { key, .. } => vec![key],
            ConfigError::File { .. } => Vec::new(),
        }
    }
}

/// A list as Kafka's message about listeners shows it.
fn joined(value: &str) -> String {
    split_list(value).join(", ")
}
