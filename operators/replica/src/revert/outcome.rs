//! What has become of each item of a plan.

use super::live::RevertError;
use super::plan::Item;
use crate::error::ControllerFault;
use crate::wire::{Verdict, code};
use kraftlog_core::image::Image;
use std::fmt;

/// The result of [`Revert::apply`](super::Revert::apply).
#[derive(Debug)]
pub struct Outcome {
    /// The items of the plan, and then those that have become necessary since.
    pub items: Vec<(Item, Standing)>,
    /// The state after the last request, or why it could not be read. Without it, only earlier requests can be [`Standing::Done`].
    pub read_back: Result<Image, RevertError>,
}

/// What has become of an item.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Standing {
    /// The cluster has its result.
    Done,
    /// See [`Item::is_held`].
    Held,
    /// It was not sent before the revert has ended.
    NotSent,
    /// It changes an ACL, and was not sent, because a change of another one must come first and has not succeeded.
    AwaitsAcls,
    /// The controller has accepted it, but its result was not seen.
    Accepted,
    /// It is a config of brokers, and the log has its result. But the brokers may ignore it, because they
    /// [may refuse](super::Effect::may_be_refused) this or another one of their configs.
    Unconfirmed,
    /// The controller has refused it.
    Refused(Refusal),
    /// The last request with it got no answer. It may still be applied.
    Unanswered(ControllerFault),
    /// Somebody has changed the cluster after the plan was made. It was not sent.
    NotPlanned,
}

/// Kafka's reason. `Display` has the name of the code and the message, which may quote a value of the request.
#[derive(Clone, PartialEq, Eq)]
pub struct Refusal {
    /// Kafka's error code.
    pub code: i16,
    /// Kafka's message.
    pub message: Option<String>,
}

impl fmt::Debug for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Kafka quotes a value that it refuses, also a secret.
        f.debug_struct("Refusal").field("code", &self.code).finish_non_exhaustive()
    }
}

impl Standing {
    pub(super) fn of(verdict: &Verdict) -> Standing {
        match verdict.code {
            0 => Standing::Accepted,
            code => Standing::Refused(Refusal { code, message: verdict.message.clone() }),
        }
    }

    /// True if the same request can succeed later.
    pub(super) fn may_succeed_later(&self) -> bool {
        match self {
            Standing::NotSent => true,
            Standing::Unanswered(fault) => !fault.needs_operator(),
            Standing::Refused(refusal) => {
                refusal.is_throttled()
                    || [code::NOT_CONTROLLER, code::REQUEST_TIMED_OUT, code::NOT_LEADER]
                        .contains(&refusal.code)
            }
            _ => false,
        }
    }
}

impl Refusal {
    /// True if the principal lacks an ACL.
    pub fn lacks_acl(&self) -> bool {
        (code::TOPIC_AUTHORIZATION_FAILED..=code::CLUSTER_AUTHORIZATION_FAILED).contains(&self.code)
    }

    /// True if the quota `controller_mutation_rate` is used up.
    pub fn is_throttled(&self) -> bool {
        self.code == code::THROTTLING_QUOTA_EXCEEDED
    }

    /// Kafka's name of the code, if these requests are known to have it.
    pub fn name(&self) -> Option<&'static str> {
        Some(match self.code {
            code::UNKNOWN_SERVER_ERROR => "UNKNOWN_SERVER_ERROR",
            3 => "UNKNOWN_TOPIC_OR_PARTITION",
            code::NOT_LEADER => "NOT_LEADER_OR_FOLLOWER",
            code::REQUEST_TIMED_OUT => "REQUEST_TIMED_OUT",
            17 => "INVALID_TOPIC_EXCEPTION",
            code::TOPIC_AUTHORIZATION_FAILED => "TOPIC_AUTHORIZATION_FAILED",
            30 => "GROUP_AUTHORIZATION_FAILED",
            code::CLUSTER_AUTHORIZATION_FAILED => "CLUSTER_AUTHORIZATION_FAILED",
            code::UNSUPPORTED_VERSION => "UNSUPPORTED_VERSION",
            36 => "TOPIC_ALREADY_EXISTS",
            37 => "INVALID_PARTITIONS",
            38 => "INVALID_REPLICATION_FACTOR",
            39 => "INVALID_REPLICA_ASSIGNMENT",
            40 => "INVALID_CONFIG",
            code::NOT_CONTROLLER => "NOT_CONTROLLER",
            42 => "INVALID_REQUEST",
            44 => "POLICY_VIOLATION",
            54 => "SECURITY_DISABLED",
            code::THROTTLING_QUOTA_EXCEEDED => "THROTTLING_QUOTA_EXCEEDED",
            102 => "BROKER_ID_NOT_REGISTERED",
            _ => return None,
        })
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.name() {
            Some(name) => f.write_str(name)?,
            None => write!(f, "error code {}", self.code)?,
        }
        self.message
            .iter()
            .filter(|message| !message.is_empty())
            .try_for_each(|message| write!(f, ": {message}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_of_the_codes_are_those_of_kafka() {
        for code in -1..200 {
            let theirs = kafka_protocol::ResponseError::try_from_code(code)
                .map(|error| format!("{error:?}").to_uppercase());
            let ours = Refusal { code, message: None }.name().map(|name| name.replace('_', ""));
            assert!(ours.is_none() || ours == theirs, "{code}: {ours:?} and {theirs:?}");
        }
    }
}
