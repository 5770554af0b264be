//! Snapshots as Kafka's Raft client gives them: its own in complete batches, the leader's without a length, and both at once.

use crate::support::follower::{described, file, follow, id, leader, parts, receive};
use crate::support::records::{abort, begin, end, version};
use crate::support::sim_node::{machine, open};
use crate::support::snapshots::{checkpoint_names, lived, numbered};
use crate::support::{batch, voters_batch, wait};
use kraftlog::snapshot::{EncodeRefusal, SnapshotError};
use kraftlog::{Bytes, Epoch, Offset};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions, Batches};
use kraftlog_io::sim::Latency;
use std::pin::pin;
use std::task::{Context, Waker};

fn batch_of(records: &[Vec<u8>]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(77, 8, 5));
    records.iter().for_each(|record| builder.append(None, record).unwrap());
    builder.finish();
    bytes
}

/// The data records of a snapshot of epoch 1, whose offsets must have no gap.
fn records_in(file: &[u8]) -> Vec<Vec<u8>> {
    let mut records = Vec::new();
    let mut next = 0;

    for (_, batch) in Batches::new(file) {
        let batch = batch.unwrap();
        assert_eq!((batch.header().base_offset, batch.header().leader_epoch), (next, 1));
        next = batch.header().next_offset();

        if !batch.header().is_control() {
            records.extend(batch.records().unwrap().map(|record| record.unwrap().payload().to_vec()));
        }
    }
    records
}

on_every_backend! {
    fn batches_and_records_of_a_snapshot_keep_their_order(place: &Place) {
        let log = lived(place, 1);
        let mut writer = log.create_snapshot_blocking(id(2, 1)).unwrap();

        writer.append_blocking(&[numbered(0)]).unwrap();
        wait(writer.append_batch(batch_of(&[numbered(1), numbered(2)]))).unwrap();
        wait(writer.append_batch(batch_of(&[begin(), numbered(3)]))).unwrap();
        wait(writer.append_batch(batch_of(&[numbered(4)]))).unwrap();
        writer.append_blocking(&[numbered(5), end()]).unwrap();
        writer.freeze_blocking().unwrap();

        assert_eq!(records_in(&place.read(&log.snapshot_path(id(2, 1)))), Vec::from_iter((0..6).map(numbered)));
    }

    fn a_refused_batch_leaves_the_writer_as_it_was(place: &Place) {
        let log = lived(place, 0);
        log.update_high_watermark(log.append_records_and_wait(Epoch(1), [version(30)]).unwrap().end());
        let mut writer = log.create_snapshot_blocking(id(1, 1)).unwrap();
        let mut refusal = |bytes| match wait(writer.append_batch(bytes)) {
            Err(SnapshotError::Records(refusal)) => refusal,
            other => panic!("{other:?}"),
        };

        let good = batch(0, 1, 2);
        let mut other_time = good.clone();
        other_time[30] ^= 1;
        for bad in [Vec::new(), good[..good.len() - 1].to_vec(), good.repeat(2), other_time] {
            assert!(matches!(refusal(bad), EncodeRefusal::BadBatch { .. }));
        }
        assert_eq!(refusal(voters_batch(0, 1, 3)), EncodeRefusal::ControlBatch);
        assert!(matches!(refusal(batch_of(&[vec![9, 9]])), EncodeRefusal::BadRecord { index: 0, .. }));
        assert_eq!(refusal(batch_of(&[begin(), abort()])), EncodeRefusal::AbortedTransaction { index: 1 });

        wait(writer.append_batch(batch_of(&[version(30)]))).unwrap();
        writer.freeze_blocking().unwrap();
        assert_eq!(records_in(&place.read(&log.snapshot_path(id(1, 1)))), [version(30)]);
    }

    fn a_snapshot_without_a_length_is_stored_only_if_it_ends_with_its_footer(place: &Place) {
        let (log, _) = place.open();
        place.run(follow(&log, 1, 0..3));
        let before = described(&log);

        let store = |bytes: &[u8]| {
            let mut receiver = wait(log.store_snapshot(id(50, 2), leader(9))).unwrap();
            for part in parts(id(50, 2), bytes) {
                wait(receiver.write_at(leader(9), part.position, part.bytes)).unwrap();
            }
            wait(receiver.finish())
        };

        let complete = file(id(50, 2), 40);
        let batch_ends = Batches::new(&complete).skip(1).map(|(position, _)| position);
        for len in batch_ends.chain([1, complete.len() - 1]) {
            assert!(matches!(store(&complete[..len]), Err(SnapshotError::ReceivedDamaged { .. })), "{len}");
        }
        assert!(matches!(store(&complete.repeat(2)), Err(SnapshotError::ReceivedDamaged { .. })));
        assert_eq!(checkpoint_names(place), [""; 0]);
        assert!(matches!(store(&[]), Err(SnapshotError::Incomplete { .. })));
        assert_eq!(described(&log), before);

        assert!(store(&complete).unwrap().has_replaced_log);
        assert_eq!(place.read(&log.snapshot_path(id(50, 2))), complete);
    }

    fn a_part_without_a_length_must_continue_its_transfer(place: &Place) {
        let (log, _) = place.open();
        let complete = Bytes::from(file(id(50, 2), 40));
        let mut receiver = wait(log.store_snapshot(id(50, 2), leader(9))).unwrap();
        wait(receiver.write(leader(9), parts(id(50, 2), &complete).remove(0))).unwrap();

        let twice = wait(receiver.write_at(leader(9), 0, complete.slice(..100)));
        assert!(matches!(twice, Err(SnapshotError::OtherPart { .. })));
        let of_other = wait(receiver.write_at(leader(10), 100, complete.slice(100..)));
        assert!(matches!(of_other, Err(SnapshotError::OtherLeader { .. })));
        let too_long = wait(receiver.write_at(leader(9), 100, complete));
        assert!(matches!(too_long, Err(SnapshotError::BadPart { .. })));
    }
}

// The node got "cannot read the log", as if its files were damaged.
#[test]
fn an_own_snapshot_is_outdated_if_one_from_the_leader_replaces_the_log_during_its_checks() {
    let machine = machine(Latency::Between(1, 100));
    machine.block_on(async {
        let log = open(&machine).await;
        let watch = log.watch();
        let ticket = log.append_as_follower(Epoch(9), batch(0, 1, 3)).unwrap().ticket().unwrap();
        log.update_high_watermark(ticket.readable(&watch).await.unwrap().end());

        let mut creation = pin!(log.create_snapshot(id(3, 1)));
        assert!(creation.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        receive(&log, id(50, 2), &file(id(50, 2), 1)).await.unwrap();
        assert_eq!(log.start_offset(), Offset(50));

        let error = creation.await.unwrap_err();
        assert!(matches!(error, SnapshotError::Outdated { .. }), "{error}");
    });
}
