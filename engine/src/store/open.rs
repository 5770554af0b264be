//! Opens a store: creates and locks its directory, and recovers its log.

use crate::files::dir::{MetadataDir, check_path};
use crate::files::spare::release_spare;
use crate::log::handle::MetadataLog;
use crate::store::handle::Store;
use crate::sync::Ordering;
use crate::values::config::LogConfig;
use crate::values::engine_error::EngineError;
use crate::values::error::ErrorKind;
use crate::values::outcome::open_error::OpenError;
use crate::values::outcome::open_report::OpenReport;
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_io::atomic::create_dir_all_durably;
use kraftlog_io::rt::block_on;
use kraftlog_io::task::unblock;
use kraftlog_io::{BackendChoice, IoErrorKind, LockError, PortableDisk};
use std::path::PathBuf;

/// Creates the directory if it is missing, and locks it.
pub(crate) async fn lock_dir(path: PathBuf, backend: BackendChoice) -> Result<MetadataDir, OpenError> {
    check_path(&path)?;
    let new_dir = path.clone();
    unblock(move || block_on(create_dir_all_durably(&*PortableDisk::new(), &new_dir))).await?;

    match MetadataDir::open(&path, backend).await {
        // The lock file could not be created, so no log is open here. The open fills the spare file again.
        Err(OpenError::Lock(LockError::Io(cause))) if cause.kind() == IoErrorKind::NoSpace => {
            let part_dir = path.join(METADATA_PARTITION_DIR);
            let released = unblock(move || block_on(release_spare(&*PortableDisk::new(), &part_dir))).await;
            released.map_err(|_| OpenError::Lock(LockError::Io(cause)))?;
            MetadataDir::open(&path, backend).await
        }
        locked => locked,
    }
}

impl Store {
    /// Recovers the log in `dir`. `config` is derived from [`LogConfig::for_store`].
    pub(crate) async fn open(
        dir: MetadataDir,
        config: LogConfig,
    ) -> Result<(Store, OpenReport), EngineError> {
        assert!(config.kind.is_store(), "the options are those of a store");
        let (path, kind) = (dir.path().to_path_buf(), config.kind);
        let has_written_identity = dir.inner().has_written_identity.load(Ordering::SeqCst);
        let config = LogConfig { has_written_identity, ..config };

        match MetadataLog::open(dir, config).await {
            Ok((log, report)) => Ok((Store { log }, report)),
            Err(error) if is_damage(&error) => {
                Err(OpenError::DamagedStore { path, kind, cause: Box::new(error) }.into())
            }
            Err(error) => Err(error.into()),
        }
    }
}

/// These errors get advice that fits the kind of the store.
fn is_damage(error: &OpenError) -> bool {
    error.kind() == ErrorKind::Corrupt && !matches!(error, OpenError::Io(_) | OpenError::LogVanished { .. })
}
