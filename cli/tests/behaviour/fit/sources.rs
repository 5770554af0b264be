//! `--rebuild` and `--at`.

use super::cluster::*;
use crate::support::ID;
use kraftlog_codecs::metadata::{NoOpRecord, RemoveTopicRecord};
use serde_json::{Value, json};
use twox_hash::XxHash64;

#[test]
fn a_rebuild_takes_the_cluster_from_the_surveys_and_prints_no_password() {
    let cluster = Cluster::new();
    cluster.configure(12, "min.insync.replicas=2\n");
    cluster.replica("12a/orders-0", 1, &[run(0, 10)]);
    cluster.survey_all();
    let user = "SCRAM-SHA-256=[name=admin,password=very-secret]";
    let plan = succeeded(cluster.run(&format!("--rebuild --release-version 4.1 --add-scram {user}")));
    assert!(
        !plan.contains("very-secret") && plan.contains("All configs, ACLs, SCRAM users, quotas"),
        "{plan}"
    );
    let command = plan.lines().last().unwrap();
    assert_ne!(cluster.place.shell(command).code, 0);
    succeeded(cluster.place.shell(&format!("SCRAM_1='{user}'; {command}")));
    assert_eq!(cluster.place.meta("d1", "cluster.id").as_deref(), Some(ID));
    let image = cluster.image();
    assert_eq!(image.metadata_version().unwrap().name(), Some("4.1-IV1"));
    assert_eq!(Vec::from_iter(image.scram_credentials().keys().map(|user| &*user.name)), ["admin"]);
    assert_eq!(cluster.partition("orders", 0).0, 12);
    assert_eq!(cluster.partition("orders", 0).1.len(), 2);
    succeeded(cluster.place.run(&["verify", "d1", "--deep"]));
    succeeded(cluster.place.run(&["check-start", "-c", "F"]));
    for wrong in
        ["--rebuild", "--rebuild --release-version 9.9", "--rebuild --release-version 4.1 --from backup"]
    {
        assert_eq!(cluster.run(wrong).code, 2, "{wrong}");
    }
}

#[test]
fn a_point_before_a_fatal_record_is_restored_and_newer_topics_are_adopted() {
    let mut cluster = Cluster::new();
    cluster.topic("orders", 1, &[&[11]]);
    cluster.config("orders", "max.message.bytes", "100");
    cluster.record(0, RemoveTopicRecord { topic_id: topic_id(9), ..Default::default() });
    cluster.topic("late", 2, &[&[12]]);
    cluster.replica("11a/orders-0", 1, &[run(0, 10)]);
    cluster.replica("12a/late-0", 2, &[run(0, 10)]);
    let at = option_with(&cluster.refusal(""), "before this record");
    assert!(cluster.refusal(&at).contains("broker 11 has no survey"));
    cluster.rescue(&at);
    assert_eq!((cluster.partition("orders", 0).0, cluster.partition("late", 0).0), (11, 12));
    assert_eq!(cluster.topic_config("orders", "max.message.bytes").as_deref(), Some("100"));
    succeeded(cluster.place.run(&["verify", "d1", "--deep"]));
    assert!(succeeded(cluster.run(&format!("--from backup {at} --yes"))).starts_with("Nothing to restore"));
}

/// The settings script has the retention from before the fatal record, so the end of the suspension could delete records.
#[test]
fn a_plan_says_that_it_does_not_know_the_changes_after_a_fatal_record() {
    let mut cluster = Cluster::new();
    cluster.topic("audit", 1, &[&[11]]);
    cluster.config("audit", "retention.ms", "86400000");
    let good = cluster.record(0, NoOpRecord::default());
    cluster.replica("11a/audit-0", 1, &[run(0, 10)]);
    cluster.survey_all();
    let plan = |cluster: &Cluster| flat(&succeeded(cluster.run(&format!("--from backup --at {good}"))));
    assert!(!plan(&cluster).contains("cannot be replayed"));

    let fatal = cluster.record(0, RemoveTopicRecord { topic_id: topic_id(9), ..Default::default() });
    cluster.config("audit", "retention.ms", "2592000000");
    let plan = plan(&cluster);
    assert!(plan.contains(&format!("The record at offset {fatal} cannot be replayed")), "{plan}");
    assert!(plan.contains("correct it in kraftlog.settings.sh"), "{plan}");

    cluster.rescue(&format!("--at {good}"));
    let path = "d1/__cluster_metadata-0/kraftlog.settings.sh";
    let script = String::from_utf8(cluster.place.read(path)).unwrap();
    cluster.place.write(path, script.replace("retention.ms=86400000", "retention.ms=2592000000"));
    let end = format!("sh {path} --bootstrap-server broker-11.example:9092");
    let calls = succeeded(super::script::with_kafka_tools(&cluster, &end));
    assert!(calls.starts_with("--topic audit --add-config retention.ms=2592000000 "), "{calls}");
}

#[test]
fn a_plan_says_that_it_does_not_know_the_changes_after_damage() {
    let mut cluster = Cluster::new();
    let good = cluster.topic("audit", 1, &[&[11]]);
    cluster.config("audit", "retention.ms", "-1");
    let segment = "backup/__cluster_metadata-0/00000000000000000000.log";
    let position = cluster.place.read(segment).len();
    let damaged = cluster.record(0, NoOpRecord::default());
    cluster.record(0, NoOpRecord::default());
    cluster.replica("11a/audit-0", 1, &[run(0, 10)]);
    cluster.survey_all();

    let mut bytes = cluster.place.read(segment);
    bytes[position + 62] ^= 1;
    cluster.place.write(segment, bytes);

    let plan = flat(&succeeded(cluster.run(&format!("--older-copy backup --at {good}"))));
    assert!(plan.contains(&format!("The record at offset {damaged} cannot be replayed")), "{plan}");
    assert!(plan.contains("gives 1 topic (audit) no shorter retention"), "{plan}");
}

