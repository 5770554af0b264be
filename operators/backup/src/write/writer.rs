//! Writes backups to one store, and applies the retention.

use super::add::{Addition, Backup, MakeRoom};
use super::inventory::Inventory;
use super::removal::{Removal, RemovalState};
use super::retention::{Retention, RetentionStop, Rule, StopCause};
use crate::error::BackupError;
use crate::name::BackupName;
use crate::options::BackupOptions;
use crate::origin::Origin;
use crate::progress::OnProgress;
use crate::source::Source;
use crate::store::{MixedLine, Store};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// Writes backups to a store, and removes old ones. All calls block.
///
/// Keep it for all backups of a program. It remembers what the store has, so that a backup takes about eight requests in a store of any
/// size. Other writers can share the store.
#[derive(Debug)]
pub struct Writer {
    store: Store,
    retention: Option<Retention>,
    inventory: Inventory,
    state: RemovalState,
}

/// A new backup, and what the retention has done.
#[derive(Debug)]
pub struct Written {
    /// It is complete, whatever the other fields say.
    pub backup: Backup,
    /// The number of old backups that were removed, also by failed attempts since the last success.
    pub removed: usize,
    /// The lines that keep backups which seem to be old.
    pub stops: Vec<RetentionStop>,
    /// Why the old backups of its own line were not removed. The next backup tries again.
    pub removal_error: Option<BackupError>,
    /// Why manifests or lines of the store could not be read. The backup does not rely on them.
    pub passed_over: Vec<Arc<BackupError>>,
    /// The number of files in the store. Above [`Store::OBJECTS_MAX`], it cannot be listed.
    pub objects: usize,
    /// The lines of the store that have backups of several clusters. Readers warn of them, or refuse them.
    pub mixed_lines: Vec<MixedLine>,
}

impl Writer {
    /// Without a retention, it removes nothing. This sends no request.
    pub fn new(store: Store, retention: Option<Retention>) -> Writer {
        Writer { store, retention, inventory: Inventory::default(), state: RemovalState::default() }
    }

    /// Where it writes.
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// What it keeps. `None` if it removes nothing.
    pub fn retention(&self) -> Option<Retention> {
        self.retention
    }

    /// As [`Store::back_up`], and then applies the retention. If the store is full, it applies the retention first.
    ///
    /// `now` is the time since 1970.
    ///
    /// # Errors
    /// Those of `Store::back_up`.
    pub fn back_up(
        &mut self,
        dir: &Path,
        options: &BackupOptions,
        now: Duration,
        progress: OnProgress<'_>,
    ) -> Result<Written, BackupError> {
        self.back_up_source(&Source::files(dir), options, now, progress)
    }

    /// As [`back_up`](Writer::back_up), also for an archive or a backup of another store.
    ///
    /// # Errors
    /// Those of `back_up`.
    pub fn back_up_source(
        &mut self,
        source: &Source,
        options: &BackupOptions,
        now: Duration,
        progress: OnProgress<'_>,
    ) -> Result<Written, BackupError> {
        let Writer { store, retention, inventory, state } = self;

        state.stop_in_full_store = None;
        let mut make_room = |inventory: &mut Inventory, current: &str, newest: &BackupName| {
            let Some(retention) = *retention else { return false };
            let before = state.removed;
            let rule = Rule { retention, newest, now };
            let removal =
                Removal { store, rule, current, is_newest_checked: false, may_remove: true, state, progress }
                    .run(inventory);
            state.stop_in_full_store = removal.unwrap_or_else(|error| {
                Some(RetentionStop {
                    line: store.location().name_of(current),
                    cause: StopCause::Failed(Arc::new(error)),
                })
            });
            state.removed > before
        };
        let backup = store.add(source, options, inventory, &mut make_room, progress)?;

        let removal =
            retention.map(|retention| store.removal(&backup, retention, now, state, progress).run(inventory));
        let (stop, removal_error) = match removal.transpose() {
            Ok(stop) => (stop.flatten(), None),
            Err(error) => (None, Some(error)),
        };
        Ok(Written {
            backup,
            removed: std::mem::take(&mut state.removed),
            stops: stop.into_iter().chain(state.other_stops.iter().cloned()).collect(),
            removal_error,
            passed_over: std::mem::take(&mut inventory.passed_over),
            objects: inventory.objects(),
            mixed_lines: inventory.lines.iter().filter_map(|line| store.mixed_line(line)).collect(),
        })
    }

    /// The number of old backups that failed attempts have removed since the last success, to make room.
    pub fn removed_for_room(&self) -> usize {
        self.state.removed
    }

    /// After a backup that has failed in a full store: why the retention has not made more room, if it keeps backups that seem to be old.
    pub fn stop_in_full_store(&self) -> Option<&RetentionStop> {
        self.state.stop_in_full_store.as_ref()
    }
}

impl Store {
    /// Backs up a log directory, also beside its node. The backup reaches back to the end of the previous one of its line. The first one
    /// reaches as far back as the directory does.
    ///
    /// On return, archive and manifest are durable, and were read back. Each call lists the store, which a [`Writer`] avoids.
    ///
    /// # Errors
    /// [`BackupError`]. The store then has the same backups as before, or the new one, too.
    pub fn back_up(
        &self,
        dir: &Path,
        options: &BackupOptions,
        progress: OnProgress<'_>,
    ) -> Result<Backup, BackupError> {
        self.back_up_source(&Source::files(dir), options, progress)
    }

    /// As [`back_up`](Store::back_up), also for an archive or a backup of another store.
    ///
    /// # Errors
    /// Those of `back_up`.
    pub fn back_up_source(
        &self,
        source: &Source,
        options: &BackupOptions,
        progress: OnProgress<'_>,
    ) -> Result<Backup, BackupError> {
        self.add(source, options, &mut Inventory::default(), &mut |_, _, _| false, progress)
    }

    fn add(
        &self,
        source: &Source,
        options: &BackupOptions,
        inventory: &mut Inventory,
        make_room: MakeRoom<'_>,
        progress: OnProgress<'_>,
    ) -> Result<Backup, BackupError> {
        self.location().refuse_as_target(source.local_path())?;
        Origin::with_retries(source, progress, |origin| {
            inventory.begin(self)?;
            Addition { store: self, origin, options, progress }.run(inventory, make_room)
        })
    }

    fn removal<'a>(
        &'a self,
        newest: &'a Backup,
        retention: Retention,
        now: Duration,
        state: &'a mut RemovalState,
        progress: OnProgress<'a>,
    ) -> Removal<'a> {
        Removal {
            store: self,
            rule: Rule { retention, newest: &newest.name, now },
            current: newest.line(),
            is_newest_checked: newest.manifest.is_intact(),
            may_remove: newest.origin_findings.is_empty(),
            state,
            progress,
        }
    }
}
