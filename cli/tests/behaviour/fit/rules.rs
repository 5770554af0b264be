//! The traps of a fit, each on files.

use super::cluster::*;
use super::survey::producer_snapshot;
use kraftlog_codecs::metadata::RemoveTopicRecord;
use serde_json::json;

const FIRST: &str = "00000000000000000000.log";

fn orders(replicas: &[i32]) -> Cluster {
    let mut cluster = Cluster::new();
    cluster.topic("orders", 1, &[replicas]);
    cluster
}

/// A consumer found 500 of 1,300 records: the replica that was behind led, and newer partitions were set aside.
#[test]
fn new_grown_moved_and_lagging_partitions_are_expected_where_their_records_are() {
    let mut cluster = orders(&[11, 12, 13]);
    cluster.topic("moved", 2, &[&[12]]);
    cluster.replica("11a/orders-0", 1, &[run(0, 100)]);
    for path in ["12a/orders-0", "13a/orders-0", "12b/orders-1", "13b/orders-1"] {
        cluster.replica(path, 1, &[run(0, 100), run(1, 100)]);
    }
    cluster.replica("13b/moved-0", 2, &[run(0, 50), run(2, 50)]);
    cluster.replica("12a/late-0", 3, &[run(0, 10)]);
    cluster.replica("13a/late-0", 3, &[run(0, 20)]);
    let fit = cluster.rescue("")["fit"].take();
    assert_eq!(cluster.partition("orders", 0), (12, vec![11, 12, 13]));
    assert_eq!(cluster.partition("orders", 1).1.len(), 3);
    assert_eq!(cluster.partition("moved", 0), (13, vec![13]));
    assert_eq!(cluster.partition("late", 0), (13, vec![13, 12]));
    let image = cluster.image();
    assert_eq!(image.topics().by_name("late").unwrap().id(), topic_id(3));
    assert_eq!(
        Vec::from_iter(image.topics().by_name("moved").unwrap().partition(0).unwrap().directories),
        [directory_id("13b")]
    );
    assert_eq!(
        json!([fit["newPartitions"], fit["movedPartitions"], fit["kept"]]),
        json!([["orders-1"], ["moved-0"], []])
    );
}

#[test]
fn a_replica_that_retention_has_emptied_leads_and_the_stale_one_is_kept() {
    let cluster = orders(&[11, 12]);
    cluster.replica("11a/orders-0", 1, &[run(0, 100)]);
    cluster.replica_from("12a/orders-0", 1, 300, &[run(1, 0)]);
    let stale = cluster.place.read(&format!("11a/orders-0/{FIRST}"));
    let lost = cluster.rescue("")["lost"].to_string();
    assert!(lost.contains("100 records of orders-0 on 11"), "{lost}");
    assert_eq!(cluster.partition("orders", 0), (12, vec![11, 12]));
    assert_eq!(cluster.kept(&format!("moved/orders-0/{FIRST}")), stale);
}

/// After a power failure, they can be acknowledged records that the leader never had.
#[test]
fn the_records_of_a_follower_before_the_log_start_of_its_leader_are_copied_unless_the_operator_drops_them() {
    for drops in [false, true] {
        let cluster = orders(&[11, 12]);
        cluster.replica("11a/orders-0", 1, &[run(0, 20)]);
        cluster.replica_from("12a/orders-0", 1, 8, &[run(0, 22)]);
        let (path, second) = (format!("11a/orders-0/{FIRST}"), "orders-0/00000000000000000005.log");
        let bytes = cluster.place.read(&path);
        let batches = |from: usize, to: usize| &bytes[bytes.len() / 20 * from..bytes.len() / 20 * to];
        cluster.place.write(&path, batches(0, 5));
        cluster.place.write(&format!("11a/{second}"), batches(5, 20));
        // The operator has read the warning only after the restore.
        cluster.survey_all();
        let report = cluster.restore("");
        assert!(report["warnings"].to_string().contains("restore with --drop-expired"), "{report}");
        assert!(report["lost"].to_string().contains("8 records of orders-0 on 11"), "{report}");
        cluster.restore(if drops { "--drop-expired" } else { "" });
        succeeded(cluster.join(11, "--from d1 --yes"));
        assert_eq!(cluster.place.tree().keys().any(|path| path.contains("/expired/")), !drops);
        if !drops {
            assert_eq!(cluster.kept(&format!("expired/orders-0/{FIRST}")), batches(0, 5));
            assert_eq!(cluster.kept(&format!("expired/{second}")), batches(5, 8));
        }
        assert_eq!(cluster.place.read(&path), batches(0, 5));
    }
}

