//! Voters and kraft.version after the newest snapshot was lost, in a log that still has all records.
//! Open refuses a log that lacks some of these records.

use crate::open::state_file::edit_state;
use crate::support::follower::{follow, id};
use crate::support::{NO_OP, Place, append_from_leader, batch, voters, voters_batch};
use kraftlog::bare_log::{OpenError, Scanned};
use kraftlog::{ErrorKind, Offset};
use std::path::{Path, PathBuf};

/// A closed log with voter 2 from offset 6 on, voter 3 from offset 10 on, and snapshots that end at 4 and 15. Returns the
/// path of the newer one.
fn lived(place: &Place) -> PathBuf {
    let (log, _) = place.open();
    place.run(async {
        follow(&log, 1, 0..5).await;
        append_from_leader(&log, 1, voters_batch(5, 1, 2)).await;
        follow(&log, 1, 7..9).await;
        append_from_leader(&log, 1, voters_batch(9, 1, 3)).await;
        follow(&log, 1, 11..20).await;
        for end in [4, 15] {
            log.update_high_watermark(Offset(end));
            let mut writer = log.create_snapshot(id(end, 1)).await.unwrap();
            writer.append(&[NO_OP]).await.unwrap();
            writer.freeze().await.unwrap();
        }
    });
    let newest = log.snapshot_path(id(15, 1));
    log.close_blocking().unwrap();
    newest
}

fn restart(place: &Place) {
    place.open().0.close_blocking().unwrap();
}

fn assert_complete_history(place: &Place) {
    // The second open uses the state file that the first one has written.
    for _ in 0..2 {
        let (log, _) = place.open();
        assert_eq!((log.voters(), log.kraft_version()), (Some(voters(3)), 1));
        assert_eq!(log.voters_at(Offset(8)).unwrap(), Some(voters(2)));
        assert_eq!(log.kraft_version(), 1);
        assert_eq!(log.voters_at(Offset(4)).unwrap(), None);
        log.close_blocking().unwrap();
    }
}

on_every_backend! {
    fn lost_or_damaged_files_are_corrupt_and_the_error_has_a_path_and_advice(place: &Place) {
        let check = |damage: &dyn Fn(&Place, &Path)| {
            let place = place.another();
            let newest = lived(&place);
            for name in place.names(&place.part()).iter().filter(|name| !name.ends_with(".checkpoint")) {
                place.remove(&place.part().join(name));
            }
            damage(&place, &newest);

            let error = place.refused();
            assert!(matches!(error, OpenError::Snapshot(_)), "{error}");
            assert_eq!(error.kind(), ErrorKind::Corrupt, "{error}");
            for part in ["__cluster_metadata-0", "kraftlog repair"] {
                assert!(error.to_string().contains(part), "{error}");
            }
        };

        // The records before the snapshot are lost, or those after it, or the snapshot is damaged.
        check(&|_, _| {});
        check(&|place, _| place.put_segment(30, &batch(30, 1, 1)));
        check(&|place, newest| {
            place.put_segment(15, &batch(15, 1, 1));
            place.write(newest, &place.read(newest)[..10]);
        });
    }

    // An operator removed a snapshot, and the node started with the voters of an older one.
    fn the_voters_stay_when_the_newest_snapshot_is_removed_after_a_restart(place: &Place) {
        let newest = lived(place);
        restart(place);
        place.remove(&newest);
        assert_complete_history(place);
    }

    fn the_voters_stay_when_the_newest_snapshot_is_damaged(place: &Place) {
        let newest = lived(place);
        restart(place);
        let bytes = place.read(&newest);
        place.remove(&newest);
        place.write(&newest, &bytes[..bytes.len() - 3]);
        assert_complete_history(place);
    }

    fn voters_that_a_lost_snapshot_had_replaced_are_known_again(place: &Place) {
        place.remove(&lived(place));
        assert_complete_history(place);
    }

    // Older builds write no `control-from`. One that has opened the log without the snapshot also forgets the records.
    fn control_offsets_in_the_state_file_of_an_older_build_are_not_believed(place: &Place) {
        let newest = lived(place);
        restart(place);
        place.remove(&newest);
        for missing in ["control-from", "control"] {
            edit_state(place, |line| (!line.starts_with(missing)).then(|| line.to_string()));
            assert_complete_history(place);
        }
    }

    // Open would refuse the damaged batch if it read it.
    fn open_does_not_search_for_voters_while_the_newest_snapshot_exists(place: &Place) {
        lived(place);
        let batch_bytes = crate::support::batch(0, 1, 1).len();
        place.patch(&place.segment(0), place.read_segment(0).len() - batch_bytes - 1, &[0xff]);
        for _ in 0..2 {
            let (log, report) = place.open();
            assert_eq!((report.scanned, log.voters()), (Scanned::Tail, Some(voters(3))));
            log.close_blocking().unwrap();
        }
    }
}
