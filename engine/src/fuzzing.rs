//! Internal functions that `fuzz/` calls. They exist only under `--cfg fuzzing`, which cargo-fuzz sets, and are
//! not a part of the library.

use crate::log_state::state::State;
use crate::log_state::state_record::DecodedFile;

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

/// Reads `kraftlog.own-state`, writes the record that it has read, and reads that again.
///
/// # Panics
/// If the second read gives another value.
pub fn state_record(bytes: &[u8]) {
    let decoded = match DecodedFile::decode(bytes) {
        Some(DecodedFile::Version2(newest)) => newest.record,
        _ => return,
    };

    let again =
        DecodedFile::decode(&decoded.clone().encode(0).to_file()).expect("what was written can be read");
    assert_eq!(
        (again.number(), again.hard_state()),
        (decoded.state.record_number, decoded.hard_state.as_ref())
    );
}
