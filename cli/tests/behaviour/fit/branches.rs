//! Two logs of one cluster that end differently: `backup` in epoch 1, and `1` with an election in place of the last records.
//!
//! They are made from the files of `deleted_topic`. From offset 423 on, that log deletes `payments`, gives `audit` a retention of 30 days, and
//! creates the compacted topic `late-changelog`.

use super::cluster::succeeded;
use super::deleted_topic::{SURVEYS, Stopped, id_of, topic};
use super::split_acls::{add_acl, remove_acl};
use crate::support::election_batch;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::{
    ArrayBuf, ConfigRecord, MetadataRecord, NoOpRecord, PartitionRecord, RemoveTopicRecord,
};
use kraftlog_core::bare_log::MetadataDir;
use kraftlog_core::{LogConfig, MetadataLog};
use kraftlog_image::Acl;
use kraftlog_io::BackendChoice;
use kraftlog_io::rt::block_on;
use serde_json::Value;

/// Each is an offset with its position in the segment.
pub(super) const DELETION: (i64, usize) = (423, 31_567);
const LAST_NO_OPS: (i64, usize) = (619, 45_130);
pub(super) const END: (i64, usize) = (621, 45_274);

const ONLY_VOTER: &[i32] = &[1];
const THREE_VOTERS: &[i32] = &[1, 2, 3];
const AFTER_LAST_RECORD_MS: i64 = 1_798_447_940_000;

/// The end of one of the two logs.
pub(super) struct Branch<'a> {
    cluster: &'a Stopped,
    segment: String,
    end: i64,
    epoch: i32,
}

/// Both logs are whole.
pub(super) fn with_backup() -> Stopped {
    let cluster = Stopped::new("");
    succeeded(
        cluster.0.shell("rm 1/__cluster_metadata-0/*index 1/__cluster_metadata-0/*.snapshot; cp -r 1 backup"),
    );
    cluster
}

impl<'a> Branch<'a> {
    pub(super) fn cut(cluster: &'a Stopped, dir: &str, (end, position): (i64, usize)) -> Branch<'a> {
        let segment = format!("{dir}/__cluster_metadata-0/00000000000000000000.log");
        cluster.0.write(&segment, &cluster.0.read(&segment)[..position]);
        Branch { cluster, segment, end, epoch: 1 }
    }

    /// Only for the log in `1`.
    fn elect(self, voters: &[i32]) -> Branch<'a> {
        succeeded(self.cluster.0.shell(&format!(
            r#"cd 1/__cluster_metadata-0; printf '0\n2\n1 0\n2 {}\n' >leader-epoch-checkpoint
            sed -i 's/"leaderEpoch":1/"leaderEpoch":2/' quorum-state"#,
            self.end
        )));

        let batch = election_batch(self.end, 2, AFTER_LAST_RECORD_MS, voters);
        Branch { epoch: 2, ..self.add_batch(batch, 1) }
    }

    pub(super) fn append<'r>(self, record: impl Into<MetadataRecord<'r>>) -> Branch<'a> {
        self.append_batch(vec![record.into()])
    }

    pub(super) fn append_batch(self, records: Vec<MetadataRecord<'_>>) -> Branch<'a> {
        let mut bytes = Vec::new();
        let mut batch =
            BatchBuilder::new(&mut bytes, BatchOptions::data(self.end, self.epoch, AFTER_LAST_RECORD_MS));

        for record in &records {
            let mut value = Vec::new();
            record.encode(0, &mut value).unwrap();
            batch.append(None, &value).unwrap();
        }
        batch.finish();
        self.add_batch(bytes, records.len())
    }

    fn set(self, topic: &str, name: &str, value: Option<&str>) -> Branch<'a> {
        self.append(ConfigRecord {
            resource_type: 2,
            resource_name: topic,
            name,
            value,
            ..Default::default()
        })
    }

    fn add_batch(self, batch: Vec<u8>, records: usize) -> Branch<'a> {
        self.cluster.0.write(&self.segment, [self.cluster.0.read(&self.segment), batch].concat());
        Branch { end: self.end + records as i64, ..self }
    }
}

/// What the topic gets when the suspension ends.
fn setting<'a>(report: &'a Value, name: &str, key: &str) -> &'a Value {
    topic(report, name)["earlierSettings"].get(key).unwrap_or_else(|| panic!("no {key}: {report:#}"))
}

