//! The encoded record of each part of an image.
//!
//! Encoding cannot fail: every value was decoded from a record, and fields that the version does not have are left out.

use crate::loss::{Loss, Target};
use crate::nodes::{Broker, Controller};
use crate::security::{Acl, DelegationToken, ScramCredential, ScramUser};
use crate::settings::{ConfigResource, ConfigValue, Quota, QuotaEntity, Settings};
use crate::topics::Topic;
use kraftlog_codecs::metadata::*;
use kraftlog_codecs::tagged::UnknownTags;
use kraftlog_codecs::uuid::Uuid;
use std::sync::Arc;

/// Enough for a partition with three replicas.
const USUAL_RECORD_BYTES: usize = 128;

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
        (array(end_points), array(features))
    }};
}

pub(crate) fn feature(name: &str, feature_level: i16) -> Vec<u8> {
    encode(0, complete!(FeatureLevelRecord { name, feature_level }))
}

pub(crate) fn migration(zk_migration_state: i8) -> Vec<u8> {
    encode(0, complete!(ZkMigrationStateRecord { zk_migration_state }))
}

pub(crate) fn cluster_id(cluster_id: &str) -> Vec<u8> {
    encode(0, complete!(ClusterIdRecord { cluster_id }))
}

pub(crate) fn broker(broker: &Broker, target: Target) -> Vec<u8> {
    let (end_points, features) = end_points_and_features!(broker, BrokerEndpoint, BrokerFeature);
    let log_dirs = array(broker.log_dirs.iter().copied().filter(|_| target.keeps(Loss::LogDirs)));
    let cordoned =
        broker.cordoned_log_dirs.clone().filter(|_| target.keeps(Loss::CordonedLogDirs)).map(array);
    let record = complete!(RegisterBrokerRecord {
        broker_id: broker.id,
        is_migrating_zk_broker: broker.is_migrating_zk_broker && target.keeps(Loss::MigratingZkBrokers),
        incarnation_id: broker.incarnation_id,
        broker_epoch: broker.epoch,
        end_points: end_points.array(),
        features: features.array(),
        rack: broker.rack.as_deref(),
        fenced: broker.fenced,
        in_controlled_shutdown: broker.in_controlled_shutdown,
        log_dirs: log_dirs.array(),
        cordoned_log_dirs: cordoned.as_ref().map(ArrayBuf::array),
    });
    encode(target.version.register_broker_version(), record)
}

pub(crate) fn controller(controller: &Controller) -> Vec<u8> {
    let (end_points, features) = end_points_and_features!(controller, ControllerEndpoint, ControllerFeature);
    let record = complete!(RegisterControllerRecord {
        controller_id: controller.id,
        incarnation_id: controller.incarnation_id,
        zk_migration_ready: controller.zk_migration_ready,
        end_points: end_points.array(),
        features: features.array(),
    });
    encode(0, record)
}

/// The topic, then its partitions.
pub(crate) fn topic(topic: &Topic, target: Target) -> impl Iterator<Item = Vec<u8>> {
    let (topic_id, has_directories) = (topic.id(), target.keeps(Loss::ReplicaDirectories));
    let is_written =
        move |elr: &Array<'_, i32>| !elr.is_empty() && target.keeps(Loss::EligibleLeaderReplicas);
    let partitions = topic.partitions().map(move |partition| {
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
            directories: if has_directories { partition.directories } else { Array::empty() },
            eligible_leader_replicas: Some(partition.eligible_leader_replicas).filter(is_written),
            last_known_elr: Some(partition.last_known_elr).filter(is_written),
        });
        encode(target.version.partition_version(), record)
    });
    std::iter::once(encode(0, complete!(TopicRecord { name: topic.name(), topic_id }))).chain(partitions)
}

pub(crate) fn configs(
    (resource, configs): (&ConfigResource, &Settings<ConfigValue>),
) -> impl Iterator<Item = Vec<u8>> {
    let (resource_type, resource_name) = (resource.resource_type, &*resource.name);
    configs.iter().map(move |(name, value)| {
        encode(0, complete!(ConfigRecord { resource_type, resource_name, name, value: Some(value.as_str()) }))
    })
}

pub(crate) fn quotas((entity, quotas): (&QuotaEntity, &Settings<Quota>)) -> impl Iterator<Item = Vec<u8>> {
    let parts =
        entity.parts().map(|(entity_type, entity_name)| complete!(EntityData { entity_type, entity_name }));
    let entity = array(parts);
    quotas.iter().map(move |(key, quota)| {
        encode(0, complete!(ClientQuotaRecord { entity: entity.array(), key, value: quota.0, remove: false }))
    })
}

pub(crate) fn producer_ids(next_producer_id: i64) -> Vec<u8> {
    encode(0, complete!(ProducerIdsRecord { broker_id: -1, broker_epoch: -1, next_producer_id }))
}

pub(crate) fn acl((id, acl): (&Uuid, &Acl)) -> Vec<u8> {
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
    encode(0, record)
}

pub(crate) fn credential((user, credential): (&ScramUser, &ScramCredential)) -> Vec<u8> {
    let record = complete!(UserScramCredentialRecord {
        name: &user.name,
        mechanism: user.mechanism,
        salt: &credential.salt,
        stored_key: &credential.stored_key,
        server_key: &credential.server_key,
        iterations: credential.iterations,
    });
    encode(0, record)
}

pub(crate) fn token((token_id, token): (&Arc<str>, &DelegationToken)) -> Vec<u8> {
    let renewers = array(token.renewers.iter().map(String::as_str));
    let record = complete!(DelegationTokenRecord {
        owner: &token.owner,
        requester: &token.requester,
        renewers: renewers.array(),
        issue_timestamp: token.issue_timestamp,
        max_timestamp: token.max_timestamp,
        expiration_timestamp: token.expiration_timestamp,
        token_id,
    });
    encode(0, record)
}

fn array<'a, I: Element<'a>>(items: impl IntoIterator<Item = I>) -> ArrayBuf<I::At<'static>> {
    ArrayBuf::of(items).expect("the elements were decoded from a record")
}

fn encode<'a>(version: i16, record: impl Into<MetadataRecord<'a>>) -> Vec<u8> {
    let mut value = Vec::with_capacity(USUAL_RECORD_BYTES);
    record.into().encode(version, &mut value).expect("the version has all fields that are set");
    value
}
