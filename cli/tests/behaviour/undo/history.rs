//! `history` on logs whose changes are known, and on the files of a real Kafka.

use super::records::*;
use super::{HOSTILE, HOSTILE_SHOWN, run, sentences};
use crate::shell::lived;
use crate::support::Place;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use serde_json::json;

/// 2026-12-24 14:00:00 UTC.
const START_MS: i64 = 1_798_120_800_000;
const PART_DIR: &str = "d/__cluster_metadata-0";

/// The folder `log`. Its batches are one minute apart; the first has the offsets 0 to 2.
fn log(batches: &[Vec<Vec<u8>>]) -> Place {
    let (place, mut bytes, mut offset) = (Place::empty(), Vec::new(), 0);
    for (minute, records) in (0..).zip([vec![version(27), broker(11), broker(12)]].iter().chain(batches)) {
        let mut batch =
            BatchBuilder::new(&mut bytes, BatchOptions::data(offset, 1, START_MS + minute * 60_000));
        records.iter().for_each(|record| batch.append(None, record).unwrap());
        offset = batch.finish().next_offset();
    }
    place.write("log/0.log", bytes);
    place
}

fn mistakes() -> Place {
    log(&[
        [topic(1, 2, &[("retention.ms", DAYS_30)]), topic(2, 1, &[])].concat(),
        vec![retention(1, MINUTES_43), retention(1, DAYS_30), retention(1, DAYS_30)],
        vec![
            acl(1, "User:alice", "t1"),
            acl(2, "User:bob", "t*"),
            quota("alice", Some(1024.0)),
            password("bob", b"salt"),
        ],
        vec![lead(1, 0, 11, &[11]), lead(1, 1, 11, &[11]), lead(2, 0, -1, &[12]), fence(12)],
        vec![lead(1, 0, -2, &[11, 12])],
        vec![lead(2, 0, 12, &[12])],
        vec![
            partition(id(1), 2),
            partition(id(1), 3),
            config(32, "readers", "share.auto.offset.reset", Some("earliest")),
        ],
        vec![deletion(id(1)), acl_removal(id(1))],
    ])
}

#[test]
fn a_move_of_replicas_is_told_when_it_begins_and_when_it_is_cancelled_or_done() {
    let (begin, cancel) =
        (move_replicas(1, &[12, 13, 11], &[13], &[11]), move_replicas(1, &[12, 11], &[], &[]));
    let done = move_replicas(1, &[12, 13], &[], &[]);
    let place = log(&[topic(1, 1, &[]), vec![begin.clone()], vec![cancel], vec![begin], vec![done]]);
    let out = run(&place, "history log --since 5", 0, "").out;
    let moves = Vec::from_iter(out.lines().filter_map(|line| Some(line.split_once("partition 0 ")?.1)));
    let begins = "begins to move, replicas 12,11 -> 12,13";
    assert_eq!(
        moves,
        [begins, "no longer moves, replicas 12,11", begins, "has moved, replicas 12,11 -> 12,13"],
        "{out}"
    );
}

#[test]
fn each_change_has_its_time_and_offset_also_if_it_was_undone_in_the_same_batch() {
    let ran = run(&mistakes(), "history log --since 3", 0, "Kafka does not record who made a change");
    let expected = "\
        2026-12-24 14:01:00   offset 3   topic t1 created (2 partitions, 2 replicas, 1 config)\n\
        2026-12-24 14:01:00   offset 7   topic t2 created (1 partition, 2 replicas, 0 configs)\n\
        2026-12-24 14:02:00   offset 9   topic t1: retention.ms 30 days -> 43 minutes\n\
        2026-12-24 14:02:00   offset 10   topic t1: retention.ms 43 minutes -> 30 days\n\
        2026-12-24 14:03:00   offset 12   ACL added: allow User:alice READ on topic t1\n\
        2026-12-24 14:03:00   offset 13   ACL added: allow User:bob READ on topic with the prefix t\n\
        2026-12-24 14:03:00   offset 14   quota of user alice: producer_byte_rate none -> 1024\n\
        2026-12-24 14:03:00   offset 15   user bob created (SCRAM-SHA-256)\n\
        2026-12-24 14:04:00   offset 19   broker 12 fenced: 2 leaders moved, 1 partition without a leader, 3 ISRs changed\n\
        2026-12-24 14:05:00   offset 20   1 leader moved, 2 ISRs changed\n\
        2026-12-24 14:07:00   offset 22   topic t1: 2 -> 4 partitions\n\
        2026-12-24 14:07:00   offset 24   group readers: share.auto.offset.reset default -> earliest\n\
        2026-12-24 14:08:00   offset 25   topic t1 deleted (4 partitions, 2 replicas, 1 config)\n\
        2026-12-24 14:08:00   offset 26   ACL removed: allow User:alice READ on topic t1\n";
    assert_eq!(ran.out, expected);
    assert!(ran.err.contains("ends at offset 26, 2026-12-24 14:08:00"), "{}", ran.err);
}

