//! The files of a real cluster whose deleted topics have open transactions, torn ends, and indexes that were never closed. Their `ORIGIN.md`
//! has the story.

use super::cluster::{flat, succeeded};
use super::stopped;
use crate::support::{Place, Ran};
use kraftlog_io::{PortableDisk, rt};
use kraftlog_tools::offline::{Point, state_at};
use serde_json::Value;

const BROKERS: [i32; 2] = [11, 12];
const ALL: &str =
    "--undelete job --undelete torn --undelete sized --undelete quiet --undelete named --undelete open";
const FIRST: &str = "00000000000000000000";
/// The segment after the 15 records of a topic with a transaction.
const MARKERS: &str = "00000000000000000015";
/// Where a marker has the type in its key.
const TYPE_AT: usize = 69;

struct Stopped(Place);

impl Stopped {
    fn new() -> Stopped {
        let more = "transaction.state.log.num.partitions=1\n";
        Stopped(stopped::unpack("open-transactions-4.4.0/cluster", &BROKERS, more))
    }

    fn run(&self, line: &str) -> Ran {
        self.0.run(&Vec::from_iter(line.split_whitespace()))
    }

    fn survey(&self) {
        stopped::survey(&self.0, &BROKERS);
    }

    /// As if compaction had removed the records with which the producers have started.
    fn forget_first_transactions(&self) {
        for name in ["broker-11.json", "broker-12.json"] {
            self.0.write(
                name,
                String::from_utf8(self.0.read(name)).unwrap().replace("\"firstIn\"", "\"unknownKey\""),
            );
        }
    }

    fn restore(&self, words: &str) -> Ran {
        self.run(&format!("restore -c 1.properties --from broker-11.json broker-12.json {words}"))
    }

    fn refusal(&self, words: &str) -> String {
        let ran = self.restore(words);
        assert_eq!(ran.code, 5, "{}{}", ran.out, ran.err);
        ran.err
    }

    fn join(&self, words: &str) {
        for id in BROKERS {
            succeeded(self.run(&format!("restore -c {id}.properties --join {words} --yes")));
        }
    }

    fn rescue(&self, words: &str) {
        succeeded(self.restore(&format!("{words} --yes")));
        self.join("--from 1");
    }

    /// The directory of the leader, and the replicas.
    fn partition(&self, topic: &str) -> (String, Vec<i32>) {
        let image = rt::block_on(state_at(&*PortableDisk::new(), &self.0.path("1"), Point::End, &|_| {}))
            .unwrap()
            .image;
        let partition = image.topics().by_name(topic).unwrap().partition(0).unwrap();
        (format!("{}/{topic}-0", partition.leader), partition.replicas.iter().collect())
    }

    /// True for a commit. `None` if the join has added no marker.
    fn marker(&self, topic: &str) -> Option<bool> {
        let path = self.0.path(&format!("{}/{MARKERS}.log", self.partition(topic).0));
        std::fs::read(path).ok().map(|marker| marker[TYPE_AT] == 1)
    }
}

#[test]
fn each_aborted_transaction_gets_its_marker_directly_after_the_last_batch() {
    let cluster = Stopped::new();
    let brokers = || {
        let is_replica = |path: &String| path.starts_with("11/") || path.starts_with("12/");
        Vec::from_iter(
            cluster.0.tree().into_iter().filter(|(path, _)| is_replica(path) && !path.ends_with(".lock")),
        )
    };
    let before = brokers();
    cluster.rescue(&format!("{ALL} --choose-topic set-aside"));

    for topic in ["job", "torn", "sized", "named"] {
        assert_eq!(cluster.marker(topic), Some(false), "{topic}");
        // Kafka has closed the same 15 records with this size. It removes each segment that follows other bytes.
        assert_eq!(
            cluster.0.read(&format!("{}/{FIRST}.log", cluster.partition(topic).0)).len(),
            342,
            "{topic}"
        );
    }
    assert_eq!(cluster.marker("open"), None, "its coordinator ends it");

    let instructions: Value =
        serde_json::from_slice(&cluster.0.read("1/__cluster_metadata-0/kraftlog.fit-11")).unwrap();
    assert_eq!(instructions["version"], 3, "0.1.2 would add the marker after the torn end");

    cluster.join("--undo");
    assert!(brokers() == before);
}

