//! `revert` against a leader whose answers can be lost or refused.

mod binding;
mod broker_configs;
mod effects;
mod suspension;

use super::records::*;
use super::{HOSTILE, HOSTILE_SHOWN, run};
use crate::observe::quorum::{listen, quorum, quorum_with};
use crate::support::{ID, OTHER_ID, Place, Ran, closed_pipe};
use kraftlog_image::{ConfigResource, Difference, Image};
use kraftlog_tests::leader::{ALTER_CONFIGS, CREATE_ACLS, CREATE_TOPICS, DELETE_ACLS, OnlyVoter, Trouble};
use std::collections::BTreeSet;

const EVERYTHING: &str = "--all --remove-configs --remove-acls --allow-record-loss --yes";

struct Cluster {
    place: Place,
    leader: OnlyVoter,
    /// The state before the mistakes.
    earlier: Image,
    mistaken: Image,
}

impl Cluster {
    fn new(earlier: Vec<Vec<u8>>, mistakes: Vec<Vec<u8>>) -> Cluster {
        let place = Place::empty();
        let leader = quorum(&place, "leader");
        let append = |records: &[Vec<u8>]| {
            records.chunks(10_000).for_each(|part| leader.append_records(part.to_vec()).unwrap())
        };
        append(&[vec![broker(11), broker(12)], earlier].concat());
        let earlier = leader.image().unwrap();
        append(&mistakes);
        let mistaken = leader.image().unwrap();
        Cluster { place, leader, earlier, mistaken }
    }

    /// Each kind of request is needed to go back.
    fn with_every_mistake() -> Cluster {
        let kept = [
            retention(3, DAYS_30),
            acl(1, "User:alice", "t1"),
            quota("alice", Some(1.0)),
            password("bob", b"old"),
        ];
        let lost = [
            deletion(id(1)),
            deletion(id(2)),
            retention(3, MINUTES_43),
            acl_removal(id(1)),
            acl(2, "User:eve", "t1"),
        ];
        Cluster::new(
            [topic(1, 2, &[("retention.ms", DAYS_30)]), topic(2, 3, &[]), topic(3, 1, &[]), kept.to_vec()]
                .concat(),
            [
                lost.to_vec(),
                named_topic("t2", id(22), 1, &[]),
                topic(4, 1, &[]),
                vec![quota("alice", None), password("bob", b"new")],
            ]
            .concat(),
        )
    }

    #[track_caller]
    fn revert(&self, options: &str, code: i32, text: &str) -> Ran {
        run(
            &self.place,
            &format!("revert leader -c F --at {} {options}", self.earlier.provenance().end_offset - 1),
            code,
            text,
        )
    }

    /// Runs the command in the line after the heading.
    fn follow(&self, ran: &Ran, heading: &str, more: &str) -> Ran {
        self.place.shell(&format!("{} {more}", command_after(ran, heading)))
    }

    /// Prints the plan of the undo, and runs its command.
    fn undo(&self, done: &Ran, more: &str) -> Ran {
        let plan = self.follow(done, "To undo", more).expect(0, "Nothing was changed");
        self.follow(&plan, "To apply", "")
    }

    /// Another client changes the cluster.
    fn append(&self, records: Vec<Vec<u8>>) {
        self.leader.append_records(records).unwrap();
    }

    fn facts(&self) -> BTreeSet<String> {
        facts(&self.leader.image().unwrap())
    }

    #[track_caller]
    fn assert_is_back(&self) {
        self.assert_has(&self.earlier, &self.mistaken);
    }

    /// Of `other`, the topics and partitions that `image` lacks are there, too.
    #[track_caller]
    fn assert_has(&self, image: &Image, other: &Image) {
        let stays = |fact: &String| {
            let words = Vec::from_iter(fact.split(' '));
            words[0] == "topic" && (words[2] == "partition" || image.topics().by_name(words[1]).is_none())
        };
        assert_eq!(
            self.facts(),
            facts(image).into_iter().chain(facts(other).into_iter().filter(stays)).collect()
        );
    }

    /// The first requests with this key have these troubles.
    fn trouble(&self, key: i16, troubles: Vec<Trouble>) {
        let mut troubles = troubles.into_iter();
        self.leader
            .set_troubles(move |asked| (asked == key).then(|| troubles.next()).flatten().unwrap_or_default());
    }
}

