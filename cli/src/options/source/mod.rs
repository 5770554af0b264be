//! The logs that a command reads: directories, archives, and stores. `kraftlog_backup::Reader` finds them, and this shows its progress,
//! its warnings, and its errors.

#[cfg(feature = "observe")]
pub(crate) mod events;
#[cfg(feature = "observe")]
pub(crate) mod failure;
#[cfg(feature = "observe")]
pub(crate) mod lines;
mod purpose;
#[cfg_attr(not(feature = "observe"), path = "no_reader.rs")]
mod reader;

pub(crate) use purpose::Purpose;
pub(crate) use reader::{PickArgs, ReadArgs, Source, is_archive_or_store};

use super::point::Point;
use crate::base::exit::Failure;
use kraftlog_io::Disk;
use reader::Sources;
use std::path::PathBuf;
use std::sync::Arc;

/// The sources for a list of names. Their files exist as long as this value does.
pub(crate) struct Opened {
    pub(crate) sources: Vec<Source>,
    _owner: Sources,
}

impl ReadArgs {
    /// Of each store, it takes the backup with the state at `at`.
    pub(crate) fn open(
        &self,
        names: &[PathBuf],
        at: Option<Point>,
        purpose: Purpose,
    ) -> Result<Opened, Failure> {
        let mut owner = self.sources(names, purpose)?;
        let sources = names.iter().map(|name| owner.open(name, at)).collect::<Result<_, _>>()?;

        Ok(Opened { sources, _owner: owner })
    }
}

impl PickArgs {
    pub(crate) fn open(&self, names: &[PathBuf], purpose: Purpose) -> Result<Opened, Failure> {
        self.read.open(names, self.point(names)?, purpose)
    }
}

impl Opened {
    /// One for each name. In the place of a store stands the backup that was picked, so a printed command needs no point.
    pub(crate) fn paths(&self) -> Vec<PathBuf> {
        self.sources.iter().map(|source| source.path().to_path_buf()).collect()
    }

    /// `disk`, with the sources at these paths.
    pub(crate) fn on(&self, disk: Arc<dyn Disk>) -> Arc<dyn Disk> {
        Source::disk_with(&self.sources, disk)
    }
}
