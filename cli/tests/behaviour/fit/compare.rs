//! `info --compare-with`, and the fit of a cluster whose producers wrote after a restore without surveys.

use super::cluster::*;
use super::survey::producer_snapshot;
use kraftlog_io::DirLock;
use serde_json::{Value, json};

const SNAPSHOT: &str = "11a/orders-0/00000000000000000001.snapshot";
const FIRST: &str = "00000000000000000000.log";

/// `orders-0` has these replicas, each with its first offset. A producer with an id from a restore has written to the first one.
fn written_again(replicas: &[(i64, &[Run])]) -> Cluster {
    let mut cluster = Cluster::new();
    cluster.topic("orders", 1, &[&BROKERS[..replicas.len()]]);
    for (id, (start, runs)) in BROKERS.iter().zip(replicas) {
        cluster.replica_from(&format!("{id}a/orders-0"), 1, *start, runs);
    }
    cluster.place.write(SNAPSHOT, producer_snapshot(1_000_000_000_007, 0));
    cluster.survey_all();
    cluster
}

/// Runs the command at the end of the line that has it, on these brokers. Their surveys are replaced.
fn compare(cluster: &Cluster, text: &str, brokers: &[i32]) {
    let command = text.lines().find_map(|line| Some(line.split_once("kraftlog info")?.1)).expect(text);
    let command = format!("{} info {command}", env!("CARGO_BIN_EXE_kraftlog"));
    for id in BROKERS {
        cluster.place.write(&format!("surveys/{id}.json"), cluster.place.read(&format!("{id}.json")));
    }
    for id in brokers {
        cluster.place.write("server.properties", cluster.place.read(&format!("{id}.properties")));
        cluster.place.shell(&command.replace("-ID", &format!("-{id}")));
        cluster.place.write(&format!("{id}.json"), cluster.place.read(&format!("compared-{id}.json")));
    }
}

/// Changes the first record. After a clean stop, Kafka does not check it.
fn damage(cluster: &Cluster, dir: &str) {
    let segment = format!("{dir}/orders-0/{FIRST}");
    let mut bytes = cluster.place.read(&segment);
    bytes[70] ^= 1;
    cluster.place.write(&segment, bytes);
    cluster.place.write(&format!("{dir}/.kafka_cleanshutdown"), "");
}

fn restore_and_join(cluster: &Cluster, words: &str) -> Value {
    let fit = cluster.restore(words)["fit"].take();
    BROKERS.iter().for_each(|id| drop(succeeded(cluster.join(*id, "--from d1 --yes"))));
    fit
}

#[test]
fn the_comparison_finds_other_records_that_the_ends_do_not_show() {
    let (ours, in_the_middle, at_the_end) =
        ([run(0, 20)], [run(0, 5), again(0, 1), run(0, 14)], [run(0, 5), again(0, 5)]);
    for theirs in [&in_the_middle[..], &at_the_end] {
        let cluster = written_again(&[(0, &ours), (0, theirs)]);
        let (refusal, before) = (cluster.refusal(""), cluster.place.read(&format!("12a/orders-0/{FIRST}")));
        assert!(refusal.contains("`surveys` on brokers 11 and 12,"), "{refusal}");
        succeeded(cluster.run(&format!("--from backup {}", option_with(&refusal, "may be missing"))));

        compare(&cluster, &refusal, &[11]);
        assert!(cluster.refusal("--accept-uncompared").contains("`surveys` on broker 12,"));
        compare(&cluster, &refusal, &[12]);
        let refusal = cluster.refusal("");
        assert!(refusal.contains("they have different batches"), "{refusal}");
        let dump = succeeded(cluster.place.run(&["dump", &format!("12a/orders-0/{FIRST}")]));
        assert!(dump.contains("baseOffset: 5 "), "{dump}");
        let option = option_with(&refusal, "11:orders-0");
        let plan = succeeded(cluster.run(&format!("--from backup {option} --output json")));
        assert!(plan.contains("of 1 partition (orders-0). This can be ACKNOWLEDGED records"), "{plan}");
        assert_eq!(restore_and_join(&cluster, &option)["isCompared"], true);
        assert!(!cluster.place.path("12a/orders-0").exists());
        assert_eq!(cluster.kept(&format!("moved/orders-0/{FIRST}")), before);
    }
}

