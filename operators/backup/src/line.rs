//! The backups of one history, as a listing shows them. No I/O.

use crate::clock::{TimeJump, place_of};
use crate::name::{BackupName, MANIFEST_SUFFIX, is_line_name, owner};
use kraftlog_core::Offset;
use kraftlog_tools::offline::Point;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The backups of one history of one cluster. A restore or a new format begins another line.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Line {
    /// Its folder in the store. Empty if the store is that folder.
    pub name: String,
    /// Those that have a manifest, oldest first.
    pub backups: Vec<BackupName>,
    /// Those of them whose archive is missing.
    pub missing: BTreeSet<BackupName>,
    /// Archives without a manifest, and temporary files: their writer still runs, or was interrupted.
    pub unfinished: Vec<String>,
}

impl Line {
    /// The lines in a listing, by the time of their newest backup, the latest first. Other names are ignored.
    pub(crate) fn all(keys: &[String]) -> Vec<Line> {
        let mut folders = BTreeMap::<&str, BTreeSet<&str>>::new();
        for (folder, file) in keys.iter().map(|key| key.split_once('/').unwrap_or(("", key))) {
            if (folder.is_empty() || is_line_name(folder)) && owner(file).is_some() {
                folders.entry(folder).or_default().insert(file);
            }
        }
        let mut lines = Vec::from_iter(folders.into_iter().map(|(name, files)| Line::of(name, files)));
        lines
            .sort_by_key(|line| std::cmp::Reverse(line.backups.last().map(|name| (name.time_s, name.epoch))));
        lines
    }

    fn of(name: &str, mut files: BTreeSet<&str>) -> Line {
        let mut line = Line { name: name.to_owned(), ..Line::default() };
        for manifest in files.clone() {
            let Some(archive) = manifest.strip_suffix(MANIFEST_SUFFIX) else { continue };
            let Some(backup) = BackupName::parse(archive) else { continue };
            files.remove(manifest);
            if !files.remove(archive) {
                line.missing.insert(backup.clone());
            }
            line.backups.push(backup);
        }
        line.backups.sort();
        line.unfinished = files.into_iter().map(str::to_owned).collect();
        line
    }

    /// The name of one of its files in the store.
    pub fn key(&self, file: impl std::fmt::Display) -> String {
        if self.name.is_empty() { file.to_string() } else { format!("{}/{file}", self.name) }
    }

    /// True if its backups have more than one cluster id. Their order then means nothing.
    pub(crate) fn is_mixed(&self) -> bool {
        self.backups.windows(2).any(|pair| pair[0].cluster != pair[1].cluster)
    }

    /// Does so only if one cluster has both the highest position and more than half of the backups. Otherwise the line stays mixed.
    pub(crate) fn leave_out_other_clusters(&mut self) {
        let Some(own) = self.backups.last().map(|last| last.cluster.clone()) else { return };
        let own_count = self.backups.iter().filter(|backup| backup.cluster == own).count();

        if 2 * own_count > self.backups.len() {
            self.backups.retain(|backup| backup.cluster == own);
            self.missing.retain(|backup| backup.cluster == own);
        }
    }

    /// Those whose archive exists, oldest first.
    pub fn present(&self) -> impl DoubleEndedIterator<Item = &BackupName> {
        self.backups.iter().filter(|backup| !self.missing.contains(backup))
    }

    /// The offsets between its backups that none of them has, without those for which `is_usable` is false.
    pub fn gaps(&self, is_usable: impl Fn(&BackupName) -> bool) -> Vec<Range<Offset>> {
        let mut spans =
            Vec::from_iter(self.present().filter(|one| is_usable(one)).map(|one| (one.start, one.end)));
        spans.sort();
        let (mut gaps, mut reached) = (Vec::new(), None);
        for (start, end) in spans {
            gaps.extend(reached.filter(|reached| *reached < start).map(|reached| reached..start));
            reached = reached.max(Some(end));
        }
        gaps
    }

    /// The backups that may have the state at a point, the best first. For a time, only the manifest says whether one reaches back to it.
    ///
    /// The newer one is better: an election may have replaced the last records of the older one.
    pub(crate) fn candidates(&self, point: Point) -> Vec<&BackupName> {
        let Some(newest) = self.backups.last().filter(|_| !self.is_mixed()) else { return Vec::new() };
        let newest_first = self.backups.iter().rev();
        match point {
            Point::Offset(offset) if offset < newest.end => {
                newest_first.filter(|one| one.start - 1 <= offset && offset < one.end).collect()
            }
            Point::TimeMs(time_ms) => {
                // A name has only the second of its time.
                let second = time_ms.div_euclid(1000);
                let place = place_of(&Vec::from_iter(&self.backups), second).index;
                let (before, after) = self.backups.split_at(place);
                let end = after.first().unwrap_or(newest).end;

                let later = after.iter().take_while(|one| one.time_s >= second);
                let mut candidates = Vec::from_iter(later.filter(|one| one.start <= end));
                candidates.reverse();
                candidates.extend(before.iter().rev().take_while(|one| {
                    one.time_s == second || (after.is_empty() && one.position() == newest.position())
                }));
                candidates
            }
            _ => newest_first.take_while(|one| one.position() == newest.position()).collect(),
        }
    }

    /// A jump of the times that makes it unsure which backup has the state at this time.
    pub(crate) fn jump_at(&self, time_ms: i64) -> Option<TimeJump> {
        place_of(&Vec::from_iter(&self.backups), time_ms.div_euclid(1000)).doubt
    }

    /// As a new listing would show a backup that was stored.
    pub(crate) fn add(&mut self, backup: &BackupName) {
        self.missing.remove(backup);
        if let Err(place) = self.backups.binary_search(backup) {
            self.backups.insert(place, backup.clone());
        }
    }
}
