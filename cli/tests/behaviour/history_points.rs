//! Times and offsets as people type them for `history`.

use super::check_start_table::prepared;
use super::support::{Place, Ran};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::{FeatureLevelRecord, MetadataRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;

/// The topic `t1` is created at the first of these times, and so on. In the zone of the tests, 2026-10-25 has 25 hours.
const TIMES: [&str; 6] = [
    "2026-10-25T02:00:11.500+02:00",
    "2026-10-25T14:02:11.999+01:00",
    "2026-10-25T14:02:12+01:00",
    "2026-10-25T14:03:00+01:00",
    "2026-10-25T23:59:59.999+01:00",
    "2026-10-26T00:00:00+01:00",
];

fn log() -> Place {
    let mut bytes = Vec::new();
    let mut append = |offset: usize, time: &str, record: MetadataRecord<'_>| {
        let mut value = Vec::new();
        record.encode(0, &mut value).unwrap();
        let time_ms = time.parse::<jiff::Timestamp>().unwrap().as_millisecond();
        let mut batch = BatchBuilder::new(&mut bytes, BatchOptions::data(offset as i64, 1, time_ms));
        batch.append(None, &value).unwrap();
        batch.finish();
    };

    let level = FeatureLevelRecord { name: "metadata.version", feature_level: 25, ..Default::default() };
    append(0, "2026-10-01T00:00Z", level.into());
    for (offset, time) in (1..).zip(TIMES) {
        let name = format!("t{offset}");
        append(
            offset,
            time,
            TopicRecord { name: &name, topic_id: Uuid([offset as u8; 16]), ..Default::default() }.into(),
        );
    }

    let place = Place::empty();
    place.write("d/00000000000000000000.log", bytes);
    place
}

fn history(place: &Place, more: &[&str]) -> Ran {
    let mut command = place.command(&[&["history", "d", "--kind", "topic"], more].concat());
    command.env("TZ", "CET-1CEST,M3.5.0,M10.5.0/3").output().unwrap().into()
}

/// The time of a line left out the change of that line, and a day was its first millisecond.
#[test]
fn until_includes_all_of_the_unit_that_was_typed() {
    let place = log();
    for (until, topics) in [
        ("2026-10-24", 0),
        ("2026-10-25 2:00", 1),
        ("2026-10-25 14:02:11.998", 1),
        ("2026-10-25 14:02:11", 2),
        ("2026-10-25 14:02:11 +0100", 2),
        ("2026-10-25 13:02:11 UTC", 2),
        ("2026-10-25T13:02Z", 3),
        ("2026-10-25T14", 4),
        ("2026-10-25", 5),
        ("2026-10-26", 6),
    ] {
        let ran = history(&place, &["--until", until]).expect(0, "");
        assert_eq!(ran.out.lines().count(), topics, "{until}: {}", ran.out);
    }

    let day = history(&place, &["--since", "2026-10-25", "--until", "2026-10-25"]);
    assert_eq!(day.out.lines().count(), 5, "{}", day.out);
    history(&place, &["--until", "2026-10-25 25:00"]).expect(2, "no valid date and time");
    history(&place, &["--until", "14:02"]).expect(2, "a time needs its date");
}

#[test]
fn at_is_the_first_millisecond_of_its_time() {
    let ran = log().run(&["shell", "d", "--at", "2026-10-25 14:02:11 +0100", "ls", "/image/topics/byName"]);
    assert_eq!(ran.out, "t1\n", "{}", ran.err);
}

/// A date without dashes was an offset, and the history was said to reach back to it.
#[test]
fn an_offset_after_the_end_gets_a_warning() {
    let place = prepared("three_runs");
    for option in ["--since", "--until"] {
        for format in ["human", "json"] {
            let warning = format!("warning: {option} 20261228 is an offset after the end");
            let ran = history(&place, &[option, "20261228", "--output", format]).expect(0, "");
            assert!(ran.err.contains(&warning), "{}", ran.err);
            assert!(!(ran.out + &ran.err).contains("reaches back"));
        }
        let ran = history(&place, &[option, "194"]);
        assert!(!ran.err.contains("warning"), "{}", ran.err);
    }

    history(&place, &["--since", "194"]).expect(0, "reaches back to --since");
    assert_eq!(history(&place, &["--since", "195", "--output", "json"]).lines("begin").len(), 1);
}
