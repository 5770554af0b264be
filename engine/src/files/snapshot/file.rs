//! Reads a snapshot as a plain file, without a log, a lane, or a runtime. For tools, benchmarks, and loaders
//! that use one core; `fold` uses several.
//!
//! It reads pieces of 256 KiB one after the other, without read-ahead, and computes the CRC of each piece
//! while the CPU cache has it. One buffer grows to the size of the largest batch in the file (8 MiB in files
//! of Kafka). It writes nothing.

use crate::files::snapshot::complete::{BatchScan, SnapshotSummary, Step, Verifier};
use crate::values::snapshot::fault::{SnapshotError, SnapshotFault};
use crate::values::snapshot::head::SnapshotHead;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::secrets::Length;
use kraftlog_io::buf::{PAGE_BYTES, room_for, skip_for};
use kraftlog_io::{IoError, Op};
use std::fmt;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// Size of a read.
pub(crate) const READ_BYTES: usize = 256 * 1024;

/// A snapshot file that is read batch by batch. Each batch is checked and borrowed from one buffer.
pub struct SnapshotFile {
    source: Source,
    scan: BatchScan,
    /// `buf[start..end]` was read and not returned yet.
    buf: Vec<u8>,
    start: usize,
    end: usize,
    summary: Option<SnapshotSummary>,
}

impl fmt::Debug for SnapshotFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SnapshotFile")
            .field("source", &self.source)
            .field("scan", &self.scan)
            .field("buf", &Length::of(&self.buf))
            .field("start", &self.start)
            .field("end", &self.end)
            .field("summary", &self.summary)
            .finish()
    }
}

impl SnapshotFile {
    /// Opens a snapshot file with any name.
    ///
    /// # Errors
    /// [`SnapshotError::Io`]. Errors in the contents are returned while reading.
    pub fn open(path: impl AsRef<Path>) -> Result<SnapshotFile, SnapshotError> {
        let source = Source::open(path.as_ref())?;
        let scan = BatchScan::new(source.len);
        Ok(SnapshotFile { source, scan, buf: Vec::new(), start: 0, end: 0, summary: None })
    }

    /// Length of the file.
    pub fn len(&self) -> u64 {
        self.source.len
    }

    /// True for a file without bytes, which is not a complete snapshot.
    pub fn is_empty(&self) -> bool {
        self.source.len == 0
    }

    /// Where the next batch starts.
    pub fn position(&self) -> u64 {
        self.scan.position()
    }

    /// The contents of the header batch; `None` before [`next_batch`](Self::next_batch) has returned it.
    pub fn head(&self) -> Option<&SnapshotHead> {
        self.scan.head()
    }

    /// The number of batches and records in the file, after [`next_batch`](Self::next_batch) has returned
    /// `None`.
    pub fn summary(&self) -> Option<SnapshotSummary> {
        self.summary
    }

