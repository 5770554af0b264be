//! A broker joins a restored cluster. Everything that can be refused is refused here, before the first write.
//!
//! A join makes a new survey of the broker, and compares it with the survey that the restore used. Then it locks all
//! directories, and compares the names and sizes of the replicas again. `moves.rs` has the writes that follow.

use super::instructions::{Instructions, Journal};
use super::kept::{Kept, old_log};
use super::moves::{Moves, has_files};
use crate::offline::fit_file::FIT;
use crate::offline::survey::replica_sizes;
use crate::offline::{Place, Progress, Replica, Survey, Target};
use crate::plan_id::PlanId;
use crate::restore::dirs::is_join_interrupted;
use crate::restore::error::RestoreError;
use crate::restore::event::RestoreEvent;
use crate::restore::fit::{BrokerTask, NewDirectoryId};
use crate::restore::install::identify;
use crate::restore::summary::FitSummary;
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_codecs::names;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::Epoch;
use kraftlog_core::internal::Ensemble;
use kraftlog_core::node::{NodeConfig, ProcessRole};
use kraftlog_io::atomic::create_dir_all_durably;
use kraftlog_io::{Disk, EntryKind, HeldLock, Rt};
use std::path::{Path, PathBuf};

/// What a broker must do before it starts on metadata that was made to fit its survey.
///
/// ```no_run
/// use kraftlog_core::io::{BackendReport, Disk, Rt};
/// use kraftlog_core::node::NodeConfig;
/// use kraftlog_tools::offline::Survey;
/// use kraftlog_tools::restore::{BrokerJoin, RestoreError, RestorePlan, RestoreRequest};
/// use std::sync::Arc;
///
/// // All nodes are stopped, and on one machine. Between machines, a survey travels in any format of serde.
/// async fn rescue(disk: &dyn Disk, rt: &Arc<dyn Rt>, backend: BackendReport, controller: NodeConfig, brokers: &[NodeConfig])
/// -> Result<(), RestoreError> {
///     let mut surveys = Vec::new();
///     for broker in brokers {
///         surveys.push(Survey::read(disk, broker, &|_| {}).await);
///     }
///     let mut request = RestoreRequest::find(disk, controller, &["/backup".into()], "controller-1".to_owned()).await?;
///     request.surveys = surveys.into();
///     // Refuses a survey with problems. After `RestoreError::Fit`, answer its doubts in `request.choices`.
///     let plan = RestorePlan::make(disk, &request, &mut || rt.random()).await?;
///     plan.execute(disk, rt, backend, &mut |_| {}).await?;
///     for broker in brokers {
///         BrokerJoin::make(disk, broker, plan.metadata_dir(), &|_| {}).await?.execute(disk, &**rt, |_| {}).await?;
///     }
///     Ok(())
/// }
/// ```
#[derive(Debug, Clone)]
pub struct BrokerJoin {
    config: NodeConfig,
    journal: Journal,
    state: JoinState,
    plan: Option<PlanId>,
    torn: Vec<String>,
}

/// How far a [`BrokerJoin`] has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JoinState {
    /// Nothing was changed yet.
    Needed,
    /// It stopped while it moved files. The broker cannot start before it is finished or undone.
    Interrupted,
    /// The broker may start.
    Done,
}

/// The metadata log of a broker that joins.
#[derive(PartialEq, Eq)]
enum OwnLog {
    /// The node fetches the restored log at its start.
    Outdated,
    /// The node is a controller, and has the restored log.
    Restored,
    /// The node is a controller of a static quorum, and must get the restored log before its start.
    AwaitsStaticJoin,
}

impl OwnLog {
    fn of(config: &NodeConfig, is_static: bool, has_this_restore: bool) -> OwnLog {
        match (config.has_role(ProcessRole::Controller), has_this_restore, is_static) {
            (true, true, _) => OwnLog::Restored,
            (true, false, true) => OwnLog::AwaitsStaticJoin,
            _ => OwnLog::Outdated,
        }
    }
}

