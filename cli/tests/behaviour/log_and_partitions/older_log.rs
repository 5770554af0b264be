//! An only voter has an older copy of its log beside newer partitions. A broker would set these aside.

use crate::members::{Quorum, lead, stop};
use crate::repair::printed_command;
use crate::support::ID;
use crate::verify::{names, unchanged_json};
use kraftlog_codecs::metadata::*;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::quorum::QuorumError;
use kraftlog_io::rt::block_on;
use std::collections::BTreeSet;

/// Each partition of node 1, and how many records of the history a log needs for it.
const PARTITIONS: [(&str, usize); 5] = [("a-0", 2), ("a-1", 3), ("a-2", 5), ("b-0", 9), ("b-1", 13)];

/// After this many records, `a-0` is on another broker. The next record moves it back.
const MOVED_AWAY: usize = 14;

fn history() -> Vec<Vec<u8>> {
    let (here, elsewhere) = (ArrayBuf::of([1]).unwrap(), ArrayBuf::of([2]).unwrap());
    let (here, elsewhere) = (here.array(), elsewhere.array());
    let directories = ArrayBuf::of([Uuid::from_halves(9, 9)]).unwrap();
    let directories = directories.array();

    let topic = |name| encode(0, TopicRecord { name, topic_id: topic_id(name), ..Default::default() });
    let partition = |name, partition_id, replicas| {
        let topic_id = topic_id(name);
        encode(
            1,
            PartitionRecord {
                topic_id,
                partition_id,
                replicas,
                isr: replicas,
                directories,
                ..Default::default()
            },
        )
    };
    let move_to = |name, partition_id, replicas| {
        let (topic_id, replicas, directories) = (topic_id(name), Some(replicas), Some(directories));
        encode(
            1,
            PartitionChangeRecord {
                topic_id,
                partition_id,
                replicas,
                isr: replicas,
                directories,
                ..Default::default()
            },
        )
    };

    vec![
        topic("a"),
        partition("a", 0, here),
        partition("a", 1, here),
        partition("a", 2, elsewhere),
        move_to("a", 2, here),
        encode(0, BeginTransactionRecord::default()),
        topic("b"),
        partition("b", 0, here),
        encode(0, EndTransactionRecord::default()),
        encode(0, BeginTransactionRecord::default()),
        partition("b", 1, here),
        encode(0, AbortTransactionRecord::default()),
        partition("b", 1, here),
        move_to("a", 0, elsewhere),
        move_to("a", 0, here),
    ]
}

fn encode<'a>(version: i16, record: impl Into<MetadataRecord<'a>>) -> Vec<u8> {
    let mut value = Vec::new();
    record.into().encode(version, &mut value).unwrap();
    value
}

/// For the name of a topic, or of one of its partitions.
fn topic_id(name: &str) -> Uuid {
    Uuid::from_halves(7, name.as_bytes()[0].into())
}

/// `copyN` is the directory of the node after N records of the history.
fn node_with_copies() -> Quorum {
    let quorum = Quorum::with_a_topic(1);
    let member = quorum.start(1);
    let leadership = lead(&member, &[]);

    for (count, record) in (1..).zip(history()) {
        block_on(member.unchecked_log().append_records(leadership.epoch(), [record]).unwrap().durable())
            .unwrap();
        quorum.copy_running_node(1, &format!("copy{count}"));
    }
    stop(member);
    quorum
}

fn go_back_to(quorum: &Quorum, count: usize) {
    quorum.place.shell(&format!("rm -r d1 && cp -r copy{count} d1")).expect(0, "");
}

/// Gives the node the log directory `data`. Its log stays in `d1`.
fn add_log_dir(quorum: &Quorum) {
    let commands = r#"sed -i 's/^log.dirs/metadata.log.dir/' c1 && echo "log.dirs=$PWD/data" >>c1"#;
    quorum.place.shell(commands).expect(0, "");
    quorum.place.run(&["format", "-c", "c1", "-t", ID, "--ignore-formatted"]).expect(0, "");
}

/// The name of the directory to which a broker moves the partition from another log directory.
fn future(name: &str) -> String {
    format!("{name}.{:032}-future", 1)
}

fn add_partition(quorum: &Quorum, name: &str) {
    add_partition_in(quorum, "d1", name);
}

fn add_partition_in(quorum: &Quorum, log_dir: &str, name: &str) {
    quorum.place.write(&format!("{log_dir}/{name}/00000000000000000000.log"), "records");
    quorum.place.write(
        &format!("{log_dir}/{name}/partition.metadata"),
        format!("version: 0\ntopic_id: {}", topic_id(name)),
    );
}

