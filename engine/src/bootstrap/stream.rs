//! Reads checked bootstrap records a second time, on a lane, and sends the batches for the log to the leader.
//!
//! One batch waits for the leader, so the memory does not depend on the size of the file. Only records that the first read has
//! checked are sent. After an error, the End record is never sent, so the next leader aborts the transaction.

use super::error::{BootstrapError, FileFault};
use super::file::{BatchReader, CheckedFile};
use super::writes::{Packer, RecordList};
use futures_channel::mpsc::{Receiver, Sender, channel};
use futures_util::{SinkExt, StreamExt};
use kraftlog_codecs::batch::Batch;
use kraftlog_io::{Disk, Rt};
use std::path::Path;

/// A batch, or `None` after the last one.
type Item = Result<Option<RecordList>, BootstrapError>;

/// The batches of a bootstrap. Dropping it ends the lane.
pub(super) struct Stream(Receiver<Item>);

impl Stream {
    /// Starts to pack the records of `file`, and then those in `added`.
    pub(super) fn start(
        rt: &dyn Rt,
        metadata_dir: &Path,
        file: Option<CheckedFile>,
        added: Vec<Vec<u8>>,
        packer: Packer,
    ) -> Result<Stream, BootstrapError> {
        // This holds one item for each sender, so at most one batch waits.
        let (mut sender, receiver) = channel(0);
        rt.spawn_lane(
            "kraftlog-files",
            metadata_dir,
            Box::new(move |disk| {
                Box::pin(async move {
                    let sent = send_all(&*disk, file, &added, packer, &mut sender).await;
                    // An error means that the stream was dropped.
                    let _ = sender.feed(sent.map(|()| None)).await;
                })
            }),
        )?;
        Ok(Stream(receiver))
    }

    pub(super) async fn next(&mut self) -> Item {
        self.0.next().await.unwrap_or(Err(BootstrapError::LaneGone))
    }
}

async fn send_all(
    disk: &dyn Disk,
    file: Option<CheckedFile>,
    added: &[Vec<u8>],
    mut packer: Packer,
    sender: &mut Sender<Item>,
) -> Result<(), BootstrapError> {
    if let Some(CheckedFile { path, crcs }) = file {
        let changed = || BootstrapError::Invalid { path: path.clone(), fault: FileFault::Changed };
        let mut reader = BatchReader::open(disk, &path).await?.ok_or_else(changed)?;

        for crc in crcs {
            let (_, bytes) = reader.next().await?.ok_or_else(changed)?;
            let batch =
                Batch::check(bytes).ok().filter(|batch| batch.header().crc == crc).ok_or_else(changed)?;

            for record in batch.records().map_err(|_| changed())? {
                let record = record.map_err(|_| changed())?;
                if record.key.is_none() {
                    packer.add(record.payload());
                }
                while let Some(full) = packer.take_full() {
                    send(sender, full).await?;
                }
            }
        }
    }

    added.iter().for_each(|record| packer.add(record));
    for batch in packer.finish() {
        send(sender, batch).await?;
    }
    Ok(())
}

/// Fails if the stream was dropped. That error only ends the lane; nobody receives it.
async fn send(sender: &mut Sender<Item>, batch: RecordList) -> Result<(), BootstrapError> {
    sender.feed(Ok(Some(batch))).await.map_err(|_| BootstrapError::LaneGone)
}
