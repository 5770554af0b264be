//! `diff`, and how it and `shell` find the state at a point of the log.

use super::shell::{NEWEST, lived};
use super::support::Place;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::{MetadataRecord, PartitionChangeRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;

/// The end offsets of the older snapshots that Kafka wrote.
const OLDER: [i64; 6] = [323, 453, 592, 766, 953, 1127];

fn snapshot(end_offset: i64) -> String {
    format!("d/__cluster_metadata-0/{end_offset:020}-0000000001.checkpoint")
}

fn segment(base_offset: i64) -> String {
    format!("d/__cluster_metadata-0/{base_offset:020}.log")
}

/// With the directory `log`, which has only the segments.
fn with_log() -> Place {
    let place = lived();
    for base in [0, 367, 706, 1146] {
        place.write(&format!("log/{base}.log"), place.read(&segment(base)));
    }
    place
}

#[track_caller]
fn expect(place: &Place, args: &[&str], code: i32, message: &str) {
    let ran = place.run(args);
    assert!(ran.code == code && ran.err.contains(message), "{args:?}: {} {} {}", ran.code, ran.err, ran.out);
}

#[test]
fn the_state_at_a_point_is_the_snapshot_that_kafka_wrote_there_and_nothing_is_written() {
    let place = with_log();
    let before = place.tree();
    for end in OLDER {
        expect(&place, &["diff", &snapshot(end), "log", "--to", &(end - 1).to_string()], 0, "");
        let earlier = (end - 2).to_string();
        expect(&place, &["diff", "d", "log", "--from", &earlier, "--to", &earlier], 0, "");
    }
    for (dir, at) in [("d", "2026-11-30T22:06:05.637Z"), ("log", "2026-11-30 23:06:05.637"), ("log", "1395")]
    {
        let ran = place
            .command(&["shell", dir, "--at", at, "cat", "/image/provenance"])
            .env("TZ", "CET-1")
            .output();
        assert_eq!(
            String::from_utf8(ran.unwrap().stdout).unwrap(),
            "offset 1395, epoch 2, time 2026-11-30T22:06:05.637Z[UTC]\n"
        );
    }
    expect(&place, &["diff", "d", "log"], 0, "");
    expect(&place, &["diff", "d", "--from", "2100-01-01"], 0, "the newest record is from 2026-11-30");
    expect(&place, &["diff", "d", "--from", "500 years ago"], 1, "no metadata records up to this point");
    assert_eq!(place.tree(), before);
}

#[test]
fn a_changed_value_shows_the_fields_that_differ() {
    let ran = lived().run(&["diff", "d", "--from", "1126", "--to", "1395"]);
    let line = ran.out.lines().find(|line| line.starts_with("~ /image/cluster/brokers/1: epoch ")).unwrap();
    assert!(ran.code == 1 && line.contains(" -> 1246, incarnationId ") && !line.contains("rack"), "{line}");
}

#[test]
fn a_point_that_the_files_do_not_have_is_refused() {
    let place = lived();
    expect(&place, &["diff", "d", "--from", "99999"], 2, "name an earlier point");
    expect(&place, &["diff", "d", "--from", "noon"], 2, "an offset, a time");
    std::fs::remove_file(place.path(&segment(0))).unwrap();
    expect(&place, &["diff", "d", "--from", "321"], 2, "its oldest state is at offset 322");
    expect(&place, &["diff", "d", "--from", "400"], 3, "offsets 323 to 366 are missing");
}

#[test]
fn damage_is_refused_unless_it_is_at_the_end_of_the_log_or_before_the_snapshot() {
    let place = with_log();
    let mut bytes = place.read("log/1146.log");
    place.write("log/1146.log", &bytes[..bytes.len() - 1]);
    expect(&place, &["shell", "log", "ls"], 0, "the state ends before offset");
    bytes[65] ^= 1;
    place.write("log/1146.log", &bytes);
    expect(&place, &["shell", "log", "ls"], 3, "no valid batch at byte 0");
    let bytes = place.read(NEWEST);
    place.write("log/1396-2.checkpoint", &bytes);
    expect(&place, &["diff", "log", "d"], 0, "");
    let footer_bytes = 75;
    place.write("cut", &bytes[..bytes.len() - footer_bytes]);
    expect(&place, &["shell", "cut", "ls"], 3, "damaged or incomplete");
}

/// `diff` said "no difference", and `history` ended with 0, although the damage hid the last changes.
#[test]
fn a_command_that_damage_has_cut_short_prints_what_it_has_and_fails() {
    let place = with_log();
    let mut bytes = place.read("log/1146.log");
    let middle = bytes.len() / 2;
    // Without a sound batch after the damage, the files do not show which records are missing.
    bytes[middle..].fill(0xaa);
    place.write("log/1146.log", &bytes);

    for args in [&["shell", "log", "ls"][..], &["history", "log"], &["diff", "log", "--from", "1145"]] {
        let ran = place.run(args).expect(3, "so the output lacks the changes from there on");
        assert!(!ran.out.is_empty(), "{args:?}");
    }

    expect(&place, &["diff", "log", "log"], 3, "name a point before the damage");
    expect(&place, &["shell", "log", "--at", "1145", "ls"], 0, "");
    expect(&place, &["history", "log", "--until", "1145"], 0, "");
}

/// A log of these batches, each with its epoch and one record, in segments of three.
fn log_of(batches: &[(i32, MetadataRecord<'_>)]) -> Place {
    let place = Place::empty();
    for (segment, base) in batches.chunks(3).zip((0..).step_by(3)) {
        let mut bytes = Vec::new();
        for ((epoch, record), offset) in segment.iter().zip(base..) {
            let mut batch = BatchBuilder::new(&mut bytes, BatchOptions::data(offset, *epoch, 5));
            batch.append_with(None, |out| record.encode(0, out)).unwrap();
            batch.finish();
        }
        place.write(&self::segment(base), bytes);
    }
    place
}

fn topic(name: &str) -> MetadataRecord<'_> {
    TopicRecord { name, topic_id: Uuid([name.as_bytes()[0]; 16]), ..Default::default() }.into()
}

#[test]
fn batches_with_a_lower_epoch_end_the_state_with_a_warning() {
    let place =
        log_of(&[(5, topic("a")), (5, topic("b")), (5, topic("c")), (3, topic("d")), (3, topic("e"))]);
    let ran = place.run(&["shell", "d", "ls", "/image/topics/byName"]);
    assert!(
        ran.code == 0 && ran.err.contains("warning") && !ran.out.contains('d'),
        "{} {}",
        ran.err,
        ran.out
    );
}

#[test]
fn a_change_that_conflicts_is_reported_with_its_segment_also_if_more_follow() {
    let change = || (1, PartitionChangeRecord::default().into());
    let place = log_of(&[(1, topic("a")), (1, topic("b")), change(), change(), (1, topic("c"))]);
    expect(&place, &["shell", "d", "ls"], 3, "00000000000000000000.log: the record at offset 2 cannot");
}
