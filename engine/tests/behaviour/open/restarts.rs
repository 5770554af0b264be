//! What a log remembers from one open to the next, and what it tells tasks that wait.

use crate::support::{append, batch, lead};
use kraftlog::bare_log::{MetadataDir, OpenError};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset};
use kraftlog_io::Op;
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use std::cell::RefCell;
use std::path::Path;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::Duration;

on_every_backend! {
    // Each open wrote the high watermark of a log that had just been opened into the state file. So a second restart did
    // not notice that committed records were missing.
    fn what_was_committed_is_remembered_over_any_number_of_restarts(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 5);
        log.update_high_watermark(Offset(5));
        log.close_blocking().unwrap();
        for _ in 0..3 {
            place.open().0.close_blocking().unwrap();
        }
        // Another program removed two committed batches; Kafka's file says that it was here.
        let one = batch(0, 1, 1).len();
        let bytes = place.read_segment(0);
        place.put_segment(0, &bytes[..3 * one]);
        place.write(&place.part().join("00000000000000000003.snapshot"), b"");
        let error = place.refused();
        assert!(matches!(error, OpenError::LostRecords { .. }), "{error}");
    }

    fn a_watch_reports_a_fence(place: &Place) {
        let (place, faults) = place.faulty();
        let (log, _) = place.open();
        lead(&log, 1, 1);
        let mut watch = log.watch();
        faults.sync_fails.store(true, Ordering::SeqCst);
        append(&log, 1, 1).durable_blocking().unwrap_err();
        // The task waits for an offset that never comes.
        let ends = place.run(watch.wait_for(|ends| ends.durable_end >= Offset(2) || ends.is_fenced)).unwrap();
        assert!(ends.is_fenced);
    }

    // A segment of 8 GiB was accepted. Kafka's index files have 31 bits for a position.
    fn an_option_outside_its_limits_is_named(place: &Place) {
        let mut config = LogConfig::default();
        config.segment_bytes_max = 1 << 33;
        let error = place.try_open(config).err().unwrap();
        assert!(error.to_string().contains("segment_bytes_max is 8589934592"), "{error}");
    }

    // A cache of 1 MiB held 300 MiB: each small batch kept the large buffer of its fetch in memory.
    fn a_small_batch_does_not_keep_the_buffer_of_its_fetch(place: &Place) {
        struct Buffer(Vec<u8>, #[expect(dead_code, reason = "counted")] std::sync::Arc<()>);
        impl AsRef<[u8]> for Buffer {
            fn as_ref(&self) -> &[u8] {
                &self.0
            }
        }
        let (log, _) = place.open();
        let in_use = std::sync::Arc::new(());
        for base in 0..10 {
            let mut fetched = batch(base, 1, 1);
            let len = fetched.len();
            fetched.resize(1 << 20, 0);
            let fetched = bytes::Bytes::from_owner(Buffer(fetched, std::sync::Arc::clone(&in_use))).slice(..len);
            log.append_as_follower(Epoch(1), fetched).unwrap().ticket().unwrap().durable_blocking().unwrap();
        }
        assert_eq!(std::sync::Arc::strong_count(&in_use), 1, "buffers of fetches in memory");
    }
}

/// Two parts of a program opened a log that a third one had just dropped, and one of them waited for ever.
#[test]
fn two_opens_that_wait_for_a_dropped_log_are_both_answered() {
    let disk = SimDisk::new(FileSystem::Weak, 1);
    disk.make_dir(Path::new("/node")).unwrap();
    let machine = Machine::with_disk(disk, Latency::Of(Op::Sync, 1000, 1000), 1);
    let dir = machine.block_on(async {
        let dir = MetadataDir::with_rt(Path::new("/node"), machine.rt(), machine.backend()).await.unwrap();
        let (log, _) = MetadataLog::open(dir.clone(), LogConfig::default()).await.unwrap();
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        log.append_records(Epoch(1), [[1_u8, 20, 0, 0]]).unwrap().durable().await.unwrap();
        dir
    });
    let answers = Rc::new(RefCell::new(Vec::new()));
    for _ in 0..2 {
        let (dir, answers) = (dir.clone(), Rc::clone(&answers));
        machine.spawn(async move {
            let opened = MetadataLog::open(dir, LogConfig::default()).await;
            answers.borrow_mut().push(opened);
        });
    }
    machine.block_on(machine.rt().sleep(Duration::from_secs(60)));
    let answers = answers.borrow();
    assert_eq!(answers.len(), 2, "answers after a minute");
    assert_eq!(answers.iter().filter(|opened| opened.is_ok()).count(), 1);
    assert!(answers.iter().any(|opened| matches!(opened, Err(OpenError::AlreadyOpen { .. }))));
}
