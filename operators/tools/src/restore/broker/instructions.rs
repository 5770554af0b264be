//! What a restore tells one broker, and how far the broker has come with it.
//!
//! `kraftlog.fit-ID` and `kraftlog.join` are JSON objects with version 1.
//! They have version 3 if a replica comes back or gets markers, because an older program would not close it. In 0.1.2, they had version 2 if they
//! asked for markers, saved replicas, or new directory ids. kraftlog refuses other versions, and ignores unknown keys.

use super::file_change::FileChange;
use crate::offline::survey::is_topic_name;
use crate::offline::{Place, Replica, Survey, Target};
use crate::plan_id::PlanId;
use crate::restore::dirs::BROKER_FILE_PREFIX;
use crate::restore::error::RestoreError;
use crate::restore::fit::{BrokerTask, NewDirectoryId, ReplicaAction};
use crate::restore::json_file::{self, VERSION, VERSION_WITH_CLOSING};
use crate::restore::summary::FitSummary;
use kraftlog_codecs::names::{PartitionDir, PartitionDirState};
use kraftlog_codecs::transactions::MARKER_BYTES;
use kraftlog_core::NodeId;
use kraftlog_core::internal::JOIN_JOURNAL;
use kraftlog_io::{Disk, EntryKind, IoError};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The file `kraftlog.fit-ID` beside the restored log. It is all that its broker needs, and has no secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Instructions {
    pub(crate) version: u32,
    /// The epoch of the restore.
    pub(crate) epoch: i32,
    /// True for a static quorum.
    pub(crate) is_static: bool,
    /// The survey of this broker that the restore has used.
    pub(crate) survey: Survey,
    pub(crate) tasks: Vec<BrokerTask>,
    /// The id of the plan of the restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) plan: Option<PlanId>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) new_directory_ids: Vec<NewDirectoryId>,
    /// False for the plans of 0.1.1 and 0.1.2, which have no marker for a replica with a torn end.
    #[serde(default)]
    pub(crate) ends_torn_replicas: bool,
    /// The replicas that come back as leaders, if the survey does not list their open transactions. The join looks for these.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) unseen_leaders: BTreeSet<String>,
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
    /// The content of `kraftlog.fit-ID`.
    pub(super) instructions: Instructions,
    /// For the replicas that get their names back or get markers, by the place of their task.
    pub(super) closings: BTreeMap<usize, Vec<FileChange>>,
}

impl Instructions {
    pub(crate) fn new(
        summary: &FitSummary,
        mut survey: Survey,
        tasks: Vec<BrokerTask>,
        new_directory_ids: Vec<NewDirectoryId>,
        unseen_leaders: BTreeSet<String>,
    ) -> Instructions {
        for replica in survey.directories.iter_mut().flat_map(|dir| &mut dir.replicas) {
            replica.transactions = None;
        }

        // Only a replica that must be closed is copied, or gives its directory a new id.
        let version =
            if tasks.iter().any(BrokerTask::needs_closing) { VERSION_WITH_CLOSING } else { VERSION };
        let FitSummary { epoch, is_static, plan, .. } = *summary;

        Instructions {
            version,
            epoch,
            is_static,
            survey,
            tasks,
            plan,
            new_directory_ids,
            ends_torn_replicas: true,
            unseen_leaders,
        }
    }

