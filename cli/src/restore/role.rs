//! Whose copy of the metadata log a report describes.

use kraftlog::restore::{CopyRole, LogCopy};
use serde::{Deserialize, Serialize};

/// A [`CopyRole`], or an observer, which no record of the cluster names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Role {
    Controller,
    Broker,
    Combined,
    Observer,
    Unknown,
}

impl Role {
    pub(crate) fn of(copy: &LogCopy) -> Role {
        match copy.role {
            CopyRole::Controller => Role::Controller,
            CopyRole::Broker => Role::Broker,
            CopyRole::Combined => Role::Combined,
            CopyRole::Unknown if copy.is_observer => Role::Observer,
            CopyRole::Unknown => Role::Unknown,
        }
    }

    pub(crate) fn is_controller(self) -> bool {
        matches!(self, Role::Controller | Role::Combined)
    }

    /// A plan may ask to empty the log of a broker, but never that of an observer.
    pub(crate) fn may_be_plain_broker(self) -> bool {
        matches!(self, Role::Broker | Role::Unknown)
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Role::Controller => "controller",
            Role::Broker => "broker",
            Role::Combined => "combined",
            Role::Observer => "observer",
            Role::Unknown => "unknown",
        }
    }
}
