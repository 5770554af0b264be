//! What a start finds in the log directories of a node, before any decision. This file writes nothing.

use super::config::{NodeConfig, ProcessRole};
use super::ensemble::{DirState, Ensemble};
use super::other_kind::store_among;
use super::survey::{DirSurvey, survey};
use crate::bootstrap::zero_checkpoint_has_voters;
use crate::recover::decide::decision::recorded_voters;
use crate::values::config::LogConfig;
use crate::values::ids::NodeId;
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::names;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::{Disk, IoError};
use std::fmt;
use std::path::{Path, PathBuf};

/// What a node is to the metadata quorum. Only a bootstrap controller must be formatted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StartRole {
    /// It is not a controller.
    Broker,
    /// A controller that cannot take part in the first election of its cluster. It can become a voter later.
    ObserverController,
    /// A controller that can take part in the first election: a static voter, or one with a voter set in its
    /// zero checkpoint. It must not guess its cluster.
    BootstrapController,
}

impl fmt::Display for StartRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            StartRole::Broker => "broker",
            StartRole::ObserverController => "observer controller",
            StartRole::BootstrapController => "bootstrap controller",
        })
    }
}

/// What a start finds in the log directories. [`plan`](StartFindings::plan) decides what to do with it.
#[derive(Debug, Clone)]
pub struct StartFindings {
    pub(super) node_id: NodeId,
    pub(super) role: StartRole,
    /// The node only keeps a [copy](NodeConfig::of_copy) of the log.
    pub(super) is_copy: bool,
    pub(super) ensemble: Ensemble,
    /// The content of the directories that have no `meta.properties`.
    pub(super) blank: Vec<DirSurvey>,
    /// The refusal of a directory that contains a WAL or a Raft store.
    pub(super) wrong_kind: Option<OpenError>,
    /// A metadata log outside of the metadata directory.
    pub(super) misplaced_log: Option<PathBuf>,
    /// The directory id that the newest voter set has for this node. It is only read if the metadata directory
    /// has lost its id.
    pub(super) recorded_id: Result<Option<Uuid>, OpenError>,
}

impl StartFindings {
    /// Reads the log directories, without locks.
    ///
    /// # Errors
    /// If the content of a directory that seems to be new cannot be listed, or if file handles or memory are short.
    ///
    /// # Cancel safety
    /// Dropping the future has no effect, because nothing is written.
    pub async fn read(disk: &dyn Disk, config: &NodeConfig) -> Result<StartFindings, IoError> {
        let ensemble = Ensemble::load(disk, &config.all_dirs(), config.metadata_dir()).await;
        ensemble.check_no_shortage()?;

        let blank = blank_dirs(disk, &ensemble).await?;
        let log_config = config.has_role(ProcessRole::Controller).then(|| config.log_config());
        Ok(StartFindings {
            node_id: config.node_id(),
            role: role(disk, config).await?,
            is_copy: !config.has_role(ProcessRole::Broker) && !config.has_role(ProcessRole::Controller),
            blank,
            wrong_kind: store_among(disk, &ensemble).await?,
            misplaced_log: misplaced_log(disk, &ensemble).await,
            recorded_id: recorded_id(disk, &ensemble, config.node_id(), log_config).await,
            ensemble,
        })
    }

    /// The same for a metadata directory alone, whose node may be a controller.
    pub(super) async fn of_dir(
        disk: &dyn Disk,
        dir: &Path,
        node_id: NodeId,
    ) -> Result<StartFindings, IoError> {
        let ensemble = Ensemble::load(disk, &[dir.to_path_buf()], dir).await;
        ensemble.check_no_shortage()?;

        Ok(StartFindings {
            node_id,
            role: role_of_controller(disk, dir).await?,
            is_copy: false,
            blank: blank_dirs(disk, &ensemble).await?,
            // A Raft store may have an identity.
            wrong_kind: None,
            misplaced_log: None,
            recorded_id: recorded_id(disk, &ensemble, node_id, Some(LogConfig::default())).await,
            ensemble,
        })
    }

