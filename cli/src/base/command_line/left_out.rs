//! What a build without all features says about a command or an option that it lacks.

use clap::error::{ContextKind, ErrorKind};

/// The commands that a build can lack, and two options for backups: the name, its feature, and whether this build has it.
const OPTIONAL: [(&str, &str, bool); 5] = [
    ("observe", "observe", cfg!(feature = "observe")),
    ("revert", "observe", cfg!(feature = "observe")),
    ("backup", "backup", cfg!(feature = "backup")),
    ("--backup-to", "backup", cfg!(feature = "backup")),
    ("--identity", "backup", cfg!(feature = "backup")),
];

pub(crate) const ADVICE: &str = "For all commands, use `cargo run -- COMMAND` or `cargo install --locked --path cli` in a clone. \
                      They need a C compiler, make, and Perl.";

/// The note below a usage error whose cause is a missing feature.
pub(crate) fn note_for_error(error: &clap::Error) -> Option<String> {
    let typed = match error.kind() {
        ErrorKind::InvalidSubcommand => error.get(ContextKind::InvalidSubcommand)?.to_string(),
        ErrorKind::UnknownArgument => error.get(ContextKind::InvalidArg)?.to_string(),
        _ => return None,
    };

    let (name, feature) = missing().find(|(name, _)| *name == typed)?;
    Some(format!("note: this build has no `{name}`, because it lacks the feature `{feature}`. {ADVICE}"))
}

/// The last paragraph of `--help`, if this build lacks something. Each such build lacks `backup`.
pub(crate) fn note_for_help() -> Option<String> {
    let commands: Vec<&str> = missing().map(|(name, _)| name).filter(|name| !name.starts_with('-')).collect();
    if commands.is_empty() {
        return None;
    }
    Some(format!("This build reads no backups, and lacks these commands: {}.\n{ADVICE}", commands.join(", ")))
}

fn missing() -> impl Iterator<Item = (&'static str, &'static str)> {
    OPTIONAL.into_iter().filter(|(_, _, is_built)| !is_built).map(|(name, feature, _)| (name, feature))
}
