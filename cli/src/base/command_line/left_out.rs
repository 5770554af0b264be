//! What a build without all features says about a command or an option that it lacks.

use clap::error::{ContextKind, ErrorKind};

/// The commands that this build lacks, and two options for backups.
const MISSING: &[&str] = if cfg!(feature = "observe") {
    &[]
} else {
    &["observe", "revert", "backup", "--backup-to", "--identity"]
};

pub(crate) const ADVICE: &str = "For all commands, use `cargo run -- COMMAND` or `cargo install --locked --path cli` in a clone. \
                      They need a C compiler, make, and Perl.";

/// The note below a usage error whose cause is a missing feature.
pub(crate) fn note_for_error(error: &clap::Error) -> Option<String> {
    let typed = match error.kind() {
        ErrorKind::InvalidSubcommand => error.get(ContextKind::InvalidSubcommand)?.to_string(),
        ErrorKind::UnknownArgument => error.get(ContextKind::InvalidArg)?.to_string(),
        _ => return None,
    };

    let name = MISSING.iter().find(|name| **name == typed)?;
    Some(format!("note: this build has no `{name}`, because it lacks the feature `observe`. {ADVICE}"))
}

/// The last paragraph of `--help`, if this build lacks something.
pub(crate) fn note_for_help() -> Option<String> {
    let commands: Vec<&str> = MISSING.iter().copied().filter(|name| !name.starts_with('-')).collect();
    if commands.is_empty() {
        return None;
    }
    Some(format!("This build reads no backups, and lacks these commands: {}.\n{ADVICE}", commands.join(", ")))
}