fn command_after<'a>(ran: &'a Ran, heading: &str) -> &'a str {
    ran.out.lines().skip_while(|line| !line.starts_with(heading)).nth(1).expect(heading)
}

fn facts(image: &Image) -> BTreeSet<String> {
    let empty = Image::default();
    let facts = empty.differences(image).filter_map(|difference| match difference {
        Difference::Partition(topic, id, _) => Some(format!("topic {} partition {id}", topic.name())),
        // Format sets it.
        Difference::Config(_, "min.insync.replicas", _) => None,
        Difference::Config(resource, name, change) => {
            let kind = if resource.resource_type == ConfigResource::TOPIC {
                "topic".to_owned()
            } else {
                resource.resource_type.to_string()
            };
            Some(format!("{kind} {} {name}={}", resource.name, change.after?.as_str()))
        }
        Difference::Quota(entity, name, change) => {
            Some(format!("quota {entity:?} {name} {:?}", change.after))
        }
        Difference::Acl(_, change) => Some(format!("acl {:?}", change.after)),
        _ => None,
    });
    facts.collect()
}

fn refusal(code: i16, message: &str) -> Trouble {
    Trouble { refusal: Some((code, message.to_owned())), ..Trouble::default() }
}

#[test]
fn a_plan_says_first_what_cannot_return_and_changes_nothing() {
    let cluster = Cluster::with_every_mistake();
    let (before, end) =
        (cluster.place.tree().into_keys().collect::<Vec<_>>(), cluster.leader.log().end_offset());
    let plan = cluster.revert("--all", 0, "5 changes planned, 1 held");
    assert!(
        plan.out
            .starts_with("What cannot return:\n  The records and the group offsets of deleted topics: t1\n"),
        "{}",
        plan.out
    );
    let items = Vec::from_iter(
        plan.out.lines().filter(|line| line.starts_with("  planned") || line.starts_with("  held")),
    );
    let expected = [
        "  planned  topic t3: retention.ms 43 minutes (2592000) -> 30 days",
        "  planned  create topic t1 (2 partitions, 2 replicas, 1 config), on its old brokers",
        "  planned  topic t2: 1 -> 3 partitions   [cannot be undone, and keys go to other partitions]",
        "  planned  quota of user alice: producer_byte_rate none -> 1",
        "  planned  add ACL: allow User:alice READ on topic t1",
        "  held     remove ACL: allow User:eve READ on topic t1   [removes a newer ACL: needs --remove-acls]",
    ];
    assert_eq!(items, expected);
    for text in [
        "60 seconds",
        "restore --undelete NAME",
        "new id",
        "created again: t2",
        "passwords of: bob",
        "their configs: t4",
        "brokers\n           with retention.ms 30 days\n",
    ] {
        assert!(plan.out.contains(text), "{text}: {}", plan.out);
    }
    cluster.revert("--yes", 2, "say what to revert");
    cluster.revert("--kind leader --yes", 2, "cannot be reverted");
    assert_eq!(
        (cluster.place.tree().into_keys().collect::<Vec<_>>(), cluster.leader.log().end_offset()),
        (before, end)
    );

    cluster
        .follow(&plan, "To apply", "")
        .expect(1, "5 changes done and read back, 1 not done.\nTo include what is held, add: --remove-acls");
    cluster.follow(&plan, "To apply", "--remove-acls").expect(0, "1 change done");
    cluster.assert_is_back();
    let image = cluster.leader.image().unwrap();
    assert!(
        image.topics().by_name("t1").unwrap().partition(1).unwrap().replicas.iter().eq([12, 11]),
        "the order of the brokers"
    );
}

