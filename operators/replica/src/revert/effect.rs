//! What an item means for the clients and the brokers of a cluster, beside the change that it names.

use kraftlog_core::image::effects::{AccessRequest, Origin};
use kraftlog_core::image::{ConfigResource, ConfigValue};

/// An effect of an item, with an example. An item has at most one of each kind.
///
/// The host of a request is the unspecified address if the example needs no special one. A `broker` of `None` stands for those without
/// configs of their own.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Effect {
    /// It would grant this request, which both states deny.
    OpensAccess(AccessRequest),
    /// It would deny this request, which both states grant.
    ClosesAccess(AccessRequest),
    /// After the plan, this resource has no ACL. With `allow.everyone.if.no.acl.found`, everybody can then use it.
    #[non_exhaustive]
    LeavesNoAcl {
        /// As in an ACL.
        resource_type: i8,
        /// The whole name.
        resource_name: String,
    },
    /// With `allow.everyone.if.no.acl.found`, both states grant this request, one of them because the resource has no ACL. While only
    /// a part of the ACLs has changed, it is denied.
    MayCloseAccess(AccessRequest),
    /// A topic could get a mix of both states that deletes records which each of them keeps.
    #[non_exhaustive]
    KeepsLess {
        /// Its name.
        topic: String,
        /// The broker of its replicas.
        broker: Option<i32>,
        /// The config of topics by which it would keep less.
        name: &'static str,
        /// What that config would be, and where it is set. `None`: the file of the broker decides.
        value: Option<(ConfigValue, Origin)>,
        /// These configs differ, too. If they return first, there is no such mix.
        needs: Vec<(ConfigResource, &'static str)>,
    },
    /// The retention of later records counts from the timestamps of their producers, so records with old ones are deleted at once.
    TrustsTimestamps,
    /// As [`ThreadsMayJump`](Effect::ThreadsMayJump), but the broker would then also ignore an item that makes it keep more records.
    /// So this one waits for a later revert.
    #[non_exhaustive]
    ThreadJump {
        /// That broker.
        broker: Option<i32>,
        /// Its present number.
        from: u32,
        /// The number that it would get.
        to: u32,
        /// The nearest number that it accepts.
        next: u32,
    },
    /// A broker would refuse it, because its local retention would be above its retention.
    #[non_exhaustive]
    LocalRetentionAbove {
        /// That broker.
        broker: Option<i32>,
        /// The config of the local retention.
        local: &'static str,
        /// The config of the retention.
        total: &'static str,
    },
    /// A broker may refuse it, and then ignore all changes of its configs. That depends on its release, its files, and the values
    /// that it runs with.
    MayBeRefused,
    /// It is a config of brokers. The controller stores any value, and only a broker can validate it.
    NotValidated,
    /// A broker would refuse it, because its configs would break another rule of Kafka.
    #[non_exhaustive]
    BreaksRule {
        /// That broker.
        broker: Option<i32>,
        /// The config that the rule is about.
        name: &'static str,
        /// The rest of a sentence that begins with that name.
        rule: &'static str,
    },
    /// A number of threads can at most halve or double in one step. So a broker refuses it if it runs with the stored number. If that
    /// number came by such a jump itself, the broker has refused it, and may need this item.
    #[non_exhaustive]
    ThreadsMayJump {
        /// That broker.
        broker: Option<i32>,
        /// The stored number.
        from: u32,
        /// The number that it would get.
        to: u32,
        /// The nearest number that it accepts after the stored one.
        next: u32,
    },
    /// A broker may refuse other configs, which the plan leaves as they are. It then ignores this one, too.
    #[non_exhaustive]
    MayBeIgnored {
        /// That broker.
        broker: Option<i32>,
        /// The configs that may not fit.
        names: Vec<String>,
    },
}

impl Effect {
    /// True if an item with this effect is held, whichever risks are accepted.
    pub fn blocks(&self) -> bool {
        match self {
            Effect::OpensAccess(_)
            | Effect::ClosesAccess(_)
            | Effect::KeepsLess { .. }
            | Effect::ThreadJump { .. }
            | Effect::LocalRetentionAbove { .. }
            | Effect::BreaksRule { .. } => true,
            Effect::LeavesNoAcl { .. }
            | Effect::MayCloseAccess(_)
            | Effect::TrustsTimestamps
            | Effect::MayBeRefused
            | Effect::NotValidated
            | Effect::ThreadsMayJump { .. }
            | Effect::MayBeIgnored { .. } => false,
        }
    }

    /// True if an item with this effect is sent, but a broker may not apply it.
    pub fn may_be_refused(&self) -> bool {
        matches!(self, Effect::MayBeRefused | Effect::ThreadsMayJump { .. } | Effect::MayBeIgnored { .. })
    }
}
