//! Reads the sound batches of a log again, in their order.

use super::log_map::Run;
use super::progress::{OnProgress, Progress};
use bytes::{Buf, BytesMut};
use kraftlog_codecs::batch::{Batch, BatchHeader, HEADER_BYTES};
use kraftlog_io::{Disk, File, IoError, Op, OpenHow};
use std::collections::VecDeque;
use std::io;
use std::path::Path;
use std::sync::Arc;

const CHUNK_BYTES: usize = 256 << 10;

pub(crate) struct Walk<'a> {
    disk: &'a dyn Disk,
    progress: OnProgress<'a>,
    /// The first one begins with the current batch, and so does `buf`.
    runs: VecDeque<Run>,
    file: Option<Arc<dyn File>>,
    buf: BytesMut,
}

impl<'a> Walk<'a> {
    /// Begins at the first batch.
    pub(crate) async fn new(
        disk: &'a dyn Disk,
        runs: Vec<Run>,
        progress: OnProgress<'a>,
    ) -> Result<Walk<'a>, IoError> {
        let mut walk = Walk { disk, progress, runs: runs.into(), file: None, buf: BytesMut::new() };
        walk.fill().await?;
        Ok(walk)
    }

    /// The current batch, and the run that begins with it. `None` at the end.
    pub(crate) fn current(&self) -> Option<(Batch<'_>, &Run)> {
        Batch::parse(&self.buf).ok().zip(self.runs.front())
    }

    pub(crate) fn header(&self) -> Option<BatchHeader> {
        self.current().map(|(batch, _)| *batch.header())
    }

    pub(crate) async fn advance(&mut self) -> Result<(), IoError> {
        if let (Some(header), Some(run)) = (self.header(), self.runs.front_mut()) {
            self.buf.advance(header.size());
            run.bytes.start += header.size() as u64;
            if run.bytes.is_empty() {
                self.runs.pop_front();
                self.file = None;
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
        let file = match &self.file {
            Some(file) => file,
            None => self.file.insert(self.disk.open(&run.path, OpenHow::Read).await?),
        };
        while self.buf.len() < BatchHeader::parse(&self.buf).map_or(HEADER_BYTES, |header| header.size()) {
            let had = self.buf.len();
            let at = run.bytes.start + had as u64;
            let want = CHUNK_BYTES.min(usize::try_from(run.bytes.end - at).unwrap_or(usize::MAX));
            self.buf = file.read_at(at, want, std::mem::take(&mut self.buf)).await?;
            if self.buf.len() == had {
                break;
            }
            (self.progress)(Progress::Bytes(want as u64));
        }
        Batch::check(&self.buf).map(drop).map_err(|_| changed(&run.path))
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
