//! Stands for `reader` in a build without the feature `backup`: each path is a directory. One that looks like a backup gets a note.

use super::purpose::Purpose;
use crate::base::command_line::left_out::ADVICE;
use crate::base::exit::Failure;
use crate::base::output::say;
use crate::options::point::Point;
use clap::Args;
use kraftlog_codecs::names::META_PROPERTIES;
use kraftlog_core::Offset;
use kraftlog_io::{Disk, PortableDisk, rt};
use kraftlog_tools::offline::{self, Progress, State, StateError, state_at_with_threads};
use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;

#[derive(Args, Clone)]
pub(crate) struct ReadArgs {}

#[derive(Args, Clone)]
pub(crate) struct PickArgs {
    #[command(flatten)]
    pub(crate) read: ReadArgs,
}

pub(crate) struct Sources;

pub(crate) struct Source(PathBuf);

impl ReadArgs {
    pub(crate) fn words(&self) -> Vec<String> {
        Vec::new()
    }

    pub(crate) fn sources(&self, _: &[impl AsRef<Path>], _: Purpose) -> Result<Sources, Failure> {
        Ok(Sources)
    }
}

impl PickArgs {
    pub(crate) fn point(&self, _: &[PathBuf]) -> Result<Option<Point>, Failure> {
        Ok(None)
    }
}

impl Sources {
    pub(crate) fn open(&mut self, name: &Path, _: Option<Point>) -> Result<Source, Failure> {
        note_if_backup(name);
        Ok(Source(name.to_path_buf()))
    }

    pub(crate) fn each_part(
        &mut self,
        name: &Path,
        since: Option<Point>,
        mut visit: impl FnMut(&Source, Option<Offset>) -> Result<ControlFlow<()>, Failure>,
    ) -> Result<(), Failure> {
        visit(&self.open(name, since)?, None).map(drop)
    }
}

impl Source {
    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    pub(crate) fn local_path(&self) -> &Path {
        &self.0
    }

    pub(crate) fn is_backup(&self) -> bool {
        false
    }

    pub(crate) fn disk(&self) -> Arc<dyn Disk> {
        PortableDisk::new()
    }

    pub(crate) fn disk_with(_: &[Source], disk: Arc<dyn Disk>) -> Arc<dyn Disk> {
        disk
    }

    pub(crate) fn state_at(
        &self,
        point: offline::Point,
        threads: NonZeroUsize,
        progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<State, StateError> {
        rt::block_on(state_at_with_threads(&*self.disk(), self.path(), point, threads, progress))
    }
}

pub(crate) fn is_archive_or_store(_: &Path) -> bool {
    false
}

/// The command will call a backup damaged or missing, so the user needs the real reason. This only guesses by the names.
fn note_if_backup(path: &Path) {
    let is_archive =
        path.extension().is_some_and(|end| ["age", "gz", "tar", "tgz"].iter().any(|one| end == *one));
    let mut entries = path.read_dir().into_iter().flatten().flatten();
    let has_line = entries.any(|entry| entry.file_name().to_string_lossy().starts_with("line-"));
    // In a log directory, that can be the name of a partition.
    let is_store = path.starts_with("s3:") || has_line && !path.join(META_PROPERTIES).exists();

    if is_archive || is_store {
        say(format_args!(
            "note: this build reads no archives and stores, because it lacks the feature `backup`. {ADVICE}"
        ));
    }
}
