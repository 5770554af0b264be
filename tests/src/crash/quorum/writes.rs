//! Copies what a node writes to its segments. So the ledger knows each record, also those that the engine adds, before any node reads it.

use super::records::{self, Decoded};
use crate::support::wrapped::{Appended, Layer, Step, Written};
use bytes::{Bytes, BytesMut};
use kraftlog_codecs::batch::Batches;
use kraftlog_io::error::Result;
use kraftlog_io::{Disk, File, OpenHow};
use parking_lot::Mutex;
use std::path::Path;
use std::sync::Arc;

/// The writes that the ledger has not seen yet. Some of them may have failed.
#[derive(Default)]
pub(super) struct Writes(Mutex<Vec<Bytes>>);

impl Writes {
    pub(super) fn take_batches(&self) -> Vec<Decoded> {
        let written = std::mem::take(&mut *self.0.lock());

        // The zeros that prepare a segment are no batch.
        let batches = written.iter().flat_map(|bytes| Batches::new(bytes).map_while(|(_, batch)| batch.ok()));
        batches.map(|batch| records::decode(&batch)).collect()
    }

    fn note(&self, file: &dyn File, bufs: &[Bytes]) {
        if file.path().extension().is_some_and(|extension| extension == "log") {
            self.0.lock().extend_from_slice(bufs);
        }
    }
}

impl Layer for Writes {
    async fn open(&self, disk: &dyn Disk, path: &Path, how: OpenHow) -> Result<Arc<dyn File>> {
        disk.open(path, how).await
    }

    async fn read_at(&self, file: &dyn File, position: u64, len: usize, buf: BytesMut) -> Result<BytesMut> {
        file.read_at(position, len, buf).await
    }

    async fn take(&self, disk: &dyn Disk, step: Step) -> Result<()> {
        if let Step::Write(file, _, bufs) = &step {
            self.note(&**file, bufs);
        }
        step.take(disk).await
    }

    async fn append_and_sync(
        &self,
        _disk: &dyn Disk,
        file: &Arc<dyn File>,
        position: u64,
        bufs: &[Bytes],
        written: Written<'_>,
    ) -> Appended {
        self.note(&**file, bufs);
        file.append_and_sync(position, bufs, written).await
    }
}
