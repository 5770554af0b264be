//! `revert --end-suspension`. The tests of the engine have the text of the script.

use super::super::records::*;
use super::super::run;
use super::{Cluster, refusal};
use crate::support::{ID, OTHER_ID, Ran};
use kraftlog_codecs::metadata::ProducerIdsRecord;
use kraftlog_codecs::names::SHARE_GROUP_STATE_TOPIC;
use kraftlog_tests::leader::ALTER_CONFIGS;
use kraftlog_tools::restore::{EPOCH_DISTANCE, SUSPENDED_SETTINGS};
use serde_json::json;

const OPTIONS: &str =
    "--add-config retention.ms=604800000,cleanup.policy=[compact,delete] --delete-config retention.bytes";
const NOT_ENDED: &str = "the script does not end the suspension of the topics above";

impl Cluster {
    /// The file `script` has a line for each topic.
    fn suspended(topics: u64) -> Cluster {
        let records = (1..=topics).flat_map(|number| topic(number, 1, &SUSPENDED_SETTINGS));
        let cluster = Cluster::new(records.collect(), Vec::new());
        cluster.set_next_producer_id(5000);

        let lines = String::from_iter((1..=topics).map(|number| format!("--topic t{number} {OPTIONS}\n")));
        cluster.write_script(ID, 0, &lines);
        cluster
    }

    /// The restore was `age` epochs ago.
    fn write_script(&self, cluster_id: &str, age: i32, lines: &str) {
        let epoch = self.earlier.provenance().epoch - age;
        let header = format!(
            r#"# kraftlog_restore {{"clusterId":"{cluster_id}","epoch":{epoch},"nextProducerId":5000}}"#
        );
        self.write_with_header(&header, lines);
    }

    fn set_next_producer_id(&self, next_producer_id: i64) {
        let ids = ProducerIdsRecord { broker_id: 11, next_producer_id, ..Default::default() };
        self.leader.append_record(&ids.into()).unwrap();
    }

    fn write_with_header(&self, header: &str, lines: &str) {
        self.place.write("script", format!("{header}\ncat <<'END_OF_TOPICS'\n{lines}END_OF_TOPICS\n"));
    }

    #[track_caller]
    fn end(&self, more: &str, code: i32, text: &str) -> Ran {
        run(&self.place, format!("revert script --end-suspension -c F {more}").trim_end(), code, text)
    }
}

#[test]
fn five_thousand_topics_get_their_settings_with_one_line_for_each_change() {
    let cluster = Cluster::suspended(5000);

    let done = cluster.end("--yes", 0, "15000 changes done and read back, 0 not done");
    let line = "  done     retention.ms unlimited -> 7 days: 5000 topics (t1, t10, t100, t1000, t1001, ...)";
    assert!(done.out.contains(line) && done.out.lines().count() < 20, "{}", done.out);
    assert!(cluster.facts().contains("topic t5000 cleanup.policy=compact,delete"));
}

#[test]
fn the_end_has_a_plan_that_binds_it_a_continuation_and_an_undo() {
    let cluster = Cluster::suspended(2);
    assert_eq!(cluster.end("--output json", 0, "").lines("topic-config").len(), 6);
    let plan = cluster.end("", 0, "6 changes planned");

    let script = cluster.place.read("script");
    cluster.write_script(ID, 0, "--topic t1 --add-config retention.ms=1\n");
    cluster.follow(&plan, "To apply", "").expect(5, "would no longer do");
    cluster.place.write("script", script);

    cluster.trouble(ALTER_CONFIGS, vec![refusal(40, "No")]);
    let failed = cluster.follow(&plan, "To apply", "").expect(1, "INVALID_CONFIG: No");
    cluster.append(vec![retention(1, DAYS_30)]);
    cluster.follow(&failed, "When the cause is gone", "").expect(0, "5 changes done");
    cluster.end("--yes", 0, "Nothing to do");

    cluster.undo(&failed, "").expect(0, "6 changes done");
    cluster.assert_is_back();
}

