//! `history`, `observe --sentences`, and `revert`. Real clusters are in `operators/tests/interop/undo`.

#[cfg(feature = "observe")]
mod effects;
mod history;
mod records;
#[cfg(feature = "observe")]
mod revert;
#[cfg(feature = "observe")]
mod sentences;
mod source;

use crate::support::{Place, Ran};

/// A name with everything that a terminal or a shell could act on.
const HOSTILE: &str = "it's \"a b\" $(touch hostile) `touch hostile` \\ 100%!\n\u{1b}[31m\u{202e}";
const HOSTILE_SHOWN: &str = r#"it's \"a b\" $(touch hostile) `touch hostile` \\ 100%!\n\u{1b}[31m\u{202e}"#;

/// The words of `line` are the arguments.
#[track_caller]
fn run(place: &Place, line: &str, code: i32, text: &str) -> Ran {
    let output = place.command(&Vec::from_iter(line.split(' '))).env("TZ", "UTC").output();
    Ran::from(output.unwrap()).expect(code, text)
}

/// The lines of a history without their times and offsets.
fn sentences(text: &str) -> Vec<&str> {
    text.lines().map(|line| line.splitn(3, "   ").last().unwrap()).collect()
}
