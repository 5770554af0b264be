//! Surveys all log directories of a broker.

use super::content::{KEPT_REPLICAS, KEPT_TOPIC, Survey, SurveyedDir, is_topic_name};
use super::replica::{self, Checkpoints, Unreadable};
use super::segment::Files;
use super::settings::BrokerSettings;
use crate::offline::judge::kafka_files::read_offsets;
use crate::offline::progress::{OnProgress, Progress, Task};
use kraftlog_codecs::names::{self, PartitionDir, PartitionDirState};
use kraftlog_codecs::offsets_file::{CLEANER_OFFSETS, HIGH_WATERMARKS, LOG_STARTS, RECOVERY_POINTS};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::internal::{DirState, Ensemble, partition_names, with_causes};
use kraftlog_core::node::{LogDirError, NodeConfig, ProcessRole};
use kraftlog_io::{DirLock, Disk, IoError};
use std::collections::{BTreeMap, HashMap};
use std::path::Path;

/// What the progress counts for the small files and the end of a replica.
const REPLICA_BYTES: u64 = 4096;

const PATH_WITH_CONTROL: &str = "its path has a control character, which a survey cannot hold; correct log.dirs, and rename the directory if it really has this path";
const CLUSTER_ID_WITH_CONTROL: &str = "cluster.id has a control character, which a survey cannot hold; if the other nodes have this id without that character, keep a copy of the file, and remove the character; a cluster whose nodes all have it cannot be restored with surveys";

/// A replica that was listed, but not read yet.
struct Listed {
    directory: usize,
    name: String,
    files: Files,
    known: Checkpoints,
}

impl Survey {
    /// Reads the replicas of a broker. It writes nothing and holds no lock.
    ///
    /// After a clean stop, it reads the small files and a few batch headers of each replica. Otherwise it checks every segment from that of
    /// the recovery point on. It also reads all of `__transaction_state`, and each replica that is set aside from its last producer
    /// snapshot on. What cannot be read is in [`problems`](Survey::problems).
    ///
    /// # Cancel safety
    /// Dropping the future has no effect.
    pub async fn read(disk: &dyn Disk, config: &NodeConfig, progress: &(dyn Fn(Progress) + Sync)) -> Survey {
        let mut survey = Survey::read_replicas(disk, config, progress).await;
        survey.add_decisions(disk, progress).await;
        survey.running |= is_running(config);
        survey
    }

    /// The same, without the decisions of transaction coordinators.
    pub(crate) async fn read_replicas(
        disk: &dyn Disk,
        config: &NodeConfig,
        progress: OnProgress<'_>,
    ) -> Survey {
        let mut problems = Vec::new();
        let settings = BrokerSettings::of(config, &mut problems);
        let mut survey = Survey {
            version: Survey::VERSION,
            node_id: config.node_id().0,
            running: is_running(config),
            settings,
            problems: problems.iter().map(|problem| printable(problem)).collect(),
            lists_transactions: true,
            ..Survey::default()
        };
        let listed = survey.list(disk, config).await;
        let bytes = |one: &Listed| {
            replica::unsynced(&one.files, one.known)
                .iter()
                .map(|segment| segment.len)
                .fold(REPLICA_BYTES, u64::saturating_add)
        };
        progress(Progress::Begin(Task::Read, listed.iter().map(bytes).fold(0, u64::saturating_add)));
        for Listed { directory, name, files, known } in listed {
            match replica::read(disk, &name, &files, known, progress).await {
                Ok(replica) => survey.directories[directory].replicas.push(replica),
                Err(why) => survey.add_problem(&files.dir, why),
            }
            progress(Progress::Bytes(REPLICA_BYTES));
        }
        survey
    }

    async fn list(&mut self, disk: &dyn Disk, config: &NodeConfig) -> Vec<Listed> {
        if !config.has_role(ProcessRole::Broker) {
            self.problems.push(
                "process.roles has no role broker; survey each broker with its own configuration".to_owned(),
            );
            return Vec::new();
        }
        let ensemble = Ensemble::load(disk, &config.all_dirs(), config.metadata_dir()).await;
        if let Err(error) = ensemble.verify(None, Some(config.node_id())) {
            self.add_problem(config.metadata_dir(), with_causes(&error));
        }
        if let Some(DirState::Error(error @ LogDirError::JoinInterrupted { .. })) =
            ensemble.dir(config.metadata_dir()).map(|dir| &dir.state)
        {
            self.problems.push(printable(&error.to_string()));
            return Vec::new();
        }
        let mut listed = Vec::new();
        for path in config.log_dirs() {
            if path.to_string_lossy().contains(char::is_control) {
                self.add_problem(path, PATH_WITH_CONTROL);
                continue;
            }
            let props = ensemble.dir(path).and_then(|dir| dir.props());
            let Some((props, cluster_id)) = props.and_then(|props| Some((props, props.cluster_id.clone()?)))
            else {
                self.add_problem(path, "it has no meta.properties with a cluster id; mount its disk, or take the directory out of log.dirs if the disk is lost");
                continue;
            };
            if cluster_id.contains(char::is_control) {
                self.add_problem(&path.join(names::META_PROPERTIES), CLUSTER_ID_WITH_CONTROL);
                continue;
            }
            self.cluster_id = cluster_id;
            if let Err(error) =
                self.list_dir(disk, path, props.directory_id.unwrap_or(Uuid::ZERO), &mut listed).await
            {
                self.add_problem(path, Unreadable::Io(error));
            }
        }
        listed
    }

