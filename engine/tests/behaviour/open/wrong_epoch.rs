//! A leader epoch that changed on disk. No CRC covers it, but the state file and the epoch checkpoint know
//! it.

use super::state_file::remove_hints;
use crate::support::{Place, lead};
use kraftlog::bare_log::OpenError;
use kraftlog::{Epoch, Offset};
use kraftlog_codecs::batch::{BatchHeader, patch_offset_and_epoch};

/// Five batches of epoch 1 and five of epoch 3, closed. Returns the position of each batch.
fn two_epochs(place: &Place) -> Vec<usize> {
    let (log, _) = place.open();
    lead(&log, 1, 5);
    lead(&log, 3, 5);
    log.close_blocking().unwrap();
    let bytes = place.read_segment(0);
    let size = BatchHeader::parse(&bytes).unwrap().size();
    (0..10).map(|number| number * size).collect()
}

fn set_epoch(place: &Place, position: usize, base: i64, epoch: i32) {
    let mut bytes = place.read_segment(0);
    patch_offset_and_epoch(&mut bytes[position..], base, epoch);
    place.write(&place.segment(0), &bytes);
}

on_every_backend! {
    // "A follower truncated its log for no reason." One bit of a leader epoch had changed, so that the log
    // had an epoch that no leader ever had.
    fn an_epoch_below_the_durable_end_is_compared_with_the_state_file(place: &Place) {
        let positions = two_epochs(place);
        // The first batch of epoch 3 becomes one of epoch 2: the epochs still ascend.
        set_epoch(place, positions[5], 5, 2);
        remove_hints(place);
        let before = place.everything();
        let error = place.refused();
        assert!(
            matches!(&error, OpenError::WrongEpoch { position, offset: Offset(5), found: Epoch(2), expected: Epoch(3), .. }
                if *position == positions[5] as u64),
            "{error}"
        );
        assert_eq!(place.everything(), before);
    }

    // Open named the batch after the damaged one.
    fn the_epoch_checkpoint_decides_which_of_two_neighbours_is_damaged(place: &Place) {
        for (damaged, epoch) in [(2, 2), (7, 1), (7, 4)] {
            place.wipe();
            let positions = two_epochs(place);
            set_epoch(place, positions[damaged], damaged as i64, epoch);
            place.remove(&place.part().join("kraftlog.state"));
            let error = place.refused();
            assert!(
                matches!(&error, OpenError::WrongEpoch { position, found, .. }
                    if *position == positions[damaged] as u64 && *found == Epoch(epoch)),
                "batch {damaged} with epoch {epoch}: {error}"
            );
        }
    }

    // The file has no checksum either, so it is rebuilt; the report says what differed.
    fn a_difference_between_epoch_checkpoint_and_batches_is_reported_with_its_offset(place: &Place) {
        let positions = two_epochs(place);
        set_epoch(place, positions[5], 5, 2);
        place.remove(&place.part().join("kraftlog.state"));
        let (_, report) = place.open();
        let why = report.epochs_rebuilt.unwrap();
        assert_eq!(why, "at offset 5 it has leader epoch 3, and the batches have 2");
    }
}
