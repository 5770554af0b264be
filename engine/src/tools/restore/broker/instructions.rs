//! What a restore tells one broker, and how far the broker has come with it.

use super::closing::Closing;
use crate::node::JOIN_JOURNAL;
use crate::offline::Survey;
use crate::offline::survey::is_topic_name;
use crate::tools::restore::dirs::FIT;
use crate::tools::restore::error::RestoreError;
use crate::tools::restore::fit::{BrokerTask, ReplicaAction};
use crate::tools::restore::json_file::{self, VERSION};
use kraftlog_codecs::names::{PartitionDir, PartitionDirState};
use kraftlog_io::{Disk, IoError};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The file `kraftlog.fit-ID` beside the restored log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Instructions {
    pub(crate) version: u32,
    /// The epoch of the restore.
    pub(crate) epoch: i32,
    pub(crate) is_static: bool,
    pub(crate) survey: Survey,
    pub(crate) tasks: Vec<BrokerTask>,
}

/// The file `kraftlog.join` in the metadata directory of a broker.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Journal {
    pub(super) version: u32,
    /// If this is false and `meta.properties` exists, the join has changed nothing.
    pub(super) is_done: bool,
    /// False for a controller that gets the restored log.
    pub(super) moves_log: bool,
    pub(super) instructions: Instructions,
    /// For the replicas that get their names back, by the place of their task.
    pub(super) closings: BTreeMap<usize, Vec<Closing>>,
}

impl Instructions {
    pub(crate) fn path(part_dir: &Path, broker: i32) -> PathBuf {
        part_dir.join(format!("{FIT}-{broker}"))
    }

    pub(crate) async fn read(
        disk: &dyn Disk,
        part_dir: &Path,
        broker: i32,
    ) -> Result<Option<Instructions>, RestoreError> {
        json_file::read(disk, &Instructions::path(part_dir, broker), Instructions::check).await
    }

    /// The names of the replicas in one log directory with their sizes, before or after the tasks.
    pub(super) fn sizes(&self, directory: usize, is_done: bool) -> BTreeMap<String, u64> {
        let replicas = &self.survey.directories[directory].replicas;
        let mut sizes = BTreeMap::from_iter(replicas.iter().map(|one| (one.name.to_string(), one.bytes)));
        let mut renamed = Vec::new();
        for task in self.tasks_in(directory).filter(|_| is_done) {
            match &task.action {
                ReplicaAction::MoveAway => drop(sizes.remove(&task.name)),
                ReplicaAction::Use { new_name, .. } => {
                    renamed.extend(new_name.clone().and_then(|name| Some((name, sizes.remove(&task.name)?))))
                }
            }
        }
        sizes.extend(renamed);
        sizes
    }

    pub(super) fn tasks_in(&self, directory: usize) -> impl Iterator<Item = &BrokerTask> {
        self.tasks.iter().filter(move |task| task.directory == directory)
    }

    /// The names become paths, so each must be that of a partition.
    fn check(&self) -> Result<(), String> {
        self.survey.check().map_err(|error| error.to_string())?;
        let is_valid = |task: &&BrokerTask| {
            let is_live = |name: &str| {
                PartitionDir::parse(name)
                    .is_some_and(|name| name.state == PartitionDirState::Live && is_topic_name(name.topic))
            };
            let dir = self.survey.directories.get(task.directory);
            dir.is_some_and(|dir| dir.replicas.binary_search_by(|one| (*one.name).cmp(&task.name)).is_ok())
                && !matches!(&task.action, ReplicaAction::Use { new_name: Some(name), .. } if !is_live(name))
        };
        match self.tasks.iter().find(|task| !is_valid(task)) {
            Some(task) => Err(format!("the task for {:?} is not valid", task.name)),
            None if self.epoch < 0 => Err(format!("it has the epoch {}", self.epoch)),
            None => Ok(()),
        }
    }
}

impl Journal {
    pub(super) fn new(instructions: Instructions, moves_log: bool) -> Journal {
        Journal { version: VERSION, is_done: false, moves_log, instructions, closings: BTreeMap::new() }
    }

    pub(super) async fn read(disk: &dyn Disk, home: &Path) -> Result<Option<Journal>, RestoreError> {
        json_file::read(disk, &home.join(JOIN_JOURNAL), |journal: &Journal| journal.instructions.check())
            .await
    }

    pub(super) async fn write(&self, disk: &dyn Disk, home: &Path) -> Result<(), IoError> {
        json_file::write(disk, &home.join(JOIN_JOURNAL), self).await
    }
}
