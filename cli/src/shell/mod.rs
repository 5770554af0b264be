//! The commands of kafka-metadata-shell: `prompt` reads them, `line` parses them, `place` resolves their paths, `session` runs them.

mod completion;
mod line;
mod place;
mod prompt;
mod session;

pub(crate) use line::Line;
pub(crate) use prompt::read_commands;
pub(crate) use session::Session;