#[test]
fn the_filters_narrow_each_other() {
    let place = mistakes();
    for (filters, expected) in [
        ("--topic t1", "3 9 10 12 13 19 20 22 25 26"),
        ("--topic t2", "7 13 19 21"),
        ("--topic t{2,3} --kind topic,acl", "7 13"),
        ("--topic x*", ""),
        ("--principal alice", "12 14 26"),
        ("--principal User:b*", "13 15"),
        ("--principal alice --principal bob --topic t1", "12 13 26"),
        ("--group r?aders", "24"),
        ("--kind config", "9 10 24"),
        ("--kind leader --topic t1", "16 17 20"),
        ("--since 10 --until 12", "10 12"),
        ("--since 2026-12-24T14:07Z", "22 24 25 26"),
        ("--since 2026-12-24T15:02+01:00 --until 2026-12-24T14:02:59", "9 10"),
    ] {
        let out = run(&place, &format!("history log {filters}"), 0, "").out;
        assert_eq!(
            Vec::from_iter(out.lines().map(|line| line.split_whitespace().nth(3).unwrap())).join(" "),
            expected,
            "{filters}"
        );
    }
    let ran = run(&place, "history log --kind leader --topic t2", 0, "");
    assert_eq!(
        sentences(&ran.out),
        [
            "topic t2: partition 0, leader 12 -> none, ISR 12,11 -> 12",
            "topic t2: partition 0, leader none -> 12"
        ]
    );
    run(
        &place,
        "history log --topic t2 --kind broker",
        0,
        "broker 12 fenced: 1 partition without a leader, 1 ISR changed\n",
    );
    run(&place, "history log --topic x", 0, "no change matches");
    run(&place, "history log --since 9 --until 8", 2, "exchange them");
    run(&place, "history nothing", 3, "nothing");
}

#[test]
fn a_time_of_a_line_is_a_point_in_the_zone_of_the_machine() {
    let place = mistakes();
    let run = |args: &[&str]| {
        String::from_utf8(place.command(args).env("TZ", "CET-1").output().unwrap().stdout).unwrap()
    };
    let line = run(&["history", "log", "--since", "25", "--until", "25"]);
    assert!(line.starts_with("2026-12-24 15:08:00 "), "{line}");
    assert_eq!(run(&["history", "log", "--since", &line[..19], "--kind", "topic"]), line);
}

#[test]
fn json_has_the_exact_values() {
    let ran = run(&mistakes(), "history log --output json --topic t1", 0, "");
    let expected = json!({
        "kind": "topic-config", "action": "changed", "topic": "t1", "name": "retention.ms", "before": DAYS_30, "after": MINUTES_43,
        "offset": 9, "time": "2026-12-24T14:02:00.000Z", "timestamp": START_MS + 120_000,
        "text": "topic t1: retention.ms 30 days -> 43 minutes",
    });
    assert_eq!(ran.lines("topic-config")[0], expected);
    assert_eq!(
        ran.lines("topic")[2]["before"],
        json!({ "partitions": 4, "replicas": 2, "configs": { "retention.ms": DAYS_30 } })
    );
    assert_eq!(ran.lines("broker")[0]["leadersMoved"], 2);
    assert_eq!(
        (&ran.lines("begin")[0]["isComplete"], &ran.lines("end")[0]["offset"], &*ran.err),
        (&json!(true), &json!(26), "")
    );
}

#[test]
fn values_that_would_look_equal_have_their_numbers() {
    let values = ["5400000", "864000001", "864000002", "-1", "default", "a b"];
    let ran =
        run(&log(&[values.map(|value| retention(1, value)).to_vec()]), "history log --kind config", 0, "");
    let changes = Vec::from_iter(
        sentences(&ran.out).into_iter().map(|text| text.trim_start_matches("topic t1: retention.ms ")),
    );
    let expected = [
        "default -> 90 minutes",
        "90 minutes -> 10 days",
        "10 days (864000001) -> 10 days (864000002)",
        "10 days -> unlimited",
        "unlimited -> \"default\"",
        "\"default\" -> \"a b\"",
    ];
    assert_eq!(changes, expected);
}

#[test]
fn secrets_are_hidden_and_names_stay_text() {
    let place = log(&[
        vec![
            config(4, "11", "ssl.key.password", Some("hunter2")),
            password(HOSTILE, b"\xab\xcd"),
            quota(HOSTILE, Some(1.0)),
        ],
        named_topic(HOSTILE, id(1), 1, &[("mirror.password", "hunter2")]),
        vec![acl(1, HOSTILE, HOSTILE), config(32, HOSTILE, HOSTILE, Some(HOSTILE))],
    ]);
    let text =
        run(&place, "history log --since 3", 0, "broker 11: ssl.key.password default -> [redacted]\n").out;
    assert_eq!((text.lines().count(), text.matches(HOSTILE_SHOWN).count()), (6, 8), "{text}");
    assert!(!text.contains(|c: char| !c.is_ascii() || (c.is_control() && c != '\n')), "{text}");
    let json = run(&place, "history log --output json", 0, "");
    assert!(
        !json.out.contains("hunter2")
            && !json.out.contains("abcd")
            && json.lines("topic")[0]["topic"] == HOSTILE
    );
    let shown = run(&place, "history log --output json --show-secrets", 0, "abcd");
    assert_eq!(shown.out.matches("hunter2").count(), 3, "{}", shown.out);
}

