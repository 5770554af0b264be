//! Writes an image as a snapshot, on a lane of its own, while newer images are published. One is written at a time.
//!
//! A Kafka controller cannot replay a transaction that begins exactly at the end of its newest snapshot. So no snapshot is written
//! before a batch that the log has, committed or not, and whose first record is a Begin marker. If such a batch arrives later, the
//! next snapshot is due when the transaction has ended. The same holds for the one exception, a snapshot for a
//! log that has lost all others, or cannot read a batch.
//!
//! Whether a snapshot is due depends on the end of its image, not on that of the log. Under a load of transactions, the log nearly
//! always ends inside one, and the snapshot gets the image after the one before.

use super::error::LoadError;
use super::published::Published;
use super::snapshot_pause::SnapshotPause;
use crate::lane::shared::snapshots::check_is_newer;
use crate::log::handle::MetadataLog;
use crate::log::replay::ReplayBatch;
use crate::log::snapshot::write::{Frozen, SnapshotWriter};
use crate::log_state::marks::Mark;
use crate::sync::observed::Observed;
use crate::sync::oneshot::{Receiver, oneshot};
use crate::values::error::reason;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::outcome::log_error::LogError;
use crate::values::snapshot::error::SnapshotError;
use crate::values::target::target;
use kraftlog_image::Image;
use kraftlog_io::{Disk, Rt};
use std::sync::Arc;
use std::time::Duration;

/// The records of one call must fit into one batch. A larger record is passed alone.
const CHUNK_BYTES_MAX: usize = 128 << 10;
/// A snapshot that fails before it has a file is still due. Without a pause, each new image would try it again.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(60);

/// Who wants a snapshot.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum WantedBy {
    /// It tries again by itself, so a snapshot that is only [put off](is_put_off) is no failure.
    Loader,
    Caller,
}

pub(super) fn begin_if_due(log: &MetadataLog, published: &Arc<Observed<Published>>) {
    let Published { image, earlier_image, replayed, written, begin_batch, snapshot_pause, .. } =
        published.view();
    // Without an earlier one, the image of an open transaction ends directly before its Begin marker.
    let Some(image) = earlier_image.or(replayed.open_transaction().is_none().then_some(image)) else {
        return;
    };
    let end = id_of(&image).end_offset;

    let bytes_min = snapshot_pause.due_bytes_min(log.rt().monotonic());
    let has_just_failed = match written {
        Some((at, Err(error))) => !is_put_off(&error) && log.rt().monotonic() < at + PAUSE_AFTER_FAILURE,
        _ => false,
    };
    if image.metadata_version().is_some()
        && (log.is_snapshot_due_at(end, bytes_min) || is_end_of_newest(log, begin_batch))
        && log.latest_snapshot().is_none_or(|latest| latest.end_offset < end)
        && !has_just_failed
    {
        begin(log, published, &image, WantedBy::Loader);
    }
}

/// Writes a snapshot whenever the log has lost its last one. Without it, no follower that is behind the log
/// start can catch up, and this node cannot start again. It also writes one for the followers that need a batch
/// which the log cannot read. Returns when the log is closed.
pub(super) async fn replace_lost(log: &MetadataLog, published: &Arc<Observed<Published>>) -> Option<()> {
    let when_ready = |Published { image, earlier_image, is_writing, .. }| {
        let image = earlier_image.unwrap_or(image);
        let is_newer = check_is_newer(&log.shared().snapshots, id_of(&image)).is_ok();
        (!is_writing && (is_newer || !log.lacks_snapshot())).then_some(image)
    };
    loop {
        log.wait_from(Offset(i64::MAX), |_| log.lacks_snapshot().then_some(())).await.ok()?;
        let image = published.wait(when_ready).await?;
        let written = log.lacks_snapshot().then(|| begin(log, published, &image, WantedBy::Loader)).flatten();
        drop(image);

        if let Some(written) = written
            && !matches!(written.into_answer().await, Some(Ok(_)))
        {
            log.rt().sleep(PAUSE_AFTER_FAILURE).await;
        }
    }
}

/// Remembers a committed batch whose first record begins a transaction. With a record before the marker, as a
/// `Leadership` writes it, Kafka can start from a snapshot that ends at the batch.
pub(super) fn note_begin(log: &MetadataLog, published: &Observed<Published>, batch: &ReplayBatch) {
    let Ok(Some(Ok(first))) = batch.records().map(|mut records| records.next()) else { return };
    if Mark::of_value(first.payload()) == Some(Mark::Begin)
        && !is_end_of_newest(log, published.with(|published| published.begin_batch))
    {
        published.change_quietly(|published| published.begin_batch = Some(Offset(first.offset)));
    }
}

