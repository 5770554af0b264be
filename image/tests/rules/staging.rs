//! Staged batches against the same batches with an image after each.

use crate::support::*;
use fastrand::Rng;
use kraftlog_codecs::batch::Batch;
use kraftlog_image::{Image, Provenance, Replayer};

fn seen(replayer: &Replayer) -> (Image, Provenance, Option<i64>, i64) {
    let image = replayer.image();
    (image.clone(), image.provenance(), replayer.open_transaction(), replayer.next_offset())
}

#[test]
fn staged_batches_end_in_the_same_image_and_an_error_undoes_all_of_them() {
    let mut errors = 0;
    for seed in 0..300 {
        let mut rng = Rng::with_seed(seed);
        let mut each = replayed(&[topic(0), partition(0, 0), partition(0, 1)]);
        let (mut staging, mut published) = (each.clone(), each.clone());
        for _ in 0..30 {
            let mut is_open = each.open_transaction().is_some();
            let records = Vec::from_iter((0..rng.usize(1..4)).map(|_| match rng.u8(..40) {
                0 => new_leader(0, 9, 1),
                1..9 if std::mem::replace(&mut is_open, false) => {
                    if rng.bool() {
                        record!(EndTransactionRecord)
                    } else {
                        record!(AbortTransactionRecord)
                    }
                }
                1..9 => {
                    is_open = true;
                    record!(BeginTransactionRecord)
                }
                9..14 => topic(rng.u64(..)),
                _ => new_leader(0, rng.i32(0..2), rng.i32(1..4)),
            }));
            let bytes = batch(each.next_offset(), &records);
            let staged = staging.stage_batch(&Batch::check(&bytes).unwrap(), i64::MAX);
            assert_eq!(staged, apply(&mut each, &records), "seed {seed}");
            if staged.is_err() {
                assert_eq!(seen(&staging), seen(&published), "seed {seed}");
                errors += 1;
                break;
            }
            if rng.u8(..5) == 0 {
                staging.publish_staged();
                assert_eq!(seen(&staging), seen(&each), "seed {seed}");
                published = each.clone();
            }
        }
    }
    assert!(errors > 100, "{errors}");
}

#[test]
fn other_calls_publish_the_staged_batches_first() {
    let calls: [fn(&mut Replayer); 3] = [
        |replayer| replayer.advance(replayer.next_offset() + 1, EPOCH),
        |replayer| assert!(replayer.apply_record(replayer.next_offset(), &topic(1)).is_err()),
        |replayer| assert!(apply(replayer, &[topic(1)]).is_err()),
    ];
    for call in calls {
        let mut replayer = Replayer::default();
        replayer.stage_batch(&Batch::check(&batch(0, &[topic(1)])).unwrap(), i64::MAX).unwrap();
        call(&mut replayer);
        assert_eq!((names(&replayer), replayer.image().provenance().timestamp_ms), (vec!["t1"], TIME));
    }
}
