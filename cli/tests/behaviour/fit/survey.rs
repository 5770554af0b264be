//! `info --partitions`.

use super::cluster::*;
use crate::support::Place;
use kraftlog_codecs::batch::{Attributes, BatchBuilder, BatchHeader, BatchOptions, CRC_FROM, HEADER_BYTES};
use kraftlog_codecs::crc::crc32c;
use kraftlog_io::DirLock;
use serde_json::{Value, json};

const SEGMENT: &str = "11a/orders-0/00000000000000000000.log";
const BATCH_BYTES: usize = 108;

fn first(cluster: &Cluster) -> Value {
    cluster.survey(11)["directories"][0]["replicas"][0].take()
}

/// A producer snapshot with one entry.
pub(super) fn producer_snapshot(id: i64, coordinator_epoch: i32) -> Vec<u8> {
    let body =
        [&1_i32.to_be_bytes()[..], &id.to_be_bytes(), &[0; 26], &coordinator_epoch.to_be_bytes(), &[0xff; 8]]
            .concat();
    [&[0, 1][..], &crc32c(&body).to_be_bytes(), &body].concat()
}

#[test]
fn the_end_of_a_partition_of_a_real_kafka_is_its_recovery_point_after_a_clean_stop() {
    let place = Place::new(&crate::support::TWO_DIRS.replace("d1,d2", "d1"));
    place.unpack("single-node-4.4.0/stopped", "d1");
    let before = place.tree();
    let report: Value =
        serde_json::from_str(&succeeded(place.run(&["info", "-c", "F", "--partitions", "--output", "json"])))
            .unwrap();
    assert!(place.tree() == before);
    let (dir, points) = (
        &report["survey"]["directories"][0],
        String::from_utf8(place.read("d1/recovery-point-offset-checkpoint")).unwrap(),
    );
    assert_eq!((&report["survey"]["version"], &dir["cleanStop"]), (&json!(1), &json!(true)));
    assert_eq!(dir["directoryId"], place.meta("d1", "directory.id").unwrap());
    assert!(!dir["replicas"].as_array().unwrap().is_empty());
    for replica in dir["replicas"].as_array().unwrap() {
        let (topic, partition) = replica["name"].as_str().unwrap().rsplit_once('-').unwrap();
        assert!(
            points.contains(&format!("\n{topic} {partition} {}\n", replica["end"])),
            "{replica} {points}"
        );
        assert_eq!(replica["highWatermark"], replica["end"]);
    }
}

#[test]
fn all_directories_of_all_states_are_listed_and_only_those_in_use_have_offsets() {
    let cluster = Cluster::new();
    cluster.replica("11a/orders-0", 1, &[run(0, 5), run(3, 5), run(4, 0)]);
    cluster.replica(&format!("11a/orders-0{STRAY}"), 2, &[run(0, 7)]);
    cluster.replica(&format!("11b/gone-1{DELETE}"), 3, &[run(0, 2)]);
    cluster.replica(&format!("11b/orders-0{FUTURE}"), 1, &[run(0, 3)]);
    cluster.offsets("11a", "replication", &["orders 0 8"]);
    cluster.offsets("11a", "log-start", &["orders 0 2"]);
    cluster.place.write("11a/orders-0/00000000000000000005.snapshot", producer_snapshot(4711, 12));
    let survey = cluster.survey(11);
    let all =
        survey["directories"].as_array().unwrap().iter().flat_map(|dir| dir["replicas"].as_array().unwrap());
    let keys = ["logStart", "highWatermark", "end", "producerIdMax", "coordinatorEpochMax"];
    let numbers = Vec::from_iter(all.map(|one| keys.map(|key| one[key].as_i64().unwrap())));
    assert_eq!(numbers, [[2, 8, 10, 4711, 12], [0, -1, 7, -1, -1], [0, -1, 2, -1, -1], [0, -1, 3, -1, -1]]);
    let epochs = first(&cluster)["epochs"].take();
    let epochs = epochs
        .as_array()
        .unwrap()
        .iter()
        .map(|one| json!([one["epoch"], one["offset"], one["isFirst"], one["crc"].is_u64()]));
    assert_eq!(
        Value::from_iter(epochs),
        json!([[0, 0, false, true], [3, 5, true, true], [4, 10, false, false]])
    );
    let text = succeeded(cluster.place.run(&["info", "-c", "11.properties", "--partitions"]));
    assert!(
        text.lines()
            .any(|line| line.split_whitespace().take(4).eq(["2", "8", "10", "4"])
                && line.ends_with(" orders-0")),
        "{text}"
    );
}

