//! The rules for new records that an image does not have.
//!
//! An image replays what is in a log, and accepts much. A controller of Kafka 4.4.0 is stricter: it exits at a record that it cannot replay,
//! at each start. These rules refuse such a record. They also refuse one that makes a later record or a snapshot fail. For example, Kafka
//! replays two equal ACLs, and fails when both are removed.
//!
//! They do not validate a request. The name of a topic, the value of a config, and the choice of a leader are the caller's job.

use super::owners::Owners;
use crate::quorum::error::QuorumError;
use crate::values::ids::NodeId;
use kraftlog_codecs::features::{Feature, METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{
    AccessControlEntryRecord, Array, ConfigRecord, FeatureLevelRecord, MetadataRecord,
};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Image, REPLICAS_MAX, ScramUser};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// The error says what is wrong. It has no text of the record, which could be a secret.
type Verdict = Result<(), String>;

macro_rules! require {
    ($condition:expr, $($reason:tt)+) => {
        if !$condition {
            return Err(format!($($reason)+));
        }
    };
}

/// Each registered node must support this level, which is above 0. As in Kafka, a registration without the
/// feature supports only level 0. The leader's own registrations, as a controller and as a broker, may be
/// from an older build, so they are ignored.
pub(super) fn check_support(
    image: &Image,
    leader: NodeId,
    feature: &'static str,
    level: i16,
) -> Result<(), QuorumError> {
    let brokers = image.brokers().values().map(|broker| (broker.id, &broker.features));
    let controllers = image.controllers().values().map(|controller| (controller.id, &controller.features));

    for (id, features) in brokers.chain(controllers).filter(|(id, _)| *id != leader.0) {
        if features.get(feature).is_none_or(|levels| !levels.contains(&level)) {
            return Err(QuorumError::LevelNotSupported { node: NodeId(id), feature, level });
        }
    }
    Ok(())
}

/// `image` is the state before the record. No rule may read its topics, which can lack the newest records.
#[inline]
pub(super) fn check(image: &Image, owners: &Owners, record: &MetadataRecord<'_>) -> Verdict {
    use MetadataRecord as R;
    match record {
        R::FeatureLevel(record) => check_feature(version_of(image), record)?,
        R::ZkMigrationState(record) => {
            let fits = record.zk_migration_state == 0 || version_of(image) > MetadataVersion::MINIMUM;
            require!(fits, "a migration from ZooKeeper needs metadata.version 3.4-IV0");
        }
        R::RegisterBroker(record) => {
            record
                .end_points
                .iter()
                .try_for_each(|point| check_listener(point.name, point.security_protocol))?;
            check_log_dirs(image, owners, record.broker_id, record.log_dirs)?;
        }
        R::BrokerRegistrationChange(record) => {
            check_log_dirs(image, owners, record.broker_id, record.log_dirs)?
        }
        R::UnregisterBroker(record) => {
            let id = record.broker_id;
            let epoch =
                image.brokers().get(&id).ok_or_else(|| format!("broker {id} is not registered"))?.epoch;
            require!(
                epoch == record.broker_epoch,
                "broker {id} has epoch {epoch}, not {}",
                record.broker_epoch
            );
        }
        R::RegisterController(record) => {
            record
                .end_points
                .iter()
                .try_for_each(|point| check_listener(point.name, point.security_protocol))?;
        }
        R::UnregisterController(record) => {
            let id = record.controller_id;
            require!(image.controllers().get(&id).is_some(), "controller {id} is not registered");
        }
        R::Topic(record) => {
            require!(record.topic_id != Uuid::ZERO, "the topic has no id; take one from `Member::random_id`");
        }
        R::Partition(record) => check_members(Some(record.isr), record.eligible_leader_replicas)?,
        R::PartitionChange(record) => check_members(record.isr, record.eligible_leader_replicas)?,
        R::Config(record) if record.resource_type == ConfigRecord::BROKER => {
            let is_valid = record.resource_name.is_empty() || record.resource_name.parse::<i32>().is_ok();
            require!(is_valid, "the resource_name of a broker's config must be a broker id, or empty");
        }
        R::ProducerIds(record) => {
            let last = image.next_producer_id().unwrap_or(-1);
            let next = record.next_producer_id;
            require!(next > last, "next_producer_id is {next}, but must be above {last}");
        }
        R::AccessControlEntry(record) => check_acl(image, owners, record)?,
        R::UserScramCredential(record) => check_range("mechanism", record.mechanism, 1..=2)?,
        R::RemoveUserScramCredential(record) => {
            let user = ScramUser { mechanism: record.mechanism, name: record.name.into() };
            let exists = image.scram_credentials().get(&user).is_some();
            require!(exists, "the user has no SCRAM credential with mechanism {}", user.mechanism);
        }
        R::DelegationToken(record) => {
            check_principal("the owner", record.owner)?;
            check_principal("the requester", record.requester)?;
            record.renewers.iter().try_for_each(|renewer| check_principal("each renewer", renewer))?;
        }
        _ => {}
    }
    Ok(())
}

