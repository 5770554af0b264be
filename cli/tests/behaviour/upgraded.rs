//! After an upgrade, the snapshots of Kafka lack some state that the log has.

use super::support::{DIR_A, ID, Place, STATIC, control_batch};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::control::{ControlRecord, SnapshotFooter, SnapshotHeader};
use kraftlog_codecs::metadata::{ConfigRecord, FeatureLevelRecord, MetadataRecord, ZkMigrationStateRecord};

const LOG: &str = "d1/__cluster_metadata-0/00000000000000000000.log";
const REMOVED: &str = "message.timestamp.difference.max.ms";

fn value<'a>(record: impl Into<MetadataRecord<'a>>) -> Vec<u8> {
    let mut bytes = Vec::new();
    record.into().encode(0, &mut bytes).unwrap();
    bytes
}

fn config(resource_type: i8, name: &str, text: &str) -> Vec<u8> {
    value(ConfigRecord { resource_type, resource_name: "1", name, value: Some(text), ..Default::default() })
}

fn migration(zk_migration_state: i8) -> Vec<u8> {
    value(ZkMigrationStateRecord { zk_migration_state, ..Default::default() })
}

/// A node with a log and a snapshot at its end, whose path is returned. Both begin with the metadata.version.
fn node(feature_level: i16, log: &[Vec<u8>], snapshot: &[Vec<u8>]) -> (Place, String) {
    let version = value(FeatureLevelRecord { name: "metadata.version", feature_level, ..Default::default() });
    let data = |base, records: &[Vec<u8>]| {
        let mut bytes = Vec::new();
        let mut batch = BatchBuilder::new(&mut bytes, BatchOptions::data(base, 1, 0));
        [&version].into_iter().chain(records).for_each(|record| batch.append(None, record).unwrap());
        batch.finish();
        bytes
    };
    let place = Place::new(STATIC);
    place.write(
        "d1/meta.properties",
        format!("version=1\ncluster.id={ID}\nnode.id=1\ndirectory.id={DIR_A}\n"),
    );
    place.write(LOG, data(0, log));
    let path = format!("d1/__cluster_metadata-0/{:020}-0000000001.checkpoint", log.len() + 1);
    let header = control_batch(0, 1, 0, ControlRecord::SnapshotHeader(SnapshotHeader::default()));
    let end = snapshot.len() as i64 + 2;
    let footer = control_batch(end, 1, 0, ControlRecord::SnapshotFooter(SnapshotFooter::default()));
    place.write(&path, [header, data(1, snapshot), footer].concat());
    (place, path)
}

#[test]
fn a_snapshot_may_lack_what_kafka_drops_and_repair_still_works() {
    let kept = config(2, "retention.ms", "5");
    for dropped in [
        config(2, REMOVED, "5"),
        config(2, "remote.copy.lag.ms", "5"),
        config(16, "other", "5"),
        config(32, "streams.assignor.name", "sticky"),
        migration(3),
    ] {
        let (place, _) = node(21, &[dropped, kept.clone()], std::slice::from_ref(&kept));
        let ran = place.run(&["verify", "--deep", "d1"]);
        assert_eq!(ran.code, 0, "{}", ran.out);
        place.write("d1/__cluster_metadata-0/leader-epoch-checkpoint", "junk\n");
        let ran = place.run(&["repair", "d1", "--yes"]);
        assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    }
}

#[test]
fn a_snapshot_that_differs_in_anything_else_is_found() {
    let feature = value(FeatureLevelRecord { name: "group.version", feature_level: 1, ..Default::default() });
    for (log, snapshot, named) in [
        (vec![config(2, REMOVED, "5"), config(2, "retention.ms", "5")], vec![], "retention.ms"),
        (vec![config(4, "plugin.setting", "5")], vec![], "plugin.setting"),
        (vec![config(16, "interval.ms", "5")], vec![], "interval.ms"),
        (vec![config(32, "share.isolation.level", "5")], vec![], "share.isolation.level"),
        (vec![config(2, REMOVED, "5")], vec![config(2, REMOVED, "6")], REMOVED),
        (vec![], vec![config(2, REMOVED, "5")], REMOVED),
        (vec![config(2, REMOVED, "5"), feature], vec![], "the features"),
        (vec![migration(1)], vec![], "state of the migration"),
    ] {
        let ran = node(21, &log, &snapshot).0.run(&["verify", "--deep", "d1"]);
        assert!(
            ran.code == 1 && ran.out.contains("SnapshotDiffers") && ran.out.contains(named),
            "{}",
            ran.out
        );
    }
}