#[test]
fn generated_mistakes_are_reverted_once_and_the_printed_undo_brings_them_back() {
    for seed in 0..4 {
        let (mut random, mut topics, mut acls) = (fastrand::Rng::with_seed(seed), [None; 6], [None; 6]);
        let mut change = |serial: u64| {
            let (at, value) = (
                random.usize(..6),
                Some(random.choice(["1", DAYS_30, "-1"]).unwrap()).filter(|_| random.u8(..4) > 0),
            );
            let (name, user) = (format!("t{at}"), format!("User:{at}"));
            match (random.u8(..8), topics[at], acls[at]) {
                (0..3, None, _) => named_topic(
                    &name,
                    *topics[at].insert(id(serial)),
                    random.i32(1..4),
                    &[("segment.ms", "9")],
                ),
                (0, Some(_), _) => Vec::from_iter(topics[at].take().map(deletion)),
                (1..4, Some(_), _) => {
                    vec![config(2, &name, random.choice(["retention.ms", "retention.bytes"]).unwrap(), value)]
                }
                (4, ..) => vec![config(32, &name, "consumer.session.timeout.ms", value)],
                (5, ..) => vec![quota(&name, value.map(|value| value.len() as f64))],
                (_, _, Some(_)) => Vec::from_iter(acls[at].take().map(acl_removal)),
                _ => (acls[at].insert(id(serial)), vec![acl(serial, &user, "t*")]).1,
            }
        };
        let cluster =
            Cluster::new((1..60).flat_map(&mut change).collect(), (60..120).flat_map(&mut change).collect());

        let done = cluster.revert(EVERYTHING, 0, ", 0 not done");
        cluster.assert_is_back();
        let end = cluster.leader.log().end_offset();
        cluster.revert(EVERYTHING, 0, "Nothing to do");
        assert_eq!(cluster.leader.log().end_offset(), end, "seed {seed}");
        assert!(
            !done
                .out
                .lines()
                .any(|line| line.contains("before-revert-") && line.contains("--allow-record-loss")),
            "{}",
            done.out
        );
        cluster.undo(&done, "--allow-record-loss").expect(0, ", 0 not done");
        cluster.assert_has(&cluster.mistaken, &cluster.earlier);
    }
}

#[test]
fn a_change_that_may_delete_records_needs_its_option_and_the_other_configs_of_its_topic() {
    let mistakes = vec![retention(1, "1000"), config(2, "t1", "cleanup.policy", Some("compact"))];
    let cluster = Cluster::new(topic(1, 1, &[("cleanup.policy", "delete")]), mistakes);
    let before = cluster.facts();
    cluster.revert(
        "--all --remove-configs --yes",
        1,
        "compact -> delete   [MAY DELETE RECORDS: needs --allow-record-loss]",
    );
    // The old policy with the newer retention would delete everything.
    cluster.revert("--all --allow-record-loss --yes", 1, "only together with the other configs");
    assert_eq!(cluster.facts(), before);
    let done = cluster.revert(EVERYTHING, 0, "That command skips 2 changes that may delete records");
    cluster.follow(&done, "To undo", "--yes").expect(1, "add: --allow-record-loss");
    cluster.assert_is_back();
}

#[test]
fn a_selection_leaves_the_rest_alone_and_configs_of_brokers_need_their_name() {
    let secret = |value| config(4, "11", "ssl.key.password", Some(value));
    let cluster = Cluster::new(
        [
            topic(1, 1, &[]),
            topic(2, 1, &[]),
            vec![acl(1, "User:a", "t1"), acl(2, "User:a", "t*"), secret("hunter2")],
        ]
        .concat(),
        vec![deletion(id(1)), deletion(id(2)), acl_removal(id(1)), acl_removal(id(2)), secret("hunter3")],
    );
    let ran = cluster.revert("--topic t1 --yes", 0, "2 changes done");
    assert!(
        ran.out.contains("also apply to other names: allow User:a READ on topic with the prefix t (removed)"),
        "{}",
        ran.out
    );
    cluster.revert("--topic t --kind acl --yes", 0, "1 change done");
    cluster.revert("--all --yes", 0, "Configs of brokers: ssl.key.password of broker 11");
    assert!(cluster.facts().contains("4 11 ssl.key.password=hunter3"));
    cluster.trouble(ALTER_CONFIGS, vec![refusal(40, "Invalid value hunter2\n\u{1b}")]);
    let failed = cluster.revert(
        "--broker-config ssl.key.password --yes",
        1,
        r"INVALID_CONFIG: Invalid value [redacted]\n\u{1b}",
    );
    assert!(!failed.out.contains("hunter"));
    cluster.revert("--broker-config ssl.key.password --other-cluster", 2, "cannot be used with");
    cluster.revert("--broker-config ssl.key.password --yes", 1, "[redacted] -> [redacted]");
    cluster.assert_is_back();
}

