//! From two states to the alterations that lead back to the earlier one. No I/O.
//!
//! Topics are compared by their names, and ACLs by their content: what is created again gets a new id.

use super::binding::Shown;
use super::effect::Effect;
use super::loss::{may_delete_records, trusts_timestamps};
use super::stage::Stage;
use super::{access, acls, defaults, mix, placement, validation};
use crate::wire::Alteration;
use kraftlog::codecs::features::MetadataVersion;
use kraftlog::codecs::names;
use kraftlog::image::{
    Acl, Change, ConfigResource, ConfigValue, Difference, Image, QuotaEntity, ScramUser, Topic,
};

/// Brokers, or their plugin for tiered storage, create these. The number of their partitions decides where the state of each group or transaction is.
const INTERNAL_TOPICS: [&str; 4] = [
    names::CONSUMER_OFFSETS_TOPIC,
    names::TRANSACTION_STATE_TOPIC,
    names::SHARE_GROUP_STATE_TOPIC,
    names::REMOTE_LOG_METADATA_TOPIC,
];
/// These name brokers by their ids.
const THROTTLED_REPLICAS: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];
/// 4.0-IV0.
const FIRST_OF_KAFKA_4: MetadataVersion = MetadataVersion(22);

/// The way back to an earlier state.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Revert<'a> {
    /// That state. It must be at the end of a batch: a part of a batch can be a part of one request.
    pub earlier: &'a Image,
    /// True for the parts that shall return. A topic that is created again gets its configs without this question.
    pub selects: &'a (dyn Fn(Subject<'_>) -> bool + Sync),
    /// The state is that of another cluster. Replicas are then placed anew; the configs of brokers and Kafka's own topics are left alone.
    pub is_other_cluster: bool,
    /// The controller places the replicas of new partitions, also if their old brokers can be used.
    pub places_anew: bool,
    /// Items with other risks are held.
    pub accepted: Risks,
    /// If it is known, [`apply`](Revert::apply) changes only the cluster with this id. Give it to the observer of the plan, too.
    pub cluster_id: Option<&'a str>,
}

