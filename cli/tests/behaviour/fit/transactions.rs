//! Generated histories of one producer, in which the true outcome of the open transaction is known.

use super::cluster::*;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions, Batches};
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::metadata::RemoveTopicRecord;
use kraftlog_codecs::transactions::Marker;
use kraftlog_tools::offline::Survey;
use std::collections::BTreeMap;

const PRODUCER: i64 = 7;
const TRANSACTIONAL: u8 = 0x10;
/// The replica has only the epoch 0.
const ADDED_EPOCH: i32 = 500_000;
const SEGMENT: &str = "00000000000000000000.log";

/// A producer, its coordinator, and the partition `pay-0`.
#[derive(Default)]
struct Story {
    /// Kafka's `transaction.version`.
    version: u8,
    epoch: i16,
    time_ms: i64,
    /// From one transaction to the next.
    pause_ms: i64,
    /// The producer gives its records a time that is this much earlier.
    delay_ms: i64,
    /// That of the next record in `pay-0`.
    sequence: i32,
    /// True if the broker of the replica has left the ISR, and has the replica as `*-stray`.
    is_stale: bool,
    /// The values in `__transaction_state`.
    states: Vec<Vec<u8>>,
    partition: Vec<Vec<u8>>,
}

impl Story {
    fn new(version: u8) -> Story {
        Story { version, time_ms: TIME_MS, pause_ms: 60_000, ..Story::default() }
    }

    /// As in `TransactionLogValue.json` of Kafka.
    fn state(&mut self, status: u8, topic: Option<&str>) {
        let is_flexible = self.version > 0;
        let length = |len: usize, bytes: usize| {
            if is_flexible { vec![len as u8 + 1] } else { len.to_be_bytes()[8 - bytes..].to_vec() }
        };

        let mut value = [
            &[0, is_flexible.into()][..],
            &PRODUCER.to_be_bytes(),
            &self.epoch.to_be_bytes(),
            &[0, 0, 9, 9, status],
        ]
        .concat();
        value.extend(length(topic.iter().len(), 4));
        if let Some(topic) = topic {
            value.extend(
                [length(topic.len(), 2), topic.into(), length(1, 4), vec![0; 4 + usize::from(is_flexible)]]
                    .concat(),
            );
        }
        value.extend([self.time_ms.to_be_bytes(); 2].concat());
        value.extend(match self.version {
            0 => vec![],
            1 => vec![0],
            _ => vec![1, 2, 2, 0, 2],
        });
        self.states.push(value);
    }

    /// The producer starts, with a new epoch.
    fn start(&mut self) {
        (self.epoch, self.sequence) = (self.epoch + 1, 0);
        self.state(0, None);
    }

    /// With `is_stored`, the replica gets its record.
    fn begin(&mut self, topic: &str, is_stored: bool) {
        self.time_ms += self.pause_ms;
        self.state(1, Some(topic));

        if is_stored {
            let mut bytes = Vec::new();
            let mut builder = BatchBuilder::new(
                &mut bytes,
                BatchOptions::data(self.partition.len() as i64, 0, self.time_ms - self.delay_ms),
            );
            builder.append(None, b"record").unwrap();
            builder.finish();

            bytes[43..53].copy_from_slice(&[&PRODUCER.to_be_bytes()[..], &self.epoch.to_be_bytes()].concat());
            bytes[53..57].copy_from_slice(&self.sequence.to_be_bytes());
            self.sequence += 1;
            self.partition.push(with_attributes(bytes, TRANSACTIONAL));
        }
    }

    fn end(&mut self, topic: &str, commits: bool, is_stored: bool) {
        self.epoch += i16::from(self.version == 2);
        self.state(if commits { 2 } else { 3 }, Some(topic));
        self.state(if commits { 4 } else { 5 }, None);

        if is_stored {
            self.partition.push(self.marker_in(0, commits));
        }
    }

    fn whole(&mut self, topic: &str, commits: bool, is_stored: bool) {
        self.begin(topic, is_stored);
        self.end(topic, commits, is_stored);
    }

    /// The one that a join must add now.
    fn marker(&self, commits: bool) -> Vec<u8> {
        self.marker_in(ADDED_EPOCH, commits)
    }

