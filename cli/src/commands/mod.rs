//! The commands, one file each.

#[cfg(feature = "backup")]
pub(crate) mod backup;
pub(crate) mod bench;
pub(crate) mod check_start;
pub(crate) mod demo;
pub(crate) mod diff;
pub(crate) mod dump;
pub(crate) mod feature_dependencies;
pub(crate) mod format;
pub(crate) mod history;
pub(crate) mod info;
pub(crate) mod manual;
#[cfg(feature = "observe")]
pub(crate) mod observe;
pub(crate) mod random_uuid;
pub(crate) mod repair;
pub(crate) mod restore;
#[cfg(feature = "observe")]
pub(crate) mod revert;
pub(crate) mod shell;
pub(crate) mod verify;
pub(crate) mod version_mapping;

use crate::exit::{Exit, Failure};
use crate::input::read_config;
use crate::output::say;
use kraftlog::node::NodeConfig;
use kraftlog_io::{BackendChoice, BackendReport, Rt, ThreadRt};
use std::path::Path;
use std::sync::Arc;

/// Clock and random numbers of this machine.
fn machine() -> Result<Arc<dyn Rt>, Failure> {
    match ThreadRt::open(Path::new("."), BackendChoice::Portable) {
        Ok((rt, _)) => Ok(rt),
        Err(error) => Err(Failure::of(Exit::FINDINGS, "IoError", &error)),
    }
}

/// This machine with the back end that `KRAFTLOG_IO` names, or else the portable one. Warns if the named one cannot be used.
fn machine_for(config: &NodeConfig, exit: Exit) -> Result<(Arc<ThreadRt>, BackendReport), Failure> {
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

/// Milliseconds since 1970.
pub(crate) fn now_ms() -> Result<i64, Failure> {
    Ok(i64::try_from(machine()?.now().as_millis()).unwrap_or(i64::MAX))
}

/// The name of this machine.
pub(crate) fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}
