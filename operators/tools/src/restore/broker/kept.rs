//! Where a join keeps files.
//!
//! Kafka does not start if a log directory has a folder that is no partition. So the folder has the name of a stray partition: Kafka never
//! removes one, and does not look into its folders. It is on the disk of the replicas, so they get there by a rename.

use super::instructions::Instructions;
use crate::offline::survey::{KEPT_REPLICAS, KEPT_TOPIC};
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_core::node::NodeConfig;
use std::path::{Path, PathBuf};

/// The folders of one join in one log directory.
pub(super) struct Kept {
    pub(super) folder: PathBuf,
    /// Complete replicas.
    pub(super) moved: PathBuf,
    /// For each replica that Kafka will cut: its batches from there on.
    pub(super) cut: PathBuf,
    /// For each follower: its batches before the log start of its leader.
    pub(super) expired: PathBuf,
    /// Replicas that the join has brought back, as they were. Only where no guard is possible.
    pub(super) revived: PathBuf,
    /// For each replica that the join has closed: the ends that it has cut off its files, unless they were zeros.
    pub(super) closed: PathBuf,
    /// The files with an offset for each partition, as they were.
    pub(super) offsets: PathBuf,
}

impl Kept {
    /// For each log directory with a task: its place in the survey, its path, and its folders.
    pub(super) fn of_all<'a>(
        config: &'a NodeConfig,
        instructions: &Instructions,
    ) -> Vec<(usize, &'a Path, Kept)> {
        let dirs = config
            .log_dirs()
            .iter()
            .enumerate()
            .filter(|(directory, _)| instructions.tasks_in(*directory).next().is_some());
        dirs.map(|(directory, dir)| (directory, dir.as_path(), Kept::new(dir, instructions.epoch))).collect()
    }

    fn new(log_dir: &Path, epoch: i32) -> Kept {
        let folder = log_dir.join(format!("{KEPT_TOPIC}-0.{epoch:032}-stray"));
        Kept {
            moved: folder.join(KEPT_REPLICAS),
            cut: folder.join("cut"),
            expired: folder.join("expired"),
            revived: folder.join("revived"),
            closed: folder.join("closed"),
            offsets: folder.join("offsets"),
            folder,
        }
    }
}

/// For the old metadata log. With a copy of the identity, it is a directory that a restore can read.
pub(super) fn old_log(home: &Path, epoch: i32) -> PathBuf {
    home.join(METADATA_PARTITION_DIR).join(format!("kraftlog.before-restore-{epoch}"))
}
