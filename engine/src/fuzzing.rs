//! Internal functions that `fuzz/` calls. They exist only under `--cfg fuzzing`, which cargo-fuzz sets, and are
//! not a part of the library.

use crate::log_state::state::State;
use crate::log_state::state_record::DecodedFile;
use kraftlog_codecs::crc::crc32c;

/// Reads `kraftlog.state`, writes what it has read, and reads that again.
///
/// # Panics
/// If the second read gives another value.
pub fn state(bytes: &[u8]) {
    let Ok(state) = State::decode(bytes) else { return };
    let again = State::decode(state.encode().as_bytes());
    assert_eq!(again.as_ref(), Ok(&state), "what was written can be read");
    let _ = state.epoch_of_batch(state.committed);
}

/// Reads `kraftlog.own-state`, writes the record that it has read, and reads that again. If the record has both
/// copies, it also reads the file with a flipped bit in one of them.
///
/// # Panics
/// If a later read gives another value.
pub fn state_record(bytes: &[u8]) {
    let Some(DecodedFile::Version2(newest)) = DecodedFile::decode(bytes) else { return };
    // A write can shorten the lists of the record, so the records are compared as they would be written.
    let written = newest.record.clone().encode(0).copy;
    let expect_same = |file: &[u8]| match DecodedFile::decode(file) {
        Some(DecodedFile::Version2(again)) => assert_eq!(again.record.encode(0).copy, written),
        other => panic!("the file has a valid copy, but was read as {other:?}"),
    };
    expect_same(&newest.record.clone().encode(0).to_file());

    if newest.has_both_copies {
        let choice = crc32c(bytes) as usize;
        let position = newest.encoded.positions()[choice % 2] + choice / 16 % newest.encoded.copy.len();

        let mut damaged = bytes.to_vec();
        damaged[position] ^= 1 << (choice / 2 % 8);
        expect_same(&damaged);
    }
}