#[test]
fn preallocated_space_is_no_problem_of_a_survey_after_a_clean_stop() {
    let cluster = Stopped::new();
    succeeded(cluster.0.shell("mv 11/sized-0.*-delete 12/"));
    cluster.survey();

    cluster.rescue("--undelete sized");
    assert_eq!(
        (cluster.0.read(&format!("12/sized-0/{FIRST}.log")).len(), cluster.marker("sized")),
        (342, Some(false))
    );
}

/// The retention has removed all records of `quiet`, because its time index ended 30 hours before the newest one.
#[test]
fn the_indexes_are_as_those_of_an_equal_topic_that_kafka_has_closed() {
    let cluster = Stopped::new();
    cluster.rescue("--undelete quiet --undelete job");
    let file = |topic: &str, name: &str| cluster.0.read(&format!("12/{topic}-0/{name}"));

    let (offsets, times) = (format!("{FIRST}.index"), format!("{FIRST}.timeindex"));
    assert_eq!(file("quiet", &offsets), file("control", &offsets));
    let entries = |topic| Vec::from_iter(file(topic, &times).chunks(12).map(|entry| entry[8..].to_vec()));
    assert_eq!(entries("quiet"), entries("control"));
    assert!(
        file("quiet", &times).ends_with(&[&1_798_665_398_124_i64.to_be_bytes()[..], &[0, 0, 0, 25]].concat())
    );

    // Without this entry, a search by time has ended in the segment of the marker.
    assert_eq!(
        file("job", &format!("{MARKERS}.timeindex")),
        [&1_798_665_374_351_i64.to_be_bytes()[..], &[0; 4]].concat()
    );
}

/// Kafka has removed the only snapshot, at offset 10, because a segment followed. It then knew no open transaction.
#[test]
fn a_producer_snapshot_is_left_after_the_start_of_kafka() {
    let cluster = Stopped::new();
    cluster.rescue("--undelete named --undelete job --choose-topic set-aside");

    assert_eq!(cluster.partition("named").0, "12/named-0");
    assert!(cluster.0.path(&format!("12/named-0/{FIRST}.snapshot")).exists());
    assert!(
        !cluster.0.path(&format!("12/job-0/{FIRST}.snapshot")).exists(),
        "it has one at the offset of the marker"
    );
}

#[test]
fn a_topic_has_its_old_replicas_also_if_a_broker_was_down_or_a_directory_is_gone() {
    let cluster = Stopped::new();
    cluster.rescue("--undelete torn --undelete job --undelete sized --undelete quiet");

    let replicas = ["torn", "job", "sized", "quiet"].map(|topic| cluster.partition(topic).1);
    assert_eq!(replicas, [vec![11, 12], vec![11, 12], vec![11], vec![12, 11]]);
}

