//! How large a batch of a leader and the answer to a read may be.

use crate::open::damaged_segment::fresh;
use crate::support::follower::id;
use crate::support::{NO_OP, append, batch, big_batch, lead, wait};
use kraftlog::bare_log::{AppendError, Isolation};
use kraftlog::{Epoch, EpochEnd, FetchAnswer, LogConfig, Offset};

const MIB: usize = 1 << 20;
/// Kafka's Raft client reads with this limit.
const NO_LIMIT: usize = i32::MAX as usize;

on_every_backend! {
    // A Kafka controller ended when a broker with 12,000 partitions shut down: its leader had joined two writes in one batch.
    fn only_a_batch_that_the_log_builds_has_a_limit_for_its_records(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 0);

        let joined = || batch(0, 1, 12_003);
        drop(log.append_at(Offset(0), Epoch(1), joined()).unwrap());
        drop(log.append_as_leader(Epoch(1), joined()).unwrap());
        assert_eq!(log.append_and_wait(Epoch(1), joined()).unwrap().end(), Offset(3 * 12_003));

        log.append_records_and_wait(Epoch(1), [NO_OP; 10_000]).unwrap();
        let error = log.append_records(Epoch(1), [NO_OP; 10_001]).unwrap_err();
        assert!(matches!(error, AppendError::BatchTooLarge { records: 10_001, records_max: 10_000, .. }), "{error}");
    }

    // One read of a segment of 210 MB took 391 MB of memory.
    fn a_read_returns_at_most_8_mib_whatever_its_caller_allows(place: &Place) {
        let mut config = LogConfig::default();
        config.tail_cache_bytes_max = 64 * MIB;
        let (log, _) = place.open_with(config);
        lead(&log, 1, 0);
        for _ in 0..3 {
            log.append_and_wait(Epoch(1), big_batch(0, 1, 3 * MIB)).unwrap();
        }

        let from_memory = wait(log.read(Offset(0), Isolation::Uncommitted, NO_LIMIT)).unwrap();
        assert_eq!(from_memory.next, Offset(2));
        log.close_blocking().unwrap();

        let (log, _) = place.open();
        let from_disk = wait(log.answer_fetch(EpochEnd { epoch: Epoch(0), end_offset: Offset(0) }, NO_LIMIT));
        assert!(matches!(from_disk, Ok(FetchAnswer::Records { bytes, .. }) if bytes == from_memory.bytes));

        log.update_high_watermark(Offset(3));
        let mut writer = log.create_snapshot_blocking(id(3, 1)).unwrap();
        for _ in 0..3 {
            wait(writer.append_batch(big_batch(0, 1, 3 * MIB))).unwrap();
        }
        writer.freeze_blocking().unwrap();
        assert_eq!(wait(log.snapshot_bytes(id(3, 1), 0, NO_LIMIT)).unwrap().bytes.len(), 8 * MIB);
    }

    fn a_huge_batch_stopped_the_cluster(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 1);

        let refused = big_batch(0, 1, 9 << 20);
        let len = refused.len();
        let error = log.append_as_leader(Epoch(1), refused).err().unwrap();
        assert!(
            matches!(error, AppendError::BatchTooLarge { bytes, bytes_max: 8_388_608, records_max: 10_000, .. }
                if bytes == len),
            "{error}"
        );
        assert_eq!(log.end_offset(), Offset(1));

        append(&log, 1, 1).durable_blocking().unwrap();
        assert_eq!(log.end_offset(), Offset(2));
        let mut exact = (8 << 20) - 61 - 30;
        let largest = loop {
            let bytes = big_batch(0, 1, exact);
            match bytes.len().cmp(&8_388_608) {
                std::cmp::Ordering::Equal => break bytes,
                std::cmp::Ordering::Less => exact += 8_388_608 - bytes.len(),
                std::cmp::Ordering::Greater => exact -= bytes.len() - 8_388_608,
            }
        };
        log.append_as_leader(Epoch(1), largest).unwrap().durable_blocking().unwrap();
        log.append_as_leader(Epoch(1), batch(0, 1, 10_000)).unwrap().durable_blocking().unwrap();
        drop(log);
        fresh(place, &[big_batch(0, 1, 9 << 20), batch(1, 1, 1)].concat());
        let (log, _) = place.open();
        assert_eq!(log.end_offset(), Offset(2));
        let fetched = wait(log.read(Offset(0), Isolation::Uncommitted, 100)).unwrap();
        assert!(fetched.bytes.len() > 9 << 20);
    }
}