/// Begins to write the image. `None` if another one is being written.
pub(super) fn begin(
    log: &MetadataLog,
    published: &Arc<Observed<Published>>,
    image: &Image,
    wanted_by: WantedBy,
) -> Option<Receiver<Result<Frozen, LoadError>>> {
    if published.change_quietly(|published| std::mem::replace(&mut published.is_writing, true)) {
        return None;
    }
    let writing = Arc::new(Writing { published: Arc::clone(published), rt: Arc::clone(log.rt()), wanted_by });
    let (answer, written) = oneshot();
    let (in_lane, lane_log, image) = (Arc::clone(&writing), log.for_lane(), image.clone());
    let lane = async move |_, disk: Arc<dyn Disk>| {
        let since = lane_log.rt().monotonic();
        let result = write(&lane_log, &image).await;

        if let (Ok(frozen), WantedBy::Loader) = (&result, wanted_by) {
            let pause = pause_after(&lane_log, &*disk, frozen, since).await;
            in_lane.published.change_quietly(|published| published.snapshot_pause = pause);
        }
        answer.send(in_lane.publish(result));
    };
    let Err(cause) = log.shared().spawn_lane("kraftlog-image", lane) else { return Some(written) };
    let (answer, failed) = oneshot();
    answer.send(writing.publish(Err(cause.into())));
    Some(failed)
}

/// Reads the snapshot with this id completely. `None` if the log has no such snapshot, or a damaged one.
pub(super) async fn existing(log: &MetadataLog, id: SnapshotId) -> Option<Frozen> {
    // The zero checkpoint is not the state of an image.
    let mut reader = log.open_snapshot(id).await.ok().filter(|_| id != SnapshotId::ZERO)?;
    while reader.next_batch().await.ok()?.is_some() {}
    reader.summary().map(|summary| Frozen { id, bytes: summary.bytes, records: summary.records })
}

pub(super) fn id_of(image: &Image) -> SnapshotId {
    SnapshotId { end_offset: Offset(image.provenance().end_offset), epoch: Epoch(image.provenance().epoch) }
}

/// True if nothing is wrong: a snapshot follows after the transaction or the next start, or another one
/// has overtaken this one.
fn is_put_off(error: &LoadError) -> bool {
    let LoadError::Snapshot(error) = error else { return false };
    match error {
        SnapshotError::InsideTransaction { .. }
        | SnapshotError::AlreadyKnown { .. }
        | SnapshotError::Outdated { .. }
        | SnapshotError::BelowLogStart { .. }
        | SnapshotError::Closed => true,
        SnapshotError::Read { cause, .. } => matches!(cause.downcast_ref(), Some(LogError::Closed)),
        _ => false,
    }
}

/// The zero checkpoint is not state, so it does not count.
fn is_end_of_newest(log: &MetadataLog, offset: Option<Offset>) -> bool {
    offset > Some(Offset::ZERO) && log.latest_snapshot().map(|id| id.end_offset) == offset
}

async fn create(log: &MetadataLog, image: &Image) -> Result<SnapshotWriter, SnapshotError> {
    let id = id_of(image);
    if log.lacks_snapshot() && image.provenance().is_batch_end {
        return log.create_lacking_snapshot(id, image.provenance().timestamp_ms).await;
    }

    // An image ends inside a batch only at a Begin marker. A log that does not check its records knows none.
    if !image.provenance().is_batch_end
        || (!log.shared().config.check_records && matches!(log.is_begin_at(id.end_offset).await, Ok(true)))
    {
        return Err(SnapshotError::InsideTransaction { id, last_possible: None });
    }
    log.create_snapshot(id).await
}

async fn write(log: &MetadataLog, image: &Image) -> Result<Frozen, LoadError> {
    let mut records = image.snapshot_records()?;
    let mut writer = create(log, image).await?;
    let (mut bytes, mut bounds) = (Vec::new(), vec![0]);
    let mut append = async |bytes: &[u8], bounds: &[usize]| {
        writer.append(&Vec::from_iter(bounds.windows(2).map(|record| &bytes[record[0]..record[1]]))).await
    };
    while records.append_next(&mut bytes) {
        if let (true, &[_, .., before_newest]) = (bytes.len() > CHUNK_BYTES_MAX, &bounds[..]) {
            append(&bytes, &bounds).await?;
            bytes.drain(..before_newest);
            bounds.truncate(1);
        }
        bounds.push(bytes.len());
    }
    append(&bytes, &bounds).await?;
    Ok(writer.freeze().await?)
}

async fn pause_after(log: &MetadataLog, disk: &dyn Disk, frozen: &Frozen, since: Duration) -> SnapshotPause {
    // Without this figure, there is no pause.
    let free = disk.free_bytes(&log.shared().part_dir).await.unwrap_or(0);
    let needed = frozen.bytes.saturating_add(log.options().disk_free_bytes_min);

    SnapshotPause::after(since..log.rt().monotonic(), free.saturating_sub(needed))
}

/// No other snapshot begins while this exists.
struct Writing {
    published: Arc<Observed<Published>>,
    rt: Arc<dyn Rt>,
    wanted_by: WantedBy,
}

impl Writing {
    fn publish(&self, result: Result<Frozen, LoadError>) -> Result<Frozen, LoadError> {
        if let Err(error) = &result {
            if self.wanted_by == WantedBy::Loader && is_put_off(error) {
                return result;
            }
            tracing::warn!(target: target!(), %error, reason = reason(&error), "the image was not written as a snapshot, so older records stay in the log");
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
