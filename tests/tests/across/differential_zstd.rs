//! Our zstd decoder gives the results of the reference library. That one is C code, which the tests of
//! `kraftlog-codecs` must not need.

use kraftlog_codecs::compress::{Compression, decompress};
use kraftlog_codecs::error::DecodeError::{self, BadCompressedData, DecompressedTooLong};
use std::io::Write as _;

const MAGIC: &[u8] = &[0x28, 0xb5, 0x2f, 0xfd];
/// A last block that contains `a`.
const LAST: &[u8] = &[0x09, 0, 0, b'a'];

fn ours(input: &[u8], bytes_max: usize) -> Result<Vec<u8>, DecodeError> {
    let mut out = Vec::new();
    decompress(Compression::Zstd, input, bytes_max, &mut out).map(|()| out)
}

/// Bytes with this many different values.
fn content(len: usize, values: u32) -> Vec<u8> {
    let numbers = std::iter::successors(Some(1_u32), |n| Some(n.wrapping_mul(1_664_525).wrapping_add(1)));
    numbers.map(|number| ((number >> 20) % values) as u8).take(len).collect()
}

/// A frame with a checksum and without a content size.
fn stream(content: &[u8], level: i32) -> Vec<u8> {
    let mut encoder = zstd::Encoder::new(Vec::new(), level).expect("an encoder");
    encoder.include_checksum(true).expect("a valid option");
    encoder.write_all(content).expect("a vector takes it");
    encoder.finish().expect("a vector takes it")
}

#[test]
fn frames_of_the_reference_library_are_decompressed_up_to_the_exact_limit() {
    for len in [0, 1, 40, 200, 900, 5000, 128 << 10, 200_000] {
        for (values, level) in [(1, 3), (3, -5), (4, 3), (16, 16), (90, 1), (256, 3)] {
            let (content, case) = (content(len, values), format!("{len} bytes of {values} values"));
            for input in [stream(&content, level), zstd::bulk::compress(&content, level).unwrap()] {
                assert!(ours(&input, len).as_ref() == Ok(&content), "{case}");
                assert!(len == 0 || ours(&input, len - 1) == Err(DecompressedTooLong), "{case}");
            }
        }
    }
}

#[test]
fn unusual_frames_get_the_answer_of_the_reference_library() {
    let skippable: &[u8] = &[0x53, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 7];
    for (case, input) in [
        ("no frame", Vec::new()),
        ("several frames", [&stream(b"ab", 3), skippable, &stream(b"c", 3)].concat()),
        ("incomplete skippable frame", skippable[..8].to_vec()),
        ("right content size", [MAGIC, &[0x20, 1], LAST].concat()),
        ("wrong content size", [MAGIC, &[0x20, 2], LAST].concat()),
        ("wrong content size of zero", [MAGIC, &[0x80, 0, 0, 0, 0, 0], LAST].concat()),
        ("wrong checksum", [MAGIC, &[0x04, 0], LAST, &[0; 4]].concat()),
        ("reserved bit", [MAGIC, &[0x08, 0], LAST].concat()),
        ("dictionary", [MAGIC, &[0x01, 0, 5], LAST].concat()),
        ("largest window", [MAGIC, &[0, 21 << 3 | 7], LAST].concat()),
        ("larger window", [MAGIC, &[0, 22 << 3], LAST].concat()),
    ] {
        let theirs = zstd::bulk::decompress(&input, 100).map_err(|_| BadCompressedData);
        assert_eq!(ours(&input, usize::MAX), theirs, "{case}");
    }
}

#[test]
fn a_changed_bit_never_gives_other_content() {
    let content = content(600, 5);
    let good = stream(&content, 3);
    for bit in 0..good.len() * 8 {
        let mut bad = good.clone();
        bad[bit / 8] ^= 1 << (bit % 8);
        assert!(ours(&bad, 1 << 20).ok().is_none_or(|out| out == content), "bit {bit}");
    }
}

#[test]
fn zstd_content_of_many_blocks_is_complete() {
    let content: Vec<u8> = (0..2_000_000u32).map(|i| (i / 1000) as u8).collect();
    let input = zstd::bulk::compress(&content, 3).unwrap();
    assert!(input.len() * 4 < content.len());
    let mut out = vec![1];
    assert_eq!(decompress(Compression::Zstd, &input, content.len(), &mut out), Ok(()));
    assert!(out[1..] == content);
    let result = decompress(Compression::Zstd, &input, content.len() - 1, &mut out);
    assert_eq!(result, Err(DecompressedTooLong));
}
