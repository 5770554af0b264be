//! `--keep`: its units, its least number, and wrong clocks.

use super::run;
use crate::observe::quorum::{Observing, get, once, quorum};
use crate::support::{Place, Ran};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::{MetadataRecord, NoOpRecord};
use kraftlog_tests::leader::OnlyVoter;

const WARNING: &str = "m means minutes, not months";
const HOUR_MS: i64 = 60 * 60 * 1000;

/// Both commands that write backups, with a value of `--keep`.
const WRITERS: [fn(&Place, &str) -> Ran; 2] = [
    |place, keep| place.run(&["backup", "copy", "--to", "store", "--keep", keep, "--keep-at-least", "1"]),
    |place, keep| once(place, &["--backup-to", "store", "--keep", keep, "--keep-at-least", "1"]),
];

/// A store with backups of these ages, and a leader with a newer record.
fn with_backups(ages_hours: &[i64]) -> (Place, OnlyVoter) {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    let now_ms = i64::try_from(leader.log().rt().now().as_millis()).unwrap();
    let mut record = Vec::new();
    MetadataRecord::from(NoOpRecord::default()).encode(0, &mut record).unwrap();

    for hours in ages_hours {
        let mut bytes = Vec::new();
        let options = BatchOptions::data(0, leader.log().last_epoch().0, now_ms - hours * HOUR_MS);
        let mut batch = BatchBuilder::new(&mut bytes, options);
        batch.append(None, &record).unwrap();
        batch.finish();

        leader.append(bytes).unwrap();
        once(&place, &["--backup-to", "store"]).expect(0, "backed up");
    }
    leader.create_topic("orders").unwrap();
    once(&place, &[]).expect(0, "");
    (place, leader)
}

fn backups(place: &Place) -> usize {
    place.shell("ls store/*/*.tar.gz").out.lines().count()
}

/// An operator saw: "I meant six months, and 50 days of backups were gone."
#[test]
fn a_bare_m_removes_no_long_history_and_the_units_of_its_warning_are_exact() {
    for write in WRITERS {
        let (place, _leader) = with_backups(&[200 * 24, 100 * 24, 50 * 24]);

        write(&place, "6m").expect(0, WARNING).expect(0, "6min").expect(0, "180d");
        assert_eq!(backups(&place), 4);
        run(&place, "verify store", 0, "Verdict: sound");

        for (keep, left) in [("180d", 3), ("6m", 3), ("6min", 1)] {
            let ran = write(&place, keep).expect(0, "");
            assert_eq!(ran.err.contains(WARNING), keep == "6m", "{keep}: {}", ran.err);
            assert_eq!(backups(&place), left, "{keep}");
        }
    }
}

#[test]
fn a_bare_m_still_means_minutes() {
    for write in WRITERS {
        let (place, _leader) = with_backups(&[25, 2, 1]);

        write(&place, "90m").expect(0, WARNING).expect(0, "removed 2 old backup(s)");
        assert_eq!(backups(&place), 2);
    }
}

#[test]
fn three_backups_stay_unless_another_number_is_given() {
    let (place, _leader) = with_backups(&[4, 3, 2, 1]);

    run(&place, "backup copy --to store --keep 1s", 0, "removed 2 old backup(s)");
    run(&place, "backup copy --to store --keep 1s --keep-at-least 2", 0, "removed 1 old backup(s)");
    run(&place, "backup copy --to store --keep 1s --keep-at-least 0", 2, "--keep-at-least");
    assert_eq!(backups(&place), 2);
}

#[test]
fn a_jump_in_time_stops_the_removal_with_a_warning_and_a_metric() {
    let (place, _leader) = with_backups(&[9003, 9002, 9001, 9000]);

    run(&place, "backup copy --to store --keep 30d", 0, "old backups stay in ").expect(0, "jumps from");
    assert_eq!(backups(&place), 5);

    let (mut observer, address) =
        Observing::start(&place, &["-c", "F", "--backup-to", "store", "--keep", "30d"]);
    observer.wait_for("warning: old backups stay in ");
    assert!(get(&address, "/metrics").contains("\nkraftlog_observer_backup_retention_stopped 1\n"));
}

#[test]
fn a_time_in_a_store_with_a_wrong_clock_gets_a_warning_and_the_offset_of_its_advice_none() {
    let (place, _leader) = with_backups(&[-9000, 3, 1]);

    run(&place, "shell store --at 1ms ls", 0, "this may not be the state").expect(0, "name an offset");
    let history = run(&place, "history store", 0, "offset 12   topic leader created").out;
    assert!(!run(&place, "shell store --at 12 ls", 0, "").err.contains("warning"), "{history}");
}

#[test]
fn the_backup_of_a_node_that_has_stopped_gets_a_warning_that_does_not_blame_the_clocks() {
    let (place, _leader) = with_backups(&[30]);
    // It reaches only to the record of 30 hours ago.
    place.shell("mkdir stale && tar xzf store/*/*.tar.gz -C stale").expect(0, "");
    run(&place, "backup copy --to store", 0, "");

    let ran = run(&place, "backup stale --to store --keep 1h", 0, "whether its node still runs");
    assert!(!ran.err.contains("clock"), "{}", ran.err);
}