#[test]
fn a_setting_that_is_no_longer_suspended_stays_and_another_key_is_set() {
    let cluster = Cluster::suspended(1);
    cluster.append(vec![retention(1, DAYS_30), config(2, "t1", "segment.ms", Some("1"))]);
    cluster.write_script(
        ID,
        0,
        "--topic t1 --add-config retention.ms=1,segment.ms=9\n--topic t2 --delete-config retention.ms\n",
    );

    let done = cluster.end("--yes", 0, "1 change done");
    for remark in ["does not have: t2\n", "since the restore: retention.ms of topic t1\n"] {
        assert!(done.out.contains(remark), "{}", done.out);
    }
    let facts = cluster.facts();
    assert!(
        facts.contains("topic t1 segment.ms=9")
            && facts.contains(&format!("topic t1 retention.ms={DAYS_30}"))
    );
}

#[test]
fn a_limit_is_not_set_beside_a_policy_that_the_script_does_not_have() {
    let cluster = Cluster::suspended(1);
    cluster.append(vec![config(2, "t1", "cleanup.policy", Some("compact,delete"))]);
    cluster.write_script(ID, 0, "--topic t1 --add-config cleanup.policy=compact,retention.bytes=1\n");

    let ran = cluster.end(
        "--yes",
        1,
        "cleanup.policy somebody has changed since the restore: retention.bytes of topic t1",
    );
    // A line with the present policy would set the limit.
    assert!(ran.out.contains(NOT_ENDED) && !ran.out.contains("Give each topic a line"), "{}", ran.out);
    assert!(cluster.facts().contains("topic t1 retention.bytes=-1"));

    cluster.write_script(ID, 0, "--topic t1 --add-config cleanup.policy=compact,retention.ms=1\n");
    cluster.end(
        "--yes",
        1,
        "cleanup.policy somebody has changed since the restore: retention.ms of topic t1",
    );
    assert!(cluster.facts().contains("topic t1 retention.ms=-1"));
}

// "It says that nothing is still suspended, but the disks go on filling."
#[test]
fn each_topic_that_stays_suspended_is_named_until_its_line_is_complete() {
    let cluster = Cluster::suspended(5);
    cluster.append(named_topic(SHARE_GROUP_STATE_TOPIC, id(6), 1, &SUSPENDED_SETTINGS));
    // The script has only the policy of t1, does not know the settings of t2, and lacks t3.
    let lines = "--topic t1 --add-config cleanup.policy=[compact,delete]\n\
                 --topic t2 --delete-config unclean.leader.election.enable\n";
    let meant = "--topic t4 --add-config retention.ms=-1\n--topic t5 --add-config cleanup.policy=compact\n";
    cluster.write_script(ID, 0, &format!("{lines}{meant}"));

    let done =
        cluster.end("--yes", 1, "Topics that stay suspended: t1; t2; t3\n").expect(1, "3 changes done");
    assert!(done.err.contains("the changes were made, but"), "{}", done.err);
    let again = cluster.end("--yes", 1, NOT_ENDED);
    assert!(!again.out.contains("Nothing to do"), "{}", again.out);
    let [section] = &cluster.end("--output json", 0, "").lines("stays")[..] else { panic!("one section") };
    assert!(
        section["what"] == "suspendedTopics" && section["names"] == json!(["t1", "t2", "t3"]),
        "{section}"
    );

    let settings = "cleanup.policy=[compact,delete],retention.ms=9,retention.bytes=9";
    let complete = ["t1", "t2", "t3"].map(|topic| format!("--topic {topic} --add-config {settings}\n"));
    cluster.write_script(ID, 0, &(complete.concat() + meant));
    let plan = cluster.end("", 0, "8 changes planned");
    assert!(!plan.out.contains("stay suspended"), "{}", plan.out);
    cluster.follow(&plan, "To apply", "").expect(0, "8 changes done");
    cluster.end("--yes", 0, "Nothing to do");
}

