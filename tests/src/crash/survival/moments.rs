//! A copy of the disk before each change and at the end of each sync, with the time and with what was promised until then.

use super::files::{Files, is_segment};
use super::setup::dir;
use kraftlog::NodeId;
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, Machine, SECTOR_BYTES, SimDisk, Step};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;

/// What the clients know, in numbers of records from the first one.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Promised {
    pub(super) acknowledged: usize,
    /// The program has asked to remove these.
    pub(super) freed: usize,
    /// The number of the last acknowledged vote of a store.
    pub(super) vote: usize,
}

pub(super) struct Moment {
    pub(super) disk: SimDisk,
    pub(super) step: Step,
    /// The step is a sync, and this is its end.
    pub(super) is_sync_end: bool,
    /// For how long the nodes have run, without the times between a kill and a start.
    pub(super) time: Duration,
    pub(super) promised: Promised,
}

/// What the hooks of the disk share with a history.
#[derive(Default)]
pub(super) struct Recording {
    pub(super) moments: Vec<Moment>,
    pub(super) promised: Promised,
    /// The time of the earlier machines.
    pub(super) time_before: Duration,
    /// This node is killed, although the machine runs: its calls no longer change the disk.
    pub(super) killed: Option<NodeId>,
}

/// Records the moments of this machine, until the hooks of its disk are cleared.
pub(super) fn record(machine: &Machine, recording: &Arc<Mutex<Recording>>) {
    let (shared, rt) = (Arc::clone(recording), machine.rt());
    machine.disk().on_step(move |disk, step| {
        let mut recording = shared.lock();
        if recording.is_of_killed_node(step) {
            // A write that fails may write a part of its bytes.
            let is_write = matches!(step.op, Op::Write | Op::Allocate);
            return Some(if is_write { Fault::Skipped } else { Fault::Fails(Errno::IO) });
        }

        if step.changes() {
            recording.add(disk, step, false, rt.monotonic());
        }
        None
    });

    let (shared, rt) = (Arc::clone(recording), machine.rt());
    machine.disk().on_sync_end(move |disk, step| shared.lock().add(disk, step, true, rt.monotonic()));
}

impl Recording {
    fn is_of_killed_node(&self, step: &Step) -> bool {
        self.killed.is_some_and(|node| step.path.starts_with(dir(node)))
    }

    fn add(&mut self, disk: &SimDisk, step: &Step, is_sync_end: bool, now: Duration) {
        let (disk, step, time) = (disk.fork(0), step.clone(), self.time_before + now);
        self.moments.push(Moment { disk, step, is_sync_end, time, promised: self.promised });
    }
}

impl Moment {
    /// A power cut now can tear an append.
    pub(super) fn is_in_append(&self) -> bool {
        self.is_sync_end && is_segment(&self.step.path)
    }

    /// True if a power cut now can leave exactly these files: each name, length, and sector is the durable or the newest one.
    pub(super) fn can_leave(&self, files: &Files, node: NodeId) -> bool {
        let versions = [durable_files(&self.disk, node), Files::of(&self.disk, node)];
        let mut certain = versions[0].0.keys().filter(|path| versions[1].0.contains_key(*path));

        certain.all(|path| files.0.contains_key(path))
            && files.0.iter().all(|(path, bytes)| {
                let has_length = |version: &Files| version.0.get(path).map(Vec::len) == Some(bytes.len());
                let has_sector = |number| {
                    versions.iter().any(|version| version.sector(path, number) == files.sector(path, number))
                };
                versions.iter().any(has_length) && (0..bytes.len().div_ceil(SECTOR_BYTES)).all(has_sector)
            })
    }
}

/// The files of a node without any change that is not synced.
pub(super) fn durable_files(disk: &SimDisk, node: NodeId) -> Files {
    Files::of(&disk.crash_choosing(0, &mut |_| 0), node)
}
