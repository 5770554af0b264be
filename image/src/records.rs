//! The encoded record of each part of an image. Each function appends one record.
//!
//! Encoding cannot fail: every value was decoded from a record, and fields that the version does not have are left out.

use crate::loss::{Loss, Target};
use crate::nodes::{Broker, Controller};
use crate::partition::Partition;
use crate::security::{Acl, DelegationToken, ScramCredential, ScramUser};
use crate::settings::{ConfigResource, ConfigValue, Quota, QuotaEntity};
use crate::topics::Topic;
use kraftlog_codecs::metadata::*;
use kraftlog_codecs::tagged::UnknownTags;
use kraftlog_codecs::uuid::Uuid;
use std::sync::Arc;

/// Buffers for the lists of records. They are used again for the next record.
#[derive(Default)]
pub(crate) struct Lists {
    broker_end_points: ArrayBuf<BrokerEndpoint<'static>>,
    broker_features: ArrayBuf<BrokerFeature<'static>>,
    controller_end_points: ArrayBuf<ControllerEndpoint<'static>>,
    controller_features: ArrayBuf<ControllerFeature<'static>>,
    log_dirs: ArrayBuf<Uuid>,
    cordoned_log_dirs: ArrayBuf<Uuid>,
    entity: ArrayBuf<EntityData<'static>>,
    renewers: ArrayBuf<&'static str>,
}

/// A record or a nested struct without unknown tags. It takes no defaults, so a new field of a schema must be handled here.
macro_rules! complete {
    ($name:ident { $($fields:tt)* }) => { $name { unknown_tags: UnknownTags::EMPTY, $($fields)* } };
}

/// The records of brokers and controllers have different types with the same fields.
macro_rules! end_points_and_features {
    ($node:ident, $end_point:ident, $feature:ident) => {{
        let end_points = $node.listeners.iter().map(|(name, listener)| {
            let (host, port) = (&listener.host, listener.port);
            complete!($end_point { name, host, port, security_protocol: listener.security_protocol })
        });
        let features = $node.features.iter().map(|(name, levels)| {
            let (min_supported_version, max_supported_version) = levels.clone().into_inner();
            complete!($feature { name, min_supported_version, max_supported_version })
        });
        (end_points, features)
    }};
}

pub(crate) fn feature(name: &str, feature_level: i16, out: &mut Vec<u8>) {
    encode(0, complete!(FeatureLevelRecord { name, feature_level }), out);
}

pub(crate) fn migration(zk_migration_state: i8, out: &mut Vec<u8>) {
    encode(0, complete!(ZkMigrationStateRecord { zk_migration_state }), out);
}

pub(crate) fn cluster_id(cluster_id: &str, out: &mut Vec<u8>) {
    encode(0, complete!(ClusterIdRecord { cluster_id }), out);
}

pub(crate) fn broker(broker: &Broker, target: Target, lists: &mut Lists, out: &mut Vec<u8>) {
    let (end_points, features) = end_points_and_features!(broker, BrokerEndpoint, BrokerFeature);
    let log_dirs = broker.log_dirs.iter().copied().filter(|_| target.keeps(Loss::LogDirs));
    let cordoned = broker.cordoned_log_dirs.as_ref().filter(|_| target.keeps(Loss::CordonedLogDirs));
    let record = complete!(RegisterBrokerRecord {
        broker_id: broker.id,
        is_migrating_zk_broker: broker.is_migrating_zk_broker && target.keeps(Loss::MigratingZkBrokers),
        incarnation_id: broker.incarnation_id,
        broker_epoch: broker.epoch,
        end_points: fill(&mut lists.broker_end_points, end_points),
        features: fill(&mut lists.broker_features, features),
        rack: broker.rack.as_deref(),
        fenced: broker.fenced,
        in_controlled_shutdown: broker.in_controlled_shutdown,
        log_dirs: fill(&mut lists.log_dirs, log_dirs),
        cordoned_log_dirs: cordoned.map(|dirs| fill(&mut lists.cordoned_log_dirs, dirs.iter().copied())),
    });
    encode(target.version.register_broker_version(), record, out);
}

pub(crate) fn controller(controller: &Controller, lists: &mut Lists, out: &mut Vec<u8>) {
    let (end_points, features) = end_points_and_features!(controller, ControllerEndpoint, ControllerFeature);
    let record = complete!(RegisterControllerRecord {
        controller_id: controller.id,
        incarnation_id: controller.incarnation_id,
        zk_migration_ready: controller.zk_migration_ready,
        end_points: fill(&mut lists.controller_end_points, end_points),
        features: fill(&mut lists.controller_features, features),
    });
    encode(0, record, out);
}

