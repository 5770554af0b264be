//! Compressed streams: the output never exceeds the limit, and is empty after damage.
#![no_main]

use kraftlog_codecs::compress::{Compression, decompress};
use libfuzzer_sys::fuzz_target;

const BYTES_MAX: usize = 1 << 20;

fuzz_target!(|bytes: &[u8]| {
    let Some((codec, stream)) = bytes.split_first() else { return };
    let Some(codec) = Compression::from_id(u16::from(codec % 5)) else { return };
    let mut out = Vec::new();
    let result = decompress(codec, stream, BYTES_MAX, &mut out);
    assert!(out.len() <= BYTES_MAX, "the output has {} bytes", out.len());
    assert!(result.is_ok() || out.is_empty(), "there is output of a damaged stream");
});
