//! The CRC of a large batch, before a reader takes memory for it.

use bytes::BytesMut;
use kraftlog_codecs::crc;
use kraftlog_io::{File, IoError};
use std::ops::Range;

/// Bytes that are read at once.
const PIECE_BYTES: u64 = 1 << 20;

/// The CRC of a part of a batch. Holes count as zeros and are not read.
pub(crate) async fn crc_in_pieces(file: &dyn File, range: Range<u64>) -> Result<u32, IoError> {
    let to_usize = |len| usize::try_from(len).unwrap_or(usize::MAX);
    let (mut at, mut crc, mut buf) = (range.start, 0, BytesMut::new());
    while at < range.end {
        let data = file.next_data(at).await?.unwrap_or(range.end..range.end);
        let start = data.start.clamp(at, range.end);
        crc = crc::extend_zeros(crc, to_usize(start - at));
        at = data.end.clamp(start + 1, start + PIECE_BYTES).min(range.end);
        if start < at {
            buf.clear();
            buf = file.read_at(start, to_usize(at - start), buf).await?;
            crc = crc::extend(crc, &buf);
        }
    }
    Ok(crc)
}
