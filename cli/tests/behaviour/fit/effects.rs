//! What a restore does to topics, their retention, and their access, where the files do not speak for themselves.

use super::cluster::*;
use crate::support::OTHER_ID;
use kraftlog_codecs::metadata::{AccessControlEntryRecord, ConfigRecord, RemoveTopicRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;
use serde_json::{Value, json};

fn set(
    cluster: &mut Cluster,
    resource_type: i8,
    resource_name: &str,
    name: &str,
    value: Option<&str>,
) -> i64 {
    cluster.record(0, ConfigRecord { resource_type, resource_name, name, value, ..Default::default() })
}

#[test]
fn an_earlier_point_gives_no_topic_less_than_it_keeps_at_the_end_of_the_log() {
    // The key, its value at the point and at the end, the default of the brokers at the end, and the value in the script.
    let table = [
        "retention.ms 10 20 - 20",
        "retention.ms 20 10 - 20",
        "retention.ms - -1 - -1",
        "retention.ms - 10 - suspended",
        "retention.ms 10 - - suspended",
        "retention.ms 10 - 20 20",
        "retention.ms - - -1 -1",
        "retention.ms - - - -",
        "cleanup.policy compact,delete compact - compact",
        "cleanup.policy delete compact - suspended",
        "delete.retention.ms 10 20 - 20",
        "delete.retention.ms - 1 - suspended",
        "min.compaction.lag.ms 20 - - suspended",
    ];

    for row in table {
        let [key, at_point, at_end, default, expected] = Vec::from_iter(row.split(' '))[..] else {
            panic!("{row}")
        };
        let value = |text| Some(text).filter(|text| *text != "-");

        let mut cluster = Cluster::new();
        cluster.topic("t", 1, &[&[11]]);
        cluster.replica("11a/t-0", 1, &[run(0, 5)]);
        let at = set(&mut cluster, 2, "t", key, value(at_point));
        set(&mut cluster, 2, "t", key, value(at_end));
        set(&mut cluster, 4, "", "log.retention.ms", value(default));
        cluster.survey_all();

        let report = cluster.restore(&format!("--at {at}"));
        let settings = &report["fit"]["topics"][0]["earlierSettings"];
        assert_eq!(settings.get(key), (expected != "suspended").then_some(&json!(value(expected))), "{row}");
        assert!(settings.get("cleanup.policy").is_some() || settings.get("retention.ms").is_none(), "{row}");
        assert_eq!(settings.get("retention.ms").is_none(), expected == "suspended", "{row}");
    }
}

#[test]
fn a_second_restore_before_the_first_start_keeps_the_later_retention_and_invents_no_configs() {
    let mut cluster = Cluster::new();
    cluster.topic("t", 1, &[&[11]]);
    cluster.replica("11a/t-0", 1, &[run(0, 5)]);
    cluster.replica("11a/unknown-0", 2, &[run(0, 5)]);
    set(&mut cluster, 2, "t", "retention.ms", Some("10"));
    succeeded(cluster.place.shell("cp -r backup old"));
    set(&mut cluster, 2, "t", "retention.ms", Some("20"));
    cluster.survey_all();
    let first = cluster.restore("--older-copy old");

    cluster.replica("12a/forgotten-0", 3, &[run(0, 5)]);
    cluster.survey_all();
    let second: Value = serde_json::from_str(&succeeded(cluster.run("--output json"))).unwrap();
    let topics = &second["fit"]["topics"];
    assert_eq!(topics[1]["earlierSettings"]["retention.ms"], "20", "{topics:#}");
    assert_eq!(topics[2], first["fit"]["topics"][1]);
}

/// A fit removes the configs of a topic, and then the topic.
#[test]
fn a_topic_that_a_fit_has_removed_returns_with_its_configs_and_all_partitions() {
    let mut cluster = Cluster::new();
    cluster.topic("t", 1, &[&[11], &[11]]);
    set(&mut cluster, 2, "t", "cleanup.policy", Some("compact"));
    set(&mut cluster, 2, "t", "cleanup.policy", None);
    cluster.record(0, RemoveTopicRecord { topic_id: topic_id(1), ..Default::default() });
    cluster.survey_all();
    assert!(cluster.refusal("--undelete t").contains("copy its saved directories back"));
    assert_eq!(cluster.run("--from backup --undelete t --leave-out t").code, 2);

    cluster.replica(&format!("11a/t-0{DELETE}"), 1, &[run(0, 5)]);
    cluster.survey_all();
    let fit = &cluster.restore("--undelete t")["fit"];
    assert_eq!(fit["topics"][0]["earlierSettings"]["cleanup.policy"], "compact");
    assert_eq!(fit["emptyPartitions"], json!(["t-1"]));
}

#[test]
fn an_earlier_point_names_the_topics_that_lose_their_last_acl() {
    let mut cluster = Cluster::new();
    cluster.topic("public", 1, &[&[11]]);
    let at = cluster.topic("secret", 2, &[&[11]]);
    let acl = AccessControlEntryRecord {
        id: topic_id(9),
        resource_type: 2,
        resource_name: "sec",
        pattern_type: 4,
        principal: "User:alice",
        host: "*",
        operation: 3,
        permission_type: 3,
        ..Default::default()
    };
    cluster.record(0, acl);
    cluster.configure(12, "authorizer.class.name=Any\nallow.everyone.if.no.acl.found=true\n");
    cluster.survey_all();

    let report = cluster.restore(&format!("--at {at}"));
    assert_eq!(report["fit"]["openTopics"], json!({ "topics": ["secret"], "isCertain": true }));
    assert_eq!(
        report["takenBack"]["access"],
        json!(["This ACL is lost: allow User:alice READ on topic with the prefix sec"])
    );
}

#[test]
fn one_option_decides_all_topics_that_were_created_again_and_json_has_all_doubts() {
    for (option, records) in [("set-aside", 5), ("in-use", 2)] {
        let cluster = Cluster::new();
        for number in 1..=25 {
            cluster.replica(&format!("11a/t{number}-0{STRAY}"), number, &[run(0, 5)]);
            cluster.replica(&format!("12a/t{number}-0"), 200 - 2 * number, &[run(0, 2)]);
        }
        cluster.survey_all();

        let refused: Value =
            serde_json::from_str(cluster.run("--from backup --output json").out.lines().next().unwrap())
                .unwrap();
        let doubts = refused["doubts"].as_array().unwrap();
        assert_eq!(doubts.len(), 25);
        assert!(
            doubts.iter().all(
                |doubt| doubt["choices"][0]["isInUse"] == false && doubt["choices"][1]["isInUse"] == true
            )
        );

        let report = cluster.restore(&option_with(&cluster.refusal(""), option));
        let topics = report["fit"]["topics"].as_array().unwrap();
        assert!(topics.len() == 25 && topics.iter().all(|topic| topic["records"] == records));
    }
}

#[test]
fn a_fit_can_have_more_small_records_than_one_batch_takes() {
    let mut cluster = Cluster::new();
    for number in 1000..4000_u128 {
        let (name, topic_id) = (&format!("t{number}"), Uuid(number.to_be_bytes()));
        cluster.record(0, TopicRecord { name, topic_id, ..Default::default() });
    }
    cluster.rescue("");

    assert_eq!(cluster.topic_config("t3999", "retention.ms").as_deref(), Some("-1"));
}

#[test]
fn a_stray_of_long_ago_can_be_left_out_but_no_topic_of_the_copy() {
    let mut cluster = Cluster::new();
    cluster.topic("orders", 1, &[&[11]]);
    cluster.replica("11a/orders-0", 1, &[run(0, 5)]);
    cluster.replica(&format!("11a/erased-7{STRAY}"), 2, &[run(0, 5)]);
    cluster.survey_all();

    let plan = flat(&succeeded(cluster.run("--from backup")));
    assert!(
        plan.contains(
            "(erased), so it may have been deleted long ago. To leave one out, add --leave-out NAME"
        ),
        "{plan}"
    );
    assert!(cluster.refusal("--leave-out orders").contains("cannot be left out"));
    assert!(cluster.refusal("--leave-out erazed").contains("check the spelling"));

    cluster.rescue("--leave-out erased");
    assert!(cluster.image().topics().by_name("erased").is_none());
    assert!(!cluster.kept(&format!("erased-7{STRAY}/00000000000000000000.log")).is_empty());
}

#[test]
fn a_topic_without_directories_is_deleted_only_if_the_log_of_its_broker_may_say_so() {
    let mut cluster = Cluster::new();
    cluster.topic("orders", 1, &[&[11]]);
    cluster.survey_all();
    assert!(flat(&succeeded(cluster.run("--from backup"))).contains("(orders): deleted"));

    succeeded(cluster.place.shell("cp -r backup/__cluster_metadata-0 11a/"));
    cluster.survey_all();
    let plan = flat(&succeeded(cluster.run("--from backup")));
    assert!(!plan.contains("deleted") && plan.contains("(orders-0): no survey has them"), "{plan}");
}

#[test]
fn a_log_that_its_survey_could_not_read_is_named() {
    let cluster = Cluster::new();
    let undecodable = [batch(0, 1, &[1, 2, 0, 9]), batch(1, 1, &[1, 20, 0, 0])].concat();
    cluster.place.write("11a/__cluster_metadata-0/00000000000000000000.log", undecodable);
    cluster.survey_all();

    for words in ["--from backup", "--rebuild --release-version 4.0"] {
        let plan = flat(&succeeded(cluster.run(words)));
        assert!(plan.contains("What only the log in 11.json has. It could not be read"), "{plan}");
    }
}

#[test]
fn a_point_before_the_newest_log_is_taken_from_an_older_copy() {
    let mut cluster = Cluster::new();
    let at = cluster.topic("orders", 1, &[&[11]]);
    let later = cluster.topic("later", 2, &[&[11]]);
    cluster.survey_all();
    // The controller's own log then begins with a snapshot of that point.
    cluster.restore(&format!("--at {later}"));

    assert_eq!(cluster.run(&format!("--at {at}")).code, 2);
    let plan = succeeded(cluster.run(&format!("--from backup --at {at}")));
    assert!(plan.starts_with(&format!("Chosen: backup, up to offset {at}")), "{plan}");
}

#[test]
fn a_controller_with_a_new_cluster_id_is_told_how_to_set_its_directory_aside() {
    let cluster = Cluster::new();
    succeeded(cluster.place.run(&["format", "-c", "F", "-t", OTHER_ID, "--standalone"]));
    let identity = cluster.place.read("d1/meta.properties");

    let refusal = cluster.refusal("--older-copy backup");
    let advice = refusal.lines().find(|line| line.contains("mktemp")).unwrap_or_else(|| panic!("{refusal}"));
    assert!(cluster.refusal("").contains(advice));
    succeeded(cluster.place.shell(&format!("mkdir saved; SAVE_IN=saved; {advice}")));

    cluster.restore("");
    assert_eq!(succeeded(cluster.place.shell("cat saved/*/meta.properties")).as_bytes(), identity);
}

#[test]
fn a_cluster_id_with_a_dash_stays_a_value() {
    let cluster = Cluster::new();
    succeeded(cluster.place.shell("sed -i 's/^cluster.id=./cluster.id=-/' backup/meta.properties"));

    let report = cluster.restore("--cluster-id -k01gj4RQRegVl2GLqYuTg");
    assert!(commands(&report, "Add more").concat().contains(" --cluster-id=-k01gj4RQRegVl2GLqYuTg "));
}