    async fn list_dir(
        &mut self,
        disk: &dyn Disk,
        path: &Path,
        directory_id: Uuid,
        listed: &mut Vec<Listed>,
    ) -> Result<(), IoError> {
        let (directory, is_clean) =
            (self.directories.len(), disk.stat(&path.join(names::CLEAN_SHUTDOWN)).await?.is_some());
        self.directories.push(SurveyedDir {
            path: path.display().to_string(),
            directory_id,
            clean_stop: is_clean,
            moved_replicas: moved_replicas(disk, path).await?,
            replicas: Vec::new(),
        });
        let mut offsets = [RECOVERY_POINTS, LOG_STARTS, HIGH_WATERMARKS, CLEANER_OFFSETS]
            .map(|name| (name, HashMap::new()));
        for (name, map) in &mut offsets {
            match read_offsets(disk, &path.join(&name)).await? {
                Ok(entries) => {
                    map.extend(entries.into_iter().map(|one| ((one.topic, one.partition), one.offset)))
                }
                Err(line) => self
                    .add_problem(&path.join(name), format_args!("line {line} is not valid; rename the file")),
            }
        }
        for name in replica_names(disk, path).await? {
            let Some(partition) = PartitionDir::parse(&name) else { continue };
            let dir = path.join(&name);
            if !is_topic_name(partition.topic) {
                self.add_problem(&dir, "no topic can have this name; move the directory out of log.dirs");
                continue;
            }
            // The entries are those of the replica that is in use. A join removes them if it gives this name to another one.
            let is_used = !partition.state.is_set_aside();
            let key = (partition.topic.to_owned(), partition.partition);
            let [recovery_point, log_start, high_watermark, compacted_end] =
                offsets.each_ref().map(|(_, map)| map.get(&key).copied().filter(|_| is_used));
            // Kafka has not synced a replica that is newer than the file.
            let recovery_point = recovery_point.or(is_used.then_some(0));
            let known = Checkpoints { is_clean, recovery_point, log_start, high_watermark, compacted_end };
            match Files::list(disk, dir.clone()).await {
                Ok(files) => listed.push(Listed { directory, name, files, known }),
                Err(error) => self.add_problem(&dir, Unreadable::Io(error)),
            }
        }
        Ok(())
    }

    pub(super) fn add_problem(&mut self, path: &Path, why: impl std::fmt::Display) {
        self.problems.push(printable(&format!("{}: {why}", path.display())));
    }
}

/// [`Survey::check`] refuses a survey that has a control character in any text.
fn printable(problem: &str) -> String {
    problem.replace(char::is_control, "?")
}

fn is_running(config: &NodeConfig) -> bool {
    config.all_dirs().iter().any(|dir| matches!(DirLock::probe(dir), Ok(Some(_))))
}

/// The size of the segments of each replica in a log directory. No file is opened.
pub(crate) async fn replica_sizes(disk: &dyn Disk, log_dir: &Path) -> Result<BTreeMap<String, u64>, IoError> {
    let mut sizes = BTreeMap::new();
    for name in replica_names(disk, log_dir).await? {
        let bytes = Files::list(disk, log_dir.join(&name)).await?.bytes();
        sizes.insert(name, bytes);
    }
    Ok(sizes)
}

async fn replica_names(disk: &dyn Disk, log_dir: &Path) -> Result<Vec<String>, IoError> {
    Ok(partition_names(disk, log_dir).await?.into_iter().filter(|name| !is_kept(name)).collect())
}

async fn moved_replicas(disk: &dyn Disk, log_dir: &Path) -> Result<usize, IoError> {
    let mut count = 0;
    for entry in disk.list(log_dir).await?.iter().filter(|entry| is_kept(&entry.name)) {
        count += disk.list(&log_dir.join(&entry.name).join(KEPT_REPLICAS)).await.map_or(0, |all| all.len());
    }
    Ok(count)
}

/// True for the folder in which a join has kept files.
fn is_kept(name: &str) -> bool {
    PartitionDir::parse(name)
        .is_some_and(|name| name.topic == KEPT_TOPIC && name.state == PartitionDirState::Stray)
}
