//! Where the reading of a segment continues after damage.
//!
//! No checksum covers a base offset, and damage often reaches into the next batch. A wrong one would hide all later batches, and make the
//! log look longer than it is.

use crate::recover::read::after_bad_batch::{AfterBadBatch, find_valid_batches};
use crate::recover::read::batch_reader::BatchReader;
use crate::recover::read::scan::Scanned;
use crate::values::ids::{Epoch, Offset};
use kraftlog_codecs::batch::{Batch, BatchHeader};
use kraftlog_io::{File, IoError};

/// One wrong base offset puts two batches in doubt: its own, and the one before it.
const DOUBTFUL_MAX: usize = 4;

/// What is between the end of a scan and the next sound batch.
pub(super) struct Skipped {
    /// The position and the base offset of that batch. `None` if the segment has no more.
    pub(super) next: Option<(u64, Offset)>,
    /// The CRCs of batches on the way of which only the base offset is in doubt.
    pub(super) intact: Vec<u32>,
}

/// Searches from the byte `after` on. `from` is the first offset that is missing, and `next_segment` the base offset of the next segment.
pub(super) async fn search(
    file: &dyn File,
    scanned: &Scanned,
    mut after: u64,
    from: Offset,
    next_segment: Option<Offset>,
) -> Result<Skipped, IoError> {
    let mut intact = Vec::new();
    while intact.len() < DOUBTFUL_MAX
        && let AfterBadBatch::Valid(found) =
            find_valid_batches(file, scanned.file_len, after, from, Epoch::ZERO).await?
        && let Some(header) = intact_batch(file, found.position).await?
    {
        let end = Offset(header.next_offset());
        after = found.position + header.size() as u64;
        let is_believed = match intact_batch(file, after).await? {
            Some(next) => Offset(next.base_offset) == end,
            // The damaged bytes must have room for the missing records.
            None => {
                next_segment == Some(end) || found.base.0.abs_diff(from.0) <= found.position - scanned.valid
            }
        };
        if is_believed {
            return Ok(Skipped { next: Some((found.position, found.base)), intact });
        }
        intact.push(header.crc);
    }
    Ok(Skipped { next: None, intact })
}

/// The header at `position`, if its batch has a right CRC.
pub async fn intact_batch(file: &dyn File, position: u64) -> Result<Option<BatchHeader>, IoError> {
    let mut reader = BatchReader::new(file.len().await?, position, 0);
    let header = reader.next(file).await?.and_then(Result::ok);
    Ok(header.filter(|header| Batch::check(reader.bytes(header)).is_ok()))
}
