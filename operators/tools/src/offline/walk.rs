//! Reads the sound batches of a log in their order. Every CRC is checked.

use super::log_map::Run;
use super::progress::{OnProgress, Progress};
use kraftlog_codecs::batch::{Batch, BatchHeader};
use kraftlog_core::internal::{BatchReader, file_changed_error};
use kraftlog_io::{Disk, File, IoError, OpenHow};
use std::collections::VecDeque;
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
        self.header.map(drop).ok_or_else(|| file_changed_error(&run.path))
    }
}
