//! The files of one node as bytes, and where their batches are.

use super::setup::dir;
use kraftlog::NodeId;
use kraftlog_codecs::batch::{BatchHeader, Batches};
use kraftlog_io::sim::{SECTOR_BYTES, SimDisk};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Files(pub(super) BTreeMap<PathBuf, Vec<u8>>);

/// A valid batch in a segment.
#[derive(Debug, Clone)]
pub(super) struct StoredBatch {
    pub(super) path: PathBuf,
    pub(super) bytes: Range<usize>,
    pub(super) header: BatchHeader,
}

impl Files {
    pub(super) fn of(disk: &SimDisk, node: NodeId) -> Files {
        let (mut all, dir) = (disk.files(), dir(node));
        all.retain(|path, _| path.starts_with(&dir));
        Files(all)
    }

    /// The batches of all segments, in their order.
    pub(super) fn batches(&self) -> Vec<StoredBatch> {
        let mut all = Vec::new();
        for (path, bytes) in self.0.iter().filter(|(path, _)| is_segment(path)) {
            let valid = Batches::new(bytes).map_while(|(position, batch)| Some((position, batch.ok()?)));
            all.extend(valid.map(|(position, batch)| StoredBatch {
                path: path.clone(),
                bytes: position..position + batch.bytes().len(),
                header: *batch.header(),
            }));
        }
        all
    }

    /// The content of a sector, with zeros for what the file lacks.
    pub(super) fn sector(&self, path: &Path, number: usize) -> [u8; SECTOR_BYTES] {
        let rest = self.0.get(path).and_then(|bytes| bytes.get(number * SECTOR_BYTES..)).unwrap_or_default();
        let len = rest.len().min(SECTOR_BYTES);

        let mut sector = [0; SECTOR_BYTES];
        sector[..len].copy_from_slice(&rest[..len]);
        sector
    }

    /// The paths whose files differ, or exist on only one side.
    pub(super) fn differences<'a>(&'a self, other: &'a Files) -> Vec<&'a Path> {
        let mut paths = Vec::from_iter(self.0.keys().chain(other.0.keys()).map(PathBuf::as_path));
        paths.sort_unstable();
        paths.dedup();
        paths.retain(|path| self.0.get(*path) != other.0.get(*path));
        paths
    }
}

pub(super) fn is_segment(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "log")
}
