//! Reads a snapshot of an open log as a stream of checked batches.
//!
//! Each reader has its own lane with its own disk. The lane reads and checks batches, and sends them in order.
//! At most [`BATCHES_AHEAD`] of them wait for the caller, so the memory does not depend on the size of the file.
//! The lane ends at the end of the file, at the first fault, or when the reader is dropped.
//!
//! A reader keeps its file open: it can read a snapshot to the end that is deleted in the meantime.
//!
//! When a reader that decodes a snapshot, such as the loader, finds it damaged, the log stops listing it and serving it to
//! followers. The same snapshot can then be written or fetched again. The damaged file stays on the disk, and the next open
//! lists it again if its header and footer are valid. A damaged zero checkpoint stays listed, because a replay must not begin
//! without the bootstrap records.

use crate::files::snapshot::batches::{BATCHES_AHEAD, Batches, Next, SnapshotBatch};
use crate::files::snapshot::complete::SnapshotSummary;
use crate::lane::shared::snapshots::FileId;
use crate::lane::shared::state::Shared;
use crate::log_state::catalog::checkpoint_path;
use crate::sync::ending::Ending;
use crate::values::ids::SnapshotId;
use crate::values::snapshot::error::SnapshotError;
use crate::values::snapshot::fault::SnapshotFault;
use crate::values::snapshot::head::{Quorums, SnapshotHead};
use bytes::Bytes;
use futures_channel::mpsc::{Receiver, SendError, Sender, channel};
use futures_util::{SinkExt, StreamExt};
use kraftlog_codecs::batch::RecordPosition;
use kraftlog_io::{Disk, OpenHow};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

enum Item {
    Batch(SnapshotBatch),
    End(SnapshotSummary),
    Failed(SnapshotError),
}

/// Reads one snapshot.
///
/// A damaged batch in the middle is found only when the reader reaches it. The batches before it are not the
/// complete state: drop what was built from them. The log does not list a damaged snapshot any more.
pub struct SnapshotReader {
    id: SnapshotId,
    file: FileId,
    path: PathBuf,
    len: u64,
    head: SnapshotHead,
    /// The header batch, until it is returned.
    first: Option<SnapshotBatch>,
    /// The batch from which `next_bytes` has returned the records before this place.
    begun: Option<(SnapshotBatch, RecordPosition)>,
    stream: Stream,
    shared: Weak<Shared>,
}

impl SnapshotReader {
    /// Starts the lane and waits for the header batch.
    pub(crate) async fn open(
        shared: &Arc<Shared>,
        id: SnapshotId,
        len: u64,
    ) -> Result<SnapshotReader, SnapshotError> {
        let file = shared.snapshots.file_of(id).ok_or(SnapshotError::Unknown { id })?;
        let opened = SnapshotReader::try_open(shared, id, file, len).await;
        opened.inspect_err(|error| shared.snapshots.read_failed(file, error))
    }

    async fn try_open(
        shared: &Arc<Shared>,
        id: SnapshotId,
        file: FileId,
        len: u64,
    ) -> Result<SnapshotReader, SnapshotError> {
        // A sender has room for one batch of its own. `feed` does not wait until the caller has taken that one.
        let (sender, items) = channel(BATCHES_AHEAD - 1);
        let path = checkpoint_path(&shared.part_dir, id);
        let lane_path = path.clone();
        // A store may replace the file by another one with the same name at any moment.
        let listed_len = (!shared.config.kind.is_store()).then_some(len);
        shared.spawn_reader(async move |disk| lane(&*disk, lane_path, listed_len, sender).await)?;
        let mut stream = Stream { items, ending: Arc::clone(&shared.ending), ended: None };
        let invalid = |fault| SnapshotError::Invalid { path: path.clone(), fault };
        let Some(first) = stream.next().await? else {
            return Err(invalid(SnapshotFault::NoHeader { len }));
        };
        let head = SnapshotHead::read(&first.view(), len, Quorums::Known).map_err(invalid)?;
        Ok(SnapshotReader {
            id,
            file,
            path,
            len,
            head,
            first: Some(first),
            begun: None,
            stream,
            shared: Arc::downgrade(shared),
        })
    }

    /// The id of the snapshot. It contains the state below `id().end_offset`.
    pub fn id(&self) -> SnapshotId {
        self.id
    }

    /// Length of the file.
    pub fn len(&self) -> u64 {
        self.len
    }

    /// Always false: a file without bytes has no header.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The contents of the header batch: append time of the last record covered, kraft.version, and voters.
    pub fn head(&self) -> &SnapshotHead {
        &self.head
    }