#[test]
fn parts_of_one_log_follow_it_without_a_question_whatever_their_segments_are() {
    let cluster =
        written_again(&[(0, &[run(0, 10), run(1, 10)]), (3, &[run(0, 7), run(1, 2)]), (0, &[run(0, 7)])]);
    // Other segments, and a log start in the middle of one.
    let segment = format!("13a/orders-0/{FIRST}");
    let bytes = cluster.place.read(&segment);
    let (first, second) = bytes.split_at(bytes.len() / 7 * 4);
    cluster.place.write(&segment, first);
    cluster.place.write("13a/orders-0/00000000000000000004.log", [second, b"torn"].concat());
    cluster.offsets("13a", "log-start", &["orders 0 2"]);
    cluster.survey_all();
    compare(&cluster, &cluster.refusal(""), &BROKERS);
    let fit = restore_and_join(&cluster, "");
    assert_eq!(cluster.partition("orders", 0), (11, vec![11, 12, 13]));
    assert_eq!(fit["chosenPartitions"], json!([]));
    assert_eq!(
        json!([fit["kept"][0]["records"], fit["kept"][0]["invalidBytes"], fit["kept"][1]]),
        json!([0, 4, null])
    );
}

#[test]
fn a_compared_leader_must_have_every_offset_of_the_others() {
    for (what, start, ours, theirs) in [
        ("older records", 5, &[run(0, 15)][..], &[run(0, 10)][..]),
        ("no common offset", 10, &[run(0, 15)], &[run(0, 10)]),
        ("a tail above its high watermark", 0, &[run(0, 10), run(1, 5)], &[run(0, 12)]),
    ] {
        let cluster = written_again(&[(start, ours), (0, theirs)]);
        cluster.offsets("11a", "replication", &["orders 0 15"]);
        cluster.offsets("12a", "replication", &["orders 0 10"]);
        cluster.survey_all();
        succeeded(cluster.run("--from backup --accept-uncompared"));
        compare(&cluster, &cluster.refusal(""), &BROKERS);
        let refusal = cluster.refusal("");
        assert_eq!(refusal.contains("all batches are equal"), start == 5, "{what}: {refusal}");
        restore_and_join(&cluster, &option_with(&refusal, "11:orders-0"));
        assert!(!cluster.kept(&format!("moved/orders-0/{FIRST}")).is_empty(), "{what}");
    }
}

#[test]
fn replicas_with_the_same_damage_are_not_known_to_be_equal() {
    let cluster = written_again(&[(0, &[run(0, 20)]), (0, &[run(0, 5), again(0, 1), run(0, 14)])]);
    ["11a", "12a"].iter().for_each(|dir| damage(&cluster, dir));
    cluster.survey_all();
    compare(&cluster, &cluster.refusal(""), &BROKERS);
    assert_eq!(cluster.refusal("").matches("DAMAGED").count(), 2);
}

#[test]
fn a_damaged_replica_is_marked_and_not_chosen_with_its_broker() {
    let cluster = written_again(&[(0, &[run(0, 20)]), (0, &[run(0, 20)])]);
    damage(&cluster, "11a");
    cluster.survey_all();
    let ran =
        cluster.place.run(&["info", "-c", "11.properties", "--partitions", "--compare-with", "12.json"]);
    assert!(ran.err.contains("damaged in 1 replica (orders-0)"), "{}", ran.err);
    compare(&cluster, &cluster.refusal(""), &BROKERS);
    assert_eq!(
        option_with(&cluster.refusal("--choose-replica 11"), "DAMAGED").trim(),
        "--choose-replica 11:orders-0"
    );
    restore_and_join(&cluster, "--choose-replica 11 --choose-replica 12");
    assert_eq!(cluster.partition("orders", 0), (12, vec![11, 12]));
    assert!(!cluster.place.path("11a/orders-0").exists());
}

#[test]
fn only_a_restore_without_surveys_makes_a_comparison_necessary() {
    let first = written_again(&[(0, &[run(0, 5)])]);
    first.restore("");
    let fitted = first.image().next_producer_id().unwrap();
    for (producer_id, code) in [(fitted + 7, 0), (fitted + 7 + 1_000_000_000_000, 5)] {
        let cluster = written_again(&[(0, &[run(0, 5), run(1_000_000, 5)]), (0, &[run(0, 5)])]);
        cluster.place.write(SNAPSHOT, producer_snapshot(producer_id, 0));
        cluster.survey_all();
        assert_eq!(cluster.run("--from backup").code, code, "{producer_id}");
    }
}

