//! Zeros that the log writes after the data, so that appends find written blocks.

use crate::support::big_batch;
use crate::support::sim_node::{leader, machine, open, part, try_open, used_bytes};
use kraftlog::bare_log::AppendError;
use kraftlog::{Epoch, ErrorKind, LogConfig, MetadataLog, Offset, Preallocation};
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, Latency, Machine, Step};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;

const SEGMENT: &str = "00000000000000000000.log";

/// After exactly this many batches of 2 KiB, an idle log has too few zeros and writes more. With a few batches
/// more or less it has enough, because the appends also write zeros.
const BATCHES: usize = 130;

/// A batch of about 2 KiB.
fn batch() -> Vec<u8> {
    big_batch(0, 1, 2000)
}

/// Appends this many batches, one after the other.
async fn append(log: &MetadataLog, batches: usize) -> Result<(), AppendError> {
    for _ in 0..batches {
        log.append_as_leader(Epoch(1), batch())?.durable().await?;
    }
    Ok(())
}

async fn wait(machine: &Machine, time: Duration) {
    machine.rt().sleep(time).await;
}

/// Length of the segment, of which this many batches are data.
fn len(machine: &Machine, batches: usize) -> (usize, usize) {
    (batches * batch().len(), machine.disk().read(&part(SEGMENT)).unwrap().len())
}

/// All steps from now on that change the segment.
fn steps(machine: &Machine) -> Arc<Mutex<Vec<Step>>> {
    let steps: Arc<Mutex<Vec<Step>>> = Arc::default();
    let seen = Arc::clone(&steps);
    machine.disk().on_step(move |_, step| {
        if step.changes() && step.path.ends_with(SEGMENT) {
            seen.lock().push(step.clone());
        }
        None
    });
    steps
}

fn ops(steps: &Mutex<Vec<Step>>) -> Vec<Op> {
    steps.lock().iter().map(|step| step.op).collect()
}

#[test]
fn an_idle_log_writes_zeros_once_and_the_next_appends_need_no_others() {
    let machine = machine(Latency::Between(1, 50));
    machine.block_on(async {
        let log = leader(&machine).await;
        append(&log, BATCHES).await.unwrap();
        let in_pause = steps(&machine);
        wait(&machine, Duration::from_secs(1)).await;
        let (data, len) = len(&machine, BATCHES);
        assert_eq!(len, (2 * data).next_multiple_of(512));
        let written = std::mem::take(&mut *in_pause.lock());
        assert_eq!(written.last().unwrap().op, Op::Sync, "the zeros are not durable: {written:?}");
        // The lane does nothing until the next append.
        wait(&machine, Duration::from_secs(24 * 60 * 60)).await;
        assert_eq!(in_pause.lock().len(), 0, "{:?}", in_pause.lock());
        append(&log, 30).await.unwrap();
        assert_eq!(ops(&in_pause), [Op::Write, Op::Sync].repeat(30));
        machine.disk().clear_hook();
    });
}

/// A node that appends a few batches in an hour must not write megabytes of zeros after each start.
#[test]
fn a_log_with_few_appends_writes_few_zeros() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        for start in 1..=3 {
            let log = open(&machine).await;
            log.initialize_leader_epoch(Epoch(start)).await.unwrap();
            log.append_as_leader(Epoch(start), batch()).unwrap().durable().await.unwrap();
            wait(&machine, Duration::from_secs(60 * 60)).await;
            let (data, with_zeros) = len(&machine, start as usize);
            assert!(with_zeros - data <= (16 << 10) + 512, "{} zeros after {data} bytes", with_zeros - data);
            log.close().await.unwrap();
            assert_eq!(len(&machine, start as usize), (data, data));
        }
    });
}

#[test]
fn only_the_first_small_group_after_a_larger_one_writes_no_zeros() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        log.append_as_leader(Epoch(1), big_batch(0, 1, 100_000)).unwrap().durable().await.unwrap();

        let steps = steps(&machine);
        append(&log, 3).await.unwrap();
        let plain = [Op::Write, Op::Sync];
        assert_eq!(ops(&steps), [&plain[..], &[Op::Allocate], &plain, &plain].concat());
        machine.disk().clear_hook();
    });
}