/// The partition because of which the node refuses to lead.
fn refused_partition(quorum: &Quorum) -> Option<String> {
    let member = quorum.start(1);
    let error = block_on(member.lead_alone()).err();
    stop(member);

    error.map(|error| match error.downcast_ref() {
        Some(QuorumError::LostLog { partition, .. }) => partition.file_name().unwrap().display().to_string(),
        _ => panic!("{error}"),
    })
}

/// Writes a snapshot at the end of the log, and returns that offset.
fn write_snapshot(quorum: &Quorum) -> i64 {
    let member = quorum.start(1);
    let _leadership = lead(&member, &[]);

    block_on(member.loader().wait_for(member.ends().end)).unwrap();
    let id = block_on(member.loader().write_snapshot()).unwrap().id;
    stop(member);
    id.end_offset.0
}

fn replace_log_by_snapshot(quorum: &Quorum) {
    let end = write_snapshot(quorum);
    let commands =
        format!("cd d1/__cluster_metadata-0 && rm *.log *index kraftlog.state && : >{end:020}.log");
    quorum.place.shell(&commands).expect(0, "");

    // The start removes the older snapshots, and corrects the other files.
    stop(quorum.start(1));
}

/// Appends the last record of the history.
fn move_back(quorum: &Quorum) {
    append(quorum, history().pop().unwrap());
}

fn append(quorum: &Quorum, record: Vec<u8>) {
    let member = quorum.start(1);
    let leadership = lead(&member, &[]);
    let ticket = member.unchecked_log().append_records(leadership.epoch(), [record]).unwrap();
    block_on(ticket.durable()).unwrap();
    stop(member);
}

#[test]
fn each_log_that_ends_before_the_assignment_of_a_partition_is_refused_and_no_other_one() {
    let quorum = node_with_copies();

    for count in 1..=history().len() {
        for (name, needed) in PARTITIONS {
            go_back_to(&quorum, count);
            add_partition(&quorum, name);

            let is_lost = count < needed;
            let is_named = is_lost || (name, count) == ("a-0", MOVED_AWAY);
            let ran = quorum.place.run(&["verify", "-c", "c1"]);
            let found = (ran.code, ran.out.contains("LostRecords"), ran.out.contains(&format!("d1/{name}")));
            assert_eq!(found, (i32::from(is_lost), is_named, is_named), "{name}, {count}: {}", ran.out);
            quorum.place.run(&["check-start", "-c", "c1"]).expect(i32::from(is_lost), "");
            assert_eq!(refused_partition(&quorum).as_deref(), is_lost.then_some(name), "{name}, {count}");
        }
    }
}

#[test]
fn each_command_compares_the_partitions_of_all_log_directories_and_the_future_ones() {
    let quorum = node_with_copies();
    let place = &quorum.place;
    go_back_to(&quorum, 2);
    add_log_dir(&quorum);
    // Only a dynamic quorum gets the answer "Nothing to restore".
    quorum.follow_restore(&place.run(&["restore", "-c", "c1"]).expect(0, "").out);
    write_snapshot(&quorum);

    let set_aside = ["stray", "delete"].map(|state| future("a-1").replace("future", state));
    let harmless = ["a-0".to_owned(), future("a-0")].into_iter().chain(set_aside);
    let lost = ["a-1".to_owned(), future("a-1"), "b-0".to_owned(), future("b-0")];

    for (name, is_lost) in harmless.map(|name| (name, false)).chain(lost.map(|name| (name, true))) {
        for log_dir in ["d1", "data"] {
            add_partition_in(&quorum, log_dir, &name);
            let path = format!("{log_dir}/{name}");

            for (command, code) in
                [("verify", 1), ("check-start", 1), ("info", 1), ("repair", 5), ("restore", 5)]
            {
                let (code, text) = if is_lost { (code, path.as_str()) } else { (0, "") };
                place.run(&[command, "-c", "c1"]).expect(code, text);
            }
            assert_eq!(refused_partition(&quorum).as_ref(), is_lost.then_some(&name));
            place.shell(&format!("rm -r {path}")).expect(0, "");
        }
    }
}