    fn marker_in(&self, leader_epoch: i32, commits: bool) -> Vec<u8> {
        let (offset, timestamp, producer_epoch) =
            (self.partition.len() as i64, self.time_ms - self.delay_ms, self.epoch);
        Marker {
            offset,
            leader_epoch,
            timestamp,
            producer_id: PRODUCER,
            producer_epoch,
            coordinator_epoch: 0,
            commits,
        }
        .encode()
    }

    /// Broker 11 has the deleted topic, and `coordinator` the states from `compacted` on.
    fn cluster(&self, coordinator: i32, compacted: usize) -> Cluster {
        let mut cluster = Cluster::new();
        cluster.topic("__transaction_state", 9, &[&[coordinator]]);
        cluster.topic("pay", 1, &[&[if self.is_stale { 13 } else { 11 }]]);
        cluster.record(0, RemoveTopicRecord { topic_id: topic_id(1), ..Default::default() });

        let mut log = Vec::new();
        for (offset, value) in (0..).zip(&self.states).skip(compacted) {
            // Our builder takes a key only in a control batch.
            let mut bytes = Vec::new();
            let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::control(offset, 0, TIME_MS));
            builder.append(Some(b"\0\0\0\x07billing"), value).unwrap();
            builder.finish();
            log.extend(with_attributes(bytes, 0));
        }

        for (dir, id, bytes) in [
            (format!("{coordinator}a/__transaction_state-0"), 9, log),
            (self.replica(), 1, self.partition.concat()),
        ] {
            cluster.replica(&dir, id, &[run(0, 1)]);
            cluster.place.write(&format!("{dir}/{SEGMENT}"), bytes);
        }
        cluster
    }

    fn replica(&self) -> String {
        format!("11a/pay-0{}", if self.is_stale { STRAY } else { DELETE })
    }

    /// Replaces the deleted replica with one that has the same records.
    fn put_replica_in_use(&self, cluster: &Cluster) {
        succeeded(cluster.place.shell(&format!("rm -r {}", self.replica())));
        cluster.replica("11a/pay-0", 2, &[run(0, 1)]);
        cluster.place.write(&format!("11a/pay-0/{SEGMENT}"), self.partition.concat());
    }

    fn added(&self, cluster: &Cluster, extension: &str) -> Option<Vec<u8>> {
        std::fs::read(cluster.place.path(&format!("11a/pay-0/{:020}.{extension}", self.partition.len()))).ok()
    }
}

fn with_attributes(mut batch: Vec<u8>, attributes: u8) -> Vec<u8> {
    batch[22] = attributes;
    let crc = crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    batch
}

#[test]
fn a_marker_is_the_one_that_kafka_would_have_written_or_the_restore_asks() {
    let mut results = BTreeMap::<&str, usize>::new();

    for seed in 0..120 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut story = Story::new(random.u8(..3));
        story.pause_ms = [10, 60_000][random.usize(..2)];
        story.delay_ms = if random.u8(..5) == 0 { 3_600_000 } else { 0 };
        story.is_stale = random.bool();

        // Earlier transactions can have an earlier epoch, or no record in the partition.
        let (mut started, mut is_first) = (0, true);
        story.start();
        for _ in 0..random.u8(..3) {
            story.begin("pay", random.u8(..3) > 0);
            story.end("pay", random.bool(), true);
            is_first = random.u8(..3) == 0;
            if is_first {
                started = story.states.len();
                story.start();
            }
        }

        let (first, commits, is_ended) = (story.states.len(), random.bool(), random.u8(..6) > 0);
        story.begin("pay", true);
        is_ended.then(|| story.end("pay", commits, false));
        let truth = is_ended.then(|| story.marker(commits));

        // Later transactions have other topics, or another one with this name, or the replica has missed them.
        let has_namesake = random.u8(..4) == 0;
        let mut is_last = true;
        for _ in 0..if is_ended { random.u8(..3) } else { 0 } {
            let topic = if (story.is_stale || has_namesake) && random.u8(..3) > 0 { "pay" } else { "other" };
            is_last &= topic != "pay";
            story.whole(topic, random.bool(), false);
        }

        let compacted = if random.u8(..4) == 0 { random.usize(..story.states.len()) } else { 0 };
        let coordinator = random.i32(11..13);
        let cluster = story.cluster(coordinator, compacted);
        if has_namesake {
            cluster.replica("13a/pay-0", 2, &[]);
        }
        if random.bool() {
            cluster.place.write("11a/.kafka_cleanshutdown", "");
        }
        let (segment, batches) = (format!("{}/{SEGMENT}", story.replica()), story.partition.concat());
        let end = [vec![], vec![0; 500], batches[..40].to_vec()];
        cluster.place.write(&segment, [&batches[..], &end[random.usize(..3)]].concat());
        cluster.survey_all();

        let ran = cluster.run("--from backup --undelete pay --yes");
        let must_know = if story.version == 2 {
            compacted <= first && (is_last || coordinator == 11)
        } else {
            let was_in_sync = !story.is_stale && !has_namesake && story.delay_ms == 0;
            (compacted <= first && was_in_sync)
                || (compacted <= started && is_first && (is_last || (!has_namesake && story.delay_ms == 0)))
        };
        let result = if ran.code == 5 {
            assert!(
                !must_know
                    && ran.err.contains("--abort-transaction 7:pay-0")
                    && ran.err.contains("\"billing\""),
                "seed {seed}: {}",
                ran.err
            );
            "asks"
        } else {
            succeeded(ran);
            succeeded(cluster.join(11, "--from d1 --yes"));
            assert_eq!(story.added(&cluster, "log"), truth, "seed {seed}");
            assert_eq!(story.added(&cluster, "txnindex").is_some(), is_ended && !commits, "seed {seed}");
            assert!(
                !is_ended || cluster.place.read(&format!("11a/pay-0/{SEGMENT}")) == batches,
                "seed {seed}"
            );
            if is_ended { "ends" } else { "leaves" }
        };
        *results.entry(result).or_default() += 1;
    }
    assert!(results.len() == 3 && results.values().all(|count| *count >= 5), "{results:?}");
}