impl BrokerJoin {
    /// True if [`make`](BrokerJoin::make) is all that this node needs to join `restored`. Otherwise it is a controller that must get the
    /// restored log of a static quorum: use a [`RestorePlan`](crate::restore::RestorePlan) with
    /// [`join`](crate::restore::RestoreRequest::join).
    ///
    /// # Errors
    /// Those of [`FitSummary::read`].
    pub async fn suffices(
        disk: &dyn Disk,
        config: &NodeConfig,
        restored: &Path,
    ) -> Result<bool, RestoreError> {
        if !config.has_role(ProcessRole::Broker) {
            return Ok(false);
        }
        if !config.has_role(ProcessRole::Controller) {
            return Ok(true);
        }

        let is_dir = matches!(disk.stat(restored).await, Ok(Some(entry)) if entry.kind == EntryKind::Dir);
        let fit = match if is_dir { FitSummary::read(disk, restored).await? } else { None } {
            Some(summary) => Some((summary.epoch, summary.is_static)),
            // A backup is a file, too.
            None => Instructions::find(disk, restored, config.node_id().0)
                .await
                .ok()
                .flatten()
                .map(|own| (own.epoch, own.is_static)),
        };
        let Some((epoch, is_static)) = fit else { return Ok(false) };

        let own = FitSummary::read(disk, config.metadata_dir()).await?;
        let has_this_restore = own.is_some_and(|own| own.epoch == epoch);
        Ok(OwnLog::of(config, is_static, has_this_restore) != OwnLog::AwaitsStaticJoin)
    }

