//! Keeps a power cut from leaving a batch with a right CRC and a wrong base offset. Kafka would continue its log at that offset.
//!
//! No CRC covers the base offset, and the length after it begins with zeros. So if a batch begins in the last 11 bytes of a sector,
//! that sector can be lost while the rest of the batch is valid. A write makes these bytes durable first, and a truncation removes
//! them last.
//!
//! Only the first batch of a group needs that. Each later one shares its sector with the batch before it, at which Kafka stops.

use crate::files::steps::SECTOR_BYTES;
use crate::files::zeros::is_zero;
use bytes::Bytes;
use kraftlog_codecs::batch::LENGTH_OVERHEAD;
use kraftlog_io::{File, IoError};

const BASE_OFFSET_BYTES: usize = size_of::<i64>();

/// The bytes of the batch at `position` that must be durable before the others are written.
pub(crate) fn start_to_sync_first(position: u64, batch: &Bytes) -> Option<Bytes> {
    let len = bytes_before_last_of_length(position)?;
    let (of_base, of_length) = batch[..len].split_at(len.min(BASE_OFFSET_BYTES));
    (!is_zero(of_base) && is_zero(of_length)).then(|| batch.slice(..len))
}

/// Removes the batches from `position` on. That is not durable on return.
///
/// A truncation fills the rest of the last sector with zeros, which can reach the disk before the new length does.
pub(crate) async fn shorten_segment(file: &dyn File, position: u64) -> Result<(), IoError> {
    let sector_end = position.next_multiple_of(SECTOR_BYTES);
    if bytes_before_last_of_length(position).is_some() && file.len().await? > sector_end {
        file.set_len(sector_end).await?;
        file.sync_all().await?;
    }
    file.set_len(position).await
}

/// The bytes that a batch at `position` has in its first sector, if the last byte of its length is in the next one.
fn bytes_before_last_of_length(position: u64) -> Option<usize> {
    let len = (SECTOR_BYTES - position % SECTOR_BYTES) as usize;
    (len < LENGTH_OVERHEAD).then_some(len)
}
