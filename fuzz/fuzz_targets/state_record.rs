//! kraftlog.own-state, the state record of a store: a decoded record is written and decoded again with the same result,
//! and no flipped bit changes a record that has both copies.
//!
//! A file has at least 16 KiB, so the input is not one: it has up to four copies, with the byte 0xff between them.
#![no_main]

use kraftlog_codecs::crc::crc32c;
use kraftlog_core::fuzzing::state_record;
use kraftlog_fuzz::checksums;
use libfuzzer_sys::fuzz_target;

const VERSION_2: &[u8] = b"kraftlog.own-state 2\n";
const COPIES: usize = 4;
const COPY_BYTES: usize = 4096;
/// Neither byte can be a part of a text.
const END_OF_COPY: u8 = 0xff;
const END_OF_TEXT: u8 = 0xfe;

fuzz_target!(|bytes: &[u8]| {
    // These two reach version 1.
    state_record(bytes);
    state_record(&with_crc(bytes.to_vec()));

    state_record(&file(bytes, framed));
    state_record(&file(bytes, |part| with_crc(part.to_vec())));
});

fn file(bytes: &[u8], copy: fn(&[u8]) -> Vec<u8>) -> Vec<u8> {
    let mut file = vec![0; COPIES * COPY_BYTES];
    for (space, part) in file.chunks_mut(COPY_BYTES).zip(bytes.split(|byte| *byte == END_OF_COPY)) {
        let copy = copy(part);
        let len = copy.len().min(COPY_BYTES);
        space[..len].copy_from_slice(&copy[..len]);
    }
    file
}

/// A copy with correct lengths and checksums. `part` is the text of a state, and optionally a hard state after it.
fn framed(part: &[u8]) -> Vec<u8> {
    let mut pieces = part.splitn(2, |byte| *byte == END_OF_TEXT);
    let (text, hard_state) = (checksums::state(pieces.next().unwrap_or_default()), pieces.next());

    let hard_state_len = hard_state.map_or(u32::MAX, |bytes| bytes.len() as u32);
    let lengths = [COPY_BYTES as u32, text.len() as u32, hard_state_len].map(u32::to_be_bytes);
    with_crc([VERSION_2, lengths.as_flattened(), &text[..], hard_state.unwrap_or_default()].concat())
}

fn with_crc(mut bytes: Vec<u8>) -> Vec<u8> {
    let crc = crc32c(&bytes);
    bytes.extend(crc.to_be_bytes());
    bytes
}