/// Producers that outlive a restore keep their ids.
#[test]
fn the_plan_asks_about_an_earlier_restore_that_the_disks_do_not_show() {
    let cluster = Cluster::new();
    cluster.replica("11a/orders-0", 1, &[run(0, 20)]);
    cluster.replica("12a/orders-0", 1, &[run(0, 5), again(0, 1), run(0, 14)]);
    cluster.survey_all();
    assert!(succeeded(cluster.run("--from backup")).contains("--compare-with"));
    for id in BROKERS {
        let line = format!(
            "info -c {id}.properties --partitions --output json --compare-with 11.json 12.json 13.json"
        );
        cluster
            .place
            .write(&format!("{id}.json"), succeeded(cluster.place.run(&Vec::from_iter(line.split(' ')))));
    }
    assert!(cluster.refusal("").contains("they have different batches"));
    assert!(!succeeded(cluster.run("--from backup --choose-replica 11")).contains("--compare-with"));
}

#[test]
fn a_file_that_is_no_survey_is_refused() {
    let cluster = Cluster::new();
    cluster.place.write("empty.json", "");
    cluster.place.write("report.json", cluster.place.run(&["info", "backup", "--output", "json"]).out);
    for (file, text) in [
        ("empty.json", "it is empty"),
        ("report.json", "not the survey"),
        ("none.json", "No such file"),
        ("backup", "it is a folder"),
    ] {
        let ran = cluster.place.run(&["info", "-c", "11.properties", "--partitions", "--compare-with", file]);
        assert!(ran.code != 0 && ran.out.is_empty() && ran.err.contains(text), "{file}: {}", ran.err);
    }
}

/// The CRC of a batch does not cover its epoch.
#[test]
fn the_same_records_in_another_epoch_are_different_batches() {
    let cluster = written_again(&[(0, &[run(1, 20)]), (0, &[run(1, 20)])]);
    let segment = format!("12a/orders-0/{FIRST}");
    let mut bytes = cluster.place.read(&segment);
    let epoch_at = bytes.len() / 2 + 15;
    bytes[epoch_at] = 0;
    cluster.place.write(&segment, bytes);
    cluster.survey_all();
    compare(&cluster, &cluster.refusal(""), &BROKERS);
    assert!(cluster.refusal("").contains("they have different batches"));
}

#[test]
fn a_broker_that_has_run_since_its_first_survey_makes_the_others_compare_again() {
    let cluster = written_again(&[(0, &[run(0, 20)]), (0, &[run(0, 5)])]);
    let refusal = cluster.refusal("");
    cluster.replica("12a/orders-0", 1, &[run(0, 9)]);
    compare(&cluster, &refusal, &BROKERS);
    let report: Value = serde_json::from_slice(&cluster.place.read("12.json")).unwrap();
    let sums = report["survey"]["directories"][0]["replicas"][0]["sums"].as_array().unwrap();
    assert_eq!(Vec::from_iter(sums.iter().map(|one| &one["offset"])), [0, 9]);
    let refusal = cluster.refusal("");
    assert!(refusal.contains("`surveys` on broker 11,"), "{refusal}");
    compare(&cluster, &refusal, &[11]);
    restore_and_join(&cluster, "");
}

#[test]
fn sums_that_are_out_of_order_are_refused() {
    let cluster = written_again(&[(0, &[run(0, 20)]), (0, &[run(0, 5)])]);
    compare(&cluster, &cluster.refusal(""), &BROKERS);
    let mut report: Value = serde_json::from_slice(&cluster.place.read("11.json")).unwrap();
    report["survey"]["directories"][0]["replicas"][0]["sums"].as_array_mut().unwrap().reverse();
    cluster.place.write("11.json", report.to_string());
    assert!(cluster.run("--from backup").err.contains("invalid list of sums"));
}

#[test]
fn a_running_broker_is_not_compared() {
    let cluster = written_again(&[(0, &[run(0, 20)]), (0, &[run(0, 5)])]);
    let words =
        ["info", "-c", "11.properties", "--partitions", "--output", "json", "--compare-with", "12.json"];
    assert!(cluster.place.run(&words).out.contains(r#""sums""#));
    let _lock = DirLock::acquire(&cluster.place.path("11a")).unwrap();
    assert!(!cluster.place.run(&words).out.contains(r#""sums""#));
}