#[test]
fn a_damaged_batch_ends_the_replica_only_where_kafka_checks_it() {
    let cluster = Cluster::new();
    cluster.replica_from("11a/orders-0", 1, 10, &[run(0, 10)]);
    cluster.replica("11a/orders-0", 1, &[run(0, 10)]);
    let mut bytes = cluster.place.read(SEGMENT);
    assert_eq!(bytes.len(), 10 * BATCH_BYTES);
    bytes[4 * BATCH_BYTES + 80] ^= 1;
    cluster.place.write(SEGMENT, bytes);
    let end = || json!([first(&cluster)["end"], first(&cluster)["invalidBytes"]]);
    for (point, expected) in [(9, json!([4, 16 * BATCH_BYTES])), (10, json!([20, 0]))] {
        cluster.offsets("11a", "recovery-point", &[&format!("orders 0 {point}")]);
        assert_eq!(end(), expected, "recovery point {point}");
    }
    cluster.offsets("11a", "recovery-point", &["orders 0 0"]);
    cluster.place.write("11a/.kafka_cleanshutdown", "");
    assert_eq!(end(), json!([20, 0]));
}

#[test]
fn an_empty_last_segment_ends_at_its_base_and_zeros_are_no_cut() {
    let cluster = Cluster::new();
    cluster.replica("11a/orders-0", 1, &[run(0, 3)]);
    cluster.place.write(SEGMENT, [cluster.place.read(SEGMENT), vec![0; 5000]].concat());
    assert_eq!(json!([first(&cluster)["end"], first(&cluster)["invalidBytes"]]), json!([3, 0]));
    // Compaction has removed the records from 3 to 49.
    cluster.replica("11a/orders-0", 1, &[run(0, 3)]);
    cluster.place.write("11a/orders-0/00000000000000000050.log", "");
    assert_eq!(first(&cluster)["gap"], 3, "without a recovery point, nothing is known to be synced");
    for (compacted_end, gap) in [(50, -1), (3, 3)] {
        cluster.offsets("11a", "cleaner", &[&format!("orders 0 {compacted_end}")]);
        assert_eq!(first(&cluster)["gap"], gap);
    }
    cluster.offsets("11a", "recovery-point", &["orders 0 50"]);
    assert_eq!(json!([first(&cluster)["end"], first(&cluster)["gap"]]), json!([50, -1]));
}

#[test]
fn what_kafka_will_keep_is_not_guessed_and_the_advice_leads_to_a_survey() {
    let rename = |cluster: &Cluster, from: &str| {
        std::fs::rename(cluster.place.path(from), cluster.place.path("renamed")).unwrap()
    };
    let old_message = [&3_i64.to_be_bytes()[..], &22_i32.to_be_bytes(), &[9, 9, 9, 9, 1], &[0; 17]].concat();
    for (file, more, advice, renamed) in [
        (SEGMENT, vec![7; 30], "rename .kafka_cleanshutdown", "11a/.kafka_cleanshutdown"),
        (SEGMENT, old_message, "before Kafka 0.11", "11a/orders-0"),
        (
            "11a/orders-0/leader-epoch-checkpoint",
            b"x".to_vec(),
            "rename this file",
            "11a/orders-0/leader-epoch-checkpoint",
        ),
        ("11a/orders-0/partition.metadata", b"\0".to_vec(), "no valid partition.metadata", "11a/orders-0"),
        (
            "11a/replication-offset-checkpoint",
            b"x".to_vec(),
            "rename the file",
            "11a/replication-offset-checkpoint",
        ),
    ] {
        let cluster = Cluster::new();
        cluster.replica("11a/orders-0", 1, &[run(0, 3)]);
        cluster.offsets("11a", "replication", &["orders 0 3"]);
        cluster.place.write("11a/.kafka_cleanshutdown", "");
        let kept = if file == SEGMENT { cluster.place.read(file) } else { Vec::new() };
        cluster.place.write(file, [kept, more].concat());
        assert_eq!(cluster.info(11).code, 1, "{advice}");
        cluster.survey_all();
        assert!(cluster.refusal("").contains(advice), "{advice}");
        rename(&cluster, renamed);
        cluster.rescue("");
    }
}