#[test]
fn committed_records_of_an_older_epoch_win_against_a_longer_end_of_a_newer_one() {
    let cluster = orders(&[12, 11]);
    cluster.replica("11a/orders-0", 1, &[run(0, 10), run(1, 2), run(3, 0)]);
    cluster.replica("12a/orders-0", 1, &[run(0, 10), run(2, 5)]);
    cluster.offsets("11a", "replication", &["orders 0 12"]);
    cluster.offsets("12a", "replication", &["orders 0 10"]);
    let before = cluster.place.read(&format!("12a/orders-0/{FIRST}"));
    let fit = cluster.rescue("")["fit"].take();
    assert_eq!(cluster.partition("orders", 0), (11, vec![12, 11]));
    assert_eq!(
        fit["kept"],
        json!([{ "broker": 12, "name": "orders-0", "records": 5, "invalidBytes": 0, "isOtherTopic": false }])
    );
    assert_eq!(cluster.kept(&format!("cut/orders-0/{FIRST}")), before[before.len() / 3 * 2..]);
    assert_eq!(cluster.place.read(&format!("12a/orders-0/{FIRST}")), before);
}

#[test]
fn the_longest_file_does_not_lead_if_kafka_will_cut_it_or_it_has_a_gap() {
    let cluster = orders(&[11, 12]);
    cluster.replica("11a/orders-0", 1, &[run(0, 20)]);
    cluster.replica("12a/orders-0", 1, &[run(0, 15)]);
    let mut bytes = cluster.place.read(&format!("11a/orders-0/{FIRST}"));
    let half = bytes.len() / 2;
    bytes[half + 80] ^= 1;
    cluster.place.write(&format!("11a/orders-0/{FIRST}"), &bytes);
    cluster.rescue("");
    assert_eq!(cluster.partition("orders", 0).0, 12);
    assert_eq!(cluster.kept(&format!("cut/orders-0/{FIRST}")), bytes[half..]);

    let cluster = orders(&[11, 12]);
    cluster.replica_from("11a/orders-0", 1, 10, &[run(0, 10)]);
    cluster.replica("11a/orders-0", 1, &[run(0, 7)]);
    cluster.offsets("11a", "recovery-point", &["orders 0 0"]);
    cluster.replica("12a/orders-0", 1, &[run(0, 15)]);
    cluster.survey_all();
    assert!(cluster.refusal("").contains("with a gap at 7"));
    cluster.replica("12a/orders-0", 1, &[run(0, 20)]);
    cluster.rescue("");
    assert_eq!(cluster.partition("orders", 0).0, 12);
}

#[test]
fn after_a_restore_without_surveys_the_same_commands_bring_stray_partitions_back() {
    let cluster = orders(&[11]);
    succeeded(cluster.run("--from backup --yes"));
    cluster.replica("11a/orders-0", 1, &[]);
    cluster.replica(&format!("11a/orders-0{STRAY}"), 2, &[run(0, 30)]);
    cluster.replica(&format!("12b/orders-0{STRAY}"), 2, &[run(0, 20)]);
    cluster.offsets("11a", "log-start", &["orders 0 99", "other 0 5"]);
    cluster.place.write("11a/.kafka_cleanshutdown", "");
    let time_entry =
        |offset: i32| [&(TIME_MS + i64::from(offset)).to_be_bytes()[..], &offset.to_be_bytes()].concat();
    let offset_entry = vec![0, 0, 0, 10, 0, 0, 4, 56];
    for (suffix, entry) in [("index", offset_entry.clone()), ("timeindex", time_entry(10))] {
        cluster.place.write(
            &format!("11a/orders-0{STRAY}/00000000000000000000.{suffix}"),
            [entry, vec![0; 1200]].concat(),
        );
    }
    cluster.place.write("12b/.kafka_cleanshutdown", "");
    cluster
        .place
        .write(&format!("12b/orders-0{STRAY}/00000000000000000000.snapshot"), producer_snapshot(5, 0));
    let records = cluster.place.read(&format!("11a/orders-0{STRAY}/{FIRST}"));
    std::fs::write(cluster.place.path("11a/orders-0/00000000000000000099.log"), "").unwrap();
    cluster.rescue("");
    assert_eq!(cluster.image().topics().by_name("orders").unwrap().id(), topic_id(2));
    assert_eq!(cluster.partition("orders", 0), (11, vec![11, 12]));
    assert_eq!(cluster.place.read(&format!("11a/orders-0/{FIRST}")), records);
    assert_eq!(cluster.place.read("12b/orders-0/00000000000000000000.snapshot"), producer_snapshot(5, 0));
    // With that log start, Kafka would remove all segments. With the zeros, it would take the segment for one from 1970.
    assert_eq!(cluster.place.read("11a/log-start-offset-checkpoint"), b"0\n1\nother 0 5\n");
    assert_eq!(cluster.place.read("11a/orders-0/00000000000000000000.index"), offset_entry);
    assert_eq!(
        cluster.place.read("11a/orders-0/00000000000000000000.timeindex"),
        [10, 29].map(time_entry).concat()
    );
    assert_eq!(cluster.place.read("11a/orders-0/00000000000000000000.snapshot").len(), 10);
}

