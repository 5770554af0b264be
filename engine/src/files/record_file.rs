//! The open file of the [state record](crate::log_state::state_record).

use crate::files::steps::RECORDS_MODE;
use crate::log_state::state_record::{EncodedRecord, STATE_RECORD_FILE, StateRecord};
use kraftlog_io::{Disk, File, IoError, OpenHow, atomic};
use std::path::Path;
use std::sync::Arc;

/// Writes records in place. It keeps the file open, so that a vote needs neither a file handle nor free space.
#[derive(Default)]
pub(crate) struct RecordFile {
    /// `None` if the next write must create the file.
    file: Option<Arc<dyn File>>,
    capacity: usize,
}

impl RecordFile {
    /// Opens the file whose newest record is `newest`.
    pub(crate) async fn open(
        disk: &dyn Disk,
        part_dir: &Path,
        newest: &EncodedRecord,
    ) -> Result<RecordFile, IoError> {
        let file = disk.open(&part_dir.join(STATE_RECORD_FILE), OpenHow::Write).await?;
        Ok(RecordFile { file: Some(file), capacity: newest.capacity })
    }

    /// Writes the newest record again, with the same bytes and into the same slot.
    ///
    /// After a failed fsync, only the page cache may have it; after a torn write or a flipped bit, it has only
    /// one copy. The next record overwrites the other slot, so this one must be durable first. Each copy has its own
    /// fsync, because this record may be acknowledged, and a power cut can damage the sector that is being written.
    pub(crate) async fn rewrite(&self, newest: &EncodedRecord) -> Result<(), IoError> {
        let file = self.file.as_ref().expect("the file was opened");
        for position in newest.positions() {
            file.write_at(position as u64, vec![newest.copy.clone()]).await?;
            file.sync_data().await?;
        }
        Ok(())
    }

    /// True if another process has removed or replaced the file.
    pub(crate) async fn is_gone(&self) -> Result<bool, IoError> {
        let Some(file) = &self.file else { return Ok(false) };
        Ok(!file.is_at_path().await?)
    }

    /// Makes the record durable, usually with one fsync. It replaces the file instead if the record is too
    /// large for it, or if another process has removed or replaced it.
    ///
    /// After an error, the next open can find this record or the previous one.
    pub(crate) async fn write(
        &mut self,
        disk: &dyn Disk,
        part_dir: &Path,
        record: StateRecord,
    ) -> Result<(), IoError> {
        let encoded = record.encode(self.capacity);
        if let Some(file) = self.file.as_deref()
            && encoded.capacity == self.capacity
            && file.is_at_path().await?
            && file.len().await? == encoded.file_len() as u64
        {
            return overwrite(file, &encoded).await;
        }

        self.file = None;
        atomic::replace(disk, &part_dir.join(STATE_RECORD_FILE), &encoded.to_file(), RECORDS_MODE).await?;
        // The record is durable. Without a free file handle, the next write replaces the file again.
        *self = RecordFile::open(disk, part_dir, &encoded).await.unwrap_or_default();
        Ok(())
    }
}

async fn overwrite(file: &dyn File, encoded: &EncodedRecord) -> Result<(), IoError> {
    for position in encoded.positions() {
        file.write_at(position as u64, vec![encoded.copy.clone()]).await?;
    }
    file.sync_data().await
}