#[test]
fn a_control_character_is_a_problem_of_the_survey_and_the_advice_leads_to_a_restore() {
    for (mistake, advice, remedy) in [
        (
            r"sed -i 's/^cluster.id=.*/&\\r/' 11a/meta.properties 11b/meta.properties",
            "11a/meta.properties: cluster.id has a control character",
            r"sed -i.kept 's/\\r$//' 11a/meta.properties 11b/meta.properties",
        ),
        (
            r#"mv 11a "$(printf '11\ta')" && sed -i 's/=11a/=11\\ta/' 11.properties"#,
            "11?a: its path has a control character",
            r#"sed -i 's/=11\\ta/=11a/' 11.properties && mv "$(printf '11\ta')" 11a"#,
        ),
    ] {
        let cluster = Cluster::new();
        cluster.replica("11a/orders-0", 1, &[run(0, 3)]);
        succeeded(cluster.place.shell(mistake));
        cluster.info(11).expect(1, advice);
        cluster.survey_all();
        assert!(cluster.refusal("").contains(advice), "{advice}");
        cluster.run("--rebuild --release-version 4.0").expect(5, advice);

        succeeded(cluster.place.shell(remedy));
        cluster.rescue("");
    }
}

#[test]
fn a_control_character_in_the_name_of_the_configuration_does_not_hide_its_problem() {
    let cluster = Cluster::new();
    cluster.configure(11, "offsets.topic.num.partitions=0");
    cluster.survey_all();
    cluster.place.write("a\tb", cluster.place.read("11.properties"));
    let report = cluster.place.run(&["info", "-c", "a\tb", "--partitions", "--output", "json"]).out;
    cluster.place.write("11.json", report);

    let refusal = cluster.refusal("");
    assert!(refusal.contains("a?b") && refusal.contains("is not a positive number"), "{refusal}");
}

#[test]
fn the_report_of_a_running_broker_or_one_without_partitions_is_no_survey() {
    let cluster = Cluster::new();
    cluster.place.write(
        "11a/__cluster_metadata-0/00000000000000000000.log",
        cluster.place.read("backup/__cluster_metadata-0/00000000000000000000.log"),
    );
    let plain = succeeded(cluster.place.run(&["info", "-c", "11.properties", "--output", "json"]));
    let lock = DirLock::acquire(&cluster.place.path("11b")).unwrap();
    let running = cluster.info(11);
    assert!(running.err.contains("stop it first"), "{}", running.err);
    drop(lock);
    for report in [plain, running.out] {
        cluster.place.write("11.json", report);
        let plan: Value =
            serde_json::from_str(&succeeded(cluster.run("--from backup --output json"))).unwrap();
        assert_eq!((&plan["fit"], plan["copies"].as_array().unwrap().len()), (&Value::Null, 2));
    }
}

#[test]
fn a_survey_that_was_changed_or_has_another_version_is_refused() {
    let cluster = Cluster::new();
    cluster.replica("11a/orders-0", 1, &[run(0, 3)]);
    let report = cluster.info(11).out;
    for (from, to, text) in [
        ("\"version\":1,", "\"version\":2,", "version 2"),
        ("orders-0", "../orders-0", "invalid name"),
        ("\"end\":3", "\"end\":-3", "invalid offset"),
    ] {
        cluster.place.write("11.json", report.replace(from, to));
        let ran = cluster.run("--from backup");
        assert!(ran.code == 2 && ran.err.contains(text), "{}", ran.err);
    }
}