    /// A replica that comes back with an open transaction for which this plan has no marker.
    pub(super) fn left_open<'a>(&self, now: &'a Survey) -> Option<&'a Replica> {
        let has_open =
            |replica: &&Replica| replica.transactions.as_ref().is_some_and(|all| !all.open.is_empty());
        let unseen = now.replicas().filter(|replica| self.unseen_leaders.contains(&*replica.name));

        unseen.chain(self.torn(now).filter(|replica| replica.is_set_aside())).find(has_open)
    }

    /// The replicas that the broker will use with a torn end and an open transaction, if this plan has no markers for such replicas.
    pub(super) fn torn<'a>(&self, now: &'a Survey) -> impl Iterator<Item = &'a Replica> {
        let directories = now.directories.iter().enumerate().filter(|_| !self.ends_torn_replicas);

        directories.flat_map(move |(directory, dir)| {
            let is_used = move |replica: &Replica| match self
                .tasks_in(directory)
                .find(|task| task.name == *replica.name)
            {
                Some(task) => task.action != ReplicaAction::MoveAway,
                None => !replica.is_set_aside(),
            };
            let is_torn =
                |replica: &Replica| replica.transactions.as_ref().is_some_and(|all| all.has_torn_end);
            dir.replicas.iter().filter(move |replica| is_torn(replica) && is_used(replica))
        })
    }

    /// `restored` is the file itself, a folder with it, or a directory with the restored log.
    pub(super) async fn find(
        disk: &dyn Disk,
        restored: &Path,
        broker: i32,
    ) -> Result<Option<Instructions>, RestoreError> {
        let found = if matches!(disk.stat(restored).await?, Some(entry) if entry.kind == EntryKind::File) {
            json_file::read(disk, restored, Instructions::check).await?
        } else {
            let part_dir = Place::of(disk, &Target::dir(restored)).await?.part_dir;
            match Instructions::read(disk, &part_dir, broker).await? {
                None => Instructions::read(disk, restored, broker).await?,
                found => found,
            }
        };

        match found.as_ref().map(|found| found.survey.node_id) {
            Some(other) if other != broker => Err(RestoreError::OtherBroker {
                path: restored.to_path_buf(),
                found: NodeId(other),
                node_id: NodeId(broker),
            }),
            _ => Ok(found),
        }
    }

    pub(crate) fn path(part_dir: &Path, broker: i32) -> PathBuf {
        part_dir.join(format!("{BROKER_FILE_PREFIX}{broker}"))
    }

    pub(crate) async fn read(
        disk: &dyn Disk,
        part_dir: &Path,
        broker: i32,
    ) -> Result<Option<Instructions>, RestoreError> {
        json_file::read(disk, &Instructions::path(part_dir, broker), Instructions::check).await
    }

    pub(super) fn tasks_in(&self, directory: usize) -> impl Iterator<Item = &BrokerTask> {
        self.tasks.iter().filter(move |task| task.directory == directory)
    }

    /// The replica of a task.
    pub(super) fn replica(&self, task: &BrokerTask) -> Option<&Replica> {
        let replicas = &self.survey.directories.get(task.directory)?.replicas;
        replicas.binary_search_by(|one| (*one.name).cmp(&task.name)).ok().map(|at| &replicas[at])
    }

    /// The names become paths, so each must be that of a partition.
    fn check(&self) -> Result<(), String> {
        self.survey.check().map_err(|error| error.to_string())?;
        let is_valid = |task: &&BrokerTask| {
            let is_live = |name: &str| {
                PartitionDir::parse(name)
                    .is_some_and(|name| name.state == PartitionDirState::Live && is_topic_name(name.topic))
            };
            let has_room =
                |replica: &Replica| replica.end.checked_add_unsigned(task.markers.len() as u64 + 1).is_some();
            self.replica(task).is_some_and(has_room)
                && !matches!(&task.action, ReplicaAction::Use { new_name: Some(name), .. } if !is_live(name))
        };
        let is_surveyed = |id: &NewDirectoryId| {
            self.survey.directories.get(id.directory).is_some_and(|dir| dir.directory_id == id.old)
                && !id.new.is_reserved_directory()
        };
        match self.tasks.iter().find(|task| !is_valid(task)) {
            None if !self.new_directory_ids.iter().all(is_surveyed) => {
                Err("a new directory id is not valid".to_owned())
            }
            Some(task) => Err(format!("the task for {:?} is not valid", task.name)),
            None if self.epoch < 0 => Err(format!("it has the epoch {}", self.epoch)),
            None => Ok(()),
        }
    }
}

impl Journal {
    pub(super) fn new(instructions: Instructions, moves_log: bool) -> Journal {
        Journal {
            version: instructions.version,
            is_done: false,
            moves_log,
            instructions,
            closings: BTreeMap::new(),
        }
    }

    /// The names of the replicas in one log directory with their sizes, before or after the tasks.
    pub(super) fn sizes(&self, directory: usize, is_done: bool) -> BTreeMap<String, u64> {
        let replicas = &self.instructions.survey.directories[directory].replicas;
        let mut sizes = BTreeMap::from_iter(replicas.iter().map(|one| (one.name.to_string(), one.bytes)));
        let mut renamed = Vec::new();
        let tasks = self.instructions.tasks.iter().enumerate();
        for (number, task) in tasks.filter(|(_, task)| is_done && task.directory == directory) {
            if let Some(size) = sizes.get_mut(&task.name) {
                let cuts = self.closings.get(&number).into_iter().flatten().map(FileChange::cut_bytes);
                *size = cuts
                    .fold(*size, u64::saturating_sub)
                    .saturating_add((task.markers.len() * MARKER_BYTES) as u64);
            }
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

    pub(super) async fn read(disk: &dyn Disk, home: &Path) -> Result<Option<Journal>, RestoreError> {
        json_file::read(disk, &home.join(JOIN_JOURNAL), Journal::check).await
    }

    fn check(&self) -> Result<(), String> {
        self.instructions.check()?;
        match self.closings.values().flatten().find(|closing| !closing.is_valid()) {
            Some(closing) => Err(format!("the change of {:?} is not valid", closing.file_name())),
            None => Ok(()),
        }
    }

    pub(super) async fn write(&self, disk: &dyn Disk, home: &Path) -> Result<(), IoError> {
        json_file::write(disk, &home.join(JOIN_JOURNAL), self).await
    }
}
