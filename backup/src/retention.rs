//! Removes old backups.
//!
//! A line loses only backups that are older than one which was sound when it was written, and whose hash was compared just now. So the
//! rest has no new gap, and two programs that remove at the same time leave the newer one of their two.

use crate::error::BackupError;
use crate::line::Line;
use crate::name::{BackupName, MANIFEST_SUFFIX, owner};
use crate::progress::OnProgress;
use crate::store::Store;
use crate::writer::Backup;
use kraftlog::ErrorKind;
use std::ops::RangeInclusive;
use std::time::Duration;

impl Store {
    /// Removes the backups of this cluster whose last record is more than `keep` older than `now` and than that of `newest`, which the
    /// caller has just written. The newest sound backup of each line stays. Returns how many were removed.
    ///
    /// `now` is the time since 1970. A wrong clock on one side removes nothing early.
    ///
    /// # Errors
    /// Those of the store. The next call continues.
    pub fn remove_old(
        &self,
        newest: &Backup,
        keep: Duration,
        now: Duration,
        progress: OnProgress<'_>,
    ) -> Result<usize, BackupError> {
        self.remove_old_within(newest, keep..=Duration::MAX, now, progress)
    }

    /// Like [`remove_old`](Store::remove_old) with the start of `ages`, but a backup that is older than the end of `ages` stays. So do
    /// all later ones of its line, which would otherwise get a gap. This limits the harm of an age that may be a mistake.
    ///
    /// # Errors
    /// Those of the store. The next call continues.
    pub fn remove_old_within(
        &self,
        newest: &Backup,
        ages: RangeInclusive<Duration>,
        now: Duration,
        progress: OnProgress<'_>,
    ) -> Result<usize, BackupError> {
        let seconds = |time: Duration| i64::try_from(time.as_secs()).unwrap_or(i64::MAX);
        let time_at = |age: Duration| seconds(now).min(newest.name.time_s).saturating_sub(seconds(age));
        let times = time_at(*ages.end())..time_at(*ages.start());
        let is_in_range =
            |one: &BackupName| one.cluster == newest.name.cluster && times.contains(&one.time_s);

        let mut removed = 0;
        for line in self.lines()? {
            let has_old = line.backups.len() > 1 && line.backups.first().is_some_and(is_in_range);
            if !has_old && !line.unfinished.iter().filter_map(|file| owner(file)).any(|one| is_in_range(&one))
            {
                continue;
            }
            let Some(kept) = self.newest_sound(&line, newest, progress)? else { continue };
            self.sync(&line)?;
            let can_go = |one: &BackupName| is_in_range(one) && one < kept;
            for backup in line.backups.iter().take_while(|one| can_go(one)) {
                // Without its manifest, a backup does not count. So an interruption leaves none whose archive is missing.
                self.remove(&line.key(format_args!("{backup}{MANIFEST_SUFFIX}")))?;
                self.remove(&line.key(backup))?;
                removed += 1;
            }
            for file in line.unfinished.iter().filter(|file| owner(file).is_some_and(|one| can_go(&one))) {
                self.remove(&line.key(file))?;
            }
        }
        Ok(removed)
    }

    fn newest_sound<'a>(
        &self,
        line: &'a Line,
        checked: &Backup,
        progress: OnProgress<'_>,
    ) -> Result<Option<&'a BackupName>, BackupError> {
        for name in line.present().rev() {
            let is_sound = self.manifest(line, name).and_then(|manifest| {
                if manifest.is_sound && line.key(name) != checked.key {
                    self.compare_hash(line, &manifest, progress)?;
                }
                Ok(manifest.is_sound)
            });
            match is_sound {
                Ok(true) => return Ok(Some(name)),
                Err(error) if error.kind() != ErrorKind::Corrupt => return Err(error),
                _ => {}
            }
        }
        Ok(None)
    }
}
