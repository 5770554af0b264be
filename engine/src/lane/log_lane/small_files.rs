//! The files that the log lane writes beside the log: `kraftlog.state`, `leader-epoch-checkpoint`, and the indexes.
//!
//! They follow the commits, after the tickets are resolved. `kraftlog.state` is also replaced when a read finds damage, and at open and
//! close. `lane/shared/state_file.rs` has its other times.

use crate::files::steps::FILE_MODE;
use crate::lane::shared::state::{LogLane, ResumePoint};
use crate::log_state::log::LogState;
use crate::log_state::state::{Continues, LIST_ENTRIES_MAX, STATE_FILE, State};
use crate::metrics::Metrics;
use crate::recover::apply::cut_copies::empty_cut_dir;
use crate::sync::Ordering;
use crate::values::error::{fences, reason};
use crate::values::ids::Offset;
use crate::values::target::target;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::{epochs as epochs_file, names};
use kraftlog_io::disk::remove_if_exists;
use kraftlog_io::task::move_to_helper;
use kraftlog_io::{IoError, IoErrorKind, atomic};
use std::time::Duration;

impl LogLane {
    /// True if [`write_due_files`](LogLane::write_due_files) would write something.
    pub(crate) fn has_due_files(&self, log_state: &LogState, now: Duration) -> bool {
        // A log that was fenced during a truncation has fewer index entries than its file.
        self.shared.fenced().is_none()
            && (self.active.has_many_index_entries(log_state) || self.state_file.is_due(now))
    }

    /// Writes the index entries of many appends, and replaces an old `kraftlog.state`.
    pub(crate) async fn write_due_files(&mut self) {
        let now = self.shared.rt.monotonic();
        if !self.shared.log_state.with(|log_state| self.has_due_files(log_state, now)) {
            return;
        }

        self.shared.metrics.writes.begin(now);
        if self.write_index_entries().await.is_ok() && self.state_file.is_due(now) {
            move_to_helper().await;
            self.renew_state().await;
        }
    }

    /// Writes the index entries of the last appends. If it fails, they stay in memory. Only an unknown outcome is an error, and fences the log.
    pub(crate) async fn write_index_entries(&mut self) -> Result<(), IoError> {
        let Err(error) = self.active.write_indexes(&self.shared.log_state).await else { return Ok(()) };
        if fences(&error) {
            self.shared.fence(error.clone());
            return Err(error);
        }

        tracing::warn!(target: target!(), %error, reason = reason(&error), "index entries are written later; the next open rebuilds the index if they are lost");
        Ok(())
    }

    /// Replaces `kraftlog.state` between two groups.
    pub(crate) async fn renew_state(&mut self) {
        // The log may have been idle, so another process may use the directory by now.
        if self.fence_if_segment_changed().await.is_err() || self.write_state_or_record().await.is_err() {
            self.state_file.try_later(self.shared.rt.monotonic());
        }
    }

    /// On a full disk, the appends of a KRaft log go on in the reserve of the active segment, and the state file needs that space
    /// more. A store puts its commit index into its state record instead, and the file waits.
    async fn write_state_or_record(&mut self) -> Result<(), IoError> {
        if !self.shared.config.kind.is_store() {
            return self.with_space(async |lane| lane.write_state(false).await).await;
        }

        let written = self.write_state(false).await;
        if written.is_err() {
            self.fall_back_to_state_record().await;
        }
        written
    }

    /// To be called if `kraftlog.state` could not be written. The record of a store needs no new space. If it fails
    /// too, the next open finds an earlier commit index, as after a crash.
    pub(crate) async fn fall_back_to_state_record(&mut self) {
        if self.shared.config.kind.is_store() && self.shared.fenced().is_none() {
            let _ = self.update_state_record(|_, _| {}).await;
        }
    }

    /// Tells the next open that `offset` cannot be read. If this fails, each later replacement of the state file tells it.
    pub(crate) async fn record_damage(&mut self, offset: Offset) {
        if self.damaged.is_none() && self.shared.fenced().is_none() {
            self.damaged = Some(offset);
            self.renew_state().await;
        }
    }

    /// True if `leader-epoch-checkpoint` lacks an epoch, or may have one too many.
    pub(crate) fn epochs_are_missing(&self, log_state: &LogState) -> bool {
        !self.shared.config.kind.is_store()
            && (log_state.epochs().last() != self.epochs_on_disk || self.is_shortened)
    }

    /// Replaces `leader-epoch-checkpoint` with the epochs of the log.
    pub(crate) async fn write_epochs(&mut self) -> Result<(), IoError> {
        let epochs = self.shared.log_state.with(|log_state| log_state.epochs().clone());
        self.replace(names::LEADER_EPOCH_CHECKPOINT, epochs_file::format(epochs.entries()).as_bytes())
            .await?;
        (self.epochs_on_disk, self.is_shortened) = (epochs.last(), false);
        Ok(())
    }