    /// Returns what the node is to the metadata quorum.
    pub fn role(&self) -> StartRole {
        self.role
    }

    /// Returns the log directories with their `meta.properties`.
    pub fn ensemble(&self) -> &Ensemble {
        &self.ensemble
    }
}

/// Checks that the metadata log of a node can be opened. This reads what an open reads, and writes nothing.
///
/// # Errors
/// Those of [`MetadataLog::open`](crate::MetadataLog::open), except for locks and writes.
///
/// # Cancel safety
/// Dropping the future has no effect.
pub async fn check_log(disk: &dyn Disk, config: &NodeConfig) -> Result<(), OpenError> {
    recorded_voters(disk, config.metadata_dir(), &config.log_config()).await.map(drop)
}

async fn blank_dirs(disk: &dyn Disk, ensemble: &Ensemble) -> Result<Vec<DirSurvey>, IoError> {
    let is_blank = |path: &Path| matches!(ensemble.dir(path).map(|dir| &dir.state), Some(DirState::Blank));
    let mut blank = survey(disk, ensemble).await?;
    blank.retain(|survey| is_blank(&survey.path));
    Ok(blank)
}

async fn role(disk: &dyn Disk, config: &NodeConfig) -> Result<StartRole, IoError> {
    if !config.has_role(ProcessRole::Controller) {
        return Ok(StartRole::Broker);
    }
    if config.static_voters().iter().any(|voter| voter.id == config.node_id()) {
        return Ok(StartRole::BootstrapController);
    }
    role_of_controller(disk, config.metadata_dir()).await
}

/// For one that is no static voter.
async fn role_of_controller(disk: &dyn Disk, dir: &Path) -> Result<StartRole, IoError> {
    match zero_checkpoint_has_voters(disk, dir).await {
        Err(error) if error.is_shortage() => Err(error),
        // A checkpoint that cannot be read counts as one with voters, as a damaged one does.
        Ok(true) | Err(_) => Ok(StartRole::BootstrapController),
        Ok(false) => Ok(StartRole::ObserverController),
    }
}

/// The metadata partition directory in a log directory that is not the metadata directory. Kafka does not start with one. A data
/// directory that cannot be read has none: the start finds out later whether it can be used.
pub async fn misplaced_log(disk: &dyn Disk, ensemble: &Ensemble) -> Option<PathBuf> {
    // The log may be the right one, under a second name. `Ensemble::verify` refuses that.
    ensemble.check_distinct().ok()?;

    for dir in ensemble.dirs() {
        let is_online = !matches!(dir.state, DirState::Missing | DirState::Error(_));
        let partition_dir = dir.path.join(names::METADATA_PARTITION_DIR);
        if dir.path != ensemble.metadata_dir()
            && is_online
            && matches!(disk.stat(&partition_dir).await, Ok(Some(_)))
        {
            return Some(partition_dir);
        }
    }
    None
}

/// A voter whose directory gets another id is no voter any more, and nobody would notice. Only a controller has a `log_config`.
async fn recorded_id(
    disk: &dyn Disk,
    ensemble: &Ensemble,
    node_id: NodeId,
    log_config: Option<LogConfig>,
) -> Result<Option<Uuid>, OpenError> {
    let props = ensemble.dir(ensemble.metadata_dir()).and_then(|dir| dir.props());
    let has_lost_its_id = props.is_some_and(|props| props.directory_id.is_none());
    let Some(log_config) = log_config.filter(|_| has_lost_its_id) else { return Ok(None) };

    let voters = recorded_voters(disk, ensemble.metadata_dir(), &log_config).await?;
    let own = voters.iter().flat_map(|set| &set.voters).find(|voter| voter.id == node_id.0);
    Ok(own.map(|voter| voter.directory_id).filter(|id| *id != Uuid::ZERO))
}