#[test]
fn lost_answers_a_controller_that_does_not_lead_and_a_throttle_do_not_stop_it() {
    let cluster = Cluster::with_every_mistake();
    let lost = Trouble { loses_answer: true, ..Trouble::default() };
    let troubles = [
        Trouble { loses_answer: true, ..refusal(7, "") },
        refusal(41, ""),
        Trouble { throttle_ms: 700, ..refusal(89, "") },
        lost,
    ];
    let mut counts = std::collections::HashMap::<i16, usize>::new();
    cluster.leader.set_troubles(move |key| {
        troubles[(*counts.entry(key).and_modify(|count| *count += 1).or_default()).min(3)].clone()
    });
    cluster.revert(EVERYTHING, 0, "6 changes done and read back, 0 not done");
    cluster.assert_is_back();
}

#[test]
fn what_is_refused_or_throttled_too_long_is_named_and_no_acl_is_removed_without_the_old_one() {
    let cluster = Cluster::with_every_mistake();
    cluster.leader.set_troubles(|key| match key {
        CREATE_TOPICS => Trouble { throttle_ms: 3_600_000, ..refusal(89, "Too many") },
        CREATE_ACLS => refusal(31, "No"),
        _ => Trouble::default(),
    });
    let ran = cluster.revert(&format!("{EVERYTHING} --output json"), 1, "");
    let left =
        ["topic", "acl"].into_iter().flat_map(|kind| ran.lines(kind)).filter(|item| item["status"] != "done");
    let expected = [
        "THROTTLING_QUOTA_EXCEEDED: Too many (raise --timeout, or the quota controller_mutation_rate)",
        "CLUSTER_AUTHORIZATION_FAILED: No (the principal of this command needs the ACL Alter on the cluster)",
        "it waits for another change of an ACL, which is not done",
    ];
    assert_eq!(Vec::from_iter(left.map(|item| item["reason"].clone())), expected);
    assert_eq!(
        (&ran.lines("result")[0]["done"], cluster.leader.image().unwrap().acls().len()),
        (&3.into(), 1)
    );
    cluster.trouble(DELETE_ACLS, Vec::new());
    cluster.revert(EVERYTHING, 0, "3 changes done");
    cluster.assert_is_back();
}

#[test]
fn what_another_client_changes_meanwhile_is_left_and_named() {
    let cluster = Cluster::new(topic(1, 2, &[("retention.ms", "1000")]), vec![deletion(id(1))]);
    let earlier_records = named_topic("t1", id(11), 1, &[]);
    cluster.trouble(CREATE_TOPICS, vec![Trouble { earlier_records, ..Trouble::default() }]);
    let ran = cluster.revert(EVERYTHING, 1, "TOPIC_ALREADY_EXISTS");
    assert_eq!(ran.out.matches("the cluster has changed during the revert").count(), 2, "{}", ran.out);
    assert_eq!(cluster.facts(), BTreeSet::from(["topic t1 partition 0".to_owned()]));
}

#[test]
fn ten_thousand_topics_and_a_topic_that_is_too_large_for_one_request_return() {
    let topics = (1..=10_000).flat_map(|number| topic(number, if number == 1 { 12_001 } else { 1 }, &[]));
    let cluster = Cluster::new(topics.collect(), (1..=10_000).map(|number| deletion(id(number))).collect());
    cluster.revert(EVERYTHING, 0, "10003 changes done and read back, 0 not done");
    cluster.assert_is_back();
}

#[test]
fn another_cluster_needs_its_option_and_gets_nothing_that_names_the_old_brokers() {
    let throttled = [
        ("leader.replication.throttled.replicas", "0:11"),
        ("message.format.version", "3.0"),
        ("retention.ms", "5"),
    ];
    let earlier = [
        topic(1, 2, &throttled),
        named_topic("__consumer_offsets", id(2), 50, &[]),
        vec![config(4, "", "num.io.threads", Some("9"))],
    ];
    let old = Cluster::new(earlier.concat(), Vec::new());
    let leader = quorum_with(&old.place, "other", &[], OTHER_ID);
    leader
        .append_records(
            [vec![broker(21), broker(22)], named_topic("__consumer_offsets", id(3), 1, &[])].concat(),
        )
        .unwrap();
    let new = Cluster { leader, ..old };
    // This leader does not check the id in a request, so the refusal itself is in the test with a real cluster.
    new.revert(
        &format!("--all --cluster-id {OTHER_ID} --yes"),
        5,
        &format!("is of the cluster {ID}; for another one, add --other-cluster"),
    );
    new.revert("--topic t1 --topic __* --other-cluster --yes", 0, "placed anew");
    let expected = [
        "topic __consumer_offsets partition 0",
        "topic t1 partition 0",
        "topic t1 partition 1",
        "topic t1 retention.ms=5",
    ];
    assert_eq!(Vec::from_iter(new.facts()), expected);
}

