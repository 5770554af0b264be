//! Reads the batches of a snapshot, and the sound batches of a log, in their order. Every CRC is checked.

use super::log_map::Run;
use super::progress::{OnProgress, Progress};
use crate::files::snapshot::complete::{BatchScan, Step};
use crate::recover::batch_reader::BatchReader;
use crate::values::snapshot::fault::SnapshotFault;
use crate::values::snapshot::head::SnapshotHead;
use bytes::{Buf, BytesMut};
use kraftlog_codecs::batch::{Batch, BatchHeader};
use kraftlog_io::{Disk, File, IoError, Op, OpenHow};
use std::collections::VecDeque;
use std::io;
use std::path::Path;
use std::sync::Arc;

const CHUNK_BYTES: usize = 256 << 10;

pub(crate) struct Walk<'a> {
    disk: &'a dyn Disk,
    progress: OnProgress<'a>,
    /// The first one begins with the current batch.
    runs: VecDeque<Run>,
    /// The file of the first run.
    open: Option<(Arc<dyn File>, BatchReader)>,
    header: Option<BatchHeader>,
    /// Bytes that `progress` has not got yet.
    unreported: u64,
}

impl<'a> Walk<'a> {
    /// Begins at the first batch.
    pub(crate) async fn new(
        disk: &'a dyn Disk,
        runs: Vec<Run>,
        progress: OnProgress<'a>,
    ) -> Result<Walk<'a>, IoError> {
        let mut walk = Walk { disk, progress, runs: runs.into(), open: None, header: None, unreported: 0 };
        walk.fill().await?;
        Ok(walk)
    }

    /// The current batch, and the run that begins with it. `None` at the end.
    pub(crate) fn current(&self) -> Option<(Batch<'_>, &Run)> {
        let (_, reader) = self.open.as_ref()?;
        Batch::parse(reader.bytes(self.header.as_ref()?)).ok().zip(self.runs.front())
    }

    pub(crate) fn header(&self) -> Option<BatchHeader> {
        self.header
    }

    pub(crate) async fn advance(&mut self) -> Result<(), IoError> {
        if let (Some(header), Some(run), Some((_, reader))) =
            (self.header.take(), self.runs.front_mut(), &mut self.open)
        {
            reader.advance(&header);
            run.bytes.start = reader.position;
            self.unreported += header.size() as u64;
            if run.bytes.is_empty() || self.unreported >= CHUNK_BYTES as u64 {
                (self.progress)(Progress::Bytes(std::mem::take(&mut self.unreported)));
            }
            if run.bytes.is_empty() {
                self.runs.pop_front();
                self.open = None;
            }
        }
        self.fill().await
    }

    /// Moves to the first batch whose base offset is at least `offset`.
    pub(crate) async fn skip_to(&mut self, offset: i64) -> Result<(), IoError> {
        while self.header().is_some_and(|header| header.base_offset < offset) {
            self.advance().await?;
        }
        Ok(())
    }

    async fn fill(&mut self) -> Result<(), IoError> {
        let Some(run) = self.runs.front() else { return Ok(()) };
        let (file, reader) = match &mut self.open {
            Some(open) => open,
            closed => {
                let reader = BatchReader::new(run.bytes.end, run.bytes.start, CHUNK_BYTES as u64);
                closed.insert((self.disk.open(&run.path, OpenHow::Read).await?, reader))
            }
        };
        let header = reader.next(&**file).await?.and_then(Result::ok);
        self.header = header.filter(|header| Batch::check(reader.bytes(header)).is_ok());
        self.header.map(drop).ok_or_else(|| changed(&run.path))
    }
}

/// Visits the batches of a snapshot up to its first fault, each with its position. The visitor judges the control records.
pub(super) async fn snapshot_batches(
    disk: &dyn Disk,
    path: &Path,
    progress: OnProgress<'_>,
    mut visit: impl FnMut(u64, &Batch<'_>),
) -> Result<Result<SnapshotHead, SnapshotFault>, IoError> {
    let file = disk.open(path, OpenHow::Read).await?;
    let len = file.len().await?;
    let (mut scan, mut buf) = (BatchScan::of_any_quorum(len), BytesMut::new());
    loop {
        let (position, had) = (scan.position(), buf.len());
        match scan.step(&buf) {
            Err(fault) => return Ok(Err(fault)),
            Ok(Step::End(_)) => return Ok(scan.head().cloned().ok_or(SnapshotFault::NoHeader { len })),
            Ok(Step::Batch(header)) => {
                visit(position, &Batch::parse(&buf).expect("the scan has checked this batch"));
                buf.advance(header.size());
            }
            Ok(Step::More) => {
                let at = position + had as u64;
                buf.reserve(scan.missing(had) + CHUNK_BYTES);
                buf = file
                    .read_at(at, CHUNK_BYTES.min(usize::try_from(len - at).unwrap_or(usize::MAX)), buf)
                    .await?;
                if buf.len() == had {
                    return Err(changed(path));
                }
                progress(Progress::Bytes((buf.len() - had) as u64));
            }
        }
    }
}

/// The error for bytes that were there a moment ago. Its kind is that of a file that has vanished.
pub(crate) fn changed(path: &Path) -> IoError {
    IoError::new(
        Op::Read,
        path,
        io::Error::new(io::ErrorKind::NotFound, "the file has changed while it was read; try again"),
    )
}