#[test]
fn a_replica_of_a_coordinator_needs_no_offsets_for_markers() {
    let mut story = Story::new(1);
    story.begin("pay", true);
    let cluster = story.cluster(12, 0);
    cluster.place.write(&format!("12a/__transaction_state-0/{:020}.log", i64::MAX), "");

    let survey = Survey::from_report(cluster.info(12).out.as_bytes()).unwrap().unwrap();
    let replica = survey.replicas().next().unwrap();
    assert_eq!((replica.end, replica.transactions.as_ref().unwrap().coordinated.len()), (i64::MAX, 1));
}

#[test]
fn the_operator_chooses_an_outcome_that_no_survey_has() {
    let mut story = Story::new(1);
    story.whole("pay", true, true);
    story.begin("pay", true);
    story.end("pay", false, false);
    story.whole("other", true, false);

    for (option, commits) in [("--commit-transaction", true), ("--abort-transaction", false)] {
        let cluster = story.cluster(12, story.states.len() - 1);
        cluster.survey_all();
        let refusal = cluster.refusal("--undelete pay");
        cluster.refusal("--undelete pay --commit-transaction 7 --abort-transaction 7");
        cluster.refusal(&format!("--undelete pay {option} 7:pay-1 {option} 8"));
        let unused = cluster.refusal(&format!("--undelete pay {option} 7 {option} 8"));
        assert!(unused.contains("producer 8 ends no open transaction"), "{unused}");

        let report = cluster.rescue(&format!("--undelete pay {}", option_with(&refusal, option)));
        assert_eq!(report["fit"]["transactions"][0]["endedBy"], "choice");
        assert_eq!(story.added(&cluster, "log").unwrap()[69], u8::from(commits), "the type in the key");

        // Version 0, the producer, the first offset, that of the marker, and the stable offset.
        let entry = [&[0, 0][..], [PRODUCER, 2, 3, 4].map(i64::to_be_bytes).as_flattened()].concat();
        assert_eq!(story.added(&cluster, "txnindex"), (!commits).then_some(entry));
    }
}

#[test]
fn a_choice_overrules_an_outcome_that_is_not_proven_and_a_namesake_makes_it_unknown() {
    let mut story = Story::new(1);
    story.begin("pay", true);
    story.end("pay", false, false);

    let cluster = story.cluster(12, 0);
    cluster.survey_all();
    let plan = flat(&succeeded(cluster.run("--from backup --undelete pay --commit-transaction 7")));
    assert!(
        plan.contains("commits each, as you have chosen")
            && plan.contains("You have chosen a commit for producer 7"),
        "{plan}"
    );
    cluster.rescue("--undelete pay --abort-transaction 7");
    assert_eq!(story.added(&cluster, "log"), Some(story.marker(false)));
    assert_eq!(cluster.place.read("11a/pay-0/leader-epoch-checkpoint"), b"0\n2\n0 0\n500000 1\n");

    let cluster = story.cluster(12, 0);
    cluster.replica("13a/pay-0", 2, &[]);
    cluster.survey_all();
    assert!(cluster.refusal("--undelete pay").contains("no survey shows how it has ended"));
}

