//! An open that is repeated or dropped, or that runs during a close.

use crate::support::sim_node::{DIR, begin_and_drop, both, machine, open, part, state, try_open};
use crate::support::{append, batch, lead};
use kraftlog::bare_log::{MetadataDir, OpenError};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, Preallocation, SnapshotId};
use kraftlog_io::sim::{Latency, Machine};
use std::path::Path;

/// A start with a timeout, which is tried again.
#[test]
fn an_open_that_was_dropped_can_be_repeated() {
    let machine = machine(Latency::Between(10, 100));
    machine.block_on(async {
        let dir = MetadataDir::with_rt(Path::new(DIR), machine.rt(), machine.backend()).await.unwrap();
        begin_and_drop(MetadataLog::open(dir.clone(), LogConfig::default())).await;
        let again = MetadataLog::open(dir, LogConfig::default()).await;
        assert!(again.is_ok(), "{}", again.unwrap_err());
    });
}

/// `MetadataLog::open`: "If an earlier log in the same directory is still being closed in this process, this waits".
#[test]
fn an_open_waits_for_a_close_also_while_clones_are_left() {
    let machine = machine(Latency::Between(10, 100));
    machine.block_on(async {
        let dir = MetadataDir::with_rt(Path::new(DIR), machine.rt(), machine.backend()).await.unwrap();
        let (log, _) = MetadataLog::open(dir.clone(), LogConfig::default()).await.unwrap();
        let _clone = log.clone();
        begin_and_drop(log.close()).await;
        let again = MetadataLog::open(dir, LogConfig::default()).await;
        assert!(again.is_ok(), "{}", again.unwrap_err());
    });
}

/// A disk that is full at open, then a power cut, then free space: what was acknowledged is there.
#[test]
fn a_full_disk_at_open_loses_nothing() {
    // Without a reserve, which open would give back to the disk.
    let mut config = LogConfig::default();
    config.preallocation = Preallocation::None;
    let base = machine(Latency::None);
    base.block_on(async {
        let (log, _) = try_open(&base, config.clone()).await.unwrap();
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        for _ in 0..20 {
            log.append_as_leader(Epoch(1), batch(0, 1, 3)).unwrap().durable().await.unwrap();
        }
        log.quorum_state().write(&state(2, None, Some(3))).await.unwrap();
    });
    let used: u64 = base.disk().files().values().map(|bytes| bytes.len() as u64).sum();
    let (mut opened, mut appended, mut voted) = (0, 0, 0);
    for torn in [false, true] {
        for free in (0..60).map(|step| step * 100) {
            let disk = base.disk().fork(1);
            let segment = part("00000000000000000000.log");
            if torn {
                let mut bytes = disk.read(&segment).unwrap();
                let end = bytes.iter().rposition(|byte| *byte != 0).unwrap() + 1;
                bytes.resize(end + 60, 7);
                disk.write(&segment, &bytes).unwrap();
            }
            disk.set_capacity(Some(used + free));
            let full = Machine::with_disk(disk, Latency::None, 1);
            let (end, epoch) = full.block_on(async {
                let Ok((log, _)) = try_open(&full, config.clone()).await else { return (60, 2) };
                opened += 1;
                assert_eq!(log.end_offset(), Offset(60), "{free} bytes free");
                let (mut end, mut epoch) = (60, 2);
                if log.quorum_state().write(&state(3, None, Some(1))).await.is_ok() {
                    (epoch, voted) = (3, voted + 1);
                }
                if let Ok(ticket) = log.append_at(Offset(60), Epoch(1), batch(0, 1, 2))
                    && ticket.durable().await.is_ok()
                {
                    (end, appended) = (62, appended + 1);
                }
                (end, epoch)
            });
            for seed in 0..12 {
                let found = full.disk().crash(seed);
                found.set_capacity(None);
                let again = Machine::with_disk(found, Latency::None, 1);
                again.block_on(async {
                    let context = format!("torn {torn}, {free} bytes free, seed {seed}");
                    let opened = try_open(&again, config.clone()).await;
                    let (log, _) = opened.unwrap_or_else(|error| panic!("{context}: {error}"));
                    assert!(log.end_offset() >= Offset(end), "{context}: {}", log.end_offset());
                    let found = log.quorum_state().read().await.unwrap().unwrap().leader_epoch;
                    assert!(found >= epoch, "{context}: vote of epoch {found}");
                });
            }
        }
    }
    println!("{opened} opened, {appended} appended, {voted} voted");
    assert!(opened > 0 && appended > 0 && voted > 0);
}

/// A snapshot is published while the log closes.
#[test]
fn a_snapshot_and_a_close_at_once_leave_a_log_that_opens() {
    for latency in [Latency::None, Latency::Between(1, 200)] {
        let machine = machine(latency);
        machine.block_on(async {
            let log = open(&machine).await;
            log.append_as_follower(Epoch(1), batch(0, 1, 9))
                .unwrap()
                .ticket()
                .unwrap()
                .durable()
                .await
                .unwrap();
            log.update_high_watermark(Offset(9));
            let writer = log.create_snapshot(SnapshotId::new(9, 1)).await.unwrap();
            let (frozen, closed) = both(writer.freeze(), log.close()).await;
            println!("{frozen:?}, {closed:?}");
            let log = open(&machine).await;
            assert_eq!(log.end_offset(), Offset(9));
            assert_eq!(log.latest_snapshot().is_some(), frozen.is_ok());
        });
    }
}

on_every_backend! {
    // An operator repairs the directory and starts the node again at once.
    fn a_failed_open_can_be_repeated_at_once(place: &Place) {
        place.write(&place.part().join("quorum-state"), "");
        let dir = place.lock();
        for round in 0..300 {
            match MetadataLog::open_blocking(dir.clone(), LogConfig::default()) {
                Err(OpenError::QuorumStateInvalid { .. }) => {}
                Err(error) => panic!("round {round}: {error}"),
                Ok(_) => panic!("opened"),
            }
        }
    }

    // The reserve of the active segment is gone after close, whatever the preallocation.
    fn one_byte_groups_and_odd_reserves_survive_restarts(place: &Place) {
        for (round, how) in [Preallocation::Extend(1), Preallocation::Extend(513), Preallocation::KeepSize(7)]
            .into_iter()
            .enumerate()
        {
            let mut config = LogConfig::default();
            config.preallocation = how;
            config.group_bytes_max = 1;
            config.segment_bytes_max = 300;
            let (log, _) = place.open_with(config);
            let epoch = i32::try_from(round).unwrap() + 1;
            lead(&log, epoch, 10);
            let tickets: Vec<_> = (0..10).map(|_| append(&log, epoch, 2)).collect();
            let end = tickets[9].durable_blocking().unwrap().end();
            drop(log);
            let (log, report) = place.open();
            assert_eq!(log.end_offset(), end, "{report}");
            log.close_blocking().unwrap();
        }
    }
}
