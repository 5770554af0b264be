//! The text of a plan with surveys, and its steps.

use super::cluster::*;
use crate::restore::lost_controller;
use crate::restore_plans::step;
use serde_json::Value;

fn history() -> Cluster {
    let mut cluster = Cluster::new();
    cluster.topic("orders", 1, &[&[11, 12]]);
    cluster.topic("gone", 2, &[&[11]]);
    cluster.config("orders", "retention.ms", "1000");
    cluster.config("orders", "cleanup.policy", "compact,delete");
    cluster.replica("12a/orders-0", 1, &[run(0, 30)]);
    cluster.replica(&format!("13a/late-0{STRAY}"), 3, &[run(0, 12)]);
    cluster
}

fn command(step: &Value, number: usize) -> &str {
    step["commands"][number].as_str().unwrap()
}

#[test]
fn the_first_screen_says_what_comes_back_and_what_does_not() {
    let cluster = history();
    cluster.survey_all();
    // The manual has this step for a new disk. Without it, the plan also has a warning.
    std::fs::create_dir(cluster.place.path("d1")).unwrap();
    let before = cluster.place.tree();
    let plan = succeeded(cluster.run("--from backup"));
    assert!(cluster.place.tree() == before);
    let screen = Vec::from_iter(plan.lines().take(24).flat_map(str::split_whitespace)).join(" ");
    for text in [
        "brokers 11, 12, and 13. With --yes, you confirm",
        "Comes back: - 2 topics (late, orders) with 2 partitions and up to 42 records.",
        "Does not come back: - 1 topic (gone): deleted.",
        "The configs of 1 topic (late)",
        "Suspended: retention",
    ] {
        assert!(screen.contains(text), "{text}: {plan}");
    }
    assert!(plan.lines().count() < 90, "{plan}");
    let last = plan.lines().rfind(|line| line.starts_with(|first: char| first.is_ascii_digit()));
    assert!(last.unwrap().contains("Remove the guard"), "{plan}");
}

#[test]
fn the_plan_of_an_old_copy_begins_with_the_survey_and_its_steps_lead_to_joined_brokers() {
    let cluster = history();
    let plan: Value = serde_json::from_str(&succeeded(cluster.run("--from backup --output json"))).unwrap();
    let survey = &plan["surveyStep"];
    assert!(
        succeeded(cluster.run("--from backup"))
            .lines()
            .find(|line| line.starts_with(char::is_numeric))
            .unwrap()
            .starts_with("0. Survey")
    );
    assert!(survey["title"].as_str().unwrap().starts_with("Survey the brokers"), "{survey}");
    let on = |id: i32, line: &str| {
        succeeded(cluster.place.shell(&format!("ID={id} CONFIG={id}.properties; {line}")))
    };
    BROKERS.iter().for_each(|id| drop(on(*id, command(survey, 1))));
    let plan: Value = serde_json::from_str(&on(
        11,
        &format!("{} --from broker-12.json --from broker-13.json", command(survey, 2)),
    ))
    .unwrap();
    on(1, command(step(&plan, "Restore node 1"), 0));
    on(1, command(step(&plan, "Save the restored log"), 0));
    BROKERS.iter().for_each(|id| drop(on(*id, command(step(&plan, "Join brokers 11, 12, and 13"), 1))));
    assert!(cluster.place.path("13a/late-0").exists());
}

/// The same ten lines were printed for a copy that lost nothing, and readers learned to skip them.
#[test]
fn the_newest_log_of_all_brokers_gets_no_warning_about_its_age_and_no_broker_is_stopped() {
    let plan = crate::restore::restore(&lost_controller(), &["--from", "broker"]).out;
    assert!(plan.lines().take(24).any(|line| line.contains("10 topics (life-0, ")), "{plan}");
    for text in ["goes back to", "Survey the brokers", "Stop broker"] {
        assert!(!plan.contains(text), "{text}: {plan}");
    }
}

#[test]
fn the_last_step_finds_a_partition_that_is_shorter_or_missing() {
    let cluster = history();
    let plan = cluster.rescue("");
    let line = command(step(&plan, "Compare the ends"), 0);
    for (answer, code, text) in [
        ("late:0:12 orders:0:31", 0, "2 partitions compared"),
        ("late:0:12 orders:0:29", 1, "orders-0: it ends at 29, and its survey at 30"),
        ("", 3, "nothing was compared"),
        ("late:0: orders:0:30", 1, "late-0: the cluster has given no offset"),
    ] {
        let ran = with_script(&cluster, "kafka-get-offsets.sh", &format!("printf '%s\\n' {answer}"), line);
        assert!(
            ran.code == code && (ran.out.contains(text) || ran.err.contains(text)),
            "{answer}: {}{}",
            ran.out,
            ran.err
        );
    }
}

#[test]
fn no_setting_deletes_until_the_printed_command_gives_back_those_of_the_copy() {
    let cluster = history();
    cluster.rescue("");
    cluster.elect();
    // A second restore must not take the suspended values for those of the topics.
    let plan = cluster.rescue("");
    for topic in ["orders", "late"] {
        let keys = ["retention.ms", "retention.bytes", "cleanup.policy", "unclean.leader.election.enable"];
        assert_eq!(
            keys.map(|key| cluster.topic_config(topic, key).unwrap()),
            ["-1", "-1", "delete", "false"]
        );
    }
    let end = plan["laterSteps"]
        .as_array()
        .unwrap()
        .iter()
        .find(|step| step["title"].as_str().unwrap().starts_with("End the suspension"));
    let (_, by_brokers) = end.unwrap()["text"][0].as_str().unwrap().split_once("if needed: ").unwrap();
    let ran = super::script::with_kafka_tools(&cluster, by_brokers).expect(1, "stay suspended: late;");
    assert_eq!(
        ran.out,
        "--topic orders --add-config cleanup.policy=[compact,delete],retention.ms=1000 --delete-config unclean.leader.election.enable,retention.bytes\n\
         --topic late --delete-config unclean.leader.election.enable\n"
    );
}

/// The script had no line for them, and the disks kept filling.
#[test]
fn topics_of_a_copy_that_was_made_during_a_suspension_are_named_in_the_script() {
    let mut cluster = history();
    kraftlog_tools::restore::SUSPENDED_SETTINGS
        .iter()
        .for_each(|(key, value)| cluster.config("orders", key, value));
    cluster.rescue("");
    let script =
        String::from_utf8(cluster.place.read("d1/__cluster_metadata-0/kraftlog.settings.sh")).unwrap();
    assert!(script.split_once("are not known").unwrap().1.contains("--topic orders"), "{script}");
}

#[test]
fn acknowledged_records_that_no_disk_has_come_first_with_their_number() {
    let cluster = history();
    cluster.offsets("12a", "replication", &["orders 0 37"]);
    cluster.survey_all();
    let plan = succeeded(cluster.run("--from backup"));
    assert!(
        plan.contains("Does not come back:\n  - 7 ACKNOWLEDGED records of 1 partition (orders-0)."),
        "{plan}"
    );
}