#[test]
fn a_coordinator_whose_log_ends_before_the_open_transaction_does_not_decide_it() {
    let mut story = Story::new(1);
    story.whole("pay", true, true);
    story.begin("pay", true);
    story.states.pop();

    let cluster = story.cluster(12, 0);
    cluster.survey_all();
    assert!(cluster.refusal("--undelete pay").contains("no survey shows how it has ended"));
}

#[test]
fn a_last_segment_without_a_valid_batch_gets_the_marker_and_later_files_are_taken_away() {
    let mut story = Story::new(2);
    story.begin("pay", true);
    story.end("pay", true, false);

    for content in [vec![], vec![0; 100], vec![7; 30]] {
        let cluster = story.cluster(12, 0);
        let replica = story.replica();
        cluster.place.write(&format!("{replica}/00000000000000000001.log"), &content);
        cluster.place.write(&format!("{replica}/00000000000000000001.index"), [0; 80]);
        cluster.place.write(&format!("{replica}/00000000000000000002.snapshot"), "of lost records");
        if !content.is_empty() {
            cluster
                .place
                .write(&format!("{replica}/00000000000000000009.log"), batch(9, 0, b"after the torn end"));
        }
        let files = || {
            let tree = cluster.place.tree().into_iter().map(|(path, (_, bytes))| (path, bytes));
            Vec::from_iter(tree.filter(|(path, _)| path.starts_with("11a/pay-0")))
        };
        let before = files();

        cluster.rescue("--undelete pay");
        assert_eq!(story.added(&cluster, "log"), Some(story.marker(true)));
        assert_eq!(story.added(&cluster, "index"), Some(Vec::new()));
        assert!(!files().iter().any(|(path, _)| path.ends_with("02.snapshot") || path.ends_with("09.log")));

        succeeded(cluster.join(11, "--undo --yes"));
        assert!(files() == before);
    }
}

/// The topic is in use, but its replica has lost the marker. The producer's next commit would show the aborted record.
#[test]
fn a_transaction_that_nobody_will_end_is_a_question_also_in_a_topic_that_was_not_deleted() {
    let mut story = Story::new(1);
    story.begin("pay", true);
    story.end("pay", false, false);

    let cluster = story.cluster(12, 0);
    story.put_replica_in_use(&cluster);
    cluster.survey_all();

    let refusal = cluster.refusal("");
    cluster.rescue(&option_with(&refusal, "--abort-transaction"));
    assert_eq!(story.added(&cluster, "log"), Some(story.marker(false)));
}

/// The commit of the second transaction has shown the aborted record of the first one.
#[test]
fn after_a_lost_broker_an_open_transaction_is_not_taken_for_the_next_one() {
    let mut story = Story::new(1);
    story.whole("pay", true, true);
    story.begin("pay", true);
    story.end("pay", false, false);
    story.begin("pay", false);

    let mut cluster = story.cluster(12, 0);
    cluster.topic("pay", 2, &[&[13, 11]]);
    story.put_replica_in_use(&cluster);
    cluster.survey(11);
    cluster.survey(12);

    assert!(cluster.refusal("--lost-broker 13").contains("--abort-transaction 7:pay-0"));
}

#[test]
fn a_gap_in_the_log_of_a_coordinator_proves_no_first_transaction() {
    let mut story = Story { is_stale: true, pause_ms: 10, ..Story::new(1) };
    story.start();
    story.begin("pay", true);
    story.end("pay", false, false);
    let second = story.states.len();
    story.whole("pay", true, false);

    let cluster = story.cluster(12, 0);
    let log = cluster.place.read(&format!("12a/__transaction_state-0/{SEGMENT}"));
    let batches = Vec::from_iter(Batches::new(&log).map(|(_, batch)| batch.unwrap().bytes()));
    cluster.place.write(&format!("12a/__transaction_state-0/{SEGMENT}"), batches[0]);
    cluster.place.write(&format!("12a/__transaction_state-0/{second:020}.log"), batches[second..].concat());
    cluster.survey_all();

    assert!(cluster.refusal("--undelete pay").contains("no survey shows how it has ended"));
}