#[test]
fn zeros_that_do_not_fit_are_removed_and_cost_no_append() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        append(&log, BATCHES).await.unwrap();
        machine.disk().on_step(|_, step| (step.op == Op::Allocate).then_some(Fault::Fails(Errno::NOSPC)));
        wait(&machine, Duration::from_secs(1)).await;
        let (data, len) = len(&machine, BATCHES);
        assert_eq!(data, len, "the space was not given back");
        append(&log, BATCHES).await.unwrap();
        machine.disk().clear_hook();
        append(&log, 1).await.unwrap();
        assert!(log.close().await.unwrap().clean);
        assert_eq!(open(&machine).await.end_offset(), Offset(2 * BATCHES as i64 + 1));
    });
}

#[test]
fn a_failed_sync_of_zeros_fences_the_log() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        append(&log, BATCHES).await.unwrap();
        machine.disk().on_step(|_, step| (step.op == Op::Sync).then_some(Fault::Fails(Errno::IO)));
        wait(&machine, Duration::from_secs(1)).await;
        machine.disk().clear_hook();
        let error = append(&log, 1).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Fenced, "{error}");
        drop(log);
        assert_eq!(open(&machine).await.end_offset(), Offset(BATCHES as i64));
    });
}

#[test]
fn an_append_during_the_preparation_is_durable_with_its_own_sync() {
    let mut came_between = 0;
    // The zeros begin after a pause of 10 ms, which may have begun before the last append.
    for micros in (5_000..25_000).step_by(390) {
        let machine = machine(Latency::Between(100, 300));
        machine.block_on(async {
            let log = leader(&machine).await;
            append(&log, 1000).await.unwrap();
            let steps = steps(&machine);
            wait(&machine, Duration::from_micros(micros)).await;
            append(&log, 3).await.unwrap();
            came_between += usize::from(ops(&steps).starts_with(&[Op::Allocate, Op::Sync, Op::Write]));
            let found = Machine::with_disk(machine.disk().crash(micros), Latency::None, micros);
            let end = found.block_on(async { open(&found).await.end_offset() });
            assert_eq!(end, log.end_offset(), "after a wait of {micros} us");
        });
    }
    assert!(came_between > 0, "no append came between the zeros and their sync");
}

/// Otherwise the appends of a client that pauses for a moment after each one wait for the syncs of zeros.
#[test]
fn no_zeros_are_written_ahead_while_a_client_appends() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        append(&log, 100).await.unwrap();
        let steps = steps(&machine);
        for _ in 0..100 {
            append(&log, 1).await.unwrap();
            wait(&machine, Duration::from_millis(3)).await;
        }
        let ops = ops(&steps);
        // An append that finds no zeros writes some and syncs them with its data.
        assert!(ops.contains(&Op::Allocate), "{ops:?}");
        let is_ahead = |two: &[Op]| two[0] == Op::Allocate && two[1] != Op::Write;
        assert!(!ops.windows(2).any(is_ahead), "{ops:?}");
    });
}

#[test]
fn an_append_waits_for_one_step_of_zeros_only() {
    let machine = machine(Latency::Of(Op::Allocate, 1000, 1000));
    machine.block_on(async {
        let log = leader(&machine).await;
        append(&log, 1000).await.unwrap();
        let steps = steps(&machine);
        while steps.lock().is_empty() {
            wait(&machine, Duration::from_micros(100)).await;
        }
        append(&log, 1).await.unwrap();
        assert_eq!(ops(&steps), [Op::Allocate, Op::Sync, Op::Write, Op::Sync]);
    });
}

#[test]
fn under_steady_load_an_append_writes_zeros_rarely_or_writes_few() {
    for (bytes, zeros_kib) in [(2000, 256), (3000, 96), (4000, 128), (40_000, 256)] {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let log = leader(&machine).await;
            let batch = big_batch(0, 1, bytes);

            let mut lengths = Vec::new();
            for _ in 0..800_000 / bytes {
                log.append_as_leader(Epoch(1), batch.clone()).unwrap().durable().await.unwrap();
                lengths.push(len(&machine, 0).1);
            }

            let grown = lengths.windows(2).map(|two| two[1] - two[0]).max().unwrap();
            assert!(grown.abs_diff(zeros_kib << 10) <= batch.len() + 512, "{grown} zeros for {bytes} bytes");
        });
    }
}