#[test]
fn diff_lists_a_config_of_kafka_3_only_while_a_node_can_have_it() {
    for (level, is_listed) in [(21, true), (30, false)] {
        let (place, snapshot) = node(level, &[config(2, REMOVED, "5")], &[]);
        place.write("log/0.log", place.read(LOG));
        for pair in [["log", &snapshot], [&snapshot, "log"]] {
            let ran = place.run(&["diff", pair[0], pair[1]]);
            assert_eq!((ran.code, ran.out.contains(REMOVED)), (is_listed.into(), is_listed), "{}", ran.err);
            assert_eq!(ran.err.contains("1 topic config(s) of Kafka 3.x"), !is_listed, "{}", ran.err);
        }
    }
}

#[test]
fn shell_and_diff_show_the_state_of_a_migration() {
    let (place, snapshot) = node(21, &[migration(2)], &[migration(1)]);
    place.write("log/0.log", place.read(LOG));
    assert_eq!(
        place.run(&["shell", &snapshot, "cat", "/image/features/zkMigrationState"]).out,
        "MIGRATION\n"
    );
    assert_eq!(
        place.run(&["diff", "log", &snapshot]).out,
        "~ /image/features/zkMigrationState: PRE_MIGRATION -> MIGRATION\n"
    );
}

#[test]
fn restore_refuses_an_unfinished_migration_also_if_only_a_snapshot_shows_it() {
    for (state, code) in [(1, 5), (2, 5), (3, 0)] {
        let (place, _) = node(21, &[migration(state)], &[migration(state)]);
        std::fs::remove_file(place.path(LOG)).unwrap();
        place.write("d1/__cluster_metadata-0/00000000000000000002.log", "");
        std::fs::rename(place.path("d1"), place.path("copy")).unwrap();

        let ran = place.run(&["restore", "-c", "F", "--from", "copy"]);
        assert_eq!(ran.code, code, "{}{}", ran.out, ran.err);
        assert_eq!(ran.err.contains("ZooKeeper"), code == 5, "{}", ran.err);
    }
}

/// The record that has finished the migration is gone, and a snapshot of Kafka 4 does not have that state.
#[test]
fn a_migration_in_an_older_snapshot_does_not_prevent_a_restore() {
    let (place, _) = node(21, &[migration(1), migration(3)], &[]);
    let (earlier, snapshot) = node(21, &[migration(1)], &[migration(1)]);
    place.write(&snapshot, earlier.read(&snapshot));
    std::fs::remove_file(place.path(LOG)).unwrap();
    place.write("d1/__cluster_metadata-0/00000000000000000003.log", "");
    std::fs::rename(place.path("d1"), place.path("copy")).unwrap();

    let ran = place.run(&["restore", "-c", "F", "--from", "copy"]);
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
}

/// The output is larger than the buffer of the command, so that it notices the closed pipe before its last difference.
#[test]
fn a_closed_pipe_does_not_hide_a_difference() {
    let many = Vec::from_iter((0..5000).map(|number| config(4, &format!("plugin.setting.{number}"), "5")));
    let (place, snapshot) = node(21, &[], &many);
    place.write("log/0.log", place.read(LOG));

    assert_eq!(place.status_with_closed_pipe(&["diff", "log", &snapshot]), Some(1));
    assert_eq!(place.status_with_closed_pipe(&["diff", &snapshot, &snapshot]), Some(0));
}
