//! Power cuts while a sync runs: any part of what it covers can be durable, and nothing of it is acknowledged.

use crate::support::{batch, chain};
use kraftlog::bare_log::MetadataDir;
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset};
use kraftlog_codecs::quorum::{QuorumState, VersionData};
use kraftlog_io::sim::{AllCrashes, FileSystem, Latency, Machine, SimDisk};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, channel};

const DIR: &str = "/node";

/// A machine on which syncs take time.
fn machine(disk: SimDisk) -> Machine {
    Machine::with_disk(disk, Latency::Between(10, 100), 1)
}

fn new_disk() -> SimDisk {
    let disk = SimDisk::new(FileSystem::Weak, 1);
    disk.make_dir(Path::new(DIR)).unwrap();
    disk
}

async fn open(machine: &Machine) -> MetadataLog {
    let dir = MetadataDir::with_rt(Path::new(DIR), machine.rt(), machine.backend()).await.unwrap();
    let opened = MetadataLog::open(dir, LogConfig::default()).await;
    opened.unwrap_or_else(|error| panic!("the node does not start: {}", chain(&error))).0
}

/// Copies the disk at the end of each sync, after `armed` is set.
fn copy_at_sync_ends(disk: &SimDisk) -> (Arc<AtomicBool>, Receiver<SimDisk>) {
    let armed = Arc::new(AtomicBool::new(false));
    let (copies, copied) = channel();
    let is_armed = Arc::clone(&armed);
    disk.on_sync_end(move |disk, _| {
        if is_armed.load(Ordering::SeqCst) {
            copies.send(disk.fork(1)).unwrap();
        }
    });
    (armed, copied)
}

/// Calls `check` with a machine for every result that a power cut at one of these moments can have. Returns how
/// many there are.
fn after_every_crash(copied: &Receiver<SimDisk>, check: impl AsyncFn(&Machine)) -> usize {
    let mut crashes = 0;
    for copy in copied.try_iter() {
        let mut walk = AllCrashes::default();
        while let Some(found) = copy.next_crash(&mut walk, 1) {
            let machine = machine(found);
            machine.block_on(check(&machine));
            crashes += 1;
        }
    }
    crashes
}

#[test]
fn a_power_cut_during_the_sync_of_a_group_keeps_all_earlier_batches() {
    for is_one_step in [false, true] {
        let machine = machine(new_disk());
        let (armed, copied) = copy_at_sync_ends(machine.disk());
        machine.block_on(async {
            let log = open(&machine).await;
            machine.disk().set_prefers_one_step(is_one_step);
            log.initialize_leader_epoch(Epoch(1)).await.unwrap();
            log.append_as_leader(Epoch(1), batch(0, 1, 3)).unwrap().durable().await.unwrap();
            armed.store(true, Ordering::SeqCst);
            let group = [80, 40, 1].map(|count| log.append_as_leader(Epoch(1), batch(0, 1, count)).unwrap());
            for ticket in group {
                ticket.durable().await.unwrap();
            }
            armed.store(false, Ordering::SeqCst);
        });
        let crashes = after_every_crash(&copied, async |machine| {
            let end = open(machine).await.end_offset();
            assert!([3, 83, 123, 124].map(Offset).contains(&end), "the log ends at offset {end}");
        });
        assert!(crashes > 4, "{crashes} crashes");
    }
}

#[test]
fn a_power_cut_during_the_syncs_of_a_vote_leaves_the_old_vote_or_the_new_one() {
    let vote = |epoch| QuorumState {
        leader_id: None,
        leader_epoch: epoch,
        voted: None,
        version_data: VersionData::V1,
    };
    let machine = machine(new_disk());
    let (armed, copied) = copy_at_sync_ends(machine.disk());
    machine.block_on(async {
        let log = open(&machine).await;
        log.quorum_state().write(&vote(1)).await.unwrap();
        armed.store(true, Ordering::SeqCst);
        log.quorum_state().write(&vote(2)).await.unwrap();
        armed.store(false, Ordering::SeqCst);
    });
    let crashes = after_every_crash(&copied, async |machine| {
        let found = open(machine).await.quorum_state().read().await.unwrap();
        assert!(found == Some(vote(1)) || found == Some(vote(2)), "{found:?}");
    });
    assert!(crashes > 2, "{crashes} crashes");
}
