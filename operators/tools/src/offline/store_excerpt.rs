//! The files of a copy of a WAL or a Raft store.

use super::directory::Directory;
use super::excerpt::{Excerpt, ExcerptFile, epoch_files, segments};
use super::store::StoreSummary;
use kraftlog_core::bare_log::LogKind;
use kraftlog_core::internal::{LogFiles, SPARE_FILE, STATE_RECORD_FILE, StoreState, file_changed_error};
use kraftlog_core::{Epoch, LogConfig};
use kraftlog_io::{Disk, IoError};

impl Directory {
    /// Plans a copy of a sound store: its snapshot, its log from the batch with the first record on, and its state record.
    pub(super) async fn excerpt_of_store(
        &self,
        disk: &dyn Disk,
        store: &StoreSummary,
    ) -> Result<Excerpt, IoError> {
        let (Some(state), Some(log)) = (&store.state, &self.report.log) else {
            return Err(file_changed_error(&self.report.part_dir));
        };
        let (start, end) = (state.start, log.end);
        self.check_hard_state(disk, state, log.last_epoch).await?;

        let mut snapshots = Vec::from_iter(state.snapshot.filter(|id| log.snapshots.contains(id)));
        let copied = StoreState { snapshot: snapshots.first().copied(), ..state.clone() };
        let mut files = segments(disk, start, &self.report.kept_runs()).await?;
        if store.kind().is_some() {
            files.push((STATE_RECORD_FILE.to_owned(), ExcerptFile::Bytes(copied.record_for_copy(end))));
        } else {
            // A state record would decide the kind, so the copy keeps the layout of 0.2.0. There, a snapshot marks the log start,
            // and the spare file tells a store from a KRaft log.
            let at_start = log.snapshots.iter().find(|id| id.end_offset == start);
            snapshots.extend(at_start.filter(|id| Some(**id) != copied.snapshot));
            files.extend(epoch_files(&self.report, start..end));
            files.push((SPARE_FILE.to_owned(), ExcerptFile::Bytes(Vec::new())));
        }
        for id in snapshots {
            files.push(self.snapshot_file(disk, id).await?);
        }

        let (first_batch, last_batch) =
            (self.batch_at(disk, start).await?, self.batch_at(disk, end - 1).await?);
        Ok(Excerpt {
            start,
            start_time_ms: first_batch.map(|header| header.max_timestamp),
            end,
            last_epoch: log.last_epoch,
            end_time_ms: last_batch.map(|header| header.max_timestamp).or(self.time_of(copied.snapshot)),
            files: self.with_identity(disk, files).await?,
            lacks_state: copied.is_purged() && copied.snapshot.is_none(),
        })
    }

    /// The state record is read before the log, so that it names no entry that the copy lacks. If a running Raft store has begun
    /// a term in between, the hard state is too old for the log, and the caller must read both again.
    async fn check_hard_state(
        &self,
        disk: &dyn Disk,
        state: &StoreState,
        last_epoch: Epoch,
    ) -> Result<(), IoError> {
        let known = self.report.map.last_recorded_epoch().unwrap_or(state.start_epoch);
        if state.kind != LogKind::RaftStore || last_epoch <= known {
            return Ok(());
        }

        let again = LogFiles::read(disk, &self.report.part_dir, &LogConfig::default()).await;
        if again.is_ok_and(|(files, _)| files.hard_state() == state.hard_state) {
            Ok(())
        } else {
            Err(file_changed_error(&self.report.part_dir.join(STATE_RECORD_FILE)))
        }
    }
}
