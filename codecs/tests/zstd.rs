//! zstd: hostile frames get little memory.
#![cfg(feature = "zstd")]

use kraftlog_codecs::compress::{Compression, decompress};
use kraftlog_codecs::error::DecodeError::{self, BadCompressedData, DecompressedTooLong};

const MAGIC: &[u8] = &[0x28, 0xb5, 0x2f, 0xfd];
const WINDOW_OF_2_GIB: &[u8] = &[0, 21 << 3];
/// A last block that contains `a`.
const LAST: &[u8] = &[0x09, 0, 0, b'a'];

fn ours(input: &[u8], bytes_max: usize) -> Result<Vec<u8>, DecodeError> {
    let mut out = Vec::new();
    decompress(Compression::Zstd, input, bytes_max, &mut out).map(|()| out)
}

#[test]
fn no_memory_is_allocated_for_windows_or_impossible_counts() {
    let frame = |block: &[u8]| [MAGIC, WINDOW_OF_2_GIB, block].concat();
    for (case, input, expected) in [
        ("windows", frame(LAST).repeat(2), Ok(b"aa".to_vec())),
        ("repeated literals", frame(&[0x2d, 0, 0, 0xfd, 0xff, 0xff, b'a', 0]), Err(BadCompressedData)),
        ("coded literals", frame(&[0x3d, 0, 0, 0xfe, 0xff, 0x7f, 0, 0, 0, 0]), Err(BadCompressedData)),
        ("sequences", frame(&[0x35, 0, 0, 0, 0xff, 0xff, 0xff, 0, 0x80]), Err(BadCompressedData)),
    ] {
        let used = allocation_counter::measure(|| assert_eq!(ours(&input, usize::MAX), expected, "{case}"));
        assert!(used.bytes_max < 64 << 10, "{case}: {} bytes", used.bytes_max);
    }
}

#[test]
fn a_bomb_stops_at_the_limit_although_its_window_is_larger() {
    let block_of_128_kib = [0x02, 0, 0x10, 0];
    let bomb = [MAGIC, WINDOW_OF_2_GIB, &block_of_128_kib.repeat(4000), LAST].concat();
    let used = allocation_counter::measure(|| assert_eq!(ours(&bomb, 128 << 10), Err(DecompressedTooLong)));
    assert!(used.bytes_max < 1 << 20, "{} bytes", used.bytes_max);
}
