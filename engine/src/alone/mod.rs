//! A log without a quorum, for the records of one program.
//!
//! Nobody else has these records, so a record is committed when it is durable. The same rule would let a member of a
//! quorum commit records that the others remove. So the open refuses each directory that shows a node, a vote, or voters.
//!
//! An open creates the directory, and begins an epoch. If it finds the disk full, it is repeated with the space of the spare file
//! (`lane/log_lane/spare.rs`).
//!
//! The caller's thread runs this module. It locks the log's state to set one flag.

use crate::files::dir::{MetadataDir, check_path};
use crate::files::spare::release_spare;
use crate::log::handle::MetadataLog;
use crate::log_state::own_state::OWN_STATE_FILE;
use crate::recover::decide::decision::recorded_voters;
use crate::sync::on_lane::on_lane;
use crate::values::config::{LogConfig, Role};
use crate::values::engine_error::EngineError;
use crate::values::error::ErrorKind;
use crate::values::ids::Epoch;
use crate::values::outcome::open_error::OpenError;
use crate::values::outcome::open_report::OpenReport;
use kraftlog_codecs::names::{BOOTSTRAP_CHECKPOINT, META_PROPERTIES, METADATA_PARTITION_DIR, QUORUM_STATE};
use kraftlog_io::atomic::create_dir_all_durably;
use kraftlog_io::task::unblock;
use kraftlog_io::{BackendChoice, Disk, IoErrorKind, LockError, Rt, ThreadRt};
use std::path::Path;

impl MetadataLog {
    /// Opens a log that belongs to no quorum, as the write-ahead log of one program. Creates `path` if it is missing,
    /// locks it, recovers the log from any crash, and begins the next epoch. On a full disk, the log opens, and can be read and
    /// [freed](Self::free_before).
    ///
    /// Append with the epoch [`last_epoch`](Self::last_epoch). Each record is committed as soon as it is durable, so a
    /// [`replay`](Self::replay) returns it, and no truncation removes it. Such a log leads until it is closed: it refuses votes,
    /// voters, and the records of another leader.
    /// The [front page](crate#records-of-your-own-open_alone) has an example.
    ///
    /// # Errors
    /// [`OpenError::NotAlone`] for the directory of a node, whose log stays as it is. [`OpenError::DamagedAlone`].
    /// [`OpenError::LogVanished`] if `path` had a log, and all its files are gone. The kind `Invalid` if `config` has a
    /// node id, static voters, or the role of an observer. Those of [`MetadataDir::open`], [`open`](Self::open), and
    /// [`initialize_leader_epoch`](Self::initialize_leader_epoch).
    ///
    /// # Cancel safety
    /// As [`open`](Self::open). The directory may be created anyway.
    pub async fn open_alone(
        path: &Path,
        config: LogConfig,
    ) -> Result<(MetadataLog, OpenReport), EngineError> {
        check_config(&config)?;
        check_path(path)?;

        let new_dir = path.to_path_buf();
        let (rt, _) =
            unblock(move || ThreadRt::from_env_or_portable(&new_dir, BackendChoice::Portable)).await?;
        create_dir(&*rt, path).await?;

        let dir = match MetadataDir::open(path, BackendChoice::Auto).await {
            // The lock file does not exist, so no log is open here.
            Err(OpenError::Lock(LockError::Io(cause))) if cause.kind() == IoErrorKind::NoSpace => {
                free_spare(&*rt, path).await?;
                let opened = open_locked(MetadataDir::open(path, BackendChoice::Auto).await?, config).await?;
                opened.0.refill_spare().await;
                return Ok(opened);
            }
            dir => dir?,
        };
        drop(rt);

        open_locked(dir, config).await
    }
}

fn check_config(config: &LogConfig) -> Result<(), EngineError> {
    // The open of an observer removes acknowledged records after a damaged batch.
    if config.node_id.is_some() || config.static_voters.is_some() || config.role == Role::Observer {
        let text = "`open_alone` takes no node id, static voters, or role of a quorum; use `LogConfig::for_own_records`";
        return Err(EngineError::new(ErrorKind::Invalid, text));
    }
    Ok(config.check()?)
}

/// The check comes before the lock, so that the directory of a node does not even get a lock file.
pub(crate) async fn create_dir(rt: &dyn Rt, path: &Path) -> Result<(), OpenError> {
    let path = path.to_path_buf();
    let created = on_lane(rt, Path::new("/"), move |disk| {
        Box::pin(async move {
            refuse_files_of_node(&*disk, &path).await?;
            Ok(create_dir_all_durably(&*disk, &path).await?)
        })
    });
    created.await?.unwrap_or(Err(OpenError::LaneGone))
}

/// For a directory whose log is not open.
async fn free_spare(rt: &dyn Rt, path: &Path) -> Result<(), OpenError> {
    let part_dir = path.join(METADATA_PARTITION_DIR);
    let freed = on_lane(rt, path, move |disk| {
        Box::pin(async move {
            if disk.stat(&part_dir).await?.is_some() {
                release_spare(&*disk, &part_dir).await?;
            }
            Ok(())
        })
    });
    freed.await?.unwrap_or(Err(OpenError::LaneGone))
}

pub(crate) async fn open_locked(
    dir: MetadataDir,
    config: LogConfig,
) -> Result<(MetadataLog, OpenReport), EngineError> {
    let path = dir.path().to_path_buf();
    let config = LogConfig { is_alone: true, ..config };
    let (log, report) = open_unless_of_quorum(dir, config).await.map_err(|error| {
        let has_own_advice = matches!(error, OpenError::Io(_) | OpenError::LogVanished { .. });
        let is_damage = error.kind() == ErrorKind::Corrupt && !has_own_advice;
        if is_damage { OpenError::DamagedAlone { path, cause: Box::new(error) } } else { error }
    })?;

    log.initialize_leader_epoch(Epoch(log.last_epoch().0.saturating_add(1))).await?;
    log.shared().log_state.change(|state| state.start_alone());
    Ok((log, report))
}

async fn open_unless_of_quorum(
    dir: MetadataDir,
    config: LogConfig,
) -> Result<(MetadataLog, OpenReport), OpenError> {
    let (path, options) = (dir.path().to_path_buf(), config.clone());
    let checked = on_lane(&**dir.rt(), dir.path(), move |disk| {
        Box::pin(async move { refuse_quorum(&*disk, &path, &options).await })
    });
    checked.await?.unwrap_or(Err(OpenError::LaneGone))?;

    MetadataLog::open(dir, config).await
}

/// Looks at the files again, because a format may have come before the lock. A copy of a log may have only its voters.
async fn refuse_quorum(disk: &dyn Disk, dir: &Path, config: &LogConfig) -> Result<(), OpenError> {
    refuse_files_of_node(disk, dir).await?;

    if recorded_voters(disk, dir, config).await?.is_some() {
        return Err(OpenError::NotAlone { path: dir.join(METADATA_PARTITION_DIR) });
    }
    Ok(())
}

async fn refuse_files_of_node(disk: &dyn Disk, dir: &Path) -> Result<(), OpenError> {
    let [vote, own_vote] =
        [QUORUM_STATE, OWN_STATE_FILE].map(|name| dir.join(METADATA_PARTITION_DIR).join(name));

    for path in [dir.join(META_PROPERTIES), dir.join(BOOTSTRAP_CHECKPOINT), vote, own_vote] {
        if disk.stat(&path).await?.is_some() {
            return Err(OpenError::NotAlone { path });
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
