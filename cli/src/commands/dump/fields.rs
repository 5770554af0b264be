//! Values that the text and the JSON output show in the same way.

use kraftlog_codecs::batch::BatchHeader;

pub(super) fn timestamp_type(header: &BatchHeader) -> &'static str {
    if header.attributes.is_log_append_time() { "LogAppendTime" } else { "CreateTime" }
}

pub(super) fn compression(header: &BatchHeader) -> &'static str {
    header.compression().map_or("unknown", |compression| compression.name())
}

/// Size of a key or a value; -1 for null.
#[inline]
pub(super) fn size(bytes: Option<&[u8]>) -> i64 {
    bytes.map_or(-1, |bytes| bytes.len() as i64)
}

/// Writes bytes as hexadecimal digits in quotes.
pub(super) fn put_hex(out: &mut Vec<u8>, bytes: &[u8]) {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    out.push(b'"');
    for byte in bytes {
        out.push(DIGITS[usize::from(byte >> 4)]);
        out.push(DIGITS[usize::from(byte & 15)]);
    }
    out.push(b'"');
}
