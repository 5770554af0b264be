//! What a line of a store has, for an operator who must choose one.

use crate::line::Line;
use crate::name::BackupName;
use crate::store::Store;
use kraftlog_core::Offset;

/// A line with at least one finished backup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LineSummary {
    /// Its path or URL. A reader takes it in the place of the store.
    pub name: String,
    /// The number of its backups.
    pub backups: usize,
    /// The offset at which the oldest state ends.
    pub start: Offset,
    /// Its newest backup.
    pub newest: BackupName,
    /// The number of topics at its end. `None` if the newest manifest cannot be read.
    pub topics: Option<u64>,
}

impl LineSummary {
    /// Reads the newest manifest.
    pub(super) fn of(store: &Store, line: &Line) -> Option<LineSummary> {
        let newest = line.backups.last()?;

        Some(LineSummary {
            name: store.location().name_of(&line.name),
            backups: line.backups.len(),
            start: line.backups.iter().map(|backup| backup.start).min()?,
            newest: newest.clone(),
            topics: store.manifest(line, newest).ok().map(|manifest| manifest.topics),
        })
    }

    pub(super) fn of_all(store: &Store, lines: &[Line]) -> Vec<LineSummary> {
        lines.iter().filter_map(|line| LineSummary::of(store, line)).collect()
    }
}