#[test]
fn names_stay_text_in_each_line_and_each_printed_command() {
    let principal = format!("-{HOSTILE}");
    let cluster = Cluster::new(
        vec![acl(1, &principal, "t1"), acl(2, "User:other", "t1")],
        vec![acl_removal(id(1)), acl_removal(id(2))],
    );
    let at = (cluster.earlier.provenance().end_offset - 1).to_string();
    std::fs::create_dir(cluster.place.path(HOSTILE)).unwrap();
    let plan = cluster.place.run(&[
        "revert",
        "leader",
        "-c",
        "F",
        "--at",
        &at,
        "--keep-in",
        HOSTILE,
        &format!("--principal={principal}"),
    ]);
    let done = cluster.follow(&plan, "To apply", "").expect(0, HOSTILE_SHOWN);
    assert_eq!(cluster.facts().len(), 1);
    let undone = cluster.undo(&done, "").expect(0, "1 change done");
    assert!(cluster.facts().is_empty() && !cluster.place.path("hostile").exists());
    for text in [plan.out, done.out, undone.out] {
        assert!(!text.contains(|c: char| !c.is_ascii() || (c.is_control() && c != '\n')), "{text}");
    }
}

#[test]
fn a_source_without_the_state_a_silent_cluster_and_a_closed_output_change_nothing() {
    let cluster = Cluster::with_every_mistake();
    let (place, before) = (&cluster.place, cluster.facts());
    let late = run(place, "revert leader -c F --at 2100-01-01 --all --yes", 5, "may lack changes");
    run(
        place,
        &format!("revert leader -c F --all --at {}", late.err.split_whitespace().last().unwrap()),
        0,
        "Nothing to do",
    );
    run(place, "revert leader -c F --at 0 --all --yes", 5, "no state of a cluster");
    cluster.revert("--all --yes --keep-in missing", 3, "--keep-in");
    let (_silent, address) = listen();
    cluster.revert(
        &format!("--all --yes --timeout 1 --bootstrap-controller {address}"),
        3,
        "nothing was changed",
    );
    let at = (cluster.earlier.provenance().end_offset - 1).to_string();
    let closed = place
        .command(&["revert", "leader", "-c", "F", "--at", &at, "--all", "--yes"])
        .stdout(closed_pipe())
        .output();
    Ran::from(closed.unwrap()).expect(1, "the output was closed");
    assert_eq!(cluster.facts(), before);
}

#[test]
fn the_state_before_is_durable_and_its_undo_is_printed_before_the_first_request() {
    let cluster = Cluster::with_every_mistake();
    if cluster.place.shell("strace true").code != 0 {
        return kraftlog_not_run::not_run!("strace is not available");
    }
    let (program, at) = (env!("CARGO_BIN_EXE_kraftlog"), cluster.earlier.provenance().end_offset - 1);
    let trace = "KRAFTLOG_IO=portable strace -f -y -s 4000 -o calls -e 'trace=?rename,?renameat,renameat2,fsync,write,sendto'";
    cluster
        .place
        .shell(&format!("{trace} {program} revert leader -c F --at {at} {EVERYTHING}"))
        .expect(0, "0 not done");
    let (calls, root) = (
        String::from_utf8(cluster.place.read("calls")).unwrap(),
        cluster.place.root.path().canonicalize().unwrap(),
    );
    let first = |call: &str, text: &str| {
        calls.lines().position(|line| line.contains(call) && line.contains(text)).expect(text)
    };
    let order = [
        first("rename", "kraftlog.before-revert-"),
        first("fsync(", &format!("<{}>", root.display())),
        first("write(1", "this leads back to it"),
        first("sendto(", "retention.ms"),
    ];
    assert!(order.is_sorted(), "{order:?}");
}

#[test]
fn a_smaller_segment_does_not_hand_records_to_a_wrong_retention_that_stays() {
    let mistakes =
        vec![config(2, "t1", "retention.bytes", Some("1")), config(2, "t1", "segment.ms", Some(DAYS_30))];
    let cluster = Cluster::new(topic(1, 1, &[("segment.ms", "1000")]), mistakes);
    cluster.revert("--all --yes", 1, "0 changes planned, 2 held");
    cluster.revert("--all --allow-record-loss --yes", 1, "0 changes planned, 2 held");
}

