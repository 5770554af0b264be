//! Formats the log directories of a node, like `kafka-storage format` of Kafka 4.4.
//!
//! [`format()`] does it in one call. It has two steps, so that everything that can be refused is refused before the
//! first write: [`FormatPlan::make`] reads the directories and decides, and [`FormatPlan::execute`] writes. The files
//! have Kafka's bytes, except for ids and times.
//!
//! A node can have several log directories. If only some of them are formatted, the cause can be an interrupted format, which
//! must be easy to complete. It can also be a new disk, which needs the operator's decision (`--ignore-formatted`). To tell the
//! two apart, `format` does each step for all directories before it begins the next step.
//!
//! 1. Create and lock the directory.
//! 2. Write its future `meta.properties` with the name `kraftlog.format`.
//! 3. With the layout of Kafka 4.3 and earlier, write `bootstrap.checkpoint`. If the directory gets a zero checkpoint: create
//!    the partition directory durably; write the snapshot. With the layout of 4.4, remove an old `bootstrap.checkpoint`; sync
//!    the directory. Remove the `kraftlog.has-log` of an earlier log.
//! 4. Rename `kraftlog.format` to `meta.properties`. Now the directory is formatted. The metadata directory is last.
//!
//! A failure before the fourth step removes all new files; an old `bootstrap.checkpoint` or `kraftlog.has-log` may be gone.
//!
//! A crash leaves one of these states:
//!
//! | state | a start, also of Kafka | the same format | a format with other ids |
//! | --- | --- | --- | --- |
//! | empty directories | as without a format | begins again | is accepted |
//! | some `kraftlog.format`, no `meta.properties` | refused | writes everything again, with the stored ids | refused until you delete that file |
//! | some `meta.properties`, otherwise `kraftlog.format` | refused | completes the others | refused |
//! | all `meta.properties` | starts | refused; with `--ignore-formatted` it does nothing | refused |
//!
//! If one directory is formatted and another has neither `kraftlog.format` nor `meta.properties`, the second is a new disk or
//! has lost its `meta.properties`. A power cut during a rename can also leave this state, on a file system whose renames are
//! not atomic. The same `format` command then refuses, unless you add `--ignore-formatted`. With data in the second directory,
//! it refuses even then.
//!
//! A `kraftlog.format` beside a `meta.properties` has no effect. Both exist, for example, if `kafka-storage format` ran after
//! an interrupted format.
//!
//! This module refuses some cases that Kafka accepts: a cluster id with blanks at its ends or control
//! characters, a `meta.properties` without content, a metadata directory that cannot be used, and a directory
//! that contains a log but no cluster id. See `docs/differences.md`.
//! A cluster id must also be ASCII, because Kafka does not read other characters back as it wrote them.
//!
//! [`format()`] runs on the lane `kraftlog-files`, and the steps of a [`FormatPlan`] on the caller's thread. They lock only directories.
//!
//! The default layout follows the metadata.version. With the layout of 4.4, a controller of Kafka 4.3 loses the features and SCRAM
//! users, and an older one fails, or never writes the bootstrap records to its log.

pub(crate) mod checkpoint;
mod error;
mod execute;
pub(crate) mod levels;
pub(crate) mod options;
mod plan;
mod request;
mod voters;
mod warning;

pub use crate::scram::ScramProblem;
pub use error::{FormatError, VoterProblem};
pub use execute::{FormatEvent, FormatFailure};
pub use plan::{DirKind, FormatPlan, PlannedDir};
pub use request::{FormatRequest, Layout, QuorumArgument};
pub use voters::InitialController;
pub use warning::FormatWarning;

use crate::sync::on_lane::on_lane;
use kraftlog_io::rt::LocalFuture;
use kraftlog_io::task::unblock;
use kraftlog_io::{BackendChoice, Disk, Rt, ThreadRt};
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
    let dir = request.config.metadata_dir().to_path_buf();
    let (rt, _) = unblock(move || ThreadRt::from_env_or_portable(&dir, BackendChoice::Portable)).await?;
    let own_rt = Arc::clone(&rt);
    let formatted = on_lane(&*rt, Path::new("/"), move |disk| plan_and_execute(disk, own_rt, request));
    formatted.await?.ok_or(FormatError::LaneGone)?
}

#[inline(never)]
fn plan_and_execute(
    disk: Arc<dyn Disk>,
    rt: Arc<dyn Rt>,
    request: FormatRequest,
) -> LocalFuture<'static, Result<FormatPlan, FormatError>> {
    Box::pin(async move {
        let plan = FormatPlan::make(&*disk, &request, &mut || rt.random()).await?;
        plan.execute(&*disk, &*rt, |_| {}).await.map_err(|failure| failure.error)?;
        Ok(plan)
    })
}

/// Like [`format()`], but blocks this thread.
///
/// # Errors
/// See [`format()`].
pub fn format_blocking(request: &FormatRequest) -> Result<FormatPlan, FormatError> {
    kraftlog_io::rt::block_on(format(request))
}