    /// Reads the tasks from `restored`, which is the file `kraftlog.fit-ID` of this broker, a folder with that file, or the directory of
    /// the restored controller. Surveys the broker again, and compares. Nothing is written.
    ///
    /// A controller of a static quorum needs the restored log, too: [`RestorePlan`](crate::restore::RestorePlan) with
    /// [`join`](crate::restore::RestoreRequest::join) does both parts.
    ///
    /// # Errors
    /// [`RestoreError`]. After [`RestoreError::Interrupted`], [`last`](BrokerJoin::last) has the join that must end first.
    pub async fn make(
        disk: &dyn Disk,
        config: &NodeConfig,
        restored: &Path,
        progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<BrokerJoin, RestoreError> {
        crate::restore::target::refuse_store(disk, config).await?;

        let Some(instructions) = Instructions::find(disk, restored, config.node_id().0).await? else {
            let dir = restored.to_path_buf();
            return Err(match FitSummary::read(disk, restored).await? {
                Some(_) => RestoreError::NotSurveyed { node_id: config.node_id() },
                None if has_instructions(disk, restored).await? => {
                    RestoreError::NoOwnTasks { dir, node_id: config.node_id() }
                }
                None => RestoreError::NotFitted { dir },
            });
        };
        let own = FitSummary::read(disk, config.metadata_dir()).await?;
        let (own, is_controller) = (own.map(|own| own.epoch), config.has_role(ProcessRole::Controller));
        if let Some(known) = own.filter(|own| *own > instructions.epoch) {
            return Err(RestoreError::OlderRestore {
                dir: restored.to_path_buf(),
                known: Epoch(known),
                restored: Epoch(instructions.epoch),
            });
        }

        let moves_log = match OwnLog::of(config, instructions.is_static, own == Some(instructions.epoch)) {
            OwnLog::Outdated => true,
            OwnLog::Restored | OwnLog::AwaitsStaticJoin => false,
        };
        if moves_log && is_controller && !config.static_voters().is_empty() {
            return Err(RestoreError::StillStatic { node_id: config.node_id() });
        }
        BrokerJoin::of(disk, config, instructions, moves_log, progress).await
    }

    /// The last join of this broker, if it is done or was interrupted.
    ///
    /// # Errors
    /// Those of the disk; [`RestoreError::BadFitFile`].
    pub async fn last(disk: &dyn Disk, config: &NodeConfig) -> Result<Option<BrokerJoin>, RestoreError> {
        let Some(journal) = Journal::read(disk, config.metadata_dir()).await? else { return Ok(None) };
        let state = match (is_join_interrupted(disk, config.metadata_dir()).await?, journal.is_done) {
            (true, _) => JoinState::Interrupted,
            (false, true) => JoinState::Done,
            (false, false) => return Ok(None),
        };
        let plan = journal.instructions.plan;
        Ok(Some(BrokerJoin { config: config.clone(), plan, journal, state, torn: Vec::new() }))
    }

    pub(crate) async fn of(
        disk: &dyn Disk,
        config: &NodeConfig,
        instructions: Instructions,
        moves_log: bool,
        progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<BrokerJoin, RestoreError> {
        Place::of(disk, &Target::node(config.clone())).await?.refuse_if_locked(disk)?;
        if let Some(last) = BrokerJoin::last(disk, config).await? {
            let done = &last.journal.instructions;
            // The restore was repeated, with the same result for this broker.
            let is_same = (&done.survey, &done.tasks, &done.new_directory_ids, last.journal.moves_log)
                == (&instructions.survey, &instructions.tasks, &instructions.new_directory_ids, moves_log);
            if last.state == JoinState::Interrupted {
                return Err(RestoreError::Interrupted { dir: config.metadata_dir().to_path_buf() });
            }

            if *done == instructions || is_same {
                match last.first_difference(disk).await? {
                    None => return Ok(BrokerJoin { plan: instructions.plan, ..last }),
                    Some(change) if *done == instructions => {
                        return Err(RestoreError::RunSinceJoin {
                            node_id: config.node_id(),
                            epoch: last.epoch(),
                            change,
                        });
                    }
                    Some(_) => {}
                }
            }
        }
        let now = Survey::read_replicas(disk, config, progress).await;
        if let Some(change) = difference(&instructions.survey, &now) {
            return Err(RestoreError::BrokerChanged { node_id: config.node_id(), change });
        }
        if let Some(replica) = instructions.left_open(&now) {
            return Err(RestoreError::TransactionLeftOpen {
                node_id: config.node_id(),
                replica: replica.name.to_string(),
            });
        }
        let folder = old_log(config.metadata_dir(), instructions.epoch);
        if disk.stat(&folder).await?.is_some() {
            return Err(RestoreError::KeptEarlier { folder });
        }
        Ok(BrokerJoin {
            config: config.clone(),
            plan: instructions.plan,
            torn: instructions.torn(&now).map(|replica| replica.name.to_string()).collect(),
            journal: Journal::new(instructions, moves_log),
            state: JoinState::Needed,
        })
    }

    /// Does the tasks, or finishes them. On return they are durable, and the broker may start. The future is `Send` if `on_event` is.
    ///
    /// # Errors
    /// [`RestoreError`]. If [`last`](BrokerJoin::last) has an interrupted join then, execute or undo that one. Otherwise nothing has changed.
    ///
    /// # Cancel safety
    /// As after an error.
    pub async fn execute(
        &self,
        disk: &dyn Disk,
        rt: &dyn Rt,
        mut on_event: impl FnMut(RestoreEvent<'_>),
    ) -> Result<(), RestoreError> {
        let _locks = self.lock(disk, rt, &mut on_event).await?;
        if self.state == JoinState::Needed {
            if let Some(change) = self.first_difference(disk).await? {
                return Err(RestoreError::BrokerChanged { node_id: self.config.node_id(), change });
            }
            self.identify_metadata_dir(disk, rt, &mut on_event).await?;
        }
        let mut moves = Moves { disk, config: &self.config, journal: self.journal.clone(), on_event };
        match self.state {
            JoinState::Needed => moves.begin().await?,
            JoinState::Interrupted => {}
            // The process may have ended before its last sync.
            JoinState::Done => return Ok(disk.sync_dir(self.config.metadata_dir()).await?),
        }
        moves.finish().await
    }

    /// Refuses an undo after a start of the broker: Kafka has changed the logs.
    ///
    /// # Errors
    /// [`RestoreError::NothingToUndo`], [`RestoreError::StartedSinceJoin`], or those of the disk.
    pub async fn check_undo(&self, disk: &dyn Disk) -> Result<(), RestoreError> {
        let node_id = self.config.node_id();
        match self.state {
            JoinState::Needed => Err(RestoreError::NothingToUndo { node_id }),
            JoinState::Interrupted => Ok(()),
            JoinState::Done => self
                .first_difference(disk)
                .await?
                .map_or(Ok(()), |change| Err(RestoreError::StartedSinceJoin { node_id, change })),
        }
    }

    /// Gives every directory, the offsets, and the metadata log of a broker their old places. A restored log stays.
    ///
    /// # Errors
    /// Those of [`check_undo`](BrokerJoin::check_undo) and of [`execute`](BrokerJoin::execute).
    ///
    /// # Cancel safety
    /// As after an error.
    pub async fn undo(
        &self,
        disk: &dyn Disk,
        rt: &dyn Rt,
        mut on_event: impl FnMut(RestoreEvent<'_>),
    ) -> Result<(), RestoreError> {
        let _locks = self.lock(disk, rt, &mut on_event).await?;
        self.check_undo(disk).await?;
        Moves { disk, config: &self.config, journal: self.journal.clone(), on_event }.undo().await
    }

    /// How far it had come when this value was made.
    pub fn state(&self) -> JoinState {
        self.state
    }

    /// The epoch of the restore.
    pub fn epoch(&self) -> Epoch {
        Epoch(self.journal.instructions.epoch)
    }

    /// The id of the plan of the restore. `None` for the files of release 0.1.1.
    pub fn plan(&self) -> Option<PlanId> {
        self.plan
    }

    /// The log directories that get a new id, with which the broker passes the guard.
    pub fn renewed_dirs(&self) -> Vec<&Path> {
        let ids = &self.journal.instructions.new_directory_ids;
        ids.iter().filter_map(|id| self.config.log_dirs().get(id.directory)).map(PathBuf::as_path).collect()
    }

    pub(crate) fn new_id_of_metadata_dir(&self) -> Option<Uuid> {
        let is_home = |id: &&NewDirectoryId| {
            self.config.log_dirs().get(id.directory).is_some_and(|dir| dir == self.config.metadata_dir())
        };
        self.journal.instructions.new_directory_ids.iter().find(is_home).map(|id| id.new)
    }

    /// The replicas with a torn end whose open transactions a plan of 0.1.1 or 0.1.2 leaves to their coordinators. That is right after a
    /// crash, but not if a replica has lost a marker, so warn of them. Empty unless the join is [`JoinState::Needed`].
    pub fn torn_replicas(&self) -> &[String] {
        &self.torn
    }

    /// What happens to the directories.
    pub fn tasks(&self) -> &[BrokerTask] {
        &self.journal.instructions.tasks
    }

    /// The folders with replicas and parts of them, one for each log directory that has a task.
    pub fn kept_in(&self) -> Vec<PathBuf> {
        Kept::of_all(&self.config, &self.journal.instructions)
            .into_iter()
            .map(|(.., kept)| kept.folder)
            .collect()
    }

    /// The folder that gets the old metadata log, if there is one. `None` for a controller that gets the restored log.
    pub fn old_log_in(&self) -> Option<PathBuf> {
        self.journal.moves_log.then(|| old_log(self.config.metadata_dir(), self.journal.instructions.epoch))
    }

    /// Locks all directories, and refuses if the configuration or the journal has changed since this value was made.
    async fn lock(
        &self,
        disk: &dyn Disk,
        rt: &dyn Rt,
        on_event: &mut impl FnMut(RestoreEvent<'_>),
    ) -> Result<Vec<Box<dyn HeldLock>>, RestoreError> {
        let changed = |change: &str| RestoreError::BrokerChanged {
            node_id: self.config.node_id(),
            change: change.to_owned(),
        };
        let paths = self.config.log_dirs().iter().map(|dir| dir.display().to_string());
        if !paths.eq(self.journal.instructions.survey.directories.iter().map(|dir| dir.path.clone())) {
            return Err(changed(OTHER_DIRS));
        }
        create_dir_all_durably(disk, self.config.metadata_dir()).await?;
        let mut locks = Vec::new();
        for dir in self.config.all_dirs() {
            let file = dir.join(names::LOCK);
            let is_new = disk.stat(&file).await?.is_none();
            locks.push(rt.lock_dir(&dir)?);
            if is_new {
                on_event(RestoreEvent::Created(&file));
            }
        }
        let identity = self.config.metadata_dir().join(names::META_PROPERTIES);
        if self.state == JoinState::Interrupted && disk.stat(&identity).await?.is_some() {
            return Err(RestoreError::IdentityDuringJoin { path: identity });
        }
        let last = BrokerJoin::last(disk, &self.config).await?.map(|last| (last.state, last.epoch()));
        let is_expected = match self.state {
            JoinState::Needed => {
                last.is_none_or(|(state, epoch)| state == JoinState::Done && epoch != self.epoch())
            }
            state => last == Some((state, self.epoch())),
        };
        if is_expected { Ok(locks) } else { Err(changed("another join has run at the same time")) }
    }

    /// Compares only names and sizes with what they must be in this state.
    async fn first_difference(&self, disk: &dyn Disk) -> Result<Option<String>, RestoreError> {
        let (instructions, is_done) = (&self.journal.instructions, self.state == JoinState::Done);
        if instructions.survey.directories.len() != self.config.log_dirs().len() {
            return Ok(Some(OTHER_DIRS.to_owned()));
        }
        for (directory, dir) in self.config.log_dirs().iter().enumerate() {
            let (expected, found) = (self.journal.sizes(directory, is_done), replica_sizes(disk, dir).await?);
            if let Some(name) =
                expected.keys().chain(found.keys()).find(|name| expected.get(*name) != found.get(*name))
            {
                return Ok(Some(format!("{} has changed", dir.join(name).display())));
            }
        }
        let part_dir = self.config.metadata_dir().join(names::METADATA_PARTITION_DIR);
        let has_new_log = is_done && self.journal.moves_log && has_files(disk, &part_dir).await?;
        Ok(has_new_log.then(|| format!("{} has a new log", part_dir.display())))
    }

    /// A `metadata.log.dir` on a disk of its own may be lost with the log.
    async fn identify_metadata_dir(
        &self,
        disk: &dyn Disk,
        rt: &dyn Rt,
        on_event: &mut impl FnMut(RestoreEvent<'_>),
    ) -> Result<(), RestoreError> {
        let (survey, home) = (&self.journal.instructions.survey, self.config.metadata_dir());
        if disk.stat(&home.join(names::META_PROPERTIES)).await?.is_none() {
            let ensemble = Ensemble::load(disk, &self.config.all_dirs(), home).await;
            let props = MetaProperties {
                version: MetaVersion::V1,
                cluster_id: Some(survey.cluster_id.clone()),
                node_id: Some(survey.node_id),
                directory_id: None,
            };
            identify(disk, rt, &ensemble, home, props).await?;
            on_event(RestoreEvent::Created(home));
        }
        Ok(())
    }
}

const OTHER_DIRS: &str = "log.dirs has other directories";

/// True if a folder has the instructions of any broker.
async fn has_instructions(disk: &dyn Disk, dir: &Path) -> Result<bool, RestoreError> {
    Ok(disk.list(dir).await?.iter().any(|entry| entry.name.starts_with(FIT)))
}

/// The first thing on the disks that is not as in the survey.
fn difference(surveyed: &Survey, now: &Survey) -> Option<String> {
    let places = |survey: &Survey| {
        Vec::from_iter(survey.directories.iter().map(|dir| (dir.path.clone(), dir.directory_id)))
    };
    if let Some(problem) = now.problems.first() {
        return Some(problem.clone());
    } else if surveyed.cluster_id != now.cluster_id {
        return Some(format!(
            "it belongs to cluster {}, and the restored log to cluster {}",
            now.cluster_id, surveyed.cluster_id
        ));
    } else if places(surveyed) != places(now) {
        return Some(OTHER_DIRS.to_owned());
    }
    surveyed.directories.iter().zip(&now.directories).find_map(|(surveyed, now)| {
        let at = (0..surveyed.replicas.len().max(now.replicas.len())).find(|at| {
            surveyed.replicas.get(*at).map(Replica::outline) != now.replicas.get(*at).map(Replica::outline)
        })?;
        let name = [surveyed, now].into_iter().filter_map(|dir| Some(&dir.replicas.get(at)?.name)).min()?;
        Some(format!("{} has changed", Path::new(&now.path).join(&**name).display()))
    })
}