#[test]
fn a_partition_in_another_log_directory_shows_that_the_whole_log_is_lost() {
    let quorum = node_with_copies();
    let place = &quorum.place;
    add_log_dir(&quorum);
    // Kafka writes no file that shows the loss.
    place.shell("rm -r d1/__cluster_metadata-0 d1/kraftlog.has-log").expect(0, "");
    place.run(&["verify", "-c", "c1"]).expect(0, "");

    add_partition_in(&quorum, "data", "a-0");
    place.run(&["verify", "-c", "c1"]).expect(1, "LostRecords");

    quorum.follow_restore(&place.run(&["restore", "-c", "c1", "--from", "copy15"]).expect(0, "").out);
    assert_eq!(refused_partition(&quorum), None);
}

#[test]
fn the_note_after_a_restore_names_each_directory_that_the_operator_must_move() {
    let quorum = node_with_copies();
    let place = &quorum.place;
    add_log_dir(&quorum);
    for number in 0..15 {
        for name in [format!("a-{number}"), future(&format!("a-{number}")), format!("b-{number}")] {
            add_partition_in(&quorum, "data", &name);
        }
    }
    place.run(&["verify", "-c", "c1"]).expect(1, "and 27 more");

    place.shell("rm -r d1/__cluster_metadata-0").expect(0, "");
    quorum.follow_restore(&place.run(&["restore", "-c", "c1", "--older-copy", "copy2"]).expect(0, "").out);

    let text = place.run(&["check-start", "-c", "c1"]).expect(1, "move their directories out").out;
    let named = BTreeSet::from_iter(text.split([' ', ',', ';', '\n']).filter(|word| word.contains("/data/")));
    place.shell(&format!("mkdir outside && mv {} outside", Vec::from_iter(named).join(" "))).expect(0, "");

    place.run(&["check-start", "-c", "c1"]).expect(0, "would start");
    assert!(place.path("data/a-0").exists());
    assert_eq!(refused_partition(&quorum), None);
}

#[test]
fn the_advice_leads_from_the_refusal_to_a_restore_and_the_node_then_leads() {
    for (name, needed) in PARTITIONS {
        let quorum = node_with_copies();
        go_back_to(&quorum, needed - 1);
        add_partition(&quorum, name);
        assert_eq!(refused_partition(&quorum).as_deref(), Some(name));

        quorum.place.run(&["verify", "d1"]).expect(1, "kraftlog restore -c CONFIG --from DIR");
        let advice = quorum.place.run(&["repair", "-c", "c1"]).out;
        let restore = printed_command(&advice, "--from /PATH/OF/COPY").replace("/PATH/OF/COPY", "copy13");
        quorum.follow_restore(&quorum.place.shell(&restore).expect(0, "").out);

        assert_eq!(refused_partition(&quorum), None, "{name}");
        quorum.place.run(&["verify", "-c", "c1", "--deep"]).expect(0, "");
    }
}

#[test]
fn a_snapshot_explains_partitions_as_the_log_does() {
    let quorum = node_with_copies();
    go_back_to(&quorum, 2);
    replace_log_by_snapshot(&quorum);
    add_partition(&quorum, "a-0");
    quorum.place.run(&["verify", "-c", "c1"]).expect(0, "");
    assert_eq!(refused_partition(&quorum), None);

    add_partition(&quorum, "a-1");
    add_partition(&quorum, "a-2");
    quorum.place.run(&["verify", "-c", "c1"]).expect(1, "does not assign to this node: a-1, a-2");
    assert_eq!(refused_partition(&quorum).as_deref(), Some("a-1"));
}

#[test]
fn a_missing_topic_does_not_hide_the_other_partitions_from_verify_or_from_a_plan() {
    let quorum = node_with_copies();
    go_back_to(&quorum, 4);
    for name in ["a-0", "a-2", "a-3", "b-0", "b-1"] {
        add_partition(&quorum, name);
    }

    let found =
        "a log without 1 such topic(s) for b-0, b-1, which also does not assign to this node: a-3, a-2";
    quorum.place.run(&["verify", "-c", "c1"]).expect(1, found);

    quorum.place.shell("rm -r d1/__cluster_metadata-0").expect(0, "");
    let (_, plan) = unchanged_json(&quorum.place, &["restore", "-c", "c1", "--older-copy", "copy4"]);
    assert!(plan.to_string().contains(found), "{plan:#}");
}

