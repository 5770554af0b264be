//! A finding, and what it means for each kind of server.

use super::cause::Cause;
use std::fmt;

/// The program that starts on the directories.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Server {
    /// Apache Kafka 4.4.
    Kafka,
    /// A node that uses this crate.
    Kraftlog,
}

/// What a finding does to a start. A greater value is worse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Effect {
    /// Nothing.
    None,
    /// The node starts, but the operator should know.
    Warning,
    /// The node may start, but then it loses data, does not work, or stops later.
    Unsafe,
    /// The node does not start.
    Stops,
}

impl Effect {
    /// Returns the name in reports: `starts`, `warning`, `unsafe`, or `stops`.
    pub fn name(self) -> &'static str {
        match self {
            Effect::None => "starts",
            Effect::Warning => "warning",
            Effect::Unsafe => "unsafe",
            Effect::Stops => "stops",
        }
    }
}

/// Something in the configuration or the directories that affects a start.
#[derive(Debug)]
pub struct Finding {
    /// What was found, where, and the next step.
    pub cause: Cause,
    pub(super) kafka: Effect,
    pub(super) kraftlog: Effect,
}

impl Finding {
    /// Returns what it does to the start of this server.
    pub fn effect(&self, server: Server) -> Effect {
        match server {
            Server::Kafka => self.kafka,
            Server::Kraftlog => self.kraftlog,
        }
    }

    pub(super) fn both(effect: Effect, cause: impl Into<Cause>) -> Finding {
        Finding { cause: cause.into(), kafka: effect, kraftlog: effect }
    }

    pub(super) fn kafka(effect: Effect, cause: impl Into<Cause>) -> Finding {
        Finding { cause: cause.into(), kafka: effect, kraftlog: Effect::None }
    }
}

/// Something that can stop a node, and that the check has not looked at.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NotChecked {
    /// The values of these keys.
    Settings(Vec<String>),
    /// Ports, host names, and other nodes.
    Network,
    /// The logs, because the node runs, or because of another finding.
    Logs,
    /// Whether the metadata records after one with an unknown field fit together.
    OtherRecords,
    /// Segments and indexes of topics.
    TopicData,
    /// The check runs as root, and the node may not.
    Permissions,
}

impl fmt::Display for NotChecked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            // A key can be a part of a password whose line was broken.
            NotChecked::Settings(keys) => {
                return write!(f, "the other settings of the server ({})", keys.len());
            }
            NotChecked::Network => "ports, host names, and other nodes",
            NotChecked::Logs => "the content of the logs",
            NotChecked::OtherRecords => "whether the records after one with an unknown field fit together",
            NotChecked::TopicData => "segments and indexes of topics",
            NotChecked::Permissions => "the permissions of the node's user, because this is root",
        })
    }
}
