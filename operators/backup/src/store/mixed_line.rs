//! A line with the backups of several clusters. No writer makes one, but a copy by hand can.
//!
//! The offsets and epochs of two clusters cannot be compared. If `Line::leave_out_other_clusters` can tell the own cluster of the line, a reader warns, and
//! takes only its backups. Otherwise it refuses the line.
//!
//! The verdict is `not sound`. The retention removes nothing from the line. A writer warns, and continues with the backups of its own
//! cluster, because the backups must not stop.

use super::location::Location;
use crate::line::Line;
use crate::name::BackupName;
use std::collections::BTreeMap;
use std::fmt;

/// A line that has backups of more than one cluster. `Display` says what to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MixedLine {
    /// Its path or URL.
    pub name: String,
    /// At least two, in the order of their ids.
    pub clusters: Vec<ClusterBackups>,
}

/// The backups of one cluster in a [`MixedLine`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterBackups {
    /// The path or URL of each of their files begins with this.
    pub prefix: String,
    /// Their number.
    pub backups: usize,
    /// The newest one.
    pub newest: BackupName,
    /// The path or URL of the newest one. A reader takes it in the place of the store.
    pub newest_archive: String,
}

impl MixedLine {
    pub(super) fn of(location: &Location, line: &Line) -> Option<MixedLine> {
        if !line.is_mixed() {
            return None;
        }

        let mut by_cluster = BTreeMap::new();
        for backup in &line.backups {
            let (count, newest) = by_cluster.entry(&backup.cluster).or_insert((0, backup));
            *count += 1;
            *newest = backup;
        }

        let clusters = by_cluster.into_iter().map(|(cluster, (backups, newest))| ClusterBackups {
            prefix: location.name_of(&line.key(format_args!("{cluster}_"))),
            backups,
            newest: newest.clone(),
            newest_archive: location.name_of(&line.key(newest)),
        });
        Some(MixedLine { name: location.name_of(&line.name), clusters: clusters.collect() })
    }
}

impl fmt::Display for MixedLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ids = Vec::from_iter(self.clusters.iter().map(|one| one.newest.cluster.as_str())).join(", ");
        write!(
            f,
            "{} has backups of several clusters ({ids}); move the files whose names begin with another id than yours out of the store",
            self.name
        )
    }
}
