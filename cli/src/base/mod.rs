//! What every part of the program stands on. It knows no command.

pub(crate) mod blocking;
pub(crate) mod clock;
pub(crate) mod command_line;
pub(crate) mod exit;
pub(crate) mod machine;
pub(crate) mod output;
pub(crate) mod progress;
pub(crate) mod quoting;
pub(crate) mod secrets;
pub(crate) mod signals;
pub(crate) mod table;
pub(crate) mod temporary_dir;
pub(crate) mod threads;