    /// The next batch, with its CRC checked. `None` if the file has ended *and is complete*. Header and
    /// footer are returned like the others: they are control batches.
    ///
    /// # Errors
    /// [`SnapshotError::Invalid`] at the first damaged batch, or at the end if the footer is missing. The
    /// batches before it are right, but they are not the complete snapshot.
    pub fn next_batch(&mut self) -> Result<Option<Batch<'_>>, SnapshotError> {
        if self.summary.is_some() {
            return Ok(None);
        }
        let (header, position) = loop {
            let position = self.scan.position();
            match self.scan.step(&self.buf[self.start..self.end]) {
                Ok(Step::More) => self.fill()?,
                Ok(Step::End(summary)) => {
                    self.summary = Some(summary);
                    return Ok(None);
                }
                Ok(Step::Batch(header)) => break (header, position),
                Err(fault) => return Err(self.source.invalid(fault)),
            }
        };
        let bytes = &self.buf[self.start..self.start + header.size()];
        self.start += header.size();
        match Batch::parse(bytes) {
            Ok(batch) => Ok(Some(batch)),
            Err(cause) => Err(self.source.invalid(SnapshotFault::BadBatch { position, cause })),
        }
    }

    /// Reads the next piece.
    fn fill(&mut self) -> Result<(), SnapshotError> {
        let left = usize::try_from(self.source.left()).unwrap_or(usize::MAX);
        let (have, piece) = (self.end - self.start, READ_BYTES.min(left));
        // Reserve space for the complete batch and this piece at once. The scan has compared the size of the
        // batch with the length of the file.
        let want = have + self.scan.missing(have).min(left) + piece;
        if self.start + want > self.buf.len() {
            let position = self.source.read - have as u64;
            let start;
            if want + PAGE_BYTES > self.buf.len() {
                let old = std::mem::replace(&mut self.buf, room_for(want));
                start = skip_for(&self.buf, position);
                self.buf[start..start + have].copy_from_slice(&old[self.start..self.end]);
            } else {
                start = skip_for(&self.buf, position);
                self.buf.copy_within(self.start..self.end, start);
            }
            (self.start, self.end) = (start, start + have);
        }
        self.end += self.source.read(&mut self.buf[self.end..self.end + piece])?;
        Ok(())
    }
}

/// Checks a snapshot file (header, footer, every CRC). It reads pieces of 256 KiB into one buffer.
///
/// # Errors
/// [`SnapshotError::Io`], or [`SnapshotError::Invalid`] with the first fault.
pub fn verify_file(path: impl AsRef<Path>) -> Result<SnapshotSummary, SnapshotError> {
    let mut source = Source::open(path.as_ref())?;
    let mut verifier = Verifier::new(source.len);
    let mut memory = room_for(READ_BYTES);
    let skip = skip_for(&memory, 0);
    let buf = &mut memory[skip..skip + READ_BYTES];
    while source.left() > 0 {
        let read = source.read(buf)?;
        verifier.feed(&buf[..read]).map_err(|fault| source.invalid(fault))?;
    }
    verifier.finish().map_err(|fault| source.invalid(fault))
}

/// A file that is read up to the length that it had at open.
#[derive(Debug)]
pub(crate) struct Source {
    path: PathBuf,
    file: File,
    pub(crate) len: u64,
    read: u64,
}

impl Source {
    pub(crate) fn open(path: &Path) -> Result<Source, SnapshotError> {
        let file = File::open(path).map_err(|cause| IoError::new(Op::Open, path, cause))?;
        let meta = file.metadata().map_err(|cause| IoError::new(Op::Stat, path, cause))?;
        if !meta.is_file() {
            let cause = io::Error::new(io::ErrorKind::IsADirectory, "not a regular file");
            return Err(IoError::new(Op::Open, path, cause).into());
        }
        Ok(Source { path: path.to_path_buf(), file, len: meta.len(), read: 0 })
    }

    fn left(&self) -> u64 {
        self.len - self.read
    }

    /// Reads at least one byte, and nothing after the length.
    fn read(&mut self, into: &mut [u8]) -> Result<usize, SnapshotError> {
        let max = into.len().min(usize::try_from(self.left()).unwrap_or(usize::MAX));
        loop {
            match self.file.read(&mut into[..max]) {
                // The file has become shorter.
                Ok(0) => {
                    let cause = io::Error::from(io::ErrorKind::UnexpectedEof);
                    return Err(IoError::new(Op::Read, &self.path, cause).into());
                }
                Ok(read) => {
                    self.read += read as u64;
                    return Ok(read);
                }
                Err(cause) if cause.kind() == io::ErrorKind::Interrupted => {}
                Err(cause) => return Err(IoError::new(Op::Read, &self.path, cause).into()),
            }
        }
    }

    fn invalid(&self, fault: SnapshotFault) -> SnapshotError {
        SnapshotError::Invalid { path: self.path.clone(), fault }
    }
}
