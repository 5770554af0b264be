//! Why a configuration cannot be read or is refused, in the words of Kafka.

use super::file::{FileFault, UnreadableFile};
use super::provider_files::SUM_BYTES_MAX;
use crate::values::ids::NodeId;
use kraftlog_codecs::quoted::Quoted;
use std::path::PathBuf;

/// Why a configuration cannot be read, or is refused. `Display` is Kafka's message, if it has one.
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
         included in the set of voters controller.quorum.voters={}",
        scala_set(voters)
    )]
    NotAVoter { node_id: NodeId, voters: Vec<NodeId> },
    #[error(
        "requirement failed: If process.roles contains just the 'broker' role, the node id {node_id} must \
         not be included in the set of voters controller.quorum.voters={}",
        scala_set(voters)
    )]
    BrokerIsVoter { node_id: NodeId, voters: Vec<NodeId> },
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
    #[error("{} depends on the config provider {}: {fault}", key.escape_debug(), Quoted(provider))]
    Provider { key: String, provider: String, fault: Box<ProviderFault> },
    #[error("{}: {fault}", path.display())]
    File { path: PathBuf, fault: FileFault },
}

impl From<UnreadableFile> for ConfigError {
    fn from(UnreadableFile { path, fault }: UnreadableFile) -> ConfigError {
        ConfigError::File { path, fault }
    }
}

/// Why a config provider fails.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum ProviderFault {
    #[error(
        "its class {} does not come with Kafka, so kraftlog cannot run it; check the spelling, or use a copy of the \
         configuration that has the value itself", Quoted(.0)
    )]
    ForeignClass(String),
    #[error("its class {} ends with a blank, so Kafka does not find it; remove the blank", Quoted(.0))]
    BlankInClass(String),
    #[error("an environment variable has no path and no default value; write ${{provider:NAME}}")]
    PathOfVariable,
    #[error("kraftlog cannot use its allowlist.pattern: {0}; correct or simplify the pattern")]
    Pattern(String),
    #[error("{} in its allowed.paths must be an absolute path that exists, without blanks around it", Quoted(.0))]
    AllowedPath(String),
    #[error("could not read {}: {fault}", path.display())]
    File { path: PathBuf, fault: FileFault },
    #[error(
        "the value has more than {PLACEHOLDERS_MAX} placeholders, or the files and results of all placeholders have more than {} MiB; \
         use fewer or smaller ones", SUM_BYTES_MAX >> 20
    )]
    TooLarge,
}

/// Largest number of placeholders in one value.
pub(super) const PLACEHOLDERS_MAX: usize = 256;

fn scala_set(ids: &[NodeId]) -> String {
    format!("Set({})", Vec::from_iter(ids.iter().map(ToString::to_string)).join(", "))
}
