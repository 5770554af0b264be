//! Stores with any options of the engine, for the tests.

use crate::files::dir::MetadataDir;
use crate::log::handle::MetadataLog;
use crate::raft_store::RaftStore;
use crate::store::handle::Store;
use crate::values::config::LogConfig;
use crate::values::engine_error::EngineError;
use crate::values::kind::LogKind;
use crate::values::outcome::open_report::OpenReport;
use crate::wal::Wal;

/// The file that reserves space for a full disk. It also tells a store of 0.2.0 from a KRaft log.
pub const SPARE_FILE: &str = crate::files::spare::SPARE_FILE;

/// The default options with which a directory of this kind is opened.
pub fn config_for(kind: LogKind) -> LogConfig {
    if kind.is_store() { LogConfig::for_store(kind) } else { LogConfig::default() }
}

/// `config` is derived from [`config_for`].
pub async fn open_wal(dir: MetadataDir, config: LogConfig) -> Result<(Wal, OpenReport), EngineError> {
    let (store, report) = Store::open(dir, LogConfig { kind: LogKind::Wal, ..config }).await?;
    Ok((Wal::new(store), report))
}

/// `config` is derived from [`config_for`].
pub async fn open_raft_store(
    dir: MetadataDir,
    config: LogConfig,
) -> Result<(RaftStore, OpenReport), EngineError> {
    let (store, report) = Store::open(dir, LogConfig { kind: LogKind::RaftStore, ..config }).await?;
    Ok((RaftStore { store }, report))
}

/// The engine behind a WAL, only to look at it.
pub fn log_of_wal(wal: &Wal) -> &MetadataLog {
    &wal.store.log
}

/// The engine behind a Raft store, only to look at it.
pub fn log_of_raft_store(store: &RaftStore) -> &MetadataLog {
    &store.store.log
}
