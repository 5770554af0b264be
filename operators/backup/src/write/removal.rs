//! Removes old backups.
//!
//! A line loses only backups that are older than one which was intact when it was written, and whose hash was compared just now. So the
//! rest has no new gap, and two programs that remove at the same time leave the newer one of their two. A writer whose directory is
//! not sound removes nothing.
//!
//! The retention removes a manifest durably before it removes the archive. In each backup line, it removes the oldest backups
//! first. So with one writer, after a power cut, each manifest has its complete archive, an acknowledged backup exists until
//! the retention removes it, and no backup line has a new gap.
//!
//! If the store is too full for a new backup, the retention runs first, and relies on the newest intact backup that the backup
//! line already has. If it has removed something, the writer tries again.
//!
//! An old archive without a manifest may belong to a writer that still runs, and that is about to write the manifest. For such
//! an archive, the retention removes the archive first, and then the manifest if there is one by then. The writer works in the
//! opposite order: it writes the manifest, and then checks for the archive (`add.rs`). So one of them sees what the other has
//! done. Only if that one then fails or crashes can a manifest stay without its archive.

use super::inventory::Inventory;
use super::previous::concerns_one_file;
use super::retention::{Retention, RetentionStop, Rule, StopCause};
use crate::error::BackupError;
use crate::line::Line;
use crate::name::{BackupName, MANIFEST_SUFFIX, owner};
use crate::origin::NO_CLUSTER;
use crate::progress::OnProgress;
use crate::store::Store;
use kraftlog_core::ErrorKind;
use std::collections::BTreeSet;
use std::sync::Arc;

/// What a writer keeps from one removal to the next.
#[derive(Debug, Default)]
pub(super) struct RemovalState {
    /// The number of backups that were removed since it was last taken.
    pub(super) removed: usize,
    /// That of the current line, in the last attempt to make room.
    pub(super) stop_in_full_store: Option<RetentionStop>,
    /// Those of the lines other than the current one, which are looked at only after a listing.
    pub(super) other_stops: Vec<RetentionStop>,
    /// The keys of the backups that are not intact, so that each is read only once.
    pub(super) not_intact: BTreeSet<String>,
    /// The same for those whose manifest names no damage.
    counted: BTreeSet<String>,
}

pub(super) struct Removal<'a> {
    pub(super) store: &'a Store,
    pub(super) rule: Rule<'a>,
    /// The line of the newest backup of the rule.
    pub(super) current: &'a str,
    /// True if that backup is intact, and was read back from the store just now.
    pub(super) is_newest_checked: bool,
    /// False if its directory was not sound.
    pub(super) may_remove: bool,
    pub(super) state: &'a mut RemovalState,
    pub(super) progress: OnProgress<'a>,
}

