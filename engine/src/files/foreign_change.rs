//! What another process may do to the active segment, and the bytes by which the log notices that its records are gone.
//!
//! Name and length of the file are not enough. `cp` writes an older copy into the same file, and with its zeros that copy can have the
//! same length. A file that is truncated directly before the log extends it gets the expected length, too. Both leave zeros in the
//! place of the newest records.

use crate::files::steps::SECTOR_BYTES;
use crate::files::zeros::len_before_zeros;
use bytes::BytesMut;
use kraftlog_codecs::secrets::Length;
use kraftlog_io::{File, IoError, Op};
use std::fmt;
use std::mem::take;
use std::path::{Path, PathBuf};

/// Bytes that are closer than this share one read.
const READ_BYTES_MAX: u64 = 8 << 10;
const POSITIONS_MAX: usize = 256;

/// How much a check of the segment compares.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SegmentCheck {
    /// Name, length, and the last bytes.
    Full,
    /// Without the name. The next write cannot hide a change of that.
    Short,
}

/// A change that this process has not made.
#[derive(Debug)]
pub(crate) enum ForeignChange {
    /// The path of the segment leads to another file, or to none.
    Name,
    /// The file has another length than this process left.
    Length { found: u64, left: u64 },
    /// The file has lost the byte at this position.
    Content { position: u64 },
    /// The segment after the active one has records.
    NextSegment(PathBuf),
}

impl ForeignChange {
    /// False if the other process has only added something.
    pub(crate) fn may_lose_records(&self) -> bool {
        match self {
            ForeignChange::Name | ForeignChange::Content { .. } => true,
            ForeignChange::Length { found, left } => found < left,
            ForeignChange::NextSegment(_) => false,
        }
    }

    pub(crate) fn into_error(self, segment: &Path) -> IoError {
        let (path, text) = match &self {
            ForeignChange::Name => (
                segment,
                "another process has removed, replaced, or moved this file or its directory; stop that process, and move back \
                 what it has moved, then open the log again"
                    .to_owned(),
            ),
            ForeignChange::Length { found, left } => (
                segment,
                format!(
                    "another process has written to this file: it has {found} bytes, this process left it with {left}; stop the \
                     other process, then open the log again"
                ),
            ),
            ForeignChange::Content { position } => (
                segment,
                format!(
                    "another process has overwritten or truncated this file: the records at byte {position} are gone; stop the \
                     other process, then open the log again"
                ),
            ),
            ForeignChange::NextSegment(next) => {
                (&**next, "another process has begun this segment; stop it, then open the log again".to_owned())
            }
        };
        IoError::new(Op::Write, path, std::io::Error::other(text))
    }
}

/// For each group since the last check, and for the one before, the position of its last byte that is not zero. Whatever cuts records off the
/// end of the segment takes one of these bytes with it, also if later groups follow.
#[derive(Default)]
pub(crate) struct LastBytes {
    positions: Vec<u64>,
    /// All reads use it in turn.
    buffer: BytesMut,
}

impl fmt::Debug for LastBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LastBytes")
            .field("positions", &self.positions)
            .field("buffer", &Length::of(&self.buffer))
            .finish()
    }
}

impl LastBytes {
    /// The data of the segment ends with `bytes`, at `end`.
    pub(crate) fn wrote(&mut self, bytes: &[u8], end: u64) {
        let zeros = (bytes.len() - len_before_zeros(bytes)) as u64;
        if zeros < bytes.len() as u64 {
            self.positions.push(end - zeros - 1);
        }
    }

    /// True if it is time for a check, whatever the clock says.
    pub(crate) fn are_many(&self) -> bool {
        self.positions.len() >= POSITIONS_MAX
    }

    /// The position of a byte that is gone. A read that fails proves nothing, and the readers of the log report it.
    pub(crate) async fn find_lost(&mut self, file: &dyn File, written: u64) -> Option<u64> {
        if self.positions.is_empty() {
            self.learn(file, written).await;
            return None;
        }

        let mut rest = self.positions.as_slice();
        while let Some(&from) = rest.first() {
            let near;
            (near, rest) = rest.split_at(rest.partition_point(|position| position - from < READ_BYTES_MAX));
            let len = (near[near.len() - 1] - from + 1) as usize;
            self.buffer.clear();
            let Ok(bytes) = file.read_at(from, len, take(&mut self.buffer)).await else { continue };

            let is_lost =
                |position: &u64| bytes.get((position - from) as usize).is_none_or(|byte| *byte == 0);
            if let Some(lost) = near.iter().copied().find(is_lost) {
                return Some(lost);
            }
            self.buffer = bytes;
        }

        self.positions.drain(..self.positions.len() - 1);
        None
    }

    /// For a segment to which this process has not appended yet.
    async fn learn(&mut self, file: &dyn File, written: u64) {
        let from = written.saturating_sub(SECTOR_BYTES);
        if written > 0
            && let Ok(end) = file.read_at(from, (written - from) as usize, BytesMut::new()).await
        {
            self.wrote(&end, from + end.len() as u64);
        }
    }
}