/// Kafka trusts the segment, and reads on after a wrong CRC. The survey stopped there, and the aborted record got no marker.
#[test]
fn a_damaged_earlier_batch_hides_no_open_transaction() {
    let mut story = Story::new(2);
    story.whole("pay", true, true);
    story.whole("pay", true, true);
    story.begin("pay", true);
    story.end("pay", false, false);
    let sound = story.partition.concat();
    *story.partition[0].last_mut().unwrap() ^= 1;

    let cluster = story.cluster(12, 0);
    cluster.place.write("11a/.kafka_cleanshutdown", "");
    cluster.rescue("--undelete pay");
    assert_eq!(story.added(&cluster, "log"), Some(story.marker(false)));
    assert_eq!(cluster.place.read(&format!("11a/pay-0/{SEGMENT}")), story.partition.concat());

    // With a damaged length, only the index leads to the end.
    story.partition[0][8] = 0x7f;
    let cluster = story.cluster(12, 0);
    cluster.place.write("11a/.kafka_cleanshutdown", "");
    let position = story.partition[..2].concat().len() as u64;
    cluster.place.write(
        &format!("{}/00000000000000000000.index", story.replica()),
        (2 << 32 | position).to_be_bytes(),
    );
    assert!(cluster.info(11).out.contains("its open transactions are not known"));

    std::fs::rename(cluster.place.path("11a/.kafka_cleanshutdown"), cluster.place.path("renamed")).unwrap();
    cluster.rescue("--undelete pay");
    assert_eq!(cluster.kept(&format!("cut/pay-0{DELETE}/{SEGMENT}")), story.partition.concat());

    // The other advice is for a partition of which another broker has a sound replica.
    let cluster = story.cluster(12, 0);
    cluster.place.write("11a/.kafka_cleanshutdown", "");
    let index = (2 << 32 | position).to_be_bytes();
    cluster.place.write(&format!("{}/00000000000000000000.index", story.replica()), index);
    cluster.replica(&format!("13a/pay-0{DELETE}"), 1, &[run(0, 1)]);
    cluster.place.write(&format!("13a/pay-0{DELETE}/{SEGMENT}"), &sound);
    assert!(cluster.info(11).out.contains("move the directory out of log.dirs if another broker"));

    succeeded(cluster.place.shell(&format!("mv {} saved", story.replica())));
    cluster.rescue("--undelete pay");
    assert_eq!(cluster.place.read(&format!("13a/pay-0/{SEGMENT}")), sound);
    assert_eq!(
        cluster.place.read(&format!("13a/pay-0/{:020}.log", story.partition.len())),
        story.marker(false)
    );
}

#[test]
fn a_survey_without_transactions_brings_back_a_replica_that_has_no_open_one() {
    let mut story = Story::new(2);
    story.whole("pay", true, true);
    let cluster = story.cluster(12, 0);
    cluster.survey_all();
    succeeded(cluster.place.shell("sed -i.old s/listsTransactions/unknownKey/ 11.json"));

    assert!(cluster.restore("--undelete pay")["warnings"].to_string().contains("An older kraftlog"));
    succeeded(cluster.join(11, "--from d1 --yes"));
    assert_eq!(cluster.place.read(&format!("11a/pay-0/{SEGMENT}")), story.partition.concat());
}

#[test]
fn no_plan_of_an_earlier_release_leaves_a_transaction_open() {
    let mut story = Story::new(2);
    story.begin("pay", true);
    story.end("pay", false, false);
    let cluster = story.cluster(12, 0);
    cluster
        .place
        .write(&format!("{}/{SEGMENT}", story.replica()), [story.partition.concat(), vec![0; 100]].concat());
    let edit = |path: &str, from: &str, to: &str| {
        cluster.place.write(path, String::from_utf8(cluster.place.read(path)).unwrap().replace(from, to));
    };

    cluster.survey_all();
    cluster.restore("--undelete pay");
    let instructions = "d1/__cluster_metadata-0/kraftlog.fit-11";
    edit(instructions, "\"markers\"", "\"unknownKey\"");
    edit(instructions, "\"version\":3", "\"version\":2");
    edit(instructions, "endsTornReplicas", "unknownKey");
    cluster.join(11, "--from d1 --yes").expect(5, "survey all brokers");

    succeeded(cluster.place.shell("mv d1 abandoned"));
    cluster.rescue("--undelete pay");
    assert_eq!(story.added(&cluster, "log"), Some(story.marker(false)));
}

