//! Removes old backups.
//!
//! A line loses only backups that are older than one which was sound when it was written, and whose hash was compared just now. So the
//! rest has no new gap, and two programs that remove at the same time leave the newer one of their two.

use crate::OnProgress;
use crate::error::BackupError;
use crate::line::Line;
use crate::name::{BackupName, MANIFEST_SUFFIX, owner};
use crate::store::Store;
use crate::writer::Backup;
use kraftlog::ErrorKind;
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
        let seconds = |time: Duration| i64::try_from(time.as_secs()).unwrap_or(i64::MAX);
        let limit = seconds(now).min(newest.name.time_s).saturating_sub(seconds(keep));
        let is_old = |one: &BackupName| one.cluster == newest.name.cluster && one.time_s < limit;
        let mut removed = 0;
        for line in self.lines()? {
            let has_old = line.backups.len() > 1 && line.backups.first().is_some_and(is_old);
            if !has_old && !line.unfinished.iter().filter_map(|file| owner(file)).any(|one| is_old(&one)) {
                continue;
            }
            let Some(kept) = self.newest_sound(&line, newest, progress)? else { continue };
            self.sync(&line)?;
            let can_go = |one: &BackupName| is_old(one) && one < kept;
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