#[test]
fn a_script_of_another_cluster_or_restore_or_with_a_wrong_line_changes_nothing() {
    let cluster = Cluster::suspended(1);
    let line = format!("--topic t1 {OPTIONS}\n");

    cluster.end(&format!("--yes --cluster-id {OTHER_ID}"), 5, "is of the cluster");
    for age in [EPOCH_DISTANCE, -1] {
        cluster.write_script(ID, age, &line);
        cluster.end("--yes", 5, "use the script beside the log of the cluster's last restore");
    }
    cluster.write_script(ID, 0, &format!("{line}--topic t1 --add-config\n"));
    cluster.end("--yes", 5, "line 4 ends without a value");
    run(&cluster.place, "revert F --end-suspension -c F --yes", 5, "not the script of a restore");
    cluster.end("--topic t1", 2, "cannot be used with");
    cluster.assert_is_back();
}

#[test]
fn a_refused_script_counts_with_the_printed_header() {
    let cluster = Cluster::suspended(1);
    let line = format!("--topic t1 {OPTIONS}\n");

    cluster.write_script(ID, -1, &line);
    let refused = cluster.end("--yes", 5, "if you have checked each of its lines");
    cluster.assert_is_back();

    cluster.write_with_header(refused.err.lines().last().unwrap(), &line);
    cluster.end("--yes", 0, "3 changes done");
}

#[test]
fn a_script_counts_while_the_cluster_has_only_added_blocks_to_its_producer_id() {
    const FIRST: i64 = 100_000_123_456_789;
    let cluster = Cluster::suspended(1);
    let epoch = cluster.earlier.provenance().epoch - (EPOCH_DISTANCE - 1);
    let header =
        format!(r#"# kraftlog_restore {{"clusterId":"{ID}","epoch":{epoch},"nextProducerId":{FIRST}}}"#);
    cluster.write_with_header(&header, &format!("--topic t1 {OPTIONS}\n"));
    cluster.end("", 5, "comes from another one");

    // The number of new producers, the status, and whether that number proves the restore.
    let cases = [
        (-1000, 5, false),
        (0, 0, true),
        (1, 5, false),
        (9_999_000, 0, true),
        (10_000_000, 0, false),
        (999_999_000, 0, false),
        (1_000_000_000, 5, false),
    ];
    for (added, code, is_proof) in cases {
        cluster.set_next_producer_id(FIRST + added);
        let ran = cluster.end("", code, "");
        assert_eq!(code == 0 && !ran.err.contains("nothing proves"), is_proof, "{added}");
    }
}

/// An operator has meant days.
#[test]
fn a_very_short_retention_has_its_unit_in_the_plan() {
    let cluster = Cluster::suspended(1);
    cluster.write_script(ID, 0, "--topic t1 --add-config retention.ms=30\n");

    cluster.end("", 0, "retention.ms unlimited -> 30 milliseconds");
}

#[test]
fn a_script_of_the_first_release_needs_the_id_of_its_cluster_and_gets_a_warning() {
    let cluster = Cluster::suspended(1);
    let line = "kafka-configs.sh \"$@\" --alter --topic t1 --add-config 'retention.ms=5' || failed=1\n";
    cluster.place.write("script", line);

    cluster.end("--yes", 5, "name the cluster with --cluster-id");
    cluster.assert_is_back();

    cluster.end(&format!("--cluster-id {ID} --yes"), 0, "nothing proves that").expect(0, "1 change done");
}

/// After this status, the script tries `kafka-configs.sh`.
#[test]
fn a_principal_that_may_change_no_topic_gets_the_status_of_one_without_access() {
    let cluster = Cluster::suspended(1);
    cluster.trouble(ALTER_CONFIGS, vec![refusal(29, "")]);
    cluster.end("--yes", 2, "needs the ACL AlterConfigs on this topic");
}
