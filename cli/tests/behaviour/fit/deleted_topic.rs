//! The files of a real cluster in which a topic was deleted inside a transaction. Their `ORIGIN.md` has the story.

use super::cluster::{Cluster, DELETE, again, commands, flat, option_with, run, succeeded, topic_id};
use super::stopped;
use crate::support::{Place, Ran};
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::metadata::RemoveTopicRecord;
use kraftlog_codecs::partition_metadata::PartitionMetadata;
use kraftlog_codecs::transactions::{MARKER_BYTES, Marker};
use kraftlog_codecs::uuid::Uuid;
use serde_json::{Value, json};

const BROKERS: [i32; 3] = [11, 12, 13];
pub(super) const SURVEYS: &str = "--from broker-11.json broker-12.json broker-13.json";

pub(super) struct Stopped(pub(super) Place);

impl Stopped {
    /// `more` is added to the configuration of each node.
    pub(super) fn new(more: &str) -> Stopped {
        let counts = ["offsets.topic", "transaction.state.log", "share.coordinator.state.topic"];
        let counts = counts.map(|topic| format!("{topic}.num.partitions=2\n")).concat();
        let more = format!("min.insync.replicas=2\n{counts}{more}");
        Stopped(stopped::unpack("deleted-topic-4.4.0/cluster", &BROKERS, &more))
    }

    pub(super) fn run(&self, line: &str) -> Ran {
        self.0.run(&Vec::from_iter(line.split_whitespace()))
    }

    pub(super) fn survey(&self) {
        stopped::survey(&self.0, &BROKERS);
    }

    fn lose_metadata(&self) {
        succeeded(self.0.shell("rm -r 1 1?/__cluster_metadata-0 && mkdir 1"));
        self.survey();
    }

    pub(super) fn plan(&self, words: &str) -> String {
        flat(&succeeded(self.run(&format!("restore -c 1.properties {words}"))))
    }

    pub(super) fn restore(&self, words: &str) -> Value {
        let out =
            succeeded(self.run(&format!("restore -c 1.properties {SURVEYS} {words} --yes --output json")));
        serde_json::from_str(&out).unwrap()
    }
}

pub(super) fn id_of(cluster: &Stopped, name: &str) -> Uuid {
    let is_its_file =
        |path: &str| path.contains(&format!("/{name}-0")) && path.ends_with("/partition.metadata");
    let (_, (_, bytes)) = cluster.0.tree().into_iter().find(|(path, _)| is_its_file(path)).unwrap();
    PartitionMetadata::parse(&bytes.unwrap()).unwrap().topic_id
}

pub(super) fn topic<'a>(report: &'a Value, name: &str) -> &'a Value {
    report["fit"]["topics"].as_array().unwrap().iter().find(|topic| topic["name"] == name).unwrap()
}

#[test]
fn our_marker_has_the_bytes_of_kafkas() {
    let place = Stopped::new("").0;
    let (mut commits, tree) = (0, place.tree());

    for (_, (_, bytes)) in
        tree.iter().filter(|(path, _)| path.starts_with("13/payments-") && path.ends_with(".log"))
    {
        let mut rest = &bytes.as_ref().unwrap()[..];
        while !rest.is_empty() {
            let header = *Batch::parse(rest).unwrap().header();
            let (bytes, later) = rest.split_at(header.size());
            rest = later;

            if header.is_control() {
                let marker = Marker {
                    offset: header.base_offset,
                    leader_epoch: header.leader_epoch,
                    timestamp: header.max_timestamp,
                    producer_id: header.producer_id,
                    producer_epoch: header.producer_epoch,
                    coordinator_epoch: 0,
                    commits: true,
                };
                assert_eq!(marker.encode(), bytes);
                commits += 1;
            }
        }
    }
    assert!(commits > 0);
}

/// The plan said "start them instead: then nothing is lost", but a start brings no topic back.
#[test]
fn a_restore_that_takes_something_back_does_not_advise_to_start_the_old_controllers() {
    let cluster =
        Stopped::new("controller.quorum.voters=1@127.0.0.1:22001,2@127.0.0.1:22002,3@127.0.0.1:22003\n");
    let advises_start =
        |options| cluster.plan(&format!("{SURVEYS} {options}")).contains("start them instead");

    assert!(advises_start(""));
    assert!(!advises_start("--undelete payments"));
    assert!(!advises_start("--at 1s"));
}