#[test]
fn one_refusal_has_all_questions_with_their_facts_and_one_command_answers_them() {
    let cluster = Stopped::new();
    cluster.forget_first_transactions();
    let refusal = cluster.refusal(ALL);

    for text in [
        "1. 2 topics have the name named",
        "2. job-0 has an open transaction of producer 1000 (transactional.id \"txjob\") from offset 10 on",
        "its last record has the time 2026-12-30T21:16:14.351Z the producer's last transaction in this partition began at 2026-12-30T21:16:15.591Z, and was committed at 2026-12-30T21:16:15.602Z. It began after",
        "3. named-0 has an open transaction of producer 1003 (transactional.id \"txnamed\")",
        "the coordinator's last state is CompleteAbort",
        "4. open-0 has an open transaction of producer 1004 (transactional.id \"txopen\")",
        "the coordinator's last state is Ongoing",
    ] {
        assert!(flat(&refusal).contains(text), "{text}: {refusal}");
    }

    let mut command = refusal.lines().last().unwrap().to_owned();
    assert_ne!(cluster.0.shell(&command).code, 0, "it runs without the answers");
    let answers =
        refusal.lines().filter(|line| line.contains("# deleted, ") || line.trim().starts_with("--abort"));
    for (number, line) in (1..).zip(answers) {
        command = command.replace(&format!("\"${{CHOICE_{number}:?}}\""), line.split('#').next().unwrap());
    }

    let plan = succeeded(cluster.0.shell(&command));
    assert!(
        flat(&plan).contains(
            "You have chosen an abort for producer 1000 (\"txjob\") in job-0, but the producer's last transaction"
        ),
        "{plan}"
    );
    assert!(
        flat(&plan).contains("You have chosen an abort for producer 1004")
            && !flat(&plan).contains("You have chosen an abort for producer 1003"),
        "{plan}"
    );

    let done = succeeded(cluster.0.shell(plan.lines().last().unwrap()));
    assert!(plan.contains("Comes back:") && done.contains("Comes back:"), "{done}");
    assert!(plan.contains("Save the restored log") && done.contains("Save the restored log"), "{done}");
    assert!(
        flat(&done).contains("You have chosen an abort for producer 1004")
            && done.contains("--end-suspension"),
        "{done}"
    );
    assert!(succeeded(cluster.0.shell(plan.lines().last().unwrap())).contains("Save the restored log"));

    cluster.join("--from 1");
    assert_eq!(
        ["job", "torn", "sized", "named", "open"].map(|topic| cluster.marker(topic)),
        [Some(false); 5]
    );
}

#[test]
fn a_topic_that_a_join_has_moved_away_comes_back_as_the_refusal_says() {
    let cluster = Stopped::new();
    let plan = succeeded(cluster.restore("--undelete quiet"));
    assert!(
        !plan.contains("ACKNOWLEDGED"),
        "the high watermarks of deleted topics count for their namesakes: {plan}"
    );
    cluster.rescue("--undelete quiet");

    cluster.survey();
    assert!(cluster.refusal("--undelete quiet --undelete job").contains("--join --undo --yes"));
    cluster.join("--undo");
    cluster.survey();
    cluster.rescue("--undelete quiet --undelete job");
    assert_eq!(cluster.marker("job"), Some(false));
}

#[test]
fn no_choice_contradicts_a_proof() {
    let cluster = Stopped::new();

    assert!(
        cluster.refusal("--undelete job --commit-transaction 1000").contains("the coordinator has aborted")
    );
    assert!(cluster.refusal("--undelete open --commit-transaction 1004").contains("may still abort it"));
}

#[test]
fn a_wrong_marker_is_corrected_as_the_refusal_says() {
    let cluster = Stopped::new();
    cluster.forget_first_transactions();
    cluster.rescue("--undelete job --commit-transaction 1000");
    assert_eq!(cluster.marker("job"), Some(true));

    cluster.survey();
    let corrected = "--undelete job --abort-transaction 1000";
    let refusal = cluster.refusal(corrected);
    assert!(
        refusal.contains("ends no open transaction") && refusal.contains("--join --undo --yes"),
        "{refusal}"
    );

    cluster.join("--undo");
    cluster.survey();
    cluster.rescue(corrected);
    assert_eq!(cluster.marker("job"), Some(false));
}

#[test]
fn the_short_help_has_twelve_options_and_the_long_help_has_all() {
    let options = |flag| {
        let help = succeeded(Place::empty().run(&["restore", flag]));
        help.lines().filter(|line| line.starts_with("      --") || line.starts_with("  -c")).count()
    };
    assert_eq!((options("-h"), options("--help")), (12, 31));
}