#[test]
fn a_group_of_100_kb_uses_zeros_and_writes_none_itself() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        let append = async || {
            let batch = big_batch(0, 1, 100_000);
            log.append_as_leader(Epoch(1), batch).unwrap().durable().await.unwrap();
        };
        let steps = steps(&machine);
        for _ in 0..20 {
            append().await;
        }
        let reserved = ops(&steps).iter().filter(|op| **op == Op::Allocate).count();
        assert_eq!(reserved, 1, "{:?}", ops(&steps));
        steps.lock().clear();
        wait(&machine, Duration::from_secs(1)).await;
        // Each step of zeros goes to the disk before the next one. The last sync makes them durable.
        assert_eq!(ops(&steps), [[Op::Allocate, Op::Sync].repeat(8), vec![Op::Sync]].concat());
        steps.lock().clear();
        for _ in 0..10 {
            append().await;
        }
        // One of them begins at the end of a sector, and syncs its first bytes alone.
        assert_eq!(ops(&steps), [Op::Write, Op::Sync].repeat(11));
        machine.disk().clear_hook();
    });
}

/// Large groups do not use zeros, so each block would be written twice.
#[test]
fn no_zeros_are_written_ahead_after_large_groups() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        for _ in 0..20 {
            let large = big_batch(0, 1, 2_000_000);
            log.append_as_leader(Epoch(1), large).unwrap().durable().await.unwrap();
        }
        let steps = steps(&machine);
        wait(&machine, Duration::from_secs(1)).await;
        assert_eq!(ops(&steps), []);
    });
}

/// A partial write of zeros makes the file longer. The log must note the new length, because an unexpected length fences it.
#[test]
fn zeros_that_fit_only_in_part_do_not_look_like_another_process() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        // This disk cannot reserve blocks, which a large batch asks for.
        machine.disk().on_step(|_, step| (step.op == Op::Allocate).then_some(Fault::Fails(Errno::OPNOTSUPP)));
        log.append_as_leader(Epoch(1), big_batch(0, 1, 100_000)).unwrap().durable().await.unwrap();
        machine.disk().clear_hook();
        // The group directly after a large one writes no zeros.
        append(&log, 1).await.unwrap();
        machine.disk().set_capacity(Some(used_bytes(machine.disk()) + 5000));
        let steps = steps(&machine);
        append(&log, 2).await.unwrap();
        assert_eq!(ops(&steps)[..2], [Op::Allocate, Op::SetLen], "the zeros did fit");
    });
}

// The large groups used up the zeros of the small ones, so each block was written twice.
#[test]
fn small_groups_between_large_ones_write_no_zeros() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        let steps = steps(&machine);
        for bytes in [240_000, 40_000].repeat(10) {
            log.append_as_leader(Epoch(1), big_batch(0, 1, bytes)).unwrap().durable().await.unwrap();
        }
        assert_eq!(ops(&steps).iter().filter(|op| **op == Op::Allocate).count(), 1, "only the reserve");
    });
}

/// The zeros would overwrite the records of the other process.
#[test]
fn no_zeros_are_written_to_a_segment_to_which_another_process_appends() {
    let machine = machine(Latency::Between(1, 50));
    machine.block_on(async {
        let log = leader(&machine).await;
        append(&log, BATCHES).await.unwrap();
        let mut content = machine.disk().read(&part(SEGMENT)).unwrap();
        content.truncate(BATCHES * batch().len());
        content.extend(batch());
        machine.disk().write(&part(SEGMENT), &content).unwrap();
        wait(&machine, Duration::from_secs(1)).await;
        assert!(machine.disk().read(&part(SEGMENT)).unwrap() == content, "the segment has changed");
        assert_eq!(append(&log, 1).await.unwrap_err().kind(), ErrorKind::Fenced);
    });
}

/// The next open must not report reserved space as a torn write.
#[test]
fn a_reserve_of_any_size_is_no_torn_write_after_a_crash() {
    for how in [Preallocation::Extend(1000), Preallocation::Zeroed(3_000_000)] {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let mut config = LogConfig::default();
            config.preallocation = how;
            let (log, _) = try_open(&machine, config.clone()).await.unwrap();
            log.initialize_leader_epoch(Epoch(1)).await.unwrap();
            log.append_as_leader(Epoch(1), big_batch(0, 1, 23_000)).unwrap().durable().await.unwrap();
            let found = Machine::with_disk(machine.disk().crash(1), Latency::None, 1);
            let report = found.block_on(async { try_open(&found, config).await.unwrap().1 });
            assert!(report.torn_tail.is_none() && report.zero_tail_bytes > 0, "{how:?}: {report}");
        });
    }
}
