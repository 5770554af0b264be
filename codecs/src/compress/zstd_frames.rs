//! Zstandard frames (RFC 8878). `ruzstd` decodes them; this file adds the checks that it leaves to the caller.
//!
//! The decoder keeps the content of a frame until the frame ends, and stops after the block that passes the
//! limit. So its memory depends on that content and on the size of a block, but not on the window or the
//! content size in the header.

use super::sink::Sink;
use crate::error::DecodeError;
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

const BAD: DecodeError = DecodeError::BadCompressedData;
const BLOCK_BYTES_MAX: usize = 128 << 10;
/// Each sequence copies at least three bytes.
const SEQUENCES_MAX: usize = BLOCK_BYTES_MAX / 3;
/// The limit of the reference library.
const WINDOW_BYTES_MAX: u64 = (4 << 30) - 1;

/// Decompresses any number of frames.
pub(super) fn zstd(mut input: &[u8], sink: &mut Sink<'_>) -> Result<(), DecodeError> {
    while !input.is_empty() {
        // A skippable frame has no content.
        if let [0x50..=0x5f, 0x2a, 0x4d, 0x18, rest @ ..] = input {
            input = rest;
            let len = little_endian(&mut input, 4)?;
            take(&mut input, len)?;
        } else {
            frame(&mut input, sink)?;
        }
    }
    Ok(())
}

fn frame(input: &mut &[u8], sink: &mut Sink<'_>) -> Result<(), DecodeError> {
    const RESERVED: u8 = 0x08;
    const HAS_CONTENT_SIZE: u8 = 0xe0;
    let descriptor = *input.get(4).ok_or(BAD)?;
    if descriptor & RESERVED != 0 {
        return Err(BAD);
    }
    // Each frame needs a new decoder: one that is used again allocates the whole window at once.
    let mut decoder = FrameDecoder::new();
    decoder.set_max_window_size(WINDOW_BYTES_MAX);
    decoder.init(&mut *input).map_err(|_| BAD)?;
    check_blocks(input)?;

    let until = BlockDecodingStrategy::UptoBytes(sink.free_bytes().saturating_add(1));
    let is_complete = decoder.decode_blocks(input, until).map_err(|_| BAD)?;
    let len = decoder.can_collect();
    if !is_complete || len > sink.free_bytes() {
        return Err(DecodeError::DecompressedTooLong);
    }
    if descriptor & HAS_CONTENT_SIZE != 0 && decoder.content_size() != len as u64 {
        return Err(BAD);
    }
    decoder.collect_to_writer(&mut *sink.out).map_err(|_| BAD)?;
    match decoder.get_checksum_from_data() {
        Some(stored) if Some(stored) != decoder.get_calculated_checksum() => Err(BAD),
        _ => Ok(()),
    }
}

/// Checks the counts in each compressed block of a frame.
fn check_blocks(mut input: &[u8]) -> Result<(), DecodeError> {
    const REPEATED: usize = 1;
    const COMPRESSED: usize = 2;
    loop {
        let header = little_endian(&mut input, 3)?;
        let (is_last, kind, len) = (header & 1 != 0, header >> 1 & 3, header >> 3);
        let block = take(&mut input, if kind == REPEATED { 1 } else { len })?;
        if kind == COMPRESSED {
            check_counts(block)?;
        }
        if is_last {
            return Ok(());
        }
    }
}

/// Refuses more literals or sequences than fit in a block. The decoder would allocate memory for them.
fn check_counts(mut block: &[u8]) -> Result<(), DecodeError> {
    const RAW: usize = 0;
    const REPEATED: usize = 1;
    let first = little_endian(&mut block, 1)?;
    let (kind, size_format) = (first & 3, first >> 2 & 3);
    let (literals, stored_bytes) = if kind == RAW || kind == REPEATED {
        let literals = match size_format {
            1 => first >> 4 | little_endian(&mut block, 1)? << 4,
            3 => first >> 4 | little_endian(&mut block, 2)? << 4,
            _ => first >> 3,
        };
        (literals, if kind == RAW { literals } else { 1 })
    } else {
        // Two numbers of 10, 14, or 18 bits. The first byte has the lowest four bits of the first number.
        let (bytes, bits) = match size_format {
            2 => (3, 14 - 4),
            3 => (4, 18 - 4),
            _ => (2, 10 - 4),
        };
        let rest = little_endian(&mut block, bytes)?;
        (first >> 4 | (rest % (1 << bits)) << 4, rest >> bits)
    };
    take(&mut block, stored_bytes)?;
    // Only the longest form of this count can be too large.
    let has_too_many_sequences =
        little_endian(&mut block, 1)? == 0xff && 0x7f00 + little_endian(&mut block, 2)? > SEQUENCES_MAX;
    if literals > BLOCK_BYTES_MAX || has_too_many_sequences { Err(BAD) } else { Ok(()) }
}

fn take<'a>(input: &mut &'a [u8], len: usize) -> Result<&'a [u8], DecodeError> {
    input.split_off(..len).ok_or(BAD)
}

/// Takes a number of at most four bytes.
fn little_endian(input: &mut &[u8], len: usize) -> Result<usize, DecodeError> {
    Ok(take(input, len)?.iter().rfold(0, |number, byte| number << 8 | usize::from(*byte)))
}
