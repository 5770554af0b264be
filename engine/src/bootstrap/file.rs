//! Reads a file of bootstrap records, with one batch in memory at a time.
//!
//! A zero checkpoint must begin with a header, end with a footer, and have correct CRCs. A legacy file may
//! lack the header and the footer, because Kafka accepts that too. Everything else in it must be valid.
//!
//! Kafka reads the legacy file at every start, without checking its CRCs, and stops if it cannot decode a record or finds no
//! metadata.version. So `verify` can report damage that Kafka accepts, and an old file can stop Kafka but not this crate.

use super::error::{BootstrapError, FileFault};
use bytes::BytesMut;
use kraftlog_codecs::batch::{Batch, BatchHeader, HEADER_BYTES};
use kraftlog_codecs::control::{ControlKey, ControlType};
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::names;
use kraftlog_io::{Disk, EntryKind, File, IoError, IoErrorKind, Op, OpenHow};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Larger files are neither written nor read, because format and the tools keep the records in memory.
pub(crate) const FILE_BYTES_MAX: usize = 256 << 20;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FileKind {
    Zero,
    Legacy,
}

impl FileKind {
    pub(super) fn path(self, metadata_dir: &Path) -> PathBuf {
        match self {
            FileKind::Zero => {
                metadata_dir.join(names::METADATA_PARTITION_DIR).join(names::checkpoint_name(0, 0))
            }
            FileKind::Legacy => metadata_dir.join(names::BOOTSTRAP_CHECKPOINT),
        }
    }
}

/// A file that was complete and valid when it was read.
pub(super) struct CheckedFile {
    pub(super) path: PathBuf,
    /// The CRC of each batch. They show whether a second read gets the same records.
    pub(super) crcs: Vec<u32>,
}

impl CheckedFile {
    /// Reads the whole file, and gives each data record to `visit`. Returns `None` if the file is missing.
    pub(super) async fn read(
        disk: &dyn Disk,
        path: &Path,
        kind: FileKind,
        mut visit: impl FnMut(&[u8]),
    ) -> Result<Option<CheckedFile>, BootstrapError> {
        let Some(mut reader) = BatchReader::open(disk, path).await? else { return Ok(None) };
        let invalid = |fault| BootstrapError::Invalid { path: path.to_path_buf(), fault };
        let mut ends = HeaderAndFooter::default();
        let mut crcs = Vec::new();

        while let Some((position, bytes)) = reader.next().await? {
            crcs.push(ends.check_batch(position, bytes, &mut visit).map_err(invalid)?.crc);
        }

        if kind == FileKind::Zero {
            ends.check_complete().map_err(invalid)?;
        }
        Ok(Some(CheckedFile { path: path.to_path_buf(), crcs }))
    }
}

/// Cuts a file into batches. It does not check them.
pub(super) struct BatchReader {
    file: Arc<dyn File>,
    len: usize,
    position: usize,
    buf: BytesMut,
}

impl BatchReader {
    /// Returns `None` if the file is missing.
    pub(super) async fn open(disk: &dyn Disk, path: &Path) -> Result<Option<BatchReader>, IoError> {
        // Opening a pipe waits for a writer, perhaps forever.
        if disk.stat(path).await.ok().flatten().is_some_and(|entry| entry.kind == EntryKind::Other) {
            let cause = io::Error::new(io::ErrorKind::InvalidInput, "it is not a regular file");
            return Err(IoError::new(Op::Open, path, cause));
        }
        let file = match disk.open(path, OpenHow::Read).await {
            Err(error) if error.kind() == IoErrorKind::NotFound => return Ok(None),
            opened => opened?,
        };

        let len = usize::try_from(file.len().await?).unwrap_or(usize::MAX);
        if len > FILE_BYTES_MAX {
            let text = format!("the file is longer than {FILE_BYTES_MAX} bytes, the most that it may have");
            return Err(IoError::new(Op::Read, path, io::Error::new(io::ErrorKind::InvalidData, text)));
        }
        Ok(Some(BatchReader { file, len, position: 0, buf: BytesMut::new() }))
    }

    /// Returns the position and the bytes of the next batch, as far as the file has them. The caller must stop at an invalid one.
    pub(super) async fn next(&mut self) -> Result<Option<(usize, &[u8])>, IoError> {
        let position = self.position;
        self.buf.clear();

        self.read(HEADER_BYTES).await?;
        if let Ok(header) = BatchHeader::parse(&self.buf) {
            let left = self.len.saturating_sub(self.position);
            self.read(header.size().saturating_sub(HEADER_BYTES).min(left)).await?;
        }
        Ok((!self.buf.is_empty()).then_some((position, &self.buf[..])))
    }

    async fn read(&mut self, len: usize) -> Result<(), IoError> {
        let had = self.buf.len();
        self.buf = self.file.read_at(self.position as u64, len, std::mem::take(&mut self.buf)).await?;
        self.position += self.buf.len() - had;
        Ok(())
    }
}

/// Where the header and the footer were in the batches so far.
#[derive(Default)]
struct HeaderAndFooter {
    has_records: bool,
    header_first: bool,
    footer_last: bool,
    has_batch_after_footer: bool,
}

impl HeaderAndFooter {
    fn check_batch(
        &mut self,
        position: usize,
        bytes: &[u8],
        mut visit: impl FnMut(&[u8]),
    ) -> Result<BatchHeader, FileFault> {
        let bad = |cause| FileFault::BadBatch { position, cause };
        let batch = match Batch::check(bytes) {
            Ok(batch) => batch,
            Err(_) if self.footer_last => return Err(FileFault::BytesAfterFooter),
            Err(DecodeError::Truncated) => return Err(FileFault::Incomplete { position, len: bytes.len() }),
            Err(cause) => return Err(bad(cause)),
        };

        self.has_batch_after_footer |= self.footer_last;
        self.footer_last = false;
        for record in batch.records().map_err(bad)? {
            let record = record.map_err(bad)?;
            match record.key {
                Some(key) => {
                    let kind = ControlKey::decode(key).map_err(bad)?.kind;
                    self.header_first |= !self.has_records && kind == ControlType::SnapshotHeader;
                    self.footer_last = kind == ControlType::SnapshotFooter;
                }
                None => visit(record.payload()),
            }
            self.has_records = true;
        }
        Ok(*batch.header())
    }

    fn check_complete(&self) -> Result<(), FileFault> {
        match (self.header_first, self.footer_last, self.has_batch_after_footer) {
            (false, ..) => Err(FileFault::NoHeader),
            (_, _, true) => Err(FileFault::BytesAfterFooter),
            (_, false, _) => Err(FileFault::NoFooter),
            _ => Ok(()),
        }
    }
}

/// Returns true if there is a zero checkpoint with a voter set. Such a node must be formatted. A
/// damaged checkpoint counts as one with voters, so that such a node never guesses its cluster.
pub(crate) async fn zero_checkpoint_has_voters(
    disk: &dyn Disk,
    metadata_dir: &Path,
) -> Result<bool, IoError> {
    let path = FileKind::Zero.path(metadata_dir);
    let Some(mut reader) = BatchReader::open(disk, &path).await? else { return Ok(false) };

    while let Some((_, bytes)) = reader.next().await? {
        let Ok(records) = Batch::check(bytes).and_then(|batch| batch.records()) else { return Ok(true) };
        for record in records {
            let key = record.and_then(|record| record.key.map(ControlKey::decode).transpose());
            match key {
                Ok(Some(key)) if key.kind == ControlType::KRaftVoters => return Ok(true),
                Ok(_) => {}
                Err(_) => return Ok(true),
            }
        }
    }
    Ok(false)
}
