//! The answer to options that operators expect of `restore`, but that it does not have.

use clap::error::{ContextKind, ContextValue, ErrorKind};

/// Options for a point in the log. `shell` and `diff` have some of them.
const POINTS: [&str; 7] = ["--at", "--to", "--until", "--before", "--offset", "--time", "--timestamp"];

/// The text for an option that asks for a point in the log. clap would suggest one with similar letters, such as `--accept-loss`.
pub(super) fn restore_sentence(error: &clap::Error) -> Option<String> {
    let Some(ContextValue::String(option)) = error.get(ContextKind::InvalidArg) else { return None };
    (error.kind() == ErrorKind::UnknownArgument && POINTS.contains(&option.as_str())).then(|| {
        format!(
            "restore has no option '{option}': it takes a copy up to its end, and cannot stop at an offset or a time\n\n  \
             tip: to go back, name a copy that was made before that point: --older-copy DIR\n  \
             tip: to see the state at that point: kraftlog shell DIR --at OFFSET|TIME"
        )
    })
}