#[test]
fn a_plan_knows_no_change_after_its_point_if_the_newest_copy_gives_no_later_state() {
    let mut cluster = Cluster::new();
    let good = cluster.topic("audit", 1, &[&[11]]);
    cluster.replica("11a/audit-0", 1, &[run(0, 10)]);
    cluster.survey_all();
    succeeded(cluster.place.shell("cp -r backup older"));

    cluster.config("audit", "retention.ms", "-1");
    cluster.record(0, RemoveTopicRecord { topic_id: topic_id(9), ..Default::default() });
    cluster.snapshot();
    cluster.place.write("backup/__cluster_metadata-0/00000000000000000000.log", "");

    let plan = flat(&succeeded(cluster.run(&format!("--older-copy older --from backup --at {good}"))));
    assert!(plan.contains(&format!("The record at offset {} cannot be replayed", good + 1)), "{plan}");
}

#[test]
fn a_time_before_a_deletion_brings_back_the_topic_from_its_saved_directories() {
    let mut cluster = Cluster::new();
    cluster.topic("empty", 2, &[&[11]]);
    let before = cluster.topic("orders", 1, &[&[11, 12]]);
    cluster.record(0, RemoveTopicRecord { topic_id: topic_id(1), ..Default::default() });
    cluster.record(0, RemoveTopicRecord { topic_id: topic_id(2), ..Default::default() });
    cluster.replica(&format!("12b/orders-0{DELETE}"), 1, &[run(0, 10)]);
    cluster.survey_all();
    assert_eq!(cluster.run("--from backup --at 999").code, 2);
    let plan =
        succeeded(cluster.run(&format!("--from backup --at 2023-11-14T22:13:20.{before:03}Z --output json")));
    let plan: Value = serde_json::from_str(&plan).unwrap();
    assert_eq!(plan["fit"]["emptyPartitions"], json!(["empty-0"]));
    assert!(plan["lost"].to_string().contains("The group offsets of 2 topics (empty, orders)"), "{plan:#}");
    succeeded(cluster.place.shell(plan["command"].as_str().unwrap()));
    succeeded(cluster.join(12, "--from d1 --yes"));
    assert_eq!(cluster.partition("orders", 0), (12, vec![11, 12]));
    assert!(cluster.place.path("12b/orders-0/00000000000000000000.log").exists());
}

#[test]
fn a_newer_metadata_log_in_a_survey_is_given_up_only_on_request() {
    let mut cluster = Cluster::new();
    let segment = "__cluster_metadata-0/00000000000000000000.log";
    let old = cluster.place.read(&format!("backup/{segment}"));
    cluster.topic("orders", 1, &[&[11]]);
    cluster.place.write(&format!("11a/{segment}"), cluster.place.read(&format!("backup/{segment}")));
    cluster.place.write(&format!("backup/{segment}"), old);
    cluster.replica("11a/orders-0", 1, &[run(0, 10)]);
    cluster.survey_all();
    let refusal = cluster.refusal("");
    assert!(refusal.contains("the copy in 11.json is newer"), "{refusal}");
    succeeded(cluster.place.shell(&format!("{} --yes", refusal.lines().last().unwrap())));
    assert_eq!(cluster.partition("orders", 0).0, 11);
}

#[test]
fn a_newer_copy_under_the_same_name_is_restored_and_its_name_stays_on_one_line() {
    let mut cluster = Cluster::new();
    cluster.topic("orders", 1, &[&[11]]);
    cluster.replica("11a/orders-0", 1, &[run(0, 10)]);
    cluster.survey_all();

    let name = "a name with spaces ".repeat(6) + "copy.tar.gz";
    let restore = |cluster: &Cluster| {
        succeeded(cluster.place.shell(&format!("tar czf '{name}' backup")));
        let surveys = ["--from", "11.json", "--from", "12.json", "--from", "13.json"];
        succeeded(
            cluster
                .place
                .run(&[&["restore", "-c", "F", "--yes", "--older-copy", &name][..], &surveys].concat()),
        )
    };
    assert!(restore(&cluster).lines().any(|line| line.starts_with("Chosen: ") && line.contains(&name)));
    assert!(restore(&cluster).contains("Nothing to restore"));

    cluster.config("orders", "max.message.bytes", "5000");
    assert!(restore(&cluster).contains("Restored: node"));
    assert!(succeeded(cluster.place.run(&["shell", "d1", "tree", "/image/configs"])).contains("5000"));
}

/// The hash of that release has the path of the named copy, but not its end.
#[test]
fn a_restore_that_0_1_1_has_made_from_a_named_copy_is_not_repeated() {
    let cluster = Cluster::new();
    cluster.survey_all();
    cluster.restore("--older-copy backup");

    let copy = cluster.place.path("backup").canonicalize().unwrap();
    let options = json!([null, [], [], [[], []], [], false, false, copy, null]);
    let file = "d1/__cluster_metadata-0/kraftlog.fit";
    let mut summary: Value = serde_json::from_slice(&cluster.place.read(file)).unwrap();
    summary["optionsHash"] = XxHash64::oneshot(0, options.to_string().as_bytes()).into();
    cluster.place.write(file, summary.to_string());

    assert!(succeeded(cluster.run("--older-copy backup")).contains("Nothing to restore"));
}