#[test]
fn a_future_directory_replaces_the_current_one_only_if_it_has_more() {
    for (future, used) in [(5, "11a"), (10, "11a"), (12, "11b")] {
        let cluster = orders(&[11]);
        cluster.replica("11a/orders-0", 1, &[run(0, 10)]);
        cluster.replica(&format!("11b/orders-0{FUTURE}"), 1, &[run(0, future)]);
        cluster.rescue("");
        let image = cluster.image();
        assert_eq!(
            Vec::from_iter(image.topics().by_name("orders").unwrap().partition(0).unwrap().directories),
            [cluster.place.meta(used, "directory.id").unwrap().parse().unwrap()]
        );
        let left = cluster
            .place
            .tree()
            .into_keys()
            .filter(|path| path.matches('/').count() == 1 && path.contains("/orders"));
        assert_eq!(Vec::from_iter(left), [format!("{used}/orders-0")]);
    }
}

#[test]
fn a_deleted_topic_returns_only_on_request_and_its_directories_are_kept() {
    let history = || {
        let mut cluster = orders(&[11]);
        cluster.topic("removed", 2, &[&[12]]);
        cluster.topic("logged", 3, &[&[13]]);
        cluster.record(0, RemoveTopicRecord { topic_id: topic_id(3), ..Default::default() });
        cluster.replica(&format!("11a/orders-0{DELETE}"), 1, &[run(0, 10)]);
        cluster.replica("13a/logged-0", 3, &[run(0, 10)]);
        cluster
    };
    let cluster = history();
    assert_eq!(cluster.rescue("")["fit"]["deletedTopics"], json!(["logged", "orders", "removed"]));
    assert!(cluster.image().topics().is_empty());
    assert!(!cluster.kept(&format!("moved/orders-0{DELETE}/{FIRST}")).is_empty());

    let cluster = history();
    cluster.survey_all();
    assert!(cluster.refusal("--undelete order").contains("check the spelling"));
    assert_eq!(
        cluster.rescue("--undelete orders --undelete logged")["fit"]["deletedTopics"],
        json!(["removed"])
    );
    assert_eq!((cluster.partition("orders", 0).0, cluster.partition("logged", 0).0), (11, 13));
    assert!(cluster.place.path("11a/orders-0").exists());
}

/// The broker that was stopped during the deletion had every record, and followed an empty leader after the restore.
#[test]
fn the_replica_that_has_survived_a_deletion_leads() {
    let cluster = orders(&[11, 12]);
    cluster.replica("12a/orders-0", 1, &[run(0, 200)]);
    cluster.rescue("");
    assert_eq!(cluster.partition("orders", 0), (12, vec![11, 12]));
}

#[test]
fn epochs_and_producer_ids_are_above_all_that_a_disk_knows() {
    let cluster = orders(&[11]);
    cluster.replica("11a/orders-0", 1, &[run(0, 10), run(5_000_000, 0)]);
    cluster
        .place
        .write("11a/orders-0/00000000000000000010.snapshot", producer_snapshot(7_000_000_000_000, 9_000_000));
    cluster.rescue("");
    let image = cluster.image();
    assert!(image.next_producer_id() >= Some(8_000_000_000_000));
    assert!(image.topics().by_name("orders").unwrap().partition(0).unwrap().leader_epoch >= 10_000_000);
}

#[test]
fn gaps_become_empty_partitions_and_internal_topics_get_their_count_and_settings() {
    let cluster = Cluster::new();
    BROKERS.iter().for_each(|id| {
        cluster.configure(*id, "offsets.topic.num.partitions=4\noffsets.topic.replication.factor=2\n")
    });
    cluster.replica("11a/late-2", 1, &[run(0, 1)]);
    cluster.replica("12a/__consumer_offsets-1", 2, &[run(0, 1)]);
    let fit = cluster.rescue("")["fit"].take();
    assert_eq!(
        fit["emptyPartitions"],
        json!(["__consumer_offsets-0", "__consumer_offsets-2", "__consumer_offsets-3", "late-0", "late-1"])
    );
    assert_eq!(cluster.partition("__consumer_offsets", 3).1.len(), 2);
    assert_eq!(cluster.topic_config("__consumer_offsets", "cleanup.policy").as_deref(), Some("compact"));
    assert_eq!(
        cluster.topic_config("__consumer_offsets", "unclean.leader.election.enable").as_deref(),
        Some("false")
    );
}

#[test]
fn a_directory_with_a_huge_partition_number_creates_no_partitions() {
    let cluster = Cluster::new();
    cluster.replica("11a/saved-20261224", 1, &[run(0, 1)]);
    cluster.survey_all();
    assert!(cluster.refusal("").contains("saved would have 20261225 partitions"));
}

/// A broker without a log gets the newest snapshot first, and may set aside what that state lacks.
#[test]
fn the_newest_snapshot_of_the_restored_log_has_the_fit() {
    let cluster = orders(&[11]);
    cluster.replica("12a/late-0", 2, &[run(0, 10)]);
    cluster.rescue("");
    let newest = cluster
        .place
        .tree()
        .into_keys()
        .rfind(|path| path.starts_with("d1/") && path.ends_with(".checkpoint"))
        .unwrap();
    assert_eq!(cluster.image_of(&newest).topics(), cluster.image().topics());
    succeeded(cluster.place.run(&["verify", "d1", "--deep"]));
}
