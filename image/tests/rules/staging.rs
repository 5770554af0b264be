//! Staged batches against the same records one by one, with an image after each.

use crate::support::*;
use fastrand::Rng;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::metadata::ArrayBuf;
use kraftlog_image::{Image, Incomplete, Provenance, ReplayError, Replayer};

fn seen(replayer: &Replayer) -> (Image, Provenance, Option<Incomplete>, Option<i64>, i64) {
    let image = replayer.image();
    (
        image.clone(),
        image.provenance(),
        image.incomplete(),
        replayer.open_transaction(),
        replayer.next_offset(),
    )
}

fn stage(replayer: &mut Replayer, records: &[Vec<u8>]) -> Result<(), ReplayError> {
    replayer.stage_batch(&Batch::check(&batch(replayer.next_offset(), records)).unwrap())
}

fn random_record(rng: &mut Rng, is_open: &mut bool) -> Vec<u8> {
    let (number, partition_id) = (rng.u64(..3), [0, 1, 70][rng.usize(..3)]);
    let nodes = ArrayBuf::of(0..rng.i32(1..5)).unwrap();
    match rng.u8(..) {
        0 => new_leader(number, 9, 1),
        1 => new_leader(9, 0, 1),
        2 => {
            record!(PartitionChangeRecord, topic_id: id(number), partition_id, replicas: Some(nodes.array()))
        }
        3 => [vec![1, 5, 0], vec![1, 99, 0]][rng.usize(..2)].clone(),
        4..20 if std::mem::replace(is_open, false) => {
            if rng.bool() {
                record!(EndTransactionRecord)
            } else {
                record!(AbortTransactionRecord)
            }
        }
        4..20 => {
            *is_open = true;
            record!(BeginTransactionRecord)
        }
        20..25 => topic(rng.u64(10..)),
        25..30 => partition(number, partition_id),
        30..130 => {
            record!(PartitionChangeRecord, topic_id: id(number), partition_id, isr: Some(nodes.array()))
        }
        _ => new_leader(number, partition_id, rng.i32(1..4)),
    }
}

#[test]
fn staged_batches_end_in_the_same_image_or_the_same_error_which_undoes_all_of_them() {
    let first = Vec::from_iter((0..3).flat_map(|number| {
        [topic(number), partition(number, 0), partition(number, 1), partition(number, 70)]
    }));
    let (mut errors, mut images) = (0, 0);
    for seed in 0..1000 {
        let (rng, mut each) = (&mut Rng::with_seed(seed), replayed(&first));
        let (mut staging, mut is_open) = (each.clone(), false);
        for _ in 0..4 {
            let (before, mut expected, mut staged) = (seen(&each), Ok(()), Ok(()));
            for _ in 0..rng.u8(1..6) {
                let records = Vec::from_iter((0..rng.usize(1..20)).map(|_| random_record(rng, &mut is_open)));
                expected = expected.and_then(|()| {
                    records.iter().try_for_each(|record| each.apply_record(each.next_offset(), record))
                });
                staged = staged.and_then(|()| stage(&mut staging, &records));
                if rng.u8(..4) == 0 && expected.is_ok() {
                    for replayer in [&mut each, &mut staging] {
                        replayer.advance(replayer.next_offset() + 2, EPOCH);
                    }
                }
            }
            assert_eq!(staged.and_then(|()| staging.publish_staged()), expected, "seed {seed}");
            let found = seen(&staging);
            let expected_state = if expected.is_ok() { seen(&each) } else { before };
            // A single record is a batch of its own.
            let is_batch_end = found.1.is_batch_end;
            let (image, mut provenance, incomplete, open, next) = expected_state;
            provenance.is_batch_end = if open.is_some() { is_batch_end } else { true };
            assert_eq!(found, (image, provenance, incomplete, open, next), "seed {seed}");
            *if expected.is_ok() { &mut images } else { &mut errors } += 1;
            if expected.is_err() {
                break;
            }
        }
    }
    assert!(errors > 300 && images > 1000, "{errors} errors, {images} images");
}

#[test]
fn more_changes_than_may_wait_keep_their_order() {
    let mut replayer = replayed(&[topic(1), partition(1, 0)]);
    let nodes = ArrayBuf::of(0..4000).unwrap();
    let change = |leader| record!(PartitionChangeRecord, topic_id: id(1), partition_id: 0, leader, isr: Some(nodes.array()));
    let staging = allocation_counter::measure(|| {
        (0..2000).for_each(|leader| stage(&mut replayer, &[change(leader)]).unwrap())
    });
    assert!(staging.bytes_current < 17 << 20, "{staging:?}");
    replayer.publish_staged().unwrap();
    let partition = replayer.image().topics().by_id(id(1)).unwrap().partition(0).unwrap();
    assert_eq!((partition.leader, partition.leader_epoch), (1999, 1999));
}

#[test]
fn calls_that_apply_records_publish_the_staged_batches_first() {
    let calls: [fn(&mut Replayer) -> _; 2] = [
        |replayer| replayer.apply_record(replayer.next_offset(), &topic(1)),
        |replayer| apply(replayer, &[topic(1)]),
    ];
    for call in calls {
        let mut replayer = Replayer::default();
        stage(&mut replayer, &[topic(1)]).unwrap();
        assert_eq!(call(&mut replayer).unwrap_err().offset, 1);
        assert_eq!((names(&replayer), replayer.image().provenance().timestamp_ms), (vec!["t1"], TIME));
    }
}
