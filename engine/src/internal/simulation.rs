//! What the simulations need from calls that always use the real disk.

use crate::alone::{create_dir, open_locked};
use crate::files::dir::MetadataDir;
use crate::log::handle::MetadataLog;
use crate::values::config::LogConfig;
use crate::values::engine_error::EngineError;
use crate::values::outcome::open_report::OpenReport;
use kraftlog_io::{BackendReport, Rt};
use std::path::Path;
use std::sync::Arc;

/// The steps of [`MetadataLog::open_alone`], on the disk of this runtime.
pub async fn open_alone_with_rt(
    path: &Path,
    config: LogConfig,
    rt: Arc<dyn Rt>,
    backend: BackendReport,
) -> Result<(MetadataLog, OpenReport), EngineError> {
    create_dir(&*rt, path).await?;
    open_locked(MetadataDir::with_rt(path, rt, backend).await?, config).await
}
