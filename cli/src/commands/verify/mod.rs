//! `verify`: prints what the libraries find in directories, archives, and stores. Nothing is written, not even a lock file.

mod args;
#[cfg_attr(not(feature = "observe"), path = "no_backup_check.rs")]
mod check;
mod help;
mod logs;
#[cfg(feature = "observe")]
mod stores;

pub(crate) use args::VerifyArgs;

use crate::base::exit::{Exit, Failure};
use crate::base::output::Output;
use crate::options::config::read_config;
use kraftlog_tools::verify::Target;

pub(crate) fn run(args: &VerifyArgs, out: &mut Output) -> Result<Exit, Failure> {
    let config = args.config.as_deref().map(read_config).transpose()?;
    check::run(args, config.map(Target::node).into_iter().collect(), out)
}
