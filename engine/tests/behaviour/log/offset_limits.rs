//! Offsets near 2^63, in file names and in files.

use crate::support::sim_node::{machine, open, try_open};
use crate::support::{NO_OP, batch, chain};
use kraftlog::bare_log::{AppendError, OpenError};
use kraftlog::{Epoch, EpochEnd, ErrorKind, LogConfig, Offset};
use kraftlog_codecs::batch::patch_offset_and_epoch;
use kraftlog_io::sim::Latency;

on_every_backend! {
    fn an_index_entry_above_the_highest_offset_causes_no_panic(place: &Place) {
        // The node died while it opened such a directory, and said only that a lane was gone.
        let base = i64::MAX - 10;
        let [first, second] = [base, base + 1].map(|offset| {
            let mut batch = batch(0, 1, 1);
            patch_offset_and_epoch(&mut batch, offset, 1);
            batch
        });
        place.put_segment(base, &[&first[..], &second[..]].concat());
        let position = i32::try_from(first.len()).expect("small");
        let entry = [1000_i32.to_be_bytes(), position.to_be_bytes()].concat();
        let path = place.segment(base).with_extension("index");
        place.write(&path, entry);
        let error = place.refused();
        assert!(!matches!(error, OpenError::LaneGone), "{}", chain(&error));
    }
}

/// The end of an epoch comes from the leader, over the network.
#[test]
fn an_impossible_end_of_an_epoch_truncates_nothing() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        log.append_at(Offset(0), Epoch(1), batch(0, 1, 3)).unwrap().durable().await.unwrap();
        for end_offset in [i64::MIN, -1].map(Offset) {
            let end = EpochEnd { epoch: Epoch(1), end_offset };
            let refused = log.truncate_to_end_offset(end).await.unwrap_err();
            assert!(matches!(refused, kraftlog::bare_log::LogError::Committed { .. }), "{refused}");
        }
        assert_eq!(log.end_offset(), Offset(3));
    });
}

#[test]
fn a_full_queue_says_so_and_an_append_can_wait_for_it() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let mut config = LogConfig::default();
        config.queue_bytes_max = 100;
        let (log, _) = try_open(&machine, config).await.unwrap();
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        let first = log.append_records(Epoch(1), [NO_OP]).unwrap();

        let error = log.append_records(Epoch(1), [NO_OP]).unwrap_err();
        assert!(matches!(error, AppendError::QueueFull { waiting: 72, limit: 100 }), "{error}");
        assert_eq!(error.kind(), ErrorKind::Retry);

        let second = log.append_records_when_possible(Epoch(1), [NO_OP]).await.unwrap();
        assert!(first.is_settled());
        assert_eq!(second.durable().await.unwrap().first, Offset(1));
    });
}
