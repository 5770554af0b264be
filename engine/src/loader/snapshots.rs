//! Writes an image as a snapshot, on a lane of its own, while newer images are published. One is written at a time.

use super::error::LoadError;
use super::published::Published;
use crate::contents::observed::Observed;
use crate::log::handle::MetadataLog;
use crate::log::snapshot::write::Frozen;
use crate::sync::oneshot::{Receiver, oneshot};
use crate::values::ids::{Epoch, Offset, SnapshotId};
use kraftlog_image::Image;
use kraftlog_io::Rt;
use std::sync::Arc;
use std::time::Duration;

/// The records of one call must fit into one batch. A larger record is passed alone.
const CHUNK_BYTES_MAX: usize = 128 << 10;
/// A snapshot that fails before it has a file is still due. Without a pause, each new image would try it again.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(60);

pub(super) fn begin_if_due(log: &MetadataLog, published: &Arc<Observed<Published>>) {
    let Published { image, replayed, written, .. } = published.view();
    if image.metadata_version().is_some()
        && replayed.open_transaction().is_none()
        && log.snapshot_due().is_some()
        && log.latest_snapshot().is_none_or(|latest| latest.end_offset < id_of(&image).end_offset)
        && !matches!(written, Some((at, Err(_))) if log.rt().monotonic() < at + PAUSE_AFTER_FAILURE)
    {
        begin(log, published, &image);
    }
}

/// Begins to write the image. `None` if another one is being written.
pub(super) fn begin(
    log: &MetadataLog,
    published: &Arc<Observed<Published>>,
    image: &Image,
) -> Option<Receiver<Result<Frozen, LoadError>>> {
    if published.change_quietly(|published| std::mem::replace(&mut published.is_writing, true)) {
        return None;
    }
    let writing = Arc::new(Writing { published: Arc::clone(published), rt: Arc::clone(log.rt()) });
    let (answer, written) = oneshot();
    let (in_lane, lane_log, image) = (Arc::clone(&writing), log.clone(), image.clone());
    let lane = async move |_, _| answer.send(in_lane.publish(write(&lane_log, &image).await));
    let Err(cause) = log.shared().spawn_lane("kraftlog-image", lane) else { return Some(written) };
    let (answer, failed) = oneshot();
    answer.send(writing.publish(Err(cause.into())));
    Some(failed)
}

pub(super) fn id_of(image: &Image) -> SnapshotId {
    SnapshotId { end_offset: Offset(image.provenance().end_offset), epoch: Epoch(image.provenance().epoch) }
}

async fn write(log: &MetadataLog, image: &Image) -> Result<Frozen, LoadError> {
    let records = image.snapshot_records()?;
    let mut writer = log.create_snapshot(id_of(image)).await?;
    let (mut chunk, mut bytes) = (Vec::new(), 0);
    for record in records {
        if bytes + record.len() > CHUNK_BYTES_MAX && !chunk.is_empty() {
            writer.append(&chunk).await?;
            chunk.clear();
            bytes = 0;
        }
        bytes += record.len();
        chunk.push(record);
    }
    writer.append(&chunk).await?;
    Ok(writer.freeze().await?)
}

/// No other snapshot begins while this exists.
struct Writing {
    published: Arc<Observed<Published>>,
    rt: Arc<dyn Rt>,
}

impl Writing {
    fn publish(&self, result: Result<Frozen, LoadError>) -> Result<Frozen, LoadError> {
        if let Err(error) = &result {
            tracing::warn!(%error, "the image was not written as a snapshot, so older records stay in the log");
        }
        let written = Some((self.rt.monotonic(), result.clone()));
        self.published.change_quietly(|published| published.written = written);
        result
    }
}

impl Drop for Writing {
    fn drop(&mut self) {
        self.published.change(|published| published.is_writing = false);
    }
}