/// The first batch of a replica, from the producer 4711. As a marker, it has the coordinator epoch 77.
fn batch_of_producer(attributes: Attributes) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(0, 0, 0));
    builder.append(None, &[0, 0, 0, 0, 0, 77]).unwrap();
    let mut header = BatchHeader { producer_id: 4711, producer_epoch: 0, attributes, ..builder.finish() };
    bytes[..HEADER_BYTES].copy_from_slice(&header.encode());
    header.crc = crc32c(&bytes[CRC_FROM..]);
    bytes[..HEADER_BYTES].copy_from_slice(&header.encode());
    bytes
}

#[test]
fn an_open_transaction_without_an_offset_for_its_marker_is_a_problem_of_the_survey() {
    let cluster = Cluster::new();
    cluster.replica("11a/orders-0", 1, &[run(0, 0)]);
    cluster.place.write(SEGMENT, batch_of_producer(Attributes(0x10)));
    cluster.place.write(&format!("11a/orders-0/{:020}.log", i64::MAX), "");
    cluster.info(11).expect(1, "move the directory out of log.dirs");

    succeeded(cluster.place.shell("mv 11a/orders-0 saved"));
    cluster.survey_all();
    succeeded(cluster.run("--from backup"));
}

#[test]
fn after_a_crash_the_producer_and_the_coordinator_of_a_marker_count() {
    let cluster = Cluster::new();
    cluster.replica("11a/orders-0", 1, &[run(0, 0)]);
    let bytes = batch_of_producer(Attributes(0x30));
    cluster.place.write(SEGMENT, &bytes);
    assert_eq!(
        json!([first(&cluster)["producerIdMax"], first(&cluster)["coordinatorEpochMax"]]),
        json!([4711, 77])
    );
    cluster.place.write(SEGMENT, bytes.repeat(2));
    assert!(cluster.info(11).err.contains("are not in order"));
}

#[test]
fn a_replica_that_ends_before_its_log_start_is_kept_completely() {
    let cluster = Cluster::new();
    cluster.replica("11a/orders-0", 1, &[run(0, 3)]);
    cluster.offsets("11a", "log-start", &["orders 0 9"]);
    assert_eq!(json!([first(&cluster)["logStart"], first(&cluster)["end"]]), json!([9, 9]));
    cluster.rescue("");
    assert_eq!(cluster.kept("cut/orders-0/00000000000000000000.log"), cluster.place.read(SEGMENT));
}

#[test]
fn a_batch_above_its_recorded_epoch_shows_that_entries_were_lost() {
    let cluster = Cluster::new();
    cluster.replica("11a/orders-0", 1, &[run(0, 5), run(3, 5)]);
    cluster.place.write("11a/.kafka_cleanshutdown", "");
    assert_eq!(first(&cluster)["hasLostEpochs"], false);
    for entry in ["1 10", "3 10", "3 7"] {
        cluster.place.write("11a/orders-0/leader-epoch-checkpoint", format!("0\n2\n0 0\n{entry}\n"));
        assert_eq!(first(&cluster)["hasLostEpochs"], true, "{entry}");
    }
    // Records were deleted just before the broker was killed.
    cluster.place.write("11a/orders-0/leader-epoch-checkpoint", "0\n1\n3 7\n");
    assert_eq!(first(&cluster)["hasLostEpochs"], false);
}

#[test]
fn what_follows_the_two_lines_of_partition_metadata_is_ignored_as_by_kafka() {
    let cluster = Cluster::new();
    cluster.replica("11a/orders-0", 1, &[run(0, 5)]);
    let path = "11a/orders-0/partition.metadata";
    cluster.place.write(path, [cluster.place.read(path), vec![b'#'; 1 << 20]].concat());
    assert_eq!(first(&cluster)["topicId"], topic_id(1).to_string());
}