#[test]
fn a_record_that_does_not_fit_ends_the_history_with_an_error() {
    let place = log(&[topic(1, 1, &[]), vec![deletion(id(7))], topic(2, 1, &[])]);
    let ran = run(&place, "history log --kind topic", 3, "the record at offset 5 cannot be applied");
    assert_eq!(sentences(&ran.out), ["topic t1 created (1 partition, 2 replicas, 0 configs)"]);
}

#[test]
fn the_history_from_any_offset_is_the_end_of_the_complete_one_and_nothing_is_written() {
    let place = lived();
    let (before, all) = (
        place.tree(),
        run(&place, "history d --kind topic,config,acl,quota,user", 0, "first record of the cluster").out,
    );
    assert!(all.lines().count() > 20, "{all}");
    for since in [100, 323, 324, 592, 1000, 1396] {
        let later = all
            .lines()
            .filter(|line| line.split_whitespace().nth(3).unwrap().parse::<i64>().unwrap() >= since);
        let ran =
            run(&place, &format!("history d --kind topic,config,acl,quota,user --since {since}"), 0, "");
        assert_eq!(Vec::from_iter(ran.out.lines()), Vec::from_iter(later), "{since}");
    }
    assert_eq!(place.tree(), before);
}

#[test]
fn a_gap_is_named_and_has_its_net_result_and_so_is_a_later_beginning() {
    let place = lived();
    let tail = run(&place, "history d --kind topic --since 766", 0, "").out;
    let deleted =
        run(&place, "diff d --from 452 --to 591", 1, "").out.matches("- /image/topics/byId/").count();
    std::fs::remove_file(place.path(&format!("{PART_DIR}/{:020}.log", 367))).unwrap();
    let ran = run(
        &place,
        "history d --kind topic",
        0,
        "offset 367   gap: the records from offset 367 to 452, up to 2026-11-30",
    );
    let of_gap =
        ran.out.lines().filter(|line| line.contains("offsets 453 to 591") && line.contains(" deleted "));
    assert!(deleted > 0 && of_gap.count() == deleted && ran.out.ends_with(&tail), "{deleted}: {}", ran.out);
    assert_eq!(run(&place, "history d --output json", 0, "").lines("gap").len(), 3);
    assert!(!run(&place, "history d --since 766", 0, "").out.contains("gap"));
    assert_eq!(run(&place, "history d --since 340 --until 460 --output json", 0, "").lines("gap").len(), 2);

    for name in ["00000000000000000000.log", "00000000000000000323-0000000001.checkpoint"] {
        std::fs::remove_file(place.path(&format!("{PART_DIR}/{name}"))).unwrap();
    }
    run(&place, "history d --since 100", 0, "the available history begins at offset 453, after 2026-11-30");
}

#[cfg(feature = "observe")]
#[test]
fn a_store_has_the_history_of_all_its_backups_and_a_damaged_one_is_a_gap() {
    let place = Place::empty();
    let leader = crate::observe::quorum::quorum(&place, "leader");
    let mut files = Vec::new();
    for name in ["a", "b", "c", "d"] {
        leader.create_topic(name).unwrap();
        let made = run(&place, "backup leader --to store --output json", 0, "").out;
        files.push(
            serde_json::from_str::<serde_json::Value>(&made).unwrap()["file"].as_str().unwrap().to_owned(),
        );
        leader.clean().unwrap();
    }
    let names = |filters: &str| {
        let ran = run(&place, &format!("history store --kind topic{filters}"), 0, "");
        Vec::from_iter(sentences(&ran.out).iter().map(|text| text.split(' ').nth(1).unwrap().to_owned()))
            .join(" ")
    };
    assert_eq!(names(""), "leader a b c d");
    assert_eq!(names(&format!(" --since {}", leader.log().end_offset() - 2)), "c d");
    run(&place, &format!("history {}", files[2]), 0, "topic c created");
    place.write(&files[1], "damaged");
    assert_eq!(names(""), "leader a the b c d");
    place.write(&files[3], "damaged");
    assert!(run(&place, "history store", 3, &files[3]).out.contains("topic c created"));
}

#[test]
fn damage_without_a_later_snapshot_is_an_error_unless_the_range_ends_before_it() {
    let place = mistakes();
    let mut bytes = place.read("log/0.log");
    let at = bytes.windows(5).position(|word| word == b"alice").unwrap();
    bytes[at] ^= 1;
    place.write("log/0.log", bytes);
    assert!(
        run(&place, "history log", 3, "offsets 12 to 15 are missing")
            .out
            .ends_with("43 minutes -> 30 days\n")
    );
    assert!(run(&place, "history log --output json", 3, "HistoryIncomplete").lines("end").is_empty());
    run(&place, "history log --until 11", 0, "warning");
}
