//! The answer to options that operators expect of `restore`, but that it does not have.

use clap::error::{ContextKind, ContextValue, ErrorKind};

/// Other names for `--at`.
const POINTS: [&str; 6] = ["--to", "--until", "--before", "--offset", "--time", "--timestamp"];

/// The text for an option that asks for a point in the log. clap would suggest one with similar letters, such as `--accept-loss`.
pub(crate) fn usage_sentence(error: &clap::Error) -> Option<String> {
    let Some(ContextValue::String(option)) = error.get(ContextKind::InvalidArg) else { return None };
    (error.kind() == ErrorKind::UnknownArgument && POINTS.contains(&option.as_str())).then(|| {
        format!(
            "restore has no option '{option}': the option for an earlier point is --at OFFSET|TIME\n\n  \
             tip: it needs the surveys of the stopped brokers: kraftlog info -c FILE --partitions --output json\n  \
             tip: to see the state at that point: kraftlog shell DIR --at OFFSET|TIME"
        )
    })
}
