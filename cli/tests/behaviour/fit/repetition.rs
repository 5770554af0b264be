//! The same restore with surveys once more, but with other copies.

use super::branches::{Branch, DELETION, with_backup};
use super::cluster::*;
use super::deleted_topic::{SURVEYS, Stopped, topic};
use super::unread_logs::history;
use crate::support::STATIC;
use kraftlog_codecs::metadata::NoOpRecord;
use kraftlog_tools::restore::SUSPENDED_SETTINGS;
use serde_json::Value;

pub(super) const SCRIPT: &str = "d1/__cluster_metadata-0/kraftlog.settings.sh";
const SUMMARY: &str = "d1/__cluster_metadata-0/kraftlog.fit";
pub(super) const ONE_DAY: &str = "86400000";
pub(super) const THIRTY_DAYS: &str = "2592000000";

pub(super) fn restore(cluster: &Cluster, words: &str) -> Value {
    serde_json::from_str(&succeeded(cluster.run(&format!("{words} --yes --output json")))).unwrap()
}

#[track_caller]
pub(super) fn assert_script_sets(cluster: &Cluster, retention_ms: &str) {
    let script = String::from_utf8(cluster.place.read(SCRIPT)).unwrap();
    assert!(script.contains(&format!("--topic audit --add-config retention.ms={retention_ms} ")), "{script}");
}

#[track_caller]
fn assert_not_needed(cluster: &Cluster, words: &str) {
    let before = cluster.place.tree();
    cluster.run(&format!("{words} --yes")).expect(0, "Nothing to restore");
    assert!(cluster.place.tree() == before);
}

#[test]
fn one_more_copy_with_a_longer_retention_corrects_the_script() {
    for is_point in [false, true] {
        let (cluster, last) = history();
        let first = format!(
            "--older-copy older {}",
            if is_point { format!("--at {}", last - 1) } else { String::new() }
        );
        restore(&cluster, &first);
        assert_script_sets(&cluster, ONE_DAY);

        let second = format!("{first} --from backup");
        assert!(!flat(&succeeded(cluster.run(&second))).contains("is short again"));
        restore(&cluster, &second);
        assert_script_sets(&cluster, THIRTY_DAYS);

        assert_not_needed(&cluster, &second);
        assert_not_needed(&cluster, &first);
    }
}

#[test]
fn a_second_point_is_that_of_the_copy_and_not_one_among_the_records_of_the_first_restore() {
    for later in [0, 2] {
        let (cluster, last) = history();
        restore(&cluster, &format!("--from older --at {}", last - 1));

        let second = format!("--from older backup --at {}", last - 1 + later);
        let plan = flat(&succeeded(cluster.run(&second)));
        assert!(plan.contains("Chosen: backup") && !plan.contains("is short again"), "{plan}");

        restore(&cluster, &second);
        assert_script_sets(&cluster, THIRTY_DAYS);
    }
}

#[test]
fn a_log_that_a_point_has_left_out_counts_after_the_controller_has_run() {
    let (cluster, last) = history();
    let first = format!("--from older --at {}", last - 1);
    restore(&cluster, &first);
    cluster.elect();

    BROKERS.iter().for_each(|id| cluster.replica(&format!("{id}a/audit-0"), 1, &[run(0, 20)]));
    cluster.survey_all();
    restore(&cluster, &format!("{first} --from backup"));
    assert_script_sets(&cluster, THIRTY_DAYS);
}

#[test]
fn the_whole_copy_after_a_point_is_refused_and_the_advice_restores_it() {
    let (cluster, last) = history();
    restore(&cluster, &format!("--from backup --at {}", last - 1));

    let refusal = cluster.refusal("");
    assert!(refusal.contains(&format!("backup has 3 records, from offset {last} on")), "{refusal}");
    succeeded(cluster.place.shell(&format!("{} --yes", refusal.lines().last().unwrap())));
    assert_script_sets(&cluster, THIRTY_DAYS);
}

/// Each of these restores removes `orders`, because no survey has it. The log of the second one begins with that restore.
#[test]
fn a_survey_that_two_restores_have_lacked_still_brings_its_topic_back() {
    let mut cluster = Cluster::new();
    cluster.topic("orders", 1, &[&[11]]);
    cluster.config("orders", "max.message.bytes", "100");
    cluster.replica("13a/orders-0", 1, &[run(0, 10)]);
    cluster.topic("audit", 2, &[&[11]]);
    cluster.replica("11a/audit-0", 2, &[run(0, 10)]);

    [11, 12].iter().for_each(|id| drop(cluster.survey(*id)));
    for words in ["--lost-broker 13", "--lost-broker 13 --drop-expired"] {
        assert_eq!(cluster.restore(words)["fit"]["deletedTopics"][0], "orders");
    }

    cluster.rescue("");
    assert_eq!(cluster.partition("orders", 0).0, 13);
    assert_eq!(cluster.topic_config("orders", "max.message.bytes").as_deref(), Some("100"));
}

