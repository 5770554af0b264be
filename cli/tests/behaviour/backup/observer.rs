//! The backups of an observer, with a leader on the engine.

use super::{RECIPIENT, SECRET, expect, run};
use crate::observe::quorum::{Observing, get, once, quorum, until};
use crate::support::Place;
use kraftlog_codecs::metadata::NoOpRecord;
use rustix::process::Signal;

const METRIC: &str = "\nkraftlog_observer_";

fn has_topic(place: &Place, store: &str, topic: &str) -> bool {
    place
        .run(&["shell", store, "--identity", "key", "ls", "/image/topics/byName"])
        .out
        .lines()
        .any(|line| line == topic)
}

#[test]
fn a_change_causes_a_backup_and_an_empty_record_does_not() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    place.write("key", SECRET);
    let options = ["-c", "F", "--backup-to", "store", "--recipient", RECIPIENT, "--backup-every", "10ms"];
    let (mut observer, address) = Observing::start(&place, &options);
    observer.wait_for("backed up offsets 0 to ");
    leader.create_topic("orders").unwrap();
    until(|| has_topic(&place, "store", "orders"));
    let end = leader.log().end_offset();
    until(|| get(&address, "/metrics").contains(&format!("{METRIC}last_backup_end_offset {end}\n")));
    leader.append_record(&NoOpRecord::default().into()).unwrap();
    until(|| get(&address, "/metrics").contains(&format!("{METRIC}committed_offset {}\n", end + 1)));
    assert_eq!(observer.signal(Signal::TERM), Some(0));
    run(&place, "verify store --identity key --deep --max-age 1h", 0, &format!("from offset 0 to {end},"));
    run(&place, "verify copy", 0, "Verdict: sound");
}

#[test]
fn a_store_that_fails_holds_up_no_fetch_and_a_stop_saves_the_last_changes() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    place.write("key", SECRET);
    place.write("mount", "");
    let (mut observer, address) =
        Observing::start(&place, &["-c", "F", "--backup-to", "mount/store", "--backup-every", "1h"]);
    observer.wait_for("warning: no backup was stored");
    leader.create_topic("orders").unwrap();
    until(|| has_topic(&place, "copy", "orders"));
    let metrics = get(&address, "/metrics");
    assert!(metrics.contains(&format!("{METRIC}last_backup_age_seconds inf\n")), "{metrics}");
    assert!(!metrics.contains("backup_failures_in_a_row 0"), "{metrics}");

    std::fs::remove_file(place.path("mount")).unwrap();
    observer.wait_for("backed up");
    assert!(get(&address, "/metrics").contains("backup_failures_in_a_row 0"));
    leader.create_topic("last").unwrap();
    until(|| {
        get(&address, "/metrics").contains(&format!("committed_offset {}\n", leader.log().end_offset()))
    });
    assert_eq!(observer.signal(Signal::TERM), Some(0));
    assert!(has_topic(&place, "mount/store", "last"));
}

#[test]
fn once_fails_without_its_backup_and_the_printed_step_begins_a_new_line() {
    let place = Place::empty();
    let _leader = quorum(&place, "leader");
    place.write("key", SECRET);
    expect(once(&place, &["--backup-to", "F/store"]), 3, "F/store");
    expect(once(&place, &["--backup-to", "store"]), 0, "backed up");
    expect(once(&place, &["--backup-to", "store"]), 0, "the store already has");

    let _again = quorum(&place, "again");
    let refusal = expect(once(&place, &["--backup-to", "store"]), 5, "Backups have stopped");
    expect(place.shell(refusal.err.lines().last().unwrap()), 0, "");
    expect(once(&place, &["--backup-to", "store"]), 0, "a new line begins");
    assert_eq!(run(&place, "verify store", 0, "").out.matches("/line-").count(), 2);
    expect(place.shell(&format!("{} diff copy.old-*/copy leader", env!("CARGO_BIN_EXE_kraftlog"))), 0, "");
}

/// The observer ended with 0, although no store had its last changes.
#[test]
fn an_observer_whose_last_backup_fails_does_not_end_with_success() {
    let place = Place::empty();
    let _leader = quorum(&place, "leader");
    let (mut observer, _) = Observing::start(&place, &["-c", "F", "--backup-to", "F/store"]);

    observer.wait_for_text("no backup was stored");
    assert_eq!(observer.signal(Signal::TERM), Some(3));
}