/// The cluster has stopped the retention of `audit` after the truncation.
fn truncated_and_continued(voters: &[i32]) -> Stopped {
    let cluster = with_backup();
    Branch::cut(&cluster, "1", LAST_NO_OPS).elect(voters).set("audit", "retention.ms", Some("-1"));
    cluster
}

#[track_caller]
fn assert_keeps_later_retention(cluster: &Stopped) {
    cluster.run("verify 1 backup").expect(1, "has lost records, and then continued");
    assert_eq!(setting(&cluster.restore("--older-copy backup"), "audit", "retention.ms"), "-1");
}

#[test]
fn a_retention_that_was_set_on_a_truncated_log_is_not_shortened() {
    let cluster = truncated_and_continued(ONLY_VOTER);
    Branch::cut(&cluster, "backup", END).set("orders", "max.message.bytes", Some("100"));
    assert_keeps_later_retention(&cluster);
}

/// After a power cut of an idle voter, its log and a backup were in conflict.
#[test]
fn an_only_voter_that_has_lost_only_no_ops_has_the_newest_log() {
    let cluster = truncated_and_continued(ONLY_VOTER);

    succeeded(cluster.run("verify 1 backup"));
    succeeded(cluster.run("restore -c 1.properties --from backup"));
    assert_eq!(setting(&cluster.restore("--older-copy backup"), "audit", "retention.ms"), "-1");
}

#[test]
fn a_later_retention_also_counts_if_only_the_committed_end_shows_the_truncation() {
    let cluster = truncated_and_continued(THREE_VOTERS);
    cluster.run("verify 1 backup").expect(0, "after an election this is normal");

    let dir = block_on(MetadataDir::open(&cluster.0.path("backup"), BackendChoice::Portable)).unwrap();
    let (log, _) = MetadataLog::open_blocking(dir, LogConfig::default()).unwrap();
    log.update_high_watermark(log.end_offset());
    log.close_blocking().unwrap();

    assert_keeps_later_retention(&cluster);
}

#[test]
fn the_retentions_in_the_records_that_a_truncated_log_has_lost_count_whichever_log_is_restored() {
    for (voters, words) in [
        (ONLY_VOTER, "--older-copy backup --at 422"),
        (THREE_VOTERS, "--older-copy backup --at 422"),
        (ONLY_VOTER, "backup --older-copy 1"),
    ] {
        let cluster = with_backup();
        Branch::cut(&cluster, "1", DELETION).elect(voters);
        let report = cluster.restore(words);

        assert_eq!(setting(&report, "audit", "retention.ms"), "2592000000", "{voters:?} {words}");
        assert_eq!(setting(&report, "late-changelog", "cleanup.policy"), "compact", "{voters:?} {words}");
    }
}

#[test]
fn a_deleted_topic_gets_its_configs_from_its_deletion_and_not_from_an_older_branch() {
    let cluster = with_backup();
    let removal = RemoveTopicRecord { topic_id: id_of(&cluster, "payments"), ..Default::default() };
    Branch::cut(&cluster, "backup", DELETION).append(NoOpRecord::default());
    Branch::cut(&cluster, "1", DELETION)
        .elect(ONLY_VOTER)
        .set("payments", "retention.ms", Some("-1"))
        .append(removal);

    let report = cluster.restore("--older-copy backup --at 54 --undelete payments");
    assert_eq!(setting(&report, "payments", "retention.ms"), "-1");
}

#[test]
fn a_record_that_an_election_has_replaced_adds_no_partition() {
    let cluster = with_backup();
    let topic_id = id_of(&cluster, "late-changelog");
    let replicas = ArrayBuf::of([11]).unwrap();
    let partition = PartitionRecord {
        topic_id,
        partition_id: 1,
        replicas: replicas.array(),
        isr: replicas.array(),
        leader: 11,
        ..Default::default()
    };
    Branch::cut(&cluster, "backup", END).append(partition);
    Branch::cut(&cluster, "1", END).elect(THREE_VOTERS);

    let report = cluster.restore("--older-copy backup --at 422");
    assert_eq!(topic(&report, "late-changelog")["ends"].as_array().unwrap().len(), 1, "{report:#}");
}