#[test]
fn one_more_copy_is_refused_after_the_controller_has_run() {
    let (cluster, _) = history();
    restore(&cluster, "--older-copy older");
    cluster.elect();

    assert_not_needed(&cluster, "--older-copy older");
    assert!(cluster.refusal("--older-copy older").contains("survey them again"));
}

#[test]
fn one_more_copy_without_new_records_changes_nothing() {
    let (cluster, last) = history();
    let first = format!("--from backup --at {}", last - 1);
    restore(&cluster, &first);
    succeeded(cluster.place.shell("cp -r backup same && cp -r d1 restored"));

    for copy in ["older", "same", "restored"] {
        assert_not_needed(&cluster, &format!("{first} --from {copy}"));
        assert_not_needed(&cluster, &first.replace("backup", copy));
    }
}

#[test]
fn a_restore_of_a_release_that_did_not_store_its_copies_is_repeated_only_on_request() {
    let (cluster, last) = history();
    let first = format!("--from older --at {}", last - 1);
    restore(&cluster, &first);

    let mut summary: Value = serde_json::from_slice(&cluster.place.read(SUMMARY)).unwrap();
    summary.as_object_mut().unwrap().remove("logEnds").unwrap();
    cluster.place.write(SUMMARY, summary.to_string());
    assert_not_needed(&cluster, &format!("{first} --from backup"));

    // The advice of the manual.
    restore(&cluster, &format!("{first} --from backup --older-copy d1"));
    assert_script_sets(&cluster, THIRTY_DAYS);
}

/// `late` is only in `backup`. The log of the first restore has both topics, but only with the suspended settings.
#[test]
fn a_second_restore_ends_the_suspension_as_if_its_copies_and_those_of_the_first_were_named_at_once() {
    let with_late_topic = || {
        let (mut cluster, _) = history();
        cluster.topic("late", 2, &[&[12]]);
        cluster.config("late", "cleanup.policy", "compact");
        cluster.replica("12a/late-0", 2, &[run(0, 10)]);
        cluster.survey_all();
        cluster
    };
    let at_once = restore(&with_late_topic(), "--older-copy older --from backup");
    assert_eq!(topic(&at_once, "late")["earlierSettings"]["cleanup.policy"], "compact");

    for (first, second) in [("", "--from backup"), ("--from backup", ""), ("--from backup", "--from backup")]
    {
        let cluster = with_late_topic();
        restore(&cluster, &format!("--older-copy older {first}"));
        let report = restore(&cluster, &format!("--older-copy older {second} --drop-expired"));

        for name in ["audit", "late"] {
            let [settings, expected] =
                [&report, &at_once].map(|report| &topic(report, name)["earlierSettings"]);
            assert_eq!(settings, expected, "{name}: {first}, then {second}");
        }
    }
}

#[test]
fn settings_of_an_operator_that_equal_the_suspension_are_not_taken_for_that_of_the_first_restore() {
    let (mut cluster, _) = history();
    SUSPENDED_SETTINGS.iter().for_each(|(key, value)| cluster.config("audit", key, value));
    restore(&cluster, "--older-copy older");

    let report = restore(&cluster, "--older-copy older --from backup");
    assert_eq!(
        topic(&report, "audit")["earlierSettings"].as_object().unwrap().get("retention.ms"),
        None,
        "it stays suspended"
    );
}

#[test]
fn a_retention_that_the_first_restore_did_not_know_stays_unknown() {
    let mut cluster = Cluster::new();
    cluster.topic("audit", 1, &[&[11]]);
    let point = cluster.record(0, NoOpRecord::default());
    cluster.config("audit", "retention.ms", THIRTY_DAYS);
    cluster.replica("11a/audit-0", 1, &[run(0, 10)]);
    cluster.survey_all();

    for more in ["", "--drop-expired"] {
        let report = cluster.restore(&format!("--at {point} {more}"));
        assert_eq!(
            topic(&report, "audit")["earlierSettings"].as_object().unwrap().get("retention.ms"),
            None,
            "{more}"
        );
    }
}