#[test]
fn no_step_grants_access_that_neither_state_grants() {
    let earlier = vec![acl(1, "User:*", "fin"), denial(2, "User:eve", "fi*")];
    let cluster = Cluster::new(
        earlier,
        vec![acl_removal(id(1)), acl_removal(id(2)), denial(3, "User:bob", "x"), acl(4, "User:*", "x*")],
    );
    cluster.revert(
        "--topic fin --yes",
        1,
        "[may open too much alone: also select deny User:eve READ on topic with the prefix fi]",
    );
    cluster.revert(
        "--principal bob --remove-acls --yes",
        1,
        "also select allow User:* READ on topic with the prefix x]",
    );
    let ids = |cluster: &Cluster| {
        let mut names = Vec::from_iter(
            cluster
                .leader
                .image()
                .unwrap()
                .acls()
                .values()
                .map(|acl| acl.principal[5..].to_owned() + " " + &acl.resource_name),
        );
        names.sort();
        names.join(", ")
    };
    // In each run, one request succeeds, and the next one is refused.
    cluster.trouble(CREATE_ACLS, vec![refusal(35, "")]);
    cluster.revert(EVERYTHING, 1, "0 changes done");
    for expected in ["* x, bob x, eve fi", "* fin, * x, bob x, eve fi", "* fin, bob x, eve fi"] {
        let mut count = 0;
        cluster.leader.set_troubles(move |_| {
            if std::mem::replace(&mut count, 1) == 0 { Trouble::default() } else { refusal(42, "") }
        });
        cluster.revert(EVERYTHING, 1, "1 change done");
        assert_eq!(ids(&cluster), expected);
    }
    cluster.trouble(CREATE_ACLS, Vec::new());
    cluster.revert(EVERYTHING, 0, "done     remove ACL: deny User:bob");
    cluster.assert_is_back();
}

#[test]
fn a_request_that_lacked_an_acl_is_sent_again_after_the_acls_are_back() {
    let cluster = Cluster::with_every_mistake();
    cluster.trouble(CREATE_TOPICS, vec![refusal(29, "")]);
    cluster.revert(EVERYTHING, 0, "6 changes done");
}

#[test]
fn without_a_read_back_nothing_counts_as_done() {
    let cluster = Cluster::with_every_mistake();
    cluster.trouble(CREATE_TOPICS, vec![Trouble { ends_leader: true, ..Trouble::default() }]);
    let ran = cluster.revert(
        &format!("{EVERYTHING} --timeout 8"),
        1,
        "0 changes done and read back, 6 not done.\nThe cluster could not be read again",
    );
    assert!(
        ran.out.contains("  unknown  topic t3: retention.ms")
            && ran.out.contains("  unknown  topic t2: 1 -> 3"),
        "{}",
        ran.out
    );
    cluster.leader.set_troubles(|_| Trouble::default());
    cluster.follow(&ran, "When the cause is gone", "").expect(0, "4 changes done");
    cluster.assert_is_back();
}

#[test]
fn a_part_of_a_batch_and_a_source_without_a_cluster_are_refused_and_unknown_names_are_noticed() {
    let cluster = Cluster::with_every_mistake();
    let (place, at) = (&cluster.place, cluster.earlier.provenance().end_offset - 1);
    run(
        place,
        &format!("revert leader -c F --all --yes --at {}", at + 1),
        5,
        &format!("--at {at} for the state before it"),
    );
    let segment = "__cluster_metadata-0/00000000000000000000.log";
    place.write("alone/0.log", place.read(&format!("leader/{segment}")));
    run(place, &format!("revert alone -c F --all --at {at}"), 5, "name the cluster with --cluster-id");
    run(place, &format!("revert alone -c F --all --at {at} --cluster-id {ID}"), 0, "5 changes planned");
    cluster.revert("--topic t1,t3 --kind topic,config", 0, "2 changes planned");
    cluster.revert("--topic t11", 0, "That state has no topic t11.");
    cluster.revert("--broker-config log.retention.sm", 0, "That state has no config log.retention.sm");
    cluster.revert("--group t1", 0, "Nothing to do");
    assert_eq!(cluster.facts(), facts(&cluster.mistaken));
}
