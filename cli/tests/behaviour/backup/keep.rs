//! The units of `--keep`.

use super::run;
use crate::observe::quorum::{once, quorum};
use crate::support::{Place, Ran};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::{MetadataRecord, NoOpRecord};
use kraftlog_tests::leader::OnlyVoter;

const WARNING: &str = "m means minutes, not months";
const HOUR_MS: i64 = 60 * 60 * 1000;

/// Both commands that write backups, with a value of `--keep`.
const WRITERS: [fn(&Place, &str) -> Ran; 2] = [
    |place, keep| place.run(&["backup", "copy", "--to", "store", "--keep", keep]),
    |place, keep| once(place, &["--backup-to", "store", "--keep", keep]),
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
        let (place, _leader) = with_backups(&[200 * 24, 25, 2]);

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