    /// The number of batches and records in the file, after [`next_batch`](Self::next_batch) has returned
    /// `None`.
    pub fn summary(&self) -> Option<SnapshotSummary> {
        self.stream.ended.as_ref().and_then(|ended| ended.as_ref().ok()).copied()
    }

    /// The next batch, including header and footer. `None` if the file has ended *and is complete*.
    ///
    /// # Errors
    /// [`SnapshotError::Invalid`] at the first damaged batch, or if the footer is missing. Later calls return
    /// the same error.
    ///
    /// # Cancel safety
    /// If the future is dropped, no batch is lost.
    pub async fn next_batch(&mut self) -> Result<Option<SnapshotBatch>, SnapshotError> {
        if let Some(batch) = self.first.take() {
            return Ok(Some(batch));
        }
        let next = self.stream.next().await;
        if let Err(error) = &next
            && let Some(shared) = self.shared.upgrade()
        {
            shared.snapshots.read_failed(self.file, error);
        }
        next
    }

    /// The value of the next record, without a copy. One after the other, they are the bytes of
    /// [`write_all`](crate::snapshot::SnapshotWriter::write_all). `None` if the file has ended *and is complete*.
    ///
    /// # Errors
    /// Those of [`next_batch`](Self::next_batch).
    ///
    /// # Cancel safety
    /// If the future is dropped, no bytes are lost.
    pub async fn next_bytes(&mut self) -> Result<Option<Bytes>, SnapshotError> {
        loop {
            if let Some((batch, place)) = &mut self.begun {
                let position = batch.position();
                let fault = |cause| SnapshotFault::BadBatch { position, cause };
                let invalid = |cause| SnapshotError::Invalid { path: self.path.clone(), fault: fault(cause) };

                let mut records = batch.records().map_err(invalid)?;
                records.skip_to(*place);
                if let Some(record) = records.next().transpose().map_err(invalid)? {
                    *place = records.position();
                    return Ok(Some(batch.bytes().slice_ref(record.payload())));
                }
            }

            // The lane can use the memory of that batch again.
            self.begun = None;
            let Some(batch) = self.next_batch().await? else { return Ok(None) };
            self.begun = (!batch.is_control()).then(|| (batch, RecordPosition::default()));
        }
    }
}

impl fmt::Debug for SnapshotReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SnapshotReader")
            .field("id", &self.id)
            .field("len", &self.len)
            .field("head", &self.head)
            .field("ended", &self.stream.ended)
            .finish_non_exhaustive()
    }
}

/// The batches from the lane.
struct Stream {
    items: Receiver<Item>,
    ending: Arc<Ending>,
    ended: Option<Result<SnapshotSummary, SnapshotError>>,
}

impl Stream {
    async fn next(&mut self) -> Result<Option<SnapshotBatch>, SnapshotError> {
        if let Some(ended) = &self.ended {
            return ended.clone().map(|_| None);
        }
        let ended = match self.items.next().await {
            Some(Item::Batch(batch)) => return Ok(Some(batch)),
            Some(Item::End(summary)) => Ok(summary),
            Some(Item::Failed(error)) => Err(error),
            None => Err(SnapshotError::of_read(self.ending.reason().await)),
        };
        self.ended = Some(ended.clone());
        ended.map(|_| None)
    }
}

async fn lane(disk: &dyn Disk, path: PathBuf, len: Option<u64>, mut items: Sender<Item>) {
    let last = match read(disk, &path, len, &mut items).await {
        Ok(Ok(summary)) => Item::End(summary),
        Ok(Err(_)) => return,
        Err(error) => Item::Failed(error),
    };
    // An error means that the reader was dropped.
    let _ = items.feed(last).await;
}

async fn read(
    disk: &dyn Disk,
    path: &Path,
    len: Option<u64>,
    items: &mut Sender<Item>,
) -> Result<Result<SnapshotSummary, SendError>, SnapshotError> {
    let file = disk.open(path, OpenHow::Read).await?;
    let len = match len {
        Some(len) => len,
        None => file.len().await?,
    };
    let mut batches = Batches::new(&*file, len);
    loop {
        match batches.next().await? {
            Ok(Next::End(summary)) => return Ok(Ok(summary)),
            Ok(Next::Batch(batch)) => {
                if let Err(dropped) = items.feed(Item::Batch(batch)).await {
                    return Ok(Err(dropped));
                }
            }
            Err(fault) => return Err(SnapshotError::Invalid { path: path.to_path_buf(), fault }),
        }
    }
}
