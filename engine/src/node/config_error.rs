//! Why a configuration is refused, in the words of Kafka.

use crate::settings::ProviderError;
use crate::values::ids::NodeId;
use std::fmt;
use std::path::PathBuf;

/// Why a configuration is refused. `Display` is Kafka's message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum ConfigError {
    #[error("Missing required configuration \"{key}\" which has no default value.")]
    Missing { key: &'static str },
    #[error("Configuration '{key}' must not be empty. Valid values include: any non-empty value")]
    Empty { key: &'static str },
    #[error("Configuration '{key}' values must not be empty.")]
    EmptyElement { key: &'static str },
    #[error("Configuration 'process.roles' must not be empty. Valid values include: [broker, controller]")]
    NoRoles,
    #[error("Invalid value {value} for configuration {key}: {reason}")]
    Invalid { key: &'static str, value: String, reason: &'static str },
    #[error(
        "If using process.roles, either controller.quorum.bootstrap.servers must contain the set of \
         bootstrap controllers or controller.quorum.voters must contain a parseable set of controllers."
    )]
    NoQuorum,
    #[error(
        "requirement failed: If process.roles contains the 'controller' role, the node id {node_id} must be \
         included in the set of voters controller.quorum.voters={voters}"
    )]
    NotAVoter { node_id: NodeId, voters: VoterIds },
    #[error(
        "requirement failed: If process.roles contains just the 'broker' role, the node id {node_id} must \
         not be included in the set of voters controller.quorum.voters={voters}"
    )]
    BrokerIsVoter { node_id: NodeId, voters: VoterIds },
    #[error("Error creating broker listeners from '[{listeners}]': {reason}")]
    Listeners { listeners: String, reason: String },
    #[error(
        "Failed to parse host name from entry {entry} for the configuration controller.quorum.voters. Each \
         entry should be in the form `{{id}}@{{host}}:{{port}}`."
    )]
    VoterEntry { entry: String },
    #[error("Failed to parse voter ID as an integer from {text}")]
    VoterId { text: String },
    #[error(
        "requirement failed: controller.listener.names must only contain values appearing in the \
         'listeners' configuration when running the KRaft controller role"
    )]
    ControllerListenerUnknown,
    #[error(
        "requirement failed: The listeners config must only contain KRaft controller listeners from \
         controller.listener.names when process.roles=controller"
    )]
    ForeignListener,
    #[error(
        "requirement failed: controller.listener.names must not contain a value appearing in the \
         'listeners' configuration when running KRaft with just the broker role"
    )]
    BrokerHasControllerListener,
    #[error(
        "requirement failed: There must be at least one broker advertised listener. Perhaps all listeners \
         appear in controller.listener.names?"
    )]
    NoBrokerListener,
    #[error(
        "{} and {} are the same directory, but Kafka takes them for two and does not start. Use only one of these \
         spellings in log.dirs and metadata.log.dir.",
        first.display(), second.display()
    )]
    TwoSpellings { first: PathBuf, second: PathBuf },
    #[error(transparent)]
    Provider(#[from] ProviderError),
}

/// The ids of `controller.quorum.voters`. `Display` is that of a Scala set, for Kafka's messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VoterIds(pub Vec<NodeId>);

impl fmt::Display for VoterIds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Set(")?;
        for (i, id) in self.0.iter().enumerate() {
            write!(f, "{}{id}", if i == 0 { "" } else { ", " })?;
        }
        f.write_str(")")
    }
}