#[test]
fn a_plan_of_an_earlier_release_warns_of_a_torn_replica_under_its_own_name() {
    let mut story = Story::new(2);
    story.begin("pay", true);
    story.end("pay", false, false);

    let cluster = story.cluster(12, 0);
    succeeded(cluster.place.shell(&format!("rm -r {}", story.replica())));
    cluster.replica("11a/pay-0", 2, &[run(0, 1)]);
    cluster.place.write(&format!("11a/pay-0/{SEGMENT}"), [story.partition.concat(), vec![0; 100]].concat());
    cluster.survey_all();
    cluster.restore("");

    // That release had no task for this replica.
    let path = "d1/__cluster_metadata-0/kraftlog.fit-11";
    let mut plan: serde_json::Value = serde_json::from_slice(&cluster.place.read(path)).unwrap();
    (plan["version"], plan["tasks"], plan["newDirectoryIds"]) =
        (1.into(), serde_json::json!([]), serde_json::json!([]));
    plan.as_object_mut().unwrap().remove("endsTornReplicas").unwrap();
    cluster.place.write(path, plan.to_string());
    cluster.join(11, "--from d1 --yes").expect(0, "open before the torn end of 1 replica (pay-0)");

    succeeded(cluster.place.shell("mv d1 abandoned"));
    cluster.rescue("");
    assert_eq!(story.added(&cluster, "log"), Some(story.marker(false)));
}

/// Each story differs in one fact from one whose outcome is known.
#[test]
fn the_last_transaction_counts_only_for_a_replica_that_was_in_sync_and_a_complete_log() {
    type Change = fn(&Story, &mut Cluster);
    let changes: [(&str, i64, Change); 5] = [
        ("nothing", 0, |_, _| {}),
        ("the record is older than the transaction", 60_000, |_, _| {}),
        ("the coordinator has lost records", 0, |_, cluster| {
            cluster.offsets("12a", "replication", &["__transaction_state 0 99"])
        }),
        ("the broker was not in sync", 0, |story, cluster| {
            drop(succeeded(cluster.place.shell(&format!("mv {} 13a/", story.replica()))))
        }),
        ("the partition has lost records", 0, |_, cluster| {
            cluster.replica("13a/pay-0", 1, &[]);
            cluster.offsets("13a", "replication", &["pay 0 99"]);
        }),
    ];

    for (name, delay_ms, change) in changes {
        let mut story = Story { delay_ms, ..Story::new(1) };
        story.begin("pay", true);
        story.end("pay", true, false);

        let mut cluster = story.cluster(12, 0);
        change(&story, &mut cluster);
        cluster.survey_all();
        let ran = cluster.run("--from backup --undelete pay --choose-replica 11");
        assert_eq!(
            ran.err.contains("no survey shows how it has ended"),
            name != "nothing",
            "{name}: {}",
            ran.err
        );
    }
}

#[test]
fn the_first_transaction_under_a_name_may_have_been_in_an_earlier_topic() {
    let mut story = Story { pause_ms: 10, ..Story::new(1) };
    story.start();
    story.whole("pay", true, false);
    story.begin("pay", true);
    story.end("pay", false, false);

    let cluster = story.cluster(12, 0);
    cluster.replica(&format!("13a/pay-0{DELETE}"), 2, &[]);
    cluster.survey_all();
    assert!(cluster.refusal("--undelete pay").contains("no survey shows how it has ended"));
}

#[test]
fn no_choice_contradicts_a_decision_whose_markers_are_being_written() {
    let mut story = Story::new(2);
    story.begin("pay", true);
    story.end("pay", true, false);
    story.states.pop();

    let cluster = story.cluster(12, 0);
    cluster.survey_all();
    assert!(
        cluster.refusal("--undelete pay --abort-transaction 7").contains("the coordinator has committed")
    );
    assert_eq!(cluster.restore("--undelete pay")["fit"]["transactions"][0]["endedBy"], "coordinator");
}