fn version_of(image: &Image) -> MetadataVersion {
    image.metadata_version().expect("the activation has committed a metadata.version")
}

fn check_feature(version: MetadataVersion, record: &FeatureLevelRecord<'_>) -> Verdict {
    let level = record.feature_level;

    if record.name == METADATA_VERSION {
        let new = MetadataVersion(level);
        let (first, last) = (MetadataVersion::MINIMUM, MetadataVersion::LATEST_PRODUCTION);
        require!(
            new == version || new != MetadataVersion::WITH_CLUSTER_ID,
            "metadata.version {new} is not one of {first} to {last}, and only \
             `upgrade_to_cluster_id_record` begins it"
        );
        require!(
            new == version || new.is_production(),
            "metadata.version {new} is not one of {first} to {last}"
        );
        require!(
            !version.downgrade_loses_metadata(new),
            "a downgrade from {version} to {new} can lose metadata"
        );
    } else if let Some(feature) = Feature::from_name(record.name) {
        check_range(feature.name(), level, 0..=feature.level_max())?;
        let needed = feature.dependency(level).unwrap_or(version);
        require!(version >= needed, "level {level} of {feature} needs metadata.version {needed}");
    } else {
        require!(level == 0, "the feature is not one of {METADATA_VERSION}, {}", Feature::names_sorted());
    }
    Ok(())
}

fn check_listener(name: &str, security_protocol: i16) -> Verdict {
    require!(!name.is_empty(), "a listener has no name");
    check_range("security_protocol", security_protocol, 0..=3)
}

fn check_log_dirs(image: &Image, owners: &Owners, broker_id: i32, log_dirs: Array<'_, Uuid>) -> Verdict {
    let mut own = BTreeSet::new();
    for directory in log_dirs {
        require!(own.insert(directory), "log_dirs has directory {directory} twice");
        if let Some(other) = owners.brokers_with(image, directory).find(|owner| *owner != broker_id) {
            return Err(format!("directory {directory} belongs to broker {other}"));
        }
    }
    Ok(())
}

/// Kafka has an index of these lists by broker, in which -1 stands for "no leader". A repeated entry can make a later change fail.
fn check_members(isr: Option<Array<'_, i32>>, eligible: Option<Array<'_, i32>>) -> Verdict {
    for (field, ids) in [("isr", isr), ("eligible_leader_replicas", eligible)] {
        let Some(ids) = ids else { continue };

        // The image refuses a longer list.
        for (at, id) in ids.iter().enumerate().take(REPLICAS_MAX) {
            require!(id >= 0, "{field} has the negative broker id {id}");
            require!(ids.iter().take(at).all(|earlier| earlier != id), "{field} has broker {id} twice");
        }
    }
    Ok(())
}

fn check_acl(image: &Image, owners: &Owners, record: &AccessControlEntryRecord<'_>) -> Verdict {
    // Kafka reads all unknown numbers as one value, so different ACLs would be equal for it. The lower numbers are only for filters.
    check_range("resource_type", record.resource_type, 2..=7)?;
    check_range("pattern_type", record.pattern_type, 3..=4)?;
    check_range("operation", record.operation, 2..=15)?;
    check_range("permission_type", record.permission_type, 2..=3)?;
    check_principal("the principal", record.principal)?;

    require!(image.acls().get(&record.id).is_none(), "an ACL with id {} exists", record.id);
    owners.equal_acl(image, record).map_or(Ok(()), |id| Err(format!("an equal ACL exists, with id {id}")))
}

fn check_principal(field: &str, principal: &str) -> Verdict {
    require!(principal.contains(':'), "{field} must have the form type:name, such as User:alice");
    Ok(())
}

fn check_range(field: &str, value: impl Into<i16>, range: RangeInclusive<i16>) -> Verdict {
    let value = value.into();
    require!(
        range.contains(&value),
        "{field} is {value}, but must be from {} to {}",
        range.start(),
        range.end()
    );
    Ok(())
}
