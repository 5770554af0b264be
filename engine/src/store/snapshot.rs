//! Writes and reads the one snapshot of a store.
//!
//! The file has the format of Kafka's snapshots, and the application's bytes are the values of its records. In a
//! Raft store, the first record is [`METADATA_PREFIX`] followed by the metadata; a snapshot of 0.2.0 lacks it.

use crate::files::snapshot::encode::Head;
use crate::lane::{bulk_lane, snapshot_reader};
use crate::log::handle::MetadataLog;
use crate::log::snapshot::write;
use crate::store::handle::Store;
use crate::values::engine_error::EngineError;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::store_error::StoreError;
use crate::values::snapshot::error::SnapshotError;
use bytes::Bytes;
use std::fmt;

/// Begins the record with the metadata of a snapshot.
pub const METADATA_PREFIX: &[u8] = b"kraftlog.snapshot-metadata 1\n";

/// Writes a snapshot. Nobody sees it before [`freeze`](SnapshotWriter::freeze), and dropping the writer earlier
/// deletes its file. It keeps a few MiB in memory, and appends to the log continue meanwhile.
#[derive(Debug)]
#[must_use = "a writer that is dropped before `freeze` stores nothing"]
pub struct SnapshotWriter {
    writer: write::SnapshotWriter,
    _unfinished: Unfinished,
}

/// Keeps a purge from passing a snapshot that is still being written.
#[derive(Debug)]
struct Unfinished {
    log: MetadataLog,
    end: Offset,
}

/// Reads the bytes of a snapshot. It can finish even if a newer snapshot replaces this one, or the log is closed.
pub struct SnapshotReader {
    reader: snapshot_reader::SnapshotReader,
    /// The first record, if it was read in search of the metadata.
    first: Option<Bytes>,
}

impl Store {
    /// The newest snapshot, also if its file is lost.
    pub(crate) fn snapshot_id(&self) -> Option<SnapshotId> {
        self.log.shared().log_state.with(|log| log.current_snapshot)
    }

    pub(crate) async fn create_snapshot(&self, id: SnapshotId) -> Result<SnapshotWriter, EngineError> {
        let shared = self.log.shared();
        shared.check_open()?;
        shared.snapshots.add_unfinished(id.end_offset);
        let unfinished = Unfinished { log: self.log.clone(), end: id.end_offset };

        shared.snapshots.start_bulk(|| bulk_lane::spawn(shared))?;
        let head = Head { last_contained_log_timestamp: self.log.now_ms(), kraft_version: 0, voters: None };
        let writer = write::SnapshotWriter::create(self.log.clone(), id, &head, None).await?;
        Ok(SnapshotWriter { writer, _unfinished: unfinished })
    }

    /// `None` if there is no snapshot, or if it is lost and the log still has all its records.
    pub(crate) async fn open_snapshot(&self) -> Result<Option<SnapshotReader>, EngineError> {
        self.log.shared().check_open()?;
        loop {
            let Some(id) = self.snapshot_id() else { return Ok(None) };
            match self.log.open_snapshot(id).await {
                Ok(reader) => return Ok(Some(SnapshotReader { reader, first: None })),
                Err(_) if self.snapshot_id() != Some(id) => {}
                Err(SnapshotError::Unknown { .. }) if self.has_all_records() => return Ok(None),
                Err(SnapshotError::Unknown { .. }) => {
                    return Err(StoreError::SnapshotLost { path: self.log.snapshot_path(id) }.into());
                }
                Err(error) => return Err(translate_read_error(error)),
            }
        }
    }

    fn has_all_records(&self) -> bool {
        self.log.shared().log_state.with(|log| log.ends().start <= log.first_index)
    }

    /// A snapshot takes the place of records only after this process has checked all its checksums. For one that
    /// it has written, that happened before it was published.
    pub(crate) async fn verify_snapshot(&self) -> Result<(), EngineError> {
        let snapshots = &self.log.shared().snapshots;
        if self.snapshot_id().is_none_or(|id| snapshots.is_verified(id)) {
            return Ok(());
        }

        if let Some(SnapshotReader { mut reader, .. }) = self.open_snapshot().await? {
            while reader.next_batch().await.map_err(translate_read_error)?.is_some() {}
            snapshots.verified(reader.id());
        }
        Ok(())
    }
}