#[test]
fn a_topic_that_was_deleted_after_the_restored_state_keeps_the_retention_of_its_deletion() {
    for words in ["--at 620", "--older-copy backup --undelete audit", "--older-copy backup"] {
        let cluster = with_backup();
        let removal = RemoveTopicRecord { topic_id: id_of(&cluster, "audit"), ..Default::default() };
        Branch::cut(&cluster, "1", END).set("audit", "retention.ms", Some("-1")).append(removal);

        assert_eq!(setting(&cluster.restore(words), "audit", "retention.ms"), "-1", "{words}");
    }
}

/// The default of this setting is in the files of the brokers, so it is not known whether a value keeps more than none.
#[test]
fn a_topic_gets_the_value_that_keeps_as_much_as_both_branches_or_stays_suspended() {
    const KEY: &str = "delete.retention.ms";
    const TOPIC: &str = "app-store-changelog";

    for (of_backup, of_truncated, expected) in [
        (Some("3000"), Some("2000"), Some("3000")),
        (Some("1000"), Some("2000"), Some("2000")),
        (Some("1000"), None, None),
        (None, Some("1000"), None),
    ] {
        let cluster = with_backup();
        let common = |dir| Branch::cut(&cluster, dir, END).set(TOPIC, KEY, Some("1000"));
        common("backup").set(TOPIC, KEY, of_backup);
        common("1").elect(ONLY_VOTER).set(TOPIC, KEY, of_truncated);

        let report = cluster.restore("--older-copy backup --at 621");
        let settings = &topic(&report, TOPIC)["earlierSettings"];
        assert_eq!(settings[KEY].as_str(), expected, "{settings}");
        assert_eq!(settings.get("cleanup.policy").is_some(), expected.is_some(), "{settings}");
    }
}

#[test]
fn a_topic_that_stays_suspended_keeps_the_later_values_that_are_known_to_keep_more() {
    const TOPIC: &str = "app-store-changelog";
    const LAG: &str = "min.compaction.lag.ms";

    let cluster = with_backup();
    Branch::cut(&cluster, "1", END).set(TOPIC, LAG, Some("1000")).set(TOPIC, LAG, Some("5000")).set(
        TOPIC,
        "delete.retention.ms",
        Some("1"),
    );

    let report = cluster.restore("--at 621");
    assert_eq!(setting(&report, TOPIC, LAG), "5000");
    assert_eq!(topic(&report, TOPIC)["earlierSettings"].get("cleanup.policy"), None);
}

#[test]
fn an_acl_that_only_one_branch_has_removed_is_listed_as_taken_back() {
    for words in ["--older-copy backup --at 621", "backup --older-copy 1"] {
        let cluster = with_backup();
        let common =
            |dir| Branch::cut(&cluster, dir, END).append(add_acl(1, Acl::ALLOW, "User:fired", "audit"));
        common("backup").append(remove_acl(1));
        common("1").elect(ONLY_VOTER);

        let access = &cluster.restore(words)["takenBack"]["access"];
        let line = access[0].as_str().unwrap_or_else(|| panic!("{words}: {access}"));
        assert!(line.starts_with("Compared with the end of backup: This ACL returns"), "{line}");
        assert!(line.contains("User:fired") && access[1].is_null(), "{access}");
    }
}

/// With three voters, nothing shows that the records in `backup` were committed.
#[test]
fn a_point_before_replaced_records_that_were_not_read_gives_a_warning() {
    let cluster = with_backup();
    Branch::cut(&cluster, "backup", END).set("audit", "retention.ms", Some("-1"));
    Branch::cut(&cluster, "1", END).elect(THREE_VOTERS);
    succeeded(cluster.0.shell(
        "rm -r 13/__cluster_metadata-0 && cp -r backup/__cluster_metadata-0 13/ && rm 13/__cluster_metadata-0/quorum-state",
    ));
    cluster.survey();

    let plan = cluster.plan(&format!("{SURVEYS} backup --at 620"));
    let warning = "From offset 621 on, the log may go on in backup, broker-13.json, and";
    assert!(plan.contains(warning) && plan.contains("is short again"), "{plan}");

    let plan = cluster.plan(&format!("{SURVEYS} --older-copy backup --at 620"));
    assert!(!plan.contains("is short again"), "{plan}");
    assert_eq!(setting(&cluster.restore("--older-copy backup --at 620"), "audit", "retention.ms"), "-1");
}
