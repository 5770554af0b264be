//! Internal functions that `fuzz/` calls. They exist only under `--cfg fuzzing`, which cargo-fuzz sets, and are
//! not a part of the library.

use crate::log_state::state::State;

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