impl Removal<'_> {
    /// Returns the stop of the current line. Only a fault in that line is an error.
    pub(super) fn run(&mut self, inventory: &mut Inventory) -> Result<Option<RetentionStop>, BackupError> {
        let is_fresh = inventory.is_fresh;
        let newest = self.rule.newest;
        let (mut current, others): (Vec<_>, Vec<_>) =
            inventory.lines.iter_mut().partition(|line| line.name == self.current);
        let mut current = current.pop();

        if is_fresh {
            let mut current_backups = current.as_ref().map_or_else(Vec::new, |line| line.backups.clone());
            current_backups.retain(|one| one.cluster == newest.cluster && one < newest);
            current_backups.push(newest.clone());

            self.state.other_stops.clear();
            self.other_lines(others, &current_backups);
            for (name, error) in &inventory.unlisted {
                let stop = self.stop(name, StopCause::Failed(Arc::clone(error)));
                self.state.other_stops.push(stop);
            }
        }

        let Some(line) = &mut current else { return Ok(None) };
        let waiting = line.backups.last().is_none_or(|last| last < newest).then(|| newest.clone());
        let cause = self.remove_old_of(line, waiting.as_slice(), is_fresh)?;
        Ok(cause.map(|cause| self.stop(&line.name, cause)))
    }

    /// The time of a line that has ended goes on with the backups of the current one, which are `later`.
    fn other_lines(&mut self, lines: Vec<&mut Line>, later: &[BackupName]) {
        // Without an identity, another line may be that of another log.
        let cluster = &self.rule.newest.cluster;
        for line in lines {
            if cluster == NO_CLUSTER || line.backups.iter().all(|one| one.cluster != *cluster) {
                continue;
            }

            let cause = self.remove_old_of(line, later, true);
            if let Some(cause) = cause.unwrap_or_else(|error| Some(StopCause::Failed(Arc::new(error)))) {
                let stop = self.stop(&line.name, cause);
                self.state.other_stops.push(stop);
            }
        }
    }

    fn stop(&self, line: &str, cause: StopCause) -> RetentionStop {
        RetentionStop { line: self.store.location().name_of(line), cause }
    }

    /// Only a fresh listing says which files are unfinished.
    fn remove_old_of(
        &mut self,
        line: &mut Line,
        later: &[BackupName],
        is_fresh: bool,
    ) -> Result<Option<StopCause>, BackupError> {
        if line.is_mixed() {
            return Ok(Some(StopCause::MixedLine));
        }

        let last_to_stay = line.present().nth_back(self.rule.retention.at_least.get() - 1);
        let removable = last_to_stay.map_or(0, |first| line.backups.partition_point(|one| one < first));
        let old = self.rule.old(&Vec::from_iter(line.backups.iter().chain(later)), removable);

        let is_left_over = |file: &String| self.is_left_over(line, file, false);
        if old.count == 0 && !(is_fresh && line.unfinished.iter().any(is_left_over)) {
            return Ok(old.stop);
        }

        let intact = if self.may_remove { self.newest_intact(line, old.count)? } else { None };
        let mut count = old.count.min(intact.unwrap_or(0));
        if count > 0 {
            count = count.min(self.first_intact_to_stay(line)?);
        }

        if intact.is_some() {
            self.store.sync(line)?;
            self.remove_first(line, count)?;
            if is_fresh {
                self.remove_unfinished(line, count > 0)?;
            }
        }
        Ok(if count < old.count { Some(StopCause::NoIntactBackup) } else { old.stop })
    }

    /// Returns its place in the line. The new backup will do, if `wanted` or more are before it.
    fn newest_intact(&mut self, line: &Line, wanted: usize) -> Result<Option<usize>, BackupError> {
        if self.is_newest_checked
            && line.name == self.current
            && let Ok(place) = line.backups.binary_search(self.rule.newest)
            && place >= wanted
        {
            return Ok(Some(place));
        }

        for (place, name) in line.backups.iter().enumerate().rev() {
            let key = line.key(name);
            // Nothing is before the first one, so its content decides about no backup.
            if place == 0 && wanted > 0 {
                break;
            } else if line.missing.contains(name) || self.state.not_intact.contains(&key) {
                continue;
            } else if self.download_and_check(line, name)? {
                return Ok(Some(place));
            }
            self.state.not_intact.insert(key);
        }
        Ok(None)
    }

    /// Returns its place in the line. Backups with findings must not fill the least number, and so push the intact ones out. Each
    /// manifest costs a request, so this stops at the default of that number.
    fn first_intact_to_stay(&mut self, line: &Line) -> Result<usize, BackupError> {
        let mut wanted = self.rule.retention.at_least.min(Retention::AT_LEAST).get();
        let mut first = 0;

        for (place, name) in line.backups.iter().enumerate().rev() {
            if wanted > 0 && self.counts(line, name)? {
                wanted -= 1;
                first = place;
            }
        }
        Ok(first)
    }

    /// False if it is known to be missing or not intact.
    fn counts(&mut self, line: &Line, name: &BackupName) -> Result<bool, BackupError> {
        let key = line.key(name);
        if line.missing.contains(name) || self.state.not_intact.contains(&key) {
            return Ok(false);
        }

        let is_known =
            self.state.counted.contains(&key) || (self.is_newest_checked && name == self.rule.newest);
        let counts = is_known
            || match self.store.manifest(line, name) {
                Err(error) if concerns_one_file(&error) => true,
                manifest => manifest?.is_intact(),
            };

        let known = if counts { &mut self.state.counted } else { &mut self.state.not_intact };
        known.insert(key);
        Ok(counts)
    }

    /// Returns true if it is intact.
    fn download_and_check(&self, line: &Line, name: &BackupName) -> Result<bool, BackupError> {
        let checked = self.store.manifest(line, name).and_then(|manifest| {
            if manifest.is_intact() {
                self.store.compare_hash(line, &manifest, self.progress)?;
            }
            Ok(manifest.is_intact())
        });
        match checked {
            Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Unsupported) => Ok(false),
            checked => checked,
        }
    }

    /// The line shows what was removed, also after an error.
    fn remove_first(&mut self, line: &mut Line, count: usize) -> Result<(), BackupError> {
        let mut done = 0;
        let result = line.backups[..count].iter().try_for_each(|backup| {
            // Without its manifest, a backup does not count. So an interruption leaves none whose archive is missing.
            self.store.remove(&line.key(format_args!("{backup}{MANIFEST_SUFFIX}")))?;
            self.store.remove(&line.key(backup))?;
            self.state.not_intact.remove(&line.key(backup));
            self.state.counted.remove(&line.key(backup));
            done += 1;
            Ok(())
        });

        for backup in line.backups.drain(..done) {
            line.missing.remove(&backup);
        }
        self.state.removed += done;
        result
    }

    /// True for an unfinished file of this cluster before the first backup. It is old if the backups around it were, or else if the clocks say so.
    fn is_left_over(&self, line: &Line, file: &str, were_others_old: bool) -> bool {
        let name = owner(file)
            .filter(|name| name.cluster == self.rule.newest.cluster && Some(name) < line.backups.first());
        name.is_some_and(|name| were_others_old || self.rule.is_old_by_clocks(&name))
    }

    fn remove_unfinished(&self, line: &mut Line, were_others_old: bool) -> Result<(), BackupError> {
        let can_go = |file: &String| self.is_left_over(line, file, were_others_old);
        let (old, others): (Vec<_>, Vec<_>) = line.unfinished.iter().cloned().partition(can_go);

        for file in old {
            self.store.remove(&line.key(&file))?;
            // Its writer may have run after all. If it adds the manifest even later, it sees that the archive is gone.
            if BackupName::parse(&file).is_some() {
                self.store.remove(&line.key(format_args!("{file}{MANIFEST_SUFFIX}")))?;
            }
        }
        line.unfinished = others;
        Ok(())
    }
}