impl SnapshotWriter {
    /// Adds bytes of any size to the snapshot. A reader gets the same bytes, but possibly in other pieces.
    ///
    /// # Errors
    /// After an error, such as a full disk, this snapshot is abandoned, and later calls fail too.
    ///
    /// # Cancel safety
    /// Dropping the future abandons the snapshot.
    pub async fn write_all(&mut self, bytes: &[u8]) -> Result<(), EngineError> {
        Ok(self.writer.write_all(bytes).await?)
    }

    /// Adds separate records. [`SnapshotReader::next_bytes`] returns each of them as one piece, so they need no
    /// framing of your own. To copy a snapshot, `append` each piece; `write_all` would not keep the boundaries.
    ///
    /// # Errors
    /// The same as for [`write_all`](Self::write_all). A record must be smaller than 2 GiB.
    ///
    /// # Cancel safety
    /// Dropping the future adds none of the records.
    pub async fn append<R: AsRef<[u8]>>(&mut self, records: &[R]) -> Result<(), EngineError> {
        Ok(self.writer.append(records).await?)
    }

    /// Finishes the snapshot, makes it durable, and deletes the previous one. A snapshot without any bytes
    /// counts like any other. If a snapshot of a later position exists by now, that one stays instead.
    ///
    /// A crash leaves the previous snapshot or this one.
    ///
    /// # Errors
    /// The same as for the disk. The previous snapshot is still valid then, although the next open may find this one.
    ///
    /// # Cancel safety
    /// The snapshot may be stored anyway.
    #[doc(alias("finish", "commit"))]
    pub async fn freeze(self) -> Result<(), EngineError> {
        match self.writer.freeze().await {
            Ok(_) => Ok(()),
            Err(SnapshotError::Refused(refusal)) => Err(refusal.into()),
            Err(error) => Err(error.into()),
        }
    }
}

impl Drop for Unfinished {
    fn drop(&mut self) {
        self.log.shared().snapshots.remove_unfinished(self.end);
    }
}

impl SnapshotReader {
    pub(crate) fn id(&self) -> SnapshotId {
        self.reader.id()
    }

    /// To be called before the first read.
    pub(crate) async fn take_metadata(&mut self) -> Result<Bytes, EngineError> {
        self.first = self.next_bytes().await?;
        let record = self.first.take_if(|first| first.starts_with(METADATA_PREFIX));
        // A slice would keep the whole batch in memory.
        Ok(record.map_or_else(Bytes::new, |record| Bytes::copy_from_slice(&record[METADATA_PREFIX.len()..])))
    }

    /// The next piece of the snapshot, without a copy. `None` once the whole snapshot was read and is intact.
    ///
    /// # Errors
    /// The kind [`Corrupt`](crate::ErrorKind::Corrupt) if the file is damaged. The earlier pieces are not the
    /// complete state then, so discard what you built from them.
    ///
    /// # Cancel safety
    /// Dropping the future loses no bytes.
    pub async fn next_bytes(&mut self) -> Result<Option<Bytes>, EngineError> {
        match self.first.take() {
            Some(first) => Ok(Some(first)),
            None => self.reader.next_bytes().await.map_err(translate_read_error),
        }
    }

    /// All remaining bytes, in one buffer.
    ///
    /// # Errors
    /// The same as for [`next_bytes`](Self::next_bytes).
    pub async fn read_to_end(mut self) -> Result<Vec<u8>, EngineError> {
        let mut bytes = Vec::new();
        while let Some(piece) = self.next_bytes().await? {
            bytes.extend_from_slice(&piece);
        }
        Ok(bytes)
    }
}

impl fmt::Debug for SnapshotReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.reader.fmt(f)
    }
}

/// A store has no older snapshot to which its caller could turn.
fn translate_read_error(error: SnapshotError) -> EngineError {
    match error {
        SnapshotError::Invalid { path, fault } if !fault.is_not_understood() => {
            StoreError::SnapshotLost { path }.into()
        }
        other => other.into(),
    }
}