/// A part of a cluster.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum Subject<'a> {
    /// The topic with this name, and its partitions.
    Topic(&'a str),
    /// The config with this name.
    Config(&'a ConfigResource, &'a str),
    /// The quotas of an entity.
    Quota(&'a QuotaEntity),
    /// An ACL.
    Acl(&'a Acl),
    /// A SCRAM credential.
    ScramUser(&'a ScramUser),
}

/// What an alteration takes away. The default is nothing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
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
#[non_exhaustive]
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
    /// The plan that was read does not cover it. See [`Revert::plan_within`].
    pub is_new: bool,
    /// It is not sent: it is new, has a risk that is not accepted or an effect that [holds](Effect::holds) it, or may delete records and
    /// belongs together with such an item.
    pub is_held: bool,
}

/// A difference that stays.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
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

impl<'a> Revert<'a> {
    /// For the cluster that had this state, and with no risk accepted. It checks nothing, so use it for an image of
    /// [`live_state`](super::live_state). For a state from files, use [`from_state`](Revert::from_state).
    pub fn new(earlier: &'a Image, selects: &'a (dyn Fn(Subject<'_>) -> bool + Sync)) -> Revert<'a> {
        Revert {
            earlier,
            selects,
            is_other_cluster: false,
            places_anew: false,
            accepted: Risks::default(),
            cluster_id: None,
        }
    }

    /// Compares the earlier state with the present one.
    pub fn plan(&self, live: &Image) -> Plan {
        let mut plan = self.differences(live);
        self.judge(&mut plan.items, live);
        plan
    }

    /// The same, for a revert that may do only what the plan `shown` has shown. Use it to continue after a failure.
    ///
    /// That plan covers an item if it has the same alteration, from the same value, with all its risks and kinds of effects. Each other
    /// item is [new](Item::is_new), and the rest is judged without it.
    pub fn plan_within(&self, live: &Image, shown: &Plan) -> Plan {
        self.plan_covered(live, &Shown::new(shown, shown.items.iter()))
    }

    pub(super) fn plan_covered(&self, live: &Image, shown: &Shown<'_>) -> Plan {
        let mut plan = self.differences(live);
        shown.mark_others(&mut plan);

        // Without one item, another one can have a new effect.
        loop {
            self.judge(&mut plan.items, live);
            if !shown.mark_others(&mut plan) {
                return plan;
            }
        }
    }

    /// The items have no effects yet.
    fn differences(&self, live: &Image) -> Plan {
        let mut plan = Plan::default();
        for topic in
            self.earlier.topics().iter_by_name().filter(|topic| (self.selects)(Subject::Topic(topic.name())))
        {
            self.topic(topic, live, &mut plan);
        }
        let is_newer =
            |name: &&str| self.earlier.topics().by_name(name).is_none() && !INTERNAL_TOPICS.contains(name);
        let newer = live.topics().iter_by_name().map(Topic::name).filter(is_newer);
        plan.remarks.extend(
            newer
                .filter(|name| (self.selects)(Subject::Topic(name)))
                .map(|name| Remark::NewerTopic(name.into())),
        );
        live.differences_after_topics(self.earlier)
            .for_each(|difference| self.setting(difference, live, &mut plan));
        for alteration in acls::alterations(self.earlier, live, |acl| (self.selects)(Subject::Acl(acl))) {
            plan.add(alteration);
        }
        plan.items.sort_by_key(|item| Stage::of(&item.alteration));
        defaults::add(&mut plan.items, live);
        plan
    }

    fn topic(&self, topic: &Topic, live: &Image, plan: &mut Plan) {
        let (name, now) = (topic.name(), live.topics().by_name(topic.name()));
        let missing =
            placement::missing(topic, now, (!self.is_other_cluster && !self.places_anew).then_some(live));
        if INTERNAL_TOPICS.contains(&name) {
            return plan.remarks.extend((!missing.is_empty()).then(|| Remark::InternalTopic(name.into())));
        }
        let mut remark = |remark: fn(String) -> Remark| plan.remarks.push(remark(name.into()));
        match now {
            None => remark(Remark::DeletedTopic),
            Some(now) => {
                if self.is_replaced(name, live) {
                    remark(Remark::ReplacedTopic);
                }
                if now.partition_count() > topic.partition_count() {
                    remark(Remark::NewerPartitions);
                }
                let mut both = topic.partitions().zip(now.partitions());
                let (before, after) = (Some(now.replication_factor()), Some(topic.replication_factor()));
                if before != after {
                    plan.remarks.push(Remark::ReplicationFactor(name.into(), Change { before, after }));
                } else if now.id() == topic.id()
                    && both.any(|(old, new)| old.settled_replicas().ne(new.settled_replicas()))
                {
                    remark(Remark::MovedReplicas);
                }
            }
        }
        for new in missing {
            if new.ids.start > 0 || now.is_some() {
                plan.add(Alteration::AddPartitions(new));
                continue;
            }
            let (resource, mut configs) = (ConfigResource::topic(name), Vec::new());
            for (name, value) in
                self.earlier.configs().get(&resource).into_iter().flat_map(|configs| configs.iter())
            {
                if self.is_usable(&resource, name, live) {
                    configs.push((name.clone(), value.clone()));
                } else {
                    plan.remarks.push(Remark::UnusableConfig(resource.clone(), name.to_string()));
                }
            }
            plan.add(Alteration::CreateTopic { new, configs });
        }
    }

    fn setting(&self, difference: Difference<'_>, live: &Image, plan: &mut Plan) {
        match difference {
            Difference::Config(resource, name, change)
                if self.compares_configs_of(resource, live)
                    && (self.selects)(Subject::Config(resource, name)) =>
            {
                if self.is_usable(resource, name, live) {
                    plan.add(Alteration::Config {
                        resource: resource.clone(),
                        name: name.into(),
                        change: change.map(Clone::clone),
                    });
                    let (topic, remark) = (&*resource.name, Remark::ReplacedTopic(resource.name.to_string()));
                    let is_new =
                        !(self.selects)(Subject::Topic(topic)) && plan.remarks.last() != Some(&remark);
                    plan.remarks.extend(
                        (resource.resource_type == ConfigResource::TOPIC
                            && is_new
                            && self.is_replaced(topic, live))
                        .then_some(remark),
                    );
                } else {
                    plan.remarks.push(Remark::UnusableConfig(resource.clone(), name.into()));
                }
            }
            Difference::Quota(entity, name, change) if (self.selects)(Subject::Quota(entity)) => {
                plan.add(Alteration::Quota { entity: entity.clone(), name: name.into(), change });
            }
            Difference::ScramCredential(user, change) if (self.selects)(Subject::ScramUser(user)) => {
                let remark = if change.after.is_some() {
                    Remark::ScramCredential
                } else {
                    Remark::NewerScramCredential
                };
                plan.remarks.push(remark(user.clone()));
            }
            _ => {}
        }
    }

    fn is_replaced(&self, topic: &str, live: &Image) -> bool {
        let [earlier, now] = [self.earlier, live].map(|image| image.topics().by_name(topic).map(Topic::id));
        !self.is_other_cluster && earlier != now
    }

    fn compares_configs_of(&self, resource: &ConfigResource, live: &Image) -> bool {
        match resource.resource_type {
            ConfigResource::TOPIC => {
                [self.earlier, live].iter().all(|image| image.topics().by_name(&resource.name).is_some())
                    && !(self.is_other_cluster && INTERNAL_TOPICS.contains(&&*resource.name))
            }
            ConfigResource::BROKER => !self.is_other_cluster,
            other => matches!(other, ConfigResource::GROUP | ConfigResource::CLIENT_METRICS),
        }
    }

    fn is_usable(&self, resource: &ConfigResource, name: &str, live: &Image) -> bool {
        let is_unknown =
            live.metadata_version() >= Some(FIRST_OF_KAFKA_4) && resource.is_only_in_kafka_3(name);
        !(is_unknown || (self.is_other_cluster && THROTTLED_REPLICAS.contains(&name)))
    }

    /// Finds the effects of the items, and which ones are held.
    fn judge(&self, items: &mut [Item], live: &Image) {
        for item in items.iter_mut() {
            item.effects =
                Vec::from_iter(trusts_timestamps(&item.alteration).then_some(Effect::TrustsTimestamps));
            item.needs_acl = None;
        }
        validation::add_effects(items, live);
        mix::add_effects(items, self.earlier, live);
        access::add_effects(items, self.earlier, live);

        let is_held = |item: &Item| item.is_blocked() || !self.accepted.cover(item.risks);
        // A part of the configs of a resource can delete more than both states: the old policy with the new retention.
        for of_owner in items.chunk_by_mut(|one, next| one.alteration.has_same_owner(&next.alteration)) {
            let is_partial = of_owner.iter().any(is_held);
            for item in of_owner {
                item.is_held = is_held(item) || (is_partial && item.risks.deletes_records);
            }
        }
    }
}

impl Item {
    /// True if it is not sent, whichever risks are accepted.
    pub(super) fn is_blocked(&self) -> bool {
        self.is_new || self.effects.iter().any(Effect::holds)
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

    fn add(&mut self, alteration: Alteration) {
        let mut risks = Risks::default();
        match &alteration {
            Alteration::Config { resource, name, change } => {
                let has_records =
                    matches!(resource.resource_type, ConfigResource::TOPIC | ConfigResource::BROKER);
                (risks.removes_config, risks.deletes_records) =
                    (change.after.is_none(), has_records && may_delete_records(name, change));
            }
            Alteration::Quota { change, .. } => risks.removes_config = change.after.is_none(),
            Alteration::DeleteAcl(_) => risks.removes_acl = true,
            Alteration::CreateTopic { .. } | Alteration::AddPartitions(_) | Alteration::CreateAcl(_) => {}
        }
        self.items.push(Item {
            alteration,
            risks,
            effects: Vec::new(),
            needs_acl: None,
            defaults: Vec::new(),
            is_new: false,
            is_held: true,
        });
    }
}
