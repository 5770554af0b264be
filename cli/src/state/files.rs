//! Finds the snapshots and segments that a path stands for.

use crate::dump::{Kind, io_failure};
use crate::exit::{Exit, Failure};
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use std::io;
use std::path::{Path, PathBuf};

/// Both lists are sorted by offset.
#[derive(Default, PartialEq, Eq)]
pub(super) struct Files {
    pub(super) snapshots: Vec<Snapshot>,
    /// Base offset and path.
    pub(super) segments: Vec<(i64, PathBuf)>,
}

/// A snapshot file. Offset and epoch are 0 if its name does not have them.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Snapshot {
    pub(super) end_offset: i64,
    pub(super) epoch: i32,
    pub(super) path: PathBuf,
}

impl Files {
    pub(super) fn find(path: &Path) -> Result<Files, Failure> {
        let mut files = Files::default();
        if path.metadata().map_err(|error| io_failure(path, "open", &error))?.is_file() {
            files.add(path.to_owned());
            return Ok(files);
        }
        let partition = path.join(METADATA_PARTITION_DIR);
        let dir = if partition.is_dir() { &partition } else { path };
        files.list(dir).map_err(|error| io_failure(dir, "list", &error))?;
        if files == Files::default() {
            let text = format!(
                "{} has no segment and no snapshot; name the metadata log directory of a node",
                dir.display()
            );
            return Err(Failure::new(Exit::IO, "NoMetadata", text));
        }
        // The records of the zero checkpoint become state only when a leader appends them to the log.
        files.snapshots.retain(|snapshot| snapshot.end_offset > 0);
        files.snapshots.sort();
        files.segments.sort();
        Ok(files)
    }

    /// The segments that can contain this offset or later ones.
    pub(super) fn segments_from(&self, offset: i64) -> impl Iterator<Item = &Path> {
        let first = self.segments.partition_point(|(base, _)| *base <= offset).saturating_sub(1);
        self.segments[first..].iter().map(|(_, path)| path.as_path())
    }

    fn list(&mut self, dir: &Path) -> io::Result<()> {
        for entry in dir.read_dir()? {
            let path = entry?.path();
            let is_deleted = path.extension().is_some_and(|extension| extension == "deleted");
            if matches!(Kind::of(&path), Kind::Log(Some(_)) | Kind::Checkpoint(..))
                && !is_deleted
                && path.is_file()
            {
                self.add(path);
            }
        }
        Ok(())
    }

    fn add(&mut self, path: PathBuf) {
        match Kind::of(&path) {
            Kind::Log(base) => self.segments.push((base.unwrap_or(0), path)),
            Kind::Checkpoint(end_offset, epoch) => self.snapshots.push(Snapshot { end_offset, epoch, path }),
            _ => self.snapshots.push(Snapshot { end_offset: 0, epoch: 0, path }),
        }
    }
}
