//! `observe --print-changes` knows when each change was made, also if one answer of the leader has many.

use super::records::*;
use super::run;
use crate::observe::quorum::{once, quorum};
use crate::support::Place;

#[test]
fn an_observer_prints_the_lines_of_the_history() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    assert_eq!(once(&place, &["--print-changes"]).code, 0);
    let first = leader.log().end_offset();
    for records in
        [topic(1, 2, &[]), vec![retention(1, MINUTES_43)], vec![retention(1, DAYS_30)], vec![deletion(id(1))]]
    {
        leader.append_records(records).unwrap();
    }
    let observed =
        run(&place, "observe -c F --dir copy --once --print-changes --sentences", 0, "43 minutes -> 30 days");
    assert!(!observed.err.contains("warning"), "{}", observed.err);
    let observed = observed.out;
    assert_eq!(
        (observed.lines().count(), &observed),
        (4, &run(&place, &format!("history copy --since {first}"), 0, "").out)
    );
}

#[test]
fn each_difference_has_the_offset_and_the_time_of_its_batch() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    assert_eq!(once(&place, &["--print-changes"]).code, 0);
    let first = leader.log().end_offset().0;
    [retention(1, "1"), retention(2, "1"), retention(1, "2"), quota("a", Some(1.0))]
        .into_iter()
        .for_each(|record| leader.append_records(vec![record]).unwrap());
    let added = once(&place, &["--print-changes", "--output", "json"]).lines("added");
    assert_eq!(Vec::from_iter(added.iter().map(|line| line["offset"].as_i64().unwrap() - first)), [2, 1, 3]);
    let told = run(&place, &format!("history copy --since {first} --topic t2 --output json"), 0, "")
        .lines("topic-config");
    assert!(
        added[1]["time"].is_string()
            && added[1]["time"] == told[0]["time"]
            && added[1]["timestamp"] == told[0]["timestamp"]
    );
}