#[test]
fn no_point_is_among_the_records_of_an_unused_restore() {
    // Offset 6 has the retention of one day.
    for first in ["--from older", "--from older --at 6"] {
        for second in ["--from older", "--older-copy d1"] {
            let (cluster, last) = history();
            restore(&cluster, first);

            cluster.run(&format!("{second} --at {}", last + 2)).expect(2, "name an earlier point");
            restore(&cluster, &format!("{second} --at 0s"));
            assert_script_sets(&cluster, ONE_DAY);

            let snapshots =
                succeeded(cluster.place.shell("ls d1/__cluster_metadata-0/*-0000000001.checkpoint"));
            assert_eq!(snapshots.lines().count(), 1, "the state is from the epoch of the copy");
        }
    }
}

#[test]
fn a_point_before_a_restore_that_has_run_can_be_corrected() {
    let (cluster, last) = history();
    restore(&cluster, "--from backup");
    cluster.elect();
    succeeded(cluster.place.shell("mv d1 ran && mkdir d1"));

    restore(&cluster, &format!("--from ran --at {}", last - 1));

    // The two logs are from separate restores, so the operator must choose.
    let refusal = cluster.refusal(&format!("--from ran --at {last}"));
    let command = refusal.lines().find(|line| line.ends_with("/ran")).unwrap();
    let plan = succeeded(cluster.place.shell(command));
    assert!(plan.contains(&format!("/ran, up to offset {last}")), "{plan}");
}

#[test]
fn one_more_report_of_a_newer_log_gives_the_warning() {
    let (cluster, last) = history();
    let first = format!("--from older --at {}", last - 1);
    restore(&cluster, &first);
    cluster.place.write("report.json", succeeded(cluster.place.run(&["info", "backup", "--output", "json"])));

    let plan = flat(&succeeded(cluster.run(&format!("{first} --from report.json"))));
    assert!(plan.contains("may go on in report.json") && plan.contains("is short again"), "{plan}");
}

#[test]
fn one_more_copy_makes_no_second_log_for_a_static_quorum_before_the_operator_has_read_why() {
    let (cluster, _) = history();
    cluster
        .place
        .write("F", STATIC.replace("voters=", "voters=2@ctrl-2.example:9093,3@ctrl-3.example:9093,"));
    restore(&cluster, "--older-copy older --quorum static");

    let refusal = cluster.refusal("--older-copy older --quorum static");
    assert!(refusal.contains("you give the new log to all of them again"), "{refusal}");
    let command = refusal.lines().rfind(|line| line.contains("--older-copy /")).unwrap();
    succeeded(cluster.place.shell(&format!("{command} --yes")));
    assert_script_sets(&cluster, THIRTY_DAYS);
}

/// The real cluster, whose controller has lost its disk. `older` ends before the deletion of `payments`, of a user, and of an ACL.
fn real_cluster() -> Stopped {
    let cluster = with_backup();
    succeeded(cluster.0.shell("mv 1 older && mkdir 1 && rm -r 1?/__cluster_metadata-0"));
    Branch::cut(&cluster, "older", DELETION);
    cluster.survey();
    cluster
}

#[test]
fn after_an_unused_restore_a_plan_takes_back_and_keeps_the_same_as_on_an_empty_disk() {
    for (first, second) in [
        ("older --at 422", "older backup --at 422"),
        ("older --at 400", "backup --at 430"),
        ("backup --at 422", "backup --at 600"),
        ("backup --at 422", "--older-copy backup"),
        ("--older-copy older", "--older-copy older --from backup"),
    ] {
        let expected = real_cluster().restore(second);
        let cluster = real_cluster();
        cluster.restore(first);
        let report = cluster.restore(second);

        let lines =
            |report: &Value, list: &str| report["takenBack"][list].as_array().cloned().unwrap_or_default();
        assert!(!second.ends_with("422") || !lines(&expected, "access").is_empty(), "{expected}");
        for list in ["access", "settings"] {
            assert_eq!(lines(&report, list), lines(&expected, list), "{first}, then {second}");
        }
        for name in ["audit", "late-changelog", "orders"] {
            let [settings, expected] =
                [&report, &expected].map(|report| &topic(report, name)["earlierSettings"]);
            assert_eq!(settings, expected, "{name}: {first}, then {second}");
        }
    }
}

#[test]
fn the_step_for_the_group_offsets_stays_if_the_brokers_have_only_joined_an_unused_restore() {
    let cluster = real_cluster();
    cluster.restore("older --at 422");
    for id in BROKERS {
        succeeded(cluster.run(&format!("restore -c {id}.properties --join --from 1 --yes")));
    }
    cluster.survey();

    let plan = cluster.plan(&format!("{SURVEYS} older backup --at 422"));
    assert!(plan.contains("--reset-offsets"), "{plan}");
}