pub(crate) fn topic(topic: &Topic, out: &mut Vec<u8>) {
    encode(0, complete!(TopicRecord { name: topic.name(), topic_id: topic.id() }), out);
}

/// How the partitions of a snapshot are written. It is the same for all of them.
#[derive(Clone, Copy)]
pub(crate) struct PartitionForm {
    version: i16,
    has_directories: bool,
    has_elr: bool,
}

impl PartitionForm {
    pub(crate) fn of(target: Target) -> PartitionForm {
        PartitionForm {
            version: target.version.partition_version(),
            has_directories: target.keeps(Loss::ReplicaDirectories),
            has_elr: target.keeps(Loss::EligibleLeaderReplicas),
        }
    }
}

#[inline(always)]
pub(crate) fn partition(topic_id: Uuid, partition: &Partition<'_>, form: PartitionForm, out: &mut Vec<u8>) {
    let is_written = |elr: &Array<'_, i32>| !elr.is_empty() && form.has_elr;
    let record = complete!(PartitionRecord {
        partition_id: partition.id,
        topic_id,
        replicas: partition.replicas,
        isr: partition.isr,
        removing_replicas: partition.removing_replicas,
        adding_replicas: partition.adding_replicas,
        leader: partition.leader,
        leader_recovery_state: partition.leader_recovery_state,
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        directories: if form.has_directories { partition.directories } else { Array::empty() },
        eligible_leader_replicas: Some(partition.eligible_leader_replicas).filter(is_written),
        last_known_elr: Some(partition.last_known_elr).filter(is_written),
    });
    if !record.encode_usual(form.version, out) {
        encode(form.version, record, out);
    }
}

pub(crate) fn config(resource: &ConfigResource, (name, value): (&Arc<str>, &ConfigValue), out: &mut Vec<u8>) {
    let (resource_type, resource_name) = (resource.resource_type, &*resource.name);
    encode(
        0,
        complete!(ConfigRecord { resource_type, resource_name, name, value: Some(value.as_str()) }),
        out,
    );
}

pub(crate) fn quota(
    entity: &QuotaEntity,
    (key, quota): (&Arc<str>, &Quota),
    lists: &mut Lists,
    out: &mut Vec<u8>,
) {
    let parts =
        entity.parts().map(|(entity_type, entity_name)| complete!(EntityData { entity_type, entity_name }));
    let entity = fill(&mut lists.entity, parts);
    encode(0, complete!(ClientQuotaRecord { entity, key, value: quota.0, remove: false }), out);
}

pub(crate) fn producer_ids(next_producer_id: i64, out: &mut Vec<u8>) {
    encode(0, complete!(ProducerIdsRecord { broker_id: -1, broker_epoch: -1, next_producer_id }), out);
}

pub(crate) fn acl((id, acl): (&Uuid, &Acl), out: &mut Vec<u8>) {
    let record = complete!(AccessControlEntryRecord {
        id: *id,
        resource_type: acl.resource_type,
        resource_name: &acl.resource_name,
        pattern_type: acl.pattern_type,
        principal: &acl.principal,
        host: &acl.host,
        operation: acl.operation,
        permission_type: acl.permission_type,
    });
    encode(0, record, out);
}

pub(crate) fn credential((user, credential): (&ScramUser, &ScramCredential), out: &mut Vec<u8>) {
    let record = complete!(UserScramCredentialRecord {
        name: &user.name,
        mechanism: user.mechanism,
        salt: &credential.salt,
        stored_key: &credential.stored_key,
        server_key: &credential.server_key,
        iterations: credential.iterations,
    });
    encode(0, record, out);
}

pub(crate) fn token((token_id, token): (&Arc<str>, &DelegationToken), lists: &mut Lists, out: &mut Vec<u8>) {
    let record = complete!(DelegationTokenRecord {
        owner: &token.owner,
        requester: &token.requester,
        renewers: fill(&mut lists.renewers, token.renewers.iter().map(String::as_str)),
        issue_timestamp: token.issue_timestamp,
        max_timestamp: token.max_timestamp,
        expiration_timestamp: token.expiration_timestamp,
        token_id,
    });
    encode(0, record, out);
}

fn fill<'a, 'b, T: Element<'static>, I: Element<'a, At<'static> = T>>(
    list: &'b mut ArrayBuf<T>,
    items: impl IntoIterator<Item = I>,
) -> Array<'b, T::At<'b>> {
    list.clear();
    items.into_iter().try_for_each(|item| list.push(item)).expect("the elements were decoded from a record");
    list.array()
}

#[inline(always)]
fn encode<'a>(version: i16, record: impl Into<MetadataRecord<'a>>, out: &mut Vec<u8>) {
    record.into().encode(version, out).expect("the version has all fields that are set");
}