#[test]
fn the_open_transaction_is_committed_as_its_coordinator_decided_and_the_undo_removes_the_marker() {
    let cluster = Stopped::new("");
    let plan = cluster.plan(&format!("{SURVEYS} --undelete payments"));
    assert!(plan.contains("in payments-0). The join commits each, as its coordinator has decided"), "{plan}");

    let report = cluster.restore("--undelete payments");
    let transaction = &report["fit"]["transactions"][0];
    assert_eq!((&transaction["firstOffset"], &transaction["outcome"]), (&json!(201), &json!("commit")));

    let is_of_broker = |path: &String| {
        ["11/", "12/", "13/"].iter().any(|dir| path.starts_with(dir)) && !path.ends_with(".lock")
    };
    let files = || {
        let tree = cluster.0.tree().into_iter().filter(|(path, _)| is_of_broker(path));
        Vec::from_iter(tree.map(|(path, (_, bytes))| (path, bytes)))
    };
    let before = files();
    for id in 11..=13 {
        succeeded(cluster.run(&format!("restore -c {id}.properties --join --from 1 --yes")));
    }

    let added = Vec::from_iter(
        files().into_iter().filter(|(path, _)| path.ends_with("payments-0/00000000000000000301.log")),
    );
    let [(_, Some(marker))] = &added[..] else { panic!("only the leader gets it: {added:?}") };
    let header = *Batch::parse(marker).unwrap().header();
    assert_eq!((marker.len(), header.base_offset, header.is_control()), (MARKER_BYTES, 301, true));
    assert_eq!(i64::from(header.producer_epoch), transaction["producerEpoch"].as_i64().unwrap() + 1);

    for id in 11..=13 {
        cluster.run(&format!("restore -c {id}.properties --join --from 1 --yes")).expect(0, "already joined");
        succeeded(cluster.run(&format!("restore -c {id}.properties --join --undo --yes")));
    }
    assert!(files() == before);
}

#[test]
fn a_deleted_topic_comes_back_alone_with_its_last_configs_and_a_step_for_its_groups() {
    let cluster = Stopped::new("");
    let last = succeeded(cluster.run("shell 1 --at 422 cat /image/configs/TOPIC:payments/retention.ms"));

    let plan = cluster.plan(&format!("{SURVEYS} --undelete payments"));
    assert!(
        plan.contains("The group offsets of 1 topic (payments)") && !plan.contains("The configs of"),
        "{plan}"
    );

    let report = cluster.restore("--undelete payments");
    assert_eq!(topic(&report, "payments")["earlierSettings"]["retention.ms"], last.trim());
    assert_eq!(topic(&report, "audit")["earlierSettings"]["retention.ms"], "2592000000");
    assert!(!succeeded(cluster.run("shell 1 find /image/scram")).contains("cleanup-job"));
    assert!(
        commands(&report, "Set the offsets")[1].contains("--topic payments --reset-offsets --to-earliest")
    );
}

#[test]
fn an_earlier_point_names_who_returns_and_shortens_no_retention_also_when_it_is_restored_twice() {
    let cluster = Stopped::new("");
    let plan = cluster.plan(&format!("{SURVEYS} --at 422"));
    for text in ["SCRAM user cleanup-job returns", "This ACL returns: allow User:cleanup-job"] {
        assert!(plan.contains(text), "{text}: {plan}");
    }
    assert!(!plan.contains("retention.ms 30 days -> 1 day"), "{plan}");

    for words in ["--at 422", "--at 422 --drop-expired"] {
        let report = cluster.restore(words);
        assert_eq!(topic(&report, "audit")["earlierSettings"]["retention.ms"], "2592000000", "{words}");
        assert_eq!(
            topic(&report, "late-changelog")["earlierSettings"]["cleanup.policy"],
            "compact",
            "{words}"
        );
    }
}

/// Such a topic got the retention of the brokers: `payments` lost its 30 days, and Kafka's own topics lost their compaction.
#[test]
fn a_point_inside_the_creation_of_a_topic_is_refused_and_both_named_offsets_have_a_plan() {
    let cluster = Stopped::new("");
    let before = cluster.0.tree();

    for (at, name) in [(55, "payments"), (90, "__consumer_offsets"), (162, "__transaction_state")] {
        let ran = cluster.run(&format!("restore -c 1.properties {SURVEYS} --at {at} --yes")).expect(5, name);
        assert!(cluster.0.tree() == before);

        let advised =
            Vec::from_iter(ran.err.split("--at ").skip(1).filter_map(|rest| rest.split(' ').next()));
        assert_eq!(advised.len(), 2, "{}", ran.err);
        for at in advised {
            assert!(!cluster.plan(&format!("{SURVEYS} --at {at}")).contains("inside the batch"), "{at}");
        }
    }
}

