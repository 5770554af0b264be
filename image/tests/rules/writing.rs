//! The cases of snapshot records for which Kafka's image has no answer.

use crate::support::*;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::ArrayBuf;
use kraftlog_image::{Loss, WriteError};

#[test]
fn the_cluster_id_follows_the_features_and_an_older_version_loses_it() {
    let feature = record!(FeatureLevelRecord, name: "group.version", feature_level: 1);
    let cluster_id = record!(ClusterIdRecord, cluster_id: "a");
    let records = [version(MetadataVersion::WITH_CLUSTER_ID.0), feature.clone(), cluster_id, topic(1)];
    let image = loaded(records.iter().rev().cloned());
    assert!(image.snapshot_records().unwrap().eq(records));
    assert_eq!(image.losses(MetadataVersion(33)), [Loss::ClusterId]);
    assert!(image.snapshot_records_for(MetadataVersion(33)).unwrap().eq([version(33), feature, topic(1)]));
}

#[test]
fn an_image_is_not_written_without_a_metadata_version_that_fits() {
    let with_id = MetadataVersion::WITH_CLUSTER_ID;
    let cases = [
        (topic(1), WriteError::NoMetadataVersion),
        (version(6), WriteError::UnsupportedVersion(MetadataVersion(6))),
        (version(with_id.0), WriteError::NoClusterId(with_id)),
        (version(10), WriteError::WouldLose { version: MetadataVersion(10), loss: Loss::ScramCredentials }),
    ];
    for (record, error) in cases {
        assert_eq!(
            loaded([record, record!(UserScramCredentialRecord)]).snapshot_records().unwrap_err(),
            error
        );
    }
}

#[test]
fn eligible_leader_replicas_are_a_loss_without_their_feature_or_their_version() {
    let nodes = ArrayBuf::of([1]).unwrap();
    let with_elr =
        record!(PartitionRecord, topic_id: id(1), partition_id: 0, last_known_elr: Some(nodes.array()));
    for (level, feature_level, is_lost, is_written) in
        [(23, 1, false, true), (23, 0, true, true), (22, 1, true, false)]
    {
        let feature = record!(FeatureLevelRecord, name: "eligible.leader.replicas.version", feature_level);
        let image = loaded([version(level), feature, topic(1), with_elr.clone()]);
        assert_eq!(image.losses(MetadataVersion(level)) == [Loss::EligibleLeaderReplicas], is_lost);
        assert_eq!(image.snapshot_records().is_ok(), is_written);
    }
}

/// Without the record, Kafka 3.9 takes the cluster for one that was created with KRaft, and refuses its settings.
#[test]
fn the_state_of_a_migration_follows_the_features_while_a_kafka_needs_it() {
    let migration = |zk_migration_state: i8| record!(ZkMigrationStateRecord, zk_migration_state);
    let mut replayer = replayed(&[version(21), topic(1)]);
    for state in [2, 1, 3] {
        let before = replayer.image().clone();
        apply(&mut replayer, &[migration(state)]).unwrap();
        let (image, records) = (replayer.image(), [version(21), migration(state), topic(1)]);
        assert!(image.snapshot_records().unwrap().eq(records.clone()), "state {state}");
        assert_eq!((image.zk_migration_state(), image), (Some(state), &loaded(records)));
        assert_eq!(before.differences(image).count(), 1);
        assert_eq!(image.losses(MetadataVersion(7)), [Loss::ZkMigrationState]);
    }
    apply(&mut replayer, &[version(22)]).unwrap();
    assert!(replayer.image().snapshot_records().unwrap().eq([version(22), topic(1)]));
    assert_eq!(loaded([version(22), migration(1)]).zk_migration_state(), Some(1));
    assert_eq!(loaded([version(21), migration(0)]), loaded([version(21)]));
}
