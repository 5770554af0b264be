//! Formats the log directories of a node, like `kafka-storage format` of Kafka 4.4.
//!
//! [`format()`] does it in one call. It has two steps, so that everything that can be refused is refused before the
//! first write: [`FormatPlan::make`] reads the directories and decides, and [`FormatPlan::execute`] writes. The files
//! have Kafka's bytes, except for ids and times.
//!
//! Each step is done for all directories before the next one begins:
//!
//! 1. Create and lock the directory.
//! 2. Write its future `meta.properties` with the name `kraftlog.format`.
//! 3. Write the checkpoints.
//! 4. Rename `kraftlog.format` to `meta.properties`. Now the directory is formatted. The metadata directory is last.
//!
//! A failure before the fourth step removes all new files; an old `bootstrap.checkpoint` may be gone. A crash leaves directories with `kraftlog.format`, which no node
//! uses. The same format continues them, and one with other ids is refused. `docs/write-order.md` has the details.
//!
//! This module refuses some cases that Kafka accepts: a cluster id with blanks at its ends or control
//! characters, a `meta.properties` without content, a metadata directory that cannot be used, and a directory
//! that contains a log but no cluster id. See `docs/differences.md`.
//!
//! [`format()`] runs on the lane `kraftlog-files`, and the steps of a [`FormatPlan`] on the caller's thread. They lock only directories.

mod checkpoint;
mod error;
mod execute;
mod levels;
mod options;
mod plan;
mod request;
mod voters;
mod warning;

pub use checkpoint::{CheckpointTimes, zero_checkpoint};
pub use error::FormatError;
pub use execute::{FormatEvent, FormatFailure};
pub use levels::ReleaseVersion;
#[cfg(feature = "image")]
pub(crate) use options::first_records;
pub use plan::{DirKind, FormatPlan, PlannedDir};
pub use request::{FormatRequest, Layout, QuorumArgument};
pub use voters::{
    EntryPart, InitialController, InitialControllersError, VoterProblem, parse_initial_controllers,
};
pub use warning::FormatWarning;

use crate::sync::on_lane::on_lane;
use kraftlog_io::{BackendChoice, Rt, ThreadRt};
use std::path::Path;
use std::sync::Arc;

/// Formats the log directories of a node, and returns the plan that was executed.
///
/// On return, all directories are formatted and durable, except those in [`FormatPlan::skipped`].
///
/// ```
/// use kraftlog::codecs::properties::Properties;
/// use kraftlog::format::{FormatRequest, QuorumArgument, format_blocking};
/// use kraftlog::node::NodeConfig;
///
/// # let temporary = tempfile::tempdir()?;
/// # let path = temporary.path().join("data");
/// # let path = path.to_str().ok_or("not UTF-8")?;
/// // The content of server.properties.
/// let properties: Properties = [
///     ("process.roles", "controller"),
///     ("node.id", "1"),
///     ("listeners", "CONTROLLER://localhost:9093"),
///     ("controller.listener.names", "CONTROLLER"),
///     ("controller.quorum.bootstrap.servers", "localhost:9093"),
///     ("log.dirs", path),
/// ]
/// .into_iter()
/// .collect();
/// let mut request = FormatRequest::new(NodeConfig::from_properties(&properties)?, "Jk01gj4RQRegVl2GLqYuTg");
/// request.quorum = QuorumArgument::Standalone;
/// let plan = format_blocking(&request)?;
/// assert_eq!(plan.dirs().len(), 1);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # Errors
/// [`FormatError`]. A refused format changes nothing. After an I/O error, call it again with the same request.
///
/// # Cancel safety
/// A format that has begun continues to its end.
pub async fn format(request: &FormatRequest) -> Result<FormatPlan, FormatError> {
    let request = request.clone();
    let (rt, _) = ThreadRt::from_env_or_portable(request.config.metadata_dir(), BackendChoice::Portable)?;
    let own_rt = Arc::clone(&rt);
    let formatted = on_lane(&*rt, Path::new("/"), move |disk| {
        Box::pin(async move {
            let plan = FormatPlan::make(&*disk, &request, &mut || own_rt.random()).await?;
            plan.execute(&*disk, &*own_rt, |_| {}).await.map_err(|failure| failure.error)?;
            Ok(plan)
        })
    });
    formatted.await?.ok_or(FormatError::LaneGone)?
}

/// Like [`format()`], but blocks this thread.
///
/// # Errors
/// See [`format()`].
pub fn format_blocking(request: &FormatRequest) -> Result<FormatPlan, FormatError> {
    kraftlog_io::rt::block_on(format(request))
}
