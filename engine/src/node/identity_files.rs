//! Writes the `meta.properties` files of a started node. After the start, nothing else in the node writes them.
//!
//! One call at a time writes, on a lane of its own. That lane owns the directory locks until its last write
//! ends. So a dropped future does not stop a write, a second call does not start another one, and the next
//! start in this process waits until the files are complete.
//!
//! The data directories are written together, and one that fails does not stop the others. The metadata directory is last:
//! when its file is durable, the node knows its cluster.
//!
//! After a crash, each file has its old content or its new one. The next start, or the next call, writes the
//! others.

use super::cluster_id::{ClusterId, fault};
use super::ensemble::LogDirError;
use super::error::StartError;
use super::learned::LearnedClusterId;
use super::plan::OfflineDir;
use super::start::{DirLocks, StartedDirs};
use crate::files::dir::SharedClusterId;
use crate::files::steps::{for_all, write_meta_properties};
use crate::sync::guard::guard;
use crate::sync::oneshot::{Receiver, oneshot};
use crate::sync::{Mutex, OnceLock};
use crate::values::error::{fences, reason};
use crate::values::target::target;
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_io::task::UnblockDrop;
use kraftlog_io::{DirId, Disk, IoError, Op, Rt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const LANE: &str = "kraftlog-files";

/// The `meta.properties` files of a started node.
pub(crate) struct IdentityFiles {
    cluster_id: ClusterId,
    /// Where the log finds an id that was learned.
    id_for_log: SharedClusterId,
    state: Mutex<State>,
    /// Set if the lane that writes the cluster id has panicked. A loader then fences its log.
    pub(crate) panic: OnceLock<IoError>,
    offline_at_start: Vec<OfflineDir>,
    metadata_dir: PathBuf,
    rt: Arc<dyn Rt>,
    _locks: Arc<UnblockDrop<DirLocks>>,
}

struct State {
    /// One for each directory that was online at the start. The metadata directory is last.
    files: Vec<File>,
    /// The cluster id that the files have, or that a call began to write. A failed write may have changed a file, so it
    /// stays the only possible one until the next start.
    cluster_id: Option<String>,
    /// The result of the call that writes now.
    writing: Option<Answer>,
}

#[derive(Clone)]
struct File {
    dir: PathBuf,
    /// The directory at this path when the node started.
    id: Option<DirId>,
    /// The durable content.
    props: MetaProperties,
    /// Why the last write failed.
    failed: Option<IoError>,
}

impl File {
    /// Replaces the file, unless a link was changed and the path leads to the directory of another node.
    async fn write(&self, disk: &dyn Disk, rt: &dyn Rt, props: &MetaProperties) -> Result<(), IoError> {
        if Some(rt.dir_id(&self.dir)?) != self.id {
            let cause = std::io::Error::other("another directory has this path now; start the node again");
            return Err(IoError::new(Op::Open, &self.dir, cause));
        }
        write_meta_properties(disk, rt, &self.dir, props).await
    }

    /// After a failed sync, the next one can return `Ok` although the data is lost. So nothing is written any more.
    fn failed_sync(&self) -> Option<&IoError> {
        self.failed.as_ref().filter(|error| fences(error))
    }
}

/// The result of a write, for every call that waits for it.
type Answer = Arc<Receiver<Result<(), StartError>>>;

impl IdentityFiles {
    pub(super) fn new(
        started: StartedDirs,
        metadata_dir: &Path,
        id_for_log: SharedClusterId,
        rt: Arc<dyn Rt>,
        locks: Arc<UnblockDrop<DirLocks>>,
    ) -> Arc<IdentityFiles> {
        let file = |(dir, props): (PathBuf, _)| File { id: rt.dir_id(&dir).ok(), dir, props, failed: None };
        let files: Vec<File> = started.files.into_iter().map(file).collect();
        let last = files.last();
        assert!(last.is_some_and(|file| file.dir == metadata_dir), "the metadata directory is not the last");
        let cluster_id = last.and_then(|file| file.props.cluster_id.clone());
        Arc::new(IdentityFiles {
            cluster_id: ClusterId::new(cluster_id.as_deref()),
            id_for_log,
            panic: OnceLock::new(),
            state: Mutex::new(State { files, cluster_id, writing: None }),
            offline_at_start: started.offline,
            metadata_dir: metadata_dir.to_path_buf(),
            rt,
            _locks: locks,
        })
    }

    pub(crate) fn cluster_id(&self) -> &ClusterId {
        &self.cluster_id
    }

    /// The directories that the start left out, and data directories whose last write failed.
    pub(super) fn offline(&self) -> Vec<OfflineDir> {
        let mut offline = self.offline_at_start.clone();
        let state = self.state.lock();
        let data_files = state.files.iter().filter(|file| file.dir != self.metadata_dir);
        offline.extend(data_files.filter_map(|file| {
            let error = file.failed.clone()?;
            Some(OfflineDir { path: file.dir.clone(), cause: LogDirError::Io { error } })
        }));
        offline
    }

    /// Writes the cluster id to every file that lacks it, and then sets it in memory.
    pub(crate) async fn learn(self: &Arc<Self>, learned: &LearnedClusterId) -> Result<(), StartError> {
        match self.begin(learned)? {
            Some(answer) => answer.get().await.unwrap_or(Err(StartError::LearningLaneGone)),
            None => Ok(()),
        }
    }

    /// Starts a write or joins the one that runs. Returns `None` if the id is durable already.
    fn begin(self: &Arc<Self>, learned: &LearnedClusterId) -> Result<Option<Answer>, StartError> {
        let id = reported_id(learned)?;
        let mut state = self.state.lock();
        if let Some(known) = state.cluster_id.clone().filter(|known| known != id) {
            let error =
                StartError::OtherCluster { given: id.to_owned(), known, source_name: learned.to_string() };
            tracing::error!(target: target!(), "{error}");
            return Err(error);
        }
        if self.cluster_id.get().is_some() {
            return Ok(None);
        }
        if let Some(writing) = &state.writing {
            return Ok(Some(Arc::clone(writing)));
        }
        if let Some(cause) = state.files.last().and_then(File::failed_sync) {
            return Err(StartError::SyncFailed { cause: cause.clone() });
        }
        let (answer, done) = oneshot();
        let (files, cluster_id, source) = (Arc::clone(self), id.to_owned(), learned.to_string());
        // The lane waits for the lock of `state`, so it cannot finish before `writing` is set.
        let lane = async move |disk: Arc<dyn Disk>| {
            let kept = Arc::clone(&files);
            let write = async move {
                let written = files.write_cluster_id(&*disk, &cluster_id).await;
                if written.is_ok() {
                    tracing::info!(target: target!(), %cluster_id, %source, "learned the cluster id");
                }
                files.finish(&cluster_id, written.is_ok());
                written
            };
            let written = guard(write, move |panic| {
                if let Some(panic) = panic {
                    kept.panic.get_or_init(|| IoError::of_panic(LANE, &kept.metadata_dir, panic));
                }
            });

            // The guard drops both handles, so the lane holds no directory when the caller has its answer.
            answer.send(written.await);
        };
        self.rt.spawn_lane(LANE, &self.metadata_dir, Box::new(move |disk| Box::pin(lane(disk))))?;
        let done = Arc::new(done);
        state.cluster_id = Some(id.to_owned());
        state.writing = Some(Arc::clone(&done));
        Ok(Some(done))
    }

    async fn write_cluster_id(&self, disk: &dyn Disk, id: &str) -> Result<(), StartError> {
        let last = self.state.lock().files.len() - 1;
        let results = for_all((0..last).collect(), |index| self.write_one(disk, index, id)).await;
        for (index, written) in results.into_iter().enumerate() {
            if let Err(cause) = written {
                let dir = self.state.lock().files[index].dir.clone();
                tracing::error!(target: target!(), dir = %dir.display(), %cause, reason = reason(&cause), "log directory is offline until the next start");
            }
        }
        self.write_one(disk, last, id).await.map_err(|cause| {
            if fences(&cause) { StartError::SyncFailed { cause } } else { StartError::Io(cause) }
        })
    }

    /// Writes the id to the file with this number, unless it has one or may not be written any more.
    async fn write_one(&self, disk: &dyn Disk, index: usize, id: &str) -> Result<(), IoError> {
        let mut file = self.state.lock().files[index].clone();
        if file.props.cluster_id.is_some() || file.failed_sync().is_some() {
            return Ok(());
        }
        let mut props = file.props.clone();
        props.set_cluster_id(id);
        let written = file.write(disk, &*self.rt, &props).await;
        file.failed = written.clone().err();
        if written.is_ok() {
            file.props = props;
        }
        self.state.lock().files[index] = file;
        written
    }

    fn finish(&self, id: &str, is_durable: bool) {
        // Before `writing` is cleared, so that no call sees neither of them and writes again.
        if is_durable {
            // The log is first, because a task that waits for the id may lead at once.
            self.id_for_log.get_or_init(|| id.to_owned());
            self.cluster_id.set(id);
        }
        self.state.lock().writing = None;
    }
}

/// The id, if all sources agree and it can be stored.
fn reported_id(learned: &LearnedClusterId) -> Result<&str, StartError> {
    let id = match learned {
        LearnedClusterId::Record { cluster_id, .. } | LearnedClusterId::Fetch { cluster_id, .. } => {
            cluster_id
        }
        LearnedClusterId::Answers(answers) => {
            let first = answers.first().ok_or(StartError::NoAnswer)?;
            if let Some(other) = answers.iter().find(|answer| answer.cluster_id != first.cluster_id) {
                return Err(StartError::Disagreement { first: first.clone(), other: other.clone() });
            }
            &first.cluster_id
        }
    };
    match fault(id) {
        Some(reason) => {
            Err(StartError::InvalidId { id: id.clone(), reason, source_name: learned.to_string() })
        }
        None => Ok(id),
    }
}
