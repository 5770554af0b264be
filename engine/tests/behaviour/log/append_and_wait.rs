//! Clients that wait for their appends. While the log has nothing else to do, they write them themselves.

use crate::support::sim_node::{leader, machine, open, part};
use crate::support::{batch, big_batch, lead};
use kraftlog::bare_log::{AppendError, LogError};
use kraftlog::{Epoch, MetadataLog, Offset};
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, FileSystem, Latency, Machine, SimDisk};
use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

on_every_backend! {
    fn a_client_that_waits_writes_its_batch_on_its_own_thread(place: &Place) {
        let (place, faults) = place.faulty();
        let (log, _) = place.open();
        lead(&log, 1, 0);
        let here = std::thread::current().id();
        // The log's own thread may still write a small file.
        let written_here = (0..200).filter(|_| {
            log.append_and_wait(Epoch(1), batch(0, 1, 1)).unwrap();
            *faults.appended_by.lock().unwrap() == Some(here)
        });
        assert!(written_here.count() > 0, "the log's thread wrote all batches");
    }
}

/// An idle log writes zeros after a pause. Here, that pause ends during the close.
#[test]
fn a_close_that_takes_long_leaves_the_exact_length() {
    for wait in (0..20_000).step_by(500) {
        let machine = machine(Latency::Between(100, 300));
        machine.block_on(async {
            let log = leader(&machine).await;
            for _ in 0..100 {
                log.append_and_wait_as_task(Epoch(1), big_batch(0, 1, 2000)).await.unwrap();
            }
            machine.rt().sleep(Duration::from_micros(wait)).await;
            let report = log.close().await.unwrap();
            machine.rt().sleep(Duration::from_secs(1)).await;
            let len = machine.disk().read(&part("00000000000000000000.log")).unwrap().len();
            assert!(report.clean);
            assert_eq!(report.segment_bytes, len as u64, "closed after {wait} us");
        });
    }
}

#[test]
fn a_fenced_log_writes_no_file() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = leader(&machine).await;
        let (sync_fails, is_fenced, has_written) =
            (Arc::new(AtomicBool::new(false)), AtomicBool::new(false), Arc::new(AtomicBool::new(false)));
        let (fails, written) = (Arc::clone(&sync_fails), Arc::clone(&has_written));
        machine.disk().on_step(move |_, step| {
            let name = step.path.to_string_lossy();
            if is_fenced.load(Ordering::Relaxed) {
                written.fetch_or(step.changes(), Ordering::Relaxed);
                return None;
            }
            if name.ends_with(".log") && step.op == Op::Sync && fails.load(Ordering::Relaxed) {
                is_fenced.store(true, Ordering::Relaxed);
                return Some(Fault::Fails(Errno::IO));
            }
            // Writes to the index files fail, so index entries stay in memory.
            (name.ends_with("index") && step.op == Op::Write).then_some(Fault::Fails(Errno::NOSPC))
        });
        for _ in 0..600 {
            log.append_and_wait_as_task(Epoch(1), big_batch(0, 1, 5000)).await.unwrap();
        }
        sync_fails.store(true, Ordering::Relaxed);
        let error = log.append_and_wait_as_task(Epoch(1), batch(0, 1, 1)).await.unwrap_err();
        assert!(matches!(error, AppendError::Fenced(_)), "{error}");
        assert!(log.flush().await.is_err());
        machine.rt().sleep(Duration::from_secs(60)).await;
        assert!(!has_written.load(Ordering::Relaxed), "a file was changed after the failed sync");
        machine.disk().clear_hook();
    });
}

/// The offsets that were acknowledged.
type Acked = Arc<parking_lot::Mutex<BTreeMap<Offset, Epoch>>>;

/// Appends, and sometimes does something else. Some clients write their batches themselves.
async fn client(machine: Rc<Machine>, log: MetadataLog, number: usize, acked: Acked) {
    let rt = machine.rt();
    for _ in 0..25 {
        let (epoch, size) = (log.last_epoch(), 100 + (rt.random() % 4000) as usize);
        let appended = match rt.random() % 10 {
            0 if number == 0 => {
                let _ = log.initialize_leader_epoch(Epoch(epoch.0 + 1)).await;
                continue;
            }
            1 => {
                // It can learn of a failed append before the client of that append does.
                let flushed = log.flush().await;
                assert!(matches!(flushed, Ok(()) | Err(LogError::AppendLost(_))), "{flushed:?}");
                continue;
            }
            2 => {
                rt.sleep(Duration::from_micros(rt.random() % 12_000)).await;
                continue;
            }
            _ if number < 3 => log.append_and_wait_as_task(epoch, big_batch(0, 1, size)).await,
            _ => match log.append_as_leader(epoch, big_batch(0, 1, size)) {
                Ok(ticket) => ticket.durable().await,
                Err(error) => Err(error),
            },
        };
        if let Ok(appended) = appended {
            let before = acked.lock().insert(appended.first, appended.epoch);
            assert_eq!(before, None, "{} was given twice", appended.first);
        }
    }
}

fn assert_has_all(disk: SimDisk, acked: &Acked, seed: u64) {
    let machine = Machine::with_disk(disk, Latency::None, seed);
    machine.block_on(async {
        let log = open(&machine).await;
        for (offset, epoch) in &*acked.lock() {
            assert_eq!(log.epoch_at(*offset), Some(*epoch), "seed {seed}: {offset} is lost");
        }
    });
}

#[test]
fn nothing_acknowledged_is_lost_when_clients_and_the_log_take_turns() {
    for seed in 0..150 {
        let disk = SimDisk::new(FileSystem::Weak, seed);
        disk.make_dir(Path::new("/node")).unwrap();
        let latency = [Latency::Between(1, 50), Latency::Between(100, 900)][seed as usize % 2];
        let machine = Rc::new(Machine::with_disk(disk, latency, seed));
        let (acked, rt) = (Acked::default(), machine.rt());
        machine.block_on(async {
            let log = leader(&machine).await;
            machine.disk().on_step(move |_, step| {
                let is_log = step.path.extension().is_some_and(|extension| extension == "log");
                (step.op == Op::Write && is_log && rt.random().is_multiple_of(12))
                    .then_some(Fault::Fails(Errno::NOSPC))
            });
            let ended = Arc::new(parking_lot::Mutex::new(0));
            for number in 0..5 {
                let work = client(Rc::clone(&machine), log.clone(), number, Arc::clone(&acked));
                let ended = Arc::clone(&ended);
                machine.spawn(async move {
                    work.await;
                    *ended.lock() += 1;
                });
            }
            machine.rt().sleep(Duration::from_secs(60)).await;
            assert_eq!(*ended.lock(), 5, "seed {seed}: a client hangs");
            machine.disk().clear_hook();
        });
        assert!(!acked.lock().is_empty());
        assert_has_all(machine.disk().crash(seed), &acked, seed);
    }
}