/// The files of a replica that was moved away look like those of one whose move to this node is lost.
#[test]
fn a_replica_that_may_have_moved_away_is_a_note_and_the_node_starts() {
    let quorum = node_with_copies();

    for has_only_snapshot in [false, true] {
        go_back_to(&quorum, MOVED_AWAY);
        if has_only_snapshot {
            replace_log_by_snapshot(&quorum);
        }
        add_partition(&quorum, "a-0");

        let (code, report) = unchanged_json(&quorum.place, &["verify", "-c", "c1"]);
        assert!(code == 0 && names(&report, "notes").contains(&"LostRecords"), "{report:#}");
        quorum.place.run(&["repair", "-c", "c1"]).expect(0, "during a move to other brokers");
        for server in ["kafka", "kraftlog"] {
            quorum.place.run(&["check-start", "-c", "c1", "--for", server]).expect(0, "d1/a-0");
        }
        assert_eq!(refused_partition(&quorum), None);
    }
}

#[test]
fn the_advice_for_a_move_that_may_be_lost_finds_the_newer_log() {
    let quorum = node_with_copies();
    let place = &quorum.place;
    go_back_to(&quorum, MOVED_AWAY);
    // That answer is only for a dynamic quorum.
    quorum.follow_restore(&place.run(&["restore", "-c", "c1"]).expect(0, "").out);
    write_snapshot(&quorum);

    place.shell("cp -r d1 older").expect(0, "");
    move_back(&quorum);
    place.shell("mv d1 newer && mv older d1").expect(0, "");
    add_partition(&quorum, "a-0");

    for command in ["restore", "check-start"] {
        place.run(&[command, "-c", "c1"]).expect(0, "kraftlog verify -c CONFIG DIR");
    }
    place.run(&["verify", "-c", "c1", "newer"]).expect(1, "kraftlog restore -c CONFIG --from DIR");
    place.run(&["verify", "d1", "newer"]).expect(0, "newer has the newest log");
    place.run(&["restore", "-c", "c1", "--from", "newer", "--yes"]).expect(0, "");
    place.run(&["check-start", "-c", "c1"]).expect(0, "would start");
    assert_eq!(refused_partition(&quorum), None);
}

#[test]
fn a_move_back_after_the_newest_snapshot_explains_the_partition() {
    let quorum = node_with_copies();
    go_back_to(&quorum, MOVED_AWAY);
    replace_log_by_snapshot(&quorum);
    move_back(&quorum);

    add_partition(&quorum, "a-0");
    let ran = quorum.place.run(&["verify", "-c", "c1"]).expect(0, "");
    assert!(!ran.out.contains("LostRecords"), "{}", ran.out);
    assert_eq!(refused_partition(&quorum), None);
}

#[test]
fn another_log_may_be_ahead_of_a_running_voter() {
    let quorum = node_with_copies();
    go_back_to(&quorum, 2);
    let verify = ["verify", "--live", "-c", "c1", "copy15"];

    let member = quorum.start(1);
    quorum.place.run(&verify).expect(0, "");
    stop(member);
    quorum.place.run(&verify).expect(1, "LostRecords");
}

#[test]
fn a_follower_may_have_the_last_batch_of_a_killed_voter_unless_it_is_committed() {
    let quorum = node_with_copies();
    let place = &quorum.place;
    write_snapshot(&quorum);
    place
        .shell("cp -r d1 later && sed -i 's/node.id=1/node.id=2/; /directory.id/d' later/meta.* copy3/meta.*")
        .expect(0, "");
    go_back_to(&quorum, 2);

    place.run(&["verify", "-c", "c1", "copy3"]).expect(0, "crashed during a write");
    place.run(&["verify", "-c", "c1", "later"]).expect(1, "LostRecords");
}

#[test]
fn a_deletion_before_the_newest_snapshot_does_not_stop_a_restore() {
    let quorum = node_with_copies();
    append(&quorum, encode(0, RemoveTopicRecord { topic_id: topic_id("b"), ..Default::default() }));
    write_snapshot(&quorum);
    add_partition(&quorum, "a-0");
    add_partition(&quorum, "b-0");

    quorum.place.run(&["restore", "-c", "c1"]).expect(0, "");
    quorum.place.run(&["check-start", "-c", "c1", "--strict"]).expect(0, "");
}

#[test]
fn the_log_of_the_node_explains_a_topic_that_a_newer_snapshot_lacks() {
    let quorum = node_with_copies();
    append(&quorum, encode(0, RemoveTopicRecord { topic_id: topic_id("b"), ..Default::default() }));
    replace_log_by_snapshot(&quorum);
    quorum.place.shell("cp -r d1 newer").expect(0, "");

    for (count, code) in [(15, 0), (2, 5)] {
        go_back_to(&quorum, count);
        add_partition(&quorum, "b-0");
        quorum.place.run(&["restore", "-c", "c1", "--from", "newer"]).expect(code, "d1/b-0");
    }
}
