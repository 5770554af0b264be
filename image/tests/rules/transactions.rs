//! Transactions, and the place of an image in the log.

use crate::support::*;
use kraftlog_codecs::batch::Batch;
use kraftlog_image::{Conflict, Replayer};

fn end(replayer: &Replayer) -> (i64, bool) {
    let provenance = replayer.image().provenance();
    (provenance.end_offset, provenance.is_batch_end)
}

#[test]
fn a_transaction_is_seen_completely_or_not_at_all() {
    let mut ends = replayed(&[topic(1)]);
    apply(&mut ends, &[record!(BeginTransactionRecord), topic(2)]).unwrap();
    ends.advance(4, EPOCH);
    let error = apply(&mut ends, &[record!(BeginTransactionRecord)]).unwrap_err();
    assert_eq!(error.conflict, Conflict::TransactionOpen(1));
    assert_eq!((names(&ends), ends.open_transaction(), end(&ends)), (vec!["t1"], Some(1), (1, true)));

    let mut aborts = ends.clone();
    apply(&mut ends, &[partition(2, 0), record!(EndTransactionRecord)]).unwrap();
    apply(&mut aborts, &[partition(2, 0), record!(AbortTransactionRecord)]).unwrap();
    assert_eq!(*ends.image(), loaded([topic(1), topic(2), partition(2, 0)]));
    assert_eq!(*aborts.image(), loaded([topic(1)]));
    for replayer in [ends, aborts] {
        assert_eq!((replayer.open_transaction(), end(&replayer)), (None, (6, true)));
    }
}

#[test]
fn the_image_before_a_transaction_can_end_inside_a_batch() {
    let replayer = replayed(&[topic(1), record!(BeginTransactionRecord), topic(2)]);
    assert_eq!((names(&replayer), end(&replayer)), (vec!["t1"], (1, false)));
}

#[test]
fn a_batch_can_be_applied_in_parts_and_no_record_is_applied_twice() {
    let bytes = batch(99, &[topic(1), topic(2), topic(3)]);
    let batch = Batch::check(&bytes).unwrap();
    let mut replayer = Replayer::new(loaded([topic(1)]));
    replayer.apply_batch_before(&batch, 101).unwrap();
    assert_eq!((names(&replayer), end(&replayer)), (vec!["t1", "t2"], (101, false)));
    for _ in 0..2 {
        replayer.apply_batch(&batch).unwrap();
        assert_eq!((names(&replayer), end(&replayer)), (vec!["t1", "t2", "t3"], (102, true)));
    }
    replayer.advance(105, EPOCH + 1);
    replayer.advance(103, EPOCH);
    let provenance = replayer.image().provenance();
    assert_eq!((provenance.end_offset, provenance.epoch, provenance.timestamp_ms), (105, EPOCH + 1, TIME));
}
