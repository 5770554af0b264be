//! Copies what a node writes to its segments. So the ledger knows each record, also those that the engine adds, before any node reads it.

use super::disk_fault::DiskFault;
use super::records::{self, Decoded};
use crate::support::wrapped::{Appended, Layer, Step, Written, append_in_steps};
use bytes::Bytes;
use kraftlog_codecs::batch::Batches;
use kraftlog_io::error::Result;
use kraftlog_io::{Disk, File, Op};
use parking_lot::Mutex;
use std::path::Path;
use std::sync::{Arc, OnceLock};

#[derive(Default)]
pub(super) struct Writes {
    /// The writes that the ledger has not seen yet. Some of them may have failed.
    unseen: Mutex<Vec<Bytes>>,
    fault: OnceLock<DiskFault>,
    /// Followers can then have a batch before their leader has written it, as in prepared space of a real disk.
    pub(super) prefers_one_step: bool,
}

impl Writes {
    pub(super) fn new(prefers_one_step: bool) -> Writes {
        Writes { prefers_one_step, ..Writes::default() }
    }

    pub(super) fn break_disk(&self, fault: DiskFault) {
        assert!(self.fault.set(fault).is_ok(), "the disk has a fault already");
    }

    pub(super) fn take_batches(&self) -> Vec<Decoded> {
        let written = std::mem::take(&mut *self.unseen.lock());

        // The zeros that prepare a segment are no batch.
        let batches = written.iter().flat_map(|bytes| Batches::new(bytes).map_while(|(_, batch)| batch.ok()));
        batches.map(|batch| records::decode(&batch)).collect()
    }

    fn note(&self, file: &dyn File, bufs: &[Bytes]) {
        if file.path().extension().is_some_and(|extension| extension == "log") {
            self.unseen.lock().extend_from_slice(bufs);
        }
    }
}

impl Layer for Writes {
    async fn before(&self, op: Op, _: &Path) -> Result<()> {
        if let Some(fault) = self.fault.get() {
            fault.before(op).await;
        }
        Ok(())
    }

    async fn take(&self, disk: &dyn Disk, step: Step) -> Result<()> {
        if let Step::Write(file, _, bufs) = &step {
            self.note(&**file, bufs);
        }
        let (op, path) = step.subject();
        self.before(op, path).await?;
        step.take(disk).await
    }

    fn prefers_one_step(&self) -> bool {
        self.prefers_one_step
    }

    async fn append_and_sync(
        &self,
        disk: &dyn Disk,
        file: &Arc<dyn File>,
        position: u64,
        bufs: &[Bytes],
        written: Written<'_>,
    ) -> Appended {
        if self.fault.get().is_none() {
            self.note(&**file, bufs);
            return file.append_and_sync(position, bufs, written).await;
        }
        append_in_steps(self, disk, file, position, bufs, written).await
    }
}
