//! The plan of a revert: its items, their risks, and the differences that stay.

use super::effect::Effect;
use crate::wire::Alteration;
use kraftlog_core::image::{Acl, Change, ConfigResource, ConfigValue, ScramUser};

/// What an alteration takes away. The default is nothing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Risks {
    /// It removes a config or a quota that is newer.
    pub removes_config: bool,
    /// It removes an ACL that is newer.
    pub removes_acl: bool,
    /// Brokers may delete records after it.
    pub deletes_records: bool,
}

/// What a revert would do.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Plan {
    /// In the order in which they are sent.
    pub items: Vec<Item>,
    /// The selected differences that no item removes.
    pub remarks: Vec<Remark>,
}

/// One step of a plan.
#[derive(Debug, Clone, PartialEq)]
pub struct Item {
    /// What is sent.
    pub alteration: Alteration,
    /// What it takes away.
    pub risks: Risks,
    /// What else it does. This does not depend on the accepted risks.
    pub effects: Vec<Effect>,
    /// This ACL differs, too, and the plan does not change it. Without its change, the item would grant access that neither state
    /// grants, or deny access that both grant.
    pub needs_acl: Option<Acl>,
    /// For a config that goes from or to its default: the present dynamic defaults, each with its owner.
    pub defaults: Vec<(ConfigResource, ConfigValue)>,
    /// The plan that was read does not cover it. See [`Revert::plan_within`](super::Revert::plan_within).
    pub is_unplanned: bool,
    /// It is not sent: it is unplanned, has a risk that is not accepted or an effect that [blocks](Effect::blocks) it, or may delete records and
    /// belongs together with such an item.
    pub is_held: bool,
}

/// A difference that stays.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Remark {
    /// The topic with this name was deleted. Its records, its group offsets, and its id do not return.
    DeletedTopic(String),
    /// The same, and another topic has the name now. The items for this name change that one.
    ReplacedTopic(String),
    /// The credential was removed or replaced. No request can set it without the password.
    ScramCredential(ScramUser),
    /// The credential is newer.
    NewerScramCredential(ScramUser),
    /// The topic with this name is newer. It keeps its configs.
    NewerTopic(String),
    /// The topic with this name has more partitions.
    NewerPartitions(String),
    /// The replicas of the topic with this name were moved to other brokers.
    MovedReplicas(String),
    /// The topic with this name has another replication factor. `before` is the present one.
    ReplicationFactor(String, Change<usize>),
    /// One of Kafka's own topics is missing, or has fewer partitions.
    InternalTopic(String),
    /// The cluster cannot use this config: Kafka 4 does not have it, or it names the brokers of another cluster.
    UnusableConfig(ConfigResource, String),
}

impl Item {
    /// True if it is not sent, whichever risks are accepted.
    pub(super) fn is_blocked(&self) -> bool {
        self.is_unplanned || self.effects.iter().any(Effect::blocks)
    }
}

impl Risks {
    /// True if these include all of `other`.
    pub fn cover(self, other: Risks) -> bool {
        self.union(other) == self
    }

    /// These and the others.
    pub fn union(self, other: Risks) -> Risks {
        Risks {
            removes_config: self.removes_config || other.removes_config,
            removes_acl: self.removes_acl || other.removes_acl,
            deletes_records: self.deletes_records || other.deletes_records,
        }
    }
}

impl Plan {
    /// What a revert to the state before this plan must remove. It never includes the loss of records: only an operator accepts that.
    pub fn risks_of_undo(&self) -> Risks {
        let mut risks = Risks::default();

        for item in self.items.iter().filter(|item| !item.is_held) {
            match &item.alteration {
                Alteration::Config { change, .. } => risks.removes_config |= change.before.is_none(),
                Alteration::Quota { change, .. } => risks.removes_config |= change.before.is_none(),
                Alteration::CreateAcl(_) => risks.removes_acl = true,
                Alteration::CreateTopic { .. } | Alteration::AddPartitions(_) | Alteration::DeleteAcl(_) => {}
            }
        }
        risks
    }
}