    /// Replaces `kraftlog.state`. To be called when everything written is durable.
    pub(crate) async fn write_state(&mut self, clean: bool) -> Result<(), IoError> {
        // The state describes the index files too.
        self.write_index_entries().await?;
        self.sync_shortened_index().await?;
        if self.has_unsynced_removals() {
            // Otherwise the new file could become durable before the removal of the segments.
            let synced = self.disk.sync_dir(&self.shared.part_dir).await;
            synced.inspect_err(|cause| self.fence_if_unknown(cause))?;
            self.forget_removed_segments();
        }
        if self.record.is_uncertain || self.record.file.is_gone().await? {
            self.update_state_record(|_, _| {}).await?;
        }

        let begun = self.shared.rt.monotonic();
        self.shared.is_commit_recorded.store(true, Ordering::SeqCst);
        self.replace(STATE_FILE, self.state_text(|_, state| state.clean = clean).as_bytes()).await?;
        self.state_file.replaced(self.shared.rt.monotonic().saturating_sub(begun));

        let (end, last) =
            self.shared.log_state.with(|log_state| (log_state.ends().durable_end, log_state.last_batch()));
        self.record.resume_point =
            Some(ResumePoint { continues: Continues { record_number: self.record.number, end }, last });
        Ok(())
    }

    /// To be called before open could trust the whole index of the active segment.
    pub(crate) async fn sync_shortened_index(&mut self) -> Result<(), IoError> {
        if self.record.is_index_unsynced {
            self.active.sync_index().await.inspect_err(|cause| self.fence_if_unknown(cause))?;
            self.record.is_index_unsynced = false;
        }
        Ok(())
    }

    /// Replaces both, for an operation that has changed the epochs. The state file is last, because it completes the
    /// operation.
    pub(crate) async fn write_epochs_and_state(&mut self) -> Result<(), IoError> {
        self.write_epochs().await?;
        self.write_state(false).await
    }

    /// The content of `kraftlog.state`, with a change.
    pub(crate) fn state_text(&self, change: impl FnOnce(&LogState, &mut State)) -> String {
        let mut state = self.state_from(Offset::ZERO, change);
        state.shorten_lists(LIST_ENTRIES_MAX);
        state.encode()
    }

    /// The state of the log, with a change. Its lists of segments and epochs leave out those that end before `lists_from`.
    pub(crate) fn state_from(&self, lists_from: Offset, change: impl FnOnce(&LogState, &mut State)) -> State {
        let config = &self.shared.config;
        self.shared.log_state.with(|log_state| {
            let mut state = State {
                kind: Some(config.kind),
                checked_level: if config.check_records { MetadataVersion::LATEST_TESTING.0 } else { 0 },
                damaged: self.damaged,
                is_shortened: Some(self.is_shortened),
                record_number: self.record.number,
                log_id: self.record.log_id,
                ..log_state.state(lists_from)
            };
            self.state_file.announced.write_to(&mut state);
            change(log_state, &mut state);
            state
        })
    }

    /// As [`replace`](LogLane::replace), [with space](LogLane::with_space).
    pub(crate) async fn replace_or_free(&mut self, name: &str, content: &[u8]) -> Result<(), IoError> {
        self.with_space(async |lane| lane.replace(name, content).await).await
    }

    /// True if an operation failed because the disk is full, and the log can still be used.
    pub(crate) fn is_full(&self, cause: &IoError) -> bool {
        cause.kind() == IoErrorKind::NoSpace && self.shared.fenced().is_none()
    }

    /// On a full disk: gives back the reserve of the active segment, and removes the copies of earlier truncations.
    pub(crate) async fn free_space(&mut self) -> Result<(), IoError> {
        // Another process may have appended to the reserve.
        self.fence_if_segment_changed().await?;
        let written = self.shared.log_state.with(|log_state| log_state.active().bytes);
        self.active.trim_and_sync(written).await.inspect_err(|cause| self.fence_if_unknown(cause))?;
        let emptied = empty_cut_dir(&*self.disk, &self.shared.part_dir).await;
        emptied.inspect_err(|cause| self.fence_if_unknown(cause))
    }

    /// Replaces a small file in the partition directory. A failed sync fences the log.
    pub(crate) async fn replace(&mut self, name: &str, content: &[u8]) -> Result<(), IoError> {
        let begun = self.shared.rt.monotonic();
        self.shared.metrics.writes.begin(begun);
        self.fence_if_other_dir().await?;

        let path = self.shared.part_dir.join(name);
        let replaced = atomic::replace(&*self.disk, &path, content, FILE_MODE).await;
        match &replaced {
            Ok(()) => {
                Metrics::add(&self.shared.metrics.files_replaced, 1);
                self.shared.metrics.writes.durable(begun, self.shared.rt.monotonic());
            }
            Err(cause) if fences(cause) => drop(self.shared.fence(cause.clone())),
            Err(cause) => {
                tracing::warn!(target: target!(), %cause, reason = reason(&cause), "a small file was not replaced")
            }
        }
        replaced?;
        if name == STATE_FILE && !self.producer_snapshots.is_empty() {
            self.remove_producer_snapshots().await.inspect_err(|cause| self.fence_if_unknown(cause))?;
        }
        Ok(())
    }

    /// Open believes the state file only after this.
    async fn remove_producer_snapshots(&mut self) -> Result<(), IoError> {
        for name in &self.producer_snapshots {
            remove_if_exists(&*self.disk, &self.shared.part_dir.join(name)).await?;
        }
        self.disk.sync_dir(&self.shared.part_dir).await?;
        self.producer_snapshots.clear();
        Ok(())
    }
}
