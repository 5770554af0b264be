//! From two states to the alterations that lead back to the earlier one. No I/O.
//!
//! Topics are compared by their names, and ACLs by their content: what is created again gets a new id.

use super::binding::{Judged, Shown};
use super::effect::Effect;
use super::loss::{may_delete_records, reaches_topics, trusts_timestamps};
use super::plan::{Item, Plan, Remark, Risks};
use super::stage::Stage;
use super::{access, acls, defaults, mix, placement, validation};
use crate::wire::Alteration;
use kraftlog_core::codecs::features::MetadataVersion;
use kraftlog_core::codecs::names;
use kraftlog_core::image::{Acl, Change, ConfigResource, Difference, Image, QuotaEntity, ScramUser, Topic};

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
    /// That plan covers an item if it has the same alteration, from the same value, with all its risks and kinds of effects. It does
    /// not cover an item that only then was blocked by an effect. Each other item is [unplanned](Item::is_unplanned), and the rest is judged without it.
    pub fn plan_within(&self, live: &Image, shown: &Plan) -> Plan {
        self.plan_covered(live, &Shown::new(shown, shown.items.iter()))
    }

    pub(super) fn plan_covered(&self, live: &Image, shown: &Shown<'_>) -> Plan {
        let mut plan = self.differences(live);
        shown.mark_others(&mut plan, Judged::No);

        // Without one item, another one can have a new effect.
        loop {
            self.judge(&mut plan.items, live);
            if !shown.mark_others(&mut plan, Judged::Yes) {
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
            plan.add(live, alteration);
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
                plan.add(live, Alteration::AddPartitions(new));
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
            plan.add(live, Alteration::CreateTopic { new, configs });
        }
    }

    fn setting(&self, difference: Difference<'_>, live: &Image, plan: &mut Plan) {
        match difference {
            Difference::Config(resource, name, change)
                if self.compares_configs_of(resource, live)
                    && (self.selects)(Subject::Config(resource, name)) =>
            {
                if self.is_usable(resource, name, live) {
                    plan.add(
                        live,
                        Alteration::Config {
                            resource: resource.clone(),
                            name: name.into(),
                            change: change.map(Clone::clone),
                        },
                    );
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
                plan.add(live, Alteration::Quota { entity: entity.clone(), name: name.into(), change });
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
        validation::add_effects(items, self.earlier, live);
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

impl Plan {
    fn add(&mut self, live: &Image, alteration: Alteration) {
        let mut risks = Risks::default();
        match &alteration {
            Alteration::Config { resource, name, change } => {
                risks.removes_config = change.after.is_none();
                risks.deletes_records =
                    reaches_topics(resource, name, live) && may_delete_records(name, change);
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
            is_unplanned: false,
            is_held: true,
        });
    }
}