#[test]
fn a_point_after_the_configs_of_a_new_topic_gives_it_the_partitions_on_the_disks() {
    let [inside, after] = ["--at 56", "--at 57"].map(|at| Stopped::new("").restore(at));

    assert!(inside["warnings"].to_string().contains("inside the batch"), "{inside:#}");
    for key in ["earlierSettings", "ends"] {
        assert_eq!(topic(&inside, "payments")[key], topic(&after, "payments")[key]);
    }
}

/// Kafka can put several requests into one batch, so such a point can be right.
#[test]
fn another_point_inside_a_batch_is_restored_with_a_warning_that_names_both_ends() {
    const WARNING: &str = "inside the batch from offset 566 to 578";
    let plan = Stopped::new("").plan(&format!("{SURVEYS} --at 570"));
    for text in [WARNING, "--at 565 for the state before", "--at 578 for the state after"] {
        assert!(plan.contains(text), "{text}: {plan}");
    }

    let printed = succeeded(Stopped::new("").run(&format!("restore -c 1.properties {SURVEYS} --at 570")));
    for step in ["\n    Check with kraftlog history", "\n    If one does, use --at 565"] {
        assert!(printed.contains(step), "{printed}");
    }

    let report = Stopped::new("").restore("--at 570");
    assert!(report["warnings"].to_string().contains(WARNING), "{report:#}");
}

#[test]
fn a_rebuild_says_who_gets_access() {
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n";
    for (more, text) in [
        ("", "only super.users can work"),
        ("allow.everyone.if.no.acl.found=TRUE\n", "EVERYBODY GETS ACCESS to"),
    ] {
        let cluster = Stopped::new(&format!("{authorizer}{more}"));
        cluster.lose_metadata();

        let plan = cluster.plan(&format!("{SURVEYS} --rebuild --release-version 4.4"));
        assert!(plan.contains(text), "{plan}");
        assert_eq!(plan.contains("Create the ACLs again"), !more.is_empty());
        assert_eq!(plan.contains("only super.users"), more.is_empty());
    }
}

#[test]
fn a_rebuild_notices_missing_brokers_and_features_and_its_advice_ends_the_warning() {
    let cluster = Stopped::new("");
    cluster.lose_metadata();

    let plan = cluster.plan("--from broker-13.json --rebuild --release-version 3.9");
    for text in [
        "need 3 brokers, but there is a survey only of broker 13",
        "add --feature share.version=1",
        "used transaction.version=2",
    ] {
        assert!(plan.contains(text), "{text}: {plan}");
    }

    let plan = cluster.plan(&format!("{SURVEYS} --rebuild --release-version 4.4"));
    assert!(!plan.contains("need 3 brokers") && !plan.contains("which the restored cluster lacks"), "{plan}");
}

/// These stored surveys were refused. Broker 13 leads `payments-0`, which has an open transaction.
#[test]
fn surveys_of_0_1_1_give_a_warning_and_only_the_leader_of_an_open_transaction_does_not_join() {
    let cluster = Stopped::new("");
    cluster.0.unpack("earlier-versions/461a6c0-deleted-topic", "old");
    let join =
        |id: i32, words: &str| cluster.run(&format!("restore -c {id}.properties --join {words} --yes"));

    let done = cluster.plan("--at 422 --from old/11.json old/12.json old/13.json --yes");
    assert!(done.contains("An older kraftlog has made the survey of 1 partition (payments-0)"), "{done}");
    succeeded(join(11, "--from 1"));
    join(13, "--from 1").expect(5, "has an open transaction").expect(5, "--undo --yes\n  then survey");

    succeeded(join(11, "--undo"));
    cluster.survey();
    cluster.restore("--at 422");
    join(13, "--from 1").expect(0, "Open transactions get their markers");
}

#[test]
fn a_question_about_replicas_marks_the_one_that_was_in_sync_at_the_deletion() {
    let mut cluster = Cluster::new();
    cluster.topic("pay", 1, &[&[11, 12]]);
    cluster.record(0, RemoveTopicRecord { topic_id: topic_id(1), ..Default::default() });
    cluster.replica(&format!("11a/pay-0{DELETE}"), 1, &[run(0, 9)]);
    cluster.replica("12a/pay-0", 1, &[again(0, 5)]);
    cluster.survey_all();

    let refusal = cluster.refusal("--undelete pay");
    cluster.rescue(&format!("--undelete pay {}", option_with(&refusal, "in sync at the deletion, ")));
    assert_eq!(cluster.partition("pay", 0), (11, vec![11, 12]));
}
