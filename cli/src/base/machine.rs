//! The machine on which a command runs.

use super::exit::{Exit, Failure};
use super::output::say;
use kraftlog_core::node::NodeConfig;
use kraftlog_io::{BackendChoice, BackendReport, Rt, ThreadRt};
use std::path::Path;
use std::sync::Arc;

/// Clock and random numbers of this machine.
pub(crate) fn machine() -> Result<Arc<dyn Rt>, Failure> {
    match ThreadRt::open(Path::new("."), BackendChoice::Portable) {
        Ok((rt, _)) => Ok(rt),
        Err(error) => Err(Failure::of(Exit::FINDINGS, "IoError", &error)),
    }
}

/// This machine with the back end that `KRAFTLOG_IO` names, or else the portable one. Warns if the named one cannot be used.
pub(crate) fn machine_for(
    config: &NodeConfig,
    exit: Exit,
) -> Result<(Arc<ThreadRt>, BackendReport), Failure> {
    let (rt, report) = ThreadRt::from_env_or_portable(config.metadata_dir(), BackendChoice::Portable)
        .map_err(|error| Failure::of(exit, "IoError", &error))?;

    let is_auto = matches!(BackendChoice::from_env_or(BackendChoice::Portable), Ok(BackendChoice::Auto));
    if let (false, "portable", Some(reason)) = (is_auto, report.backend, &report.reason) {
        say(format_args!(
            "warning: {reason}. This command ignores KRAFTLOG_IO, but a kraftlog node does not start with this value."
        ));
    }
    Ok((rt, report))
}

/// The name of this machine.
pub(crate) fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}
