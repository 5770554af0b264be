//! Corrects checksums, which a fuzzer rarely finds. Each target tries its input unchanged and with correct
//! checksums, to reach the code after the check.

use kraftlog_codecs::batch::{BatchHeader, CRC_FROM};
use kraftlog_codecs::crc::crc32c;

/// Position of the CRC in a batch.
const CRC_AT: std::ops::Range<usize> = 17..21;

/// Corrects the CRC of every batch, as long as the lengths lead to another batch.
pub fn batches(bytes: &[u8]) -> Vec<u8> {
    let mut corrected = bytes.to_vec();
    let mut at = 0;
    while let Ok(size) = BatchHeader::frame(&corrected[at..])
        && let Some(batch) = corrected[at..].get_mut(..size)
    {
        let crc = crc32c(&batch[CRC_FROM..]);
        batch[CRC_AT].copy_from_slice(&crc.to_be_bytes());
        at += size;
    }
    corrected
}

/// Writes the correct checksum line at the end of a `kraftlog.state` file. It replaces the last line.
pub fn state(bytes: &[u8]) -> Vec<u8> {
    let body = match bytes.strip_suffix(b"\n").unwrap_or(bytes).iter().rposition(|&byte| byte == b'\n') {
        Some(end) => &bytes[..=end],
        None => b"",
    };
    let mut corrected = body.to_vec();
    corrected.extend_from_slice(format!("crc {:08x}\n", crc32c(body)).as_bytes());
    corrected
}

/// Corrects the CRC of a producer snapshot. It follows the version, and covers the rest.
pub fn producer_snapshot(bytes: &[u8]) -> Vec<u8> {
    let Some((head, rest)) = bytes.split_at_checked(6) else { return bytes.to_vec() };
    [&head[..2], &crc32c(rest).to_be_bytes(), rest].concat()
}
