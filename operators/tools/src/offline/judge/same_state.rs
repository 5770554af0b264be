//! Whether a snapshot has the state that the replay of the log has at its end.
//!
//! A sound snapshot of Kafka can lack three things: what its metadata.version cannot express, configs that the node does not
//! know, and the state of a finished migration from ZooKeeper.

use kraftlog_codecs::metadata::{ConfigRecord, ZkMigrationStateRecord};
use kraftlog_image::{Change, Difference, Image};

/// `LogConfig.configNames()` of Kafka 4.3.1. Kafka 4.4.0 has these names and more, as for the next two lists.
const TOPIC_CONFIGS: &str = "\
    cleanup.policy compression.gzip.level compression.lz4.level compression.type compression.zstd.level delete.retention.ms \
    file.delete.delay.ms flush.messages flush.ms follower.replication.throttled.replicas index.interval.bytes \
    internal.segment.bytes leader.replication.throttled.replicas local.retention.bytes local.retention.ms \
    max.compaction.lag.ms max.message.bytes message.timestamp.after.max.ms message.timestamp.before.max.ms \
    message.timestamp.type min.cleanable.dirty.ratio min.compaction.lag.ms min.insync.replicas preallocate \
    remote.log.copy.disable remote.log.delete.on.disable remote.storage.enable retention.bytes retention.ms segment.bytes \
    segment.index.bytes segment.jitter.ms segment.ms unclean.leader.election.enable";
/// `GroupConfig.configNames()`.
const GROUP_CONFIGS: &str = "\
    consumer.assignment.interval.ms consumer.heartbeat.interval.ms consumer.session.timeout.ms share.assignment.interval.ms \
    share.auto.offset.reset share.delivery.count.limit share.heartbeat.interval.ms share.isolation.level \
    share.partition.max.record.locks share.record.lock.duration.ms share.renew.acknowledge.enable share.session.timeout.ms \
    streams.assignment.interval.ms streams.heartbeat.interval.ms streams.initial.rebalance.delay.ms \
    streams.num.standby.replicas streams.session.timeout.ms";
/// `ClientMetricsConfigs.configNames()`.
const CLIENT_METRICS_CONFIGS: &str = "interval.ms match metrics";
const POST_MIGRATION: i8 = 3;

/// It names no value, because a value may be a secret.
pub(super) fn first_difference(replayed: &Image, loaded: &Image) -> Option<String> {
    let mut differences =
        replayed.differences(loaded).filter(|difference| !is_dropped_by_kafka(difference)).peekable();
    differences.peek()?;
    let [ours, theirs] = [replayed, loaded].map(other_records);
    let has_same_others = ours.zip(theirs).is_some_and(|(ours, theirs)| ours.eq(theirs));
    let difference = differences.find(|difference| {
        !has_same_others || matches!(difference, Difference::Config(..) | Difference::ZkMigrationState(_))
    })?;
    Some(match difference {
        Difference::MetadataVersion(_) | Difference::Feature(..) => "the features".to_owned(),
        Difference::ZkMigrationState(_) => "the state of the migration from ZooKeeper".to_owned(),
        Difference::Broker(id, _) => format!("broker {id}"),
        Difference::Controller(id, _) => format!("controller {id}"),
        Difference::Topic(_, both) => format!("topic {:?}", both.before.or(both.after)?.name()),
        Difference::Partition(topic, id, _) => format!("partition {id} of topic {:?}", topic.name()),
        Difference::Config(_, name, _) => format!("config {name:?}"),
        Difference::Quota(_, name, _) => format!("quota {name:?}"),
        Difference::Acl(id, _) => format!("ACL {id}"),
        Difference::ScramCredential(..) | Difference::DelegationToken(..) => "the credentials".to_owned(),
        _ => "the ids of the cluster or its producers".to_owned(),
    })
}

/// The records of a snapshot, without configs and the state of a migration.
fn other_records(image: &Image) -> Option<impl Iterator<Item = Vec<u8>>> {
    let records = image.snapshot_records_for(image.metadata_version()?).ok()?;
    // The type follows the version of the frame.
    let skipped = [ConfigRecord::API_KEY, ZkMigrationStateRecord::API_KEY];
    Some(records.filter(move |record| !skipped.contains(&record[1].into())))
}

fn is_dropped_by_kafka(difference: &Difference<'_>) -> bool {
    match difference {
        Difference::Config(resource, name, Change { after: None, .. }) => {
            !is_kept_by_every_kafka(resource.resource_type, name)
        }
        Difference::ZkMigrationState(Change { before: Some(POST_MIGRATION), after: None }) => true,
        _ => false,
    }
}

/// The rule of Kafka's `DefaultSupportedConfigChecker`. A node drops the configs of older releases, and during an upgrade also
/// those of newer ones.
fn is_kept_by_every_kafka(resource_type: i8, name: &str) -> bool {
    let known = match resource_type {
        2 => TOPIC_CONFIGS,
        // Plugins of a broker can have any config.
        4 => return true,
        16 => CLIENT_METRICS_CONFIGS,
        32 => GROUP_CONFIGS,
        _ => return false,
    };
    known.split(' ').any(|known| known == name)
}
