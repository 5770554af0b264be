//! One replica, as Kafka will have it after its next start.
//!
//! After a clean stop, Kafka trusts the files and reads only the end of the last segment. Otherwise it checks every segment from that of the
//! recovery point on, and removes everything from the first invalid batch on. This file reads the same bytes.

use super::content::{Replica, ReplicaEpoch};
use super::open_transactions::OpenTransactions;
use super::segment::{Files, OpenSegment, Segment, Sought};
use crate::offline::progress::{OnProgress, Progress};
use kraftlog_codecs::batch::{Batch, BatchHeader};
use kraftlog_codecs::names::{self, PartitionDir, PartitionDirState};
use kraftlog_codecs::producer_snapshot::Producer;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_codecs::{epochs, producer_snapshot};
use kraftlog_core::internal::{TopicId, small_file, with_causes};
use kraftlog_io::{Disk, IoError};
use std::path::Path;

pub(crate) const SMALL_FILE_BYTES_MAX: usize = 256 << 20;
/// For this many of the newest epochs, the first batch and the one before it are read.
const MARKED_EPOCHS: usize = 4;

/// What the files of the log directory say about a replica.
#[derive(Clone, Copy, Default)]
pub(super) struct Checkpoints {
    pub(super) is_clean: bool,
    pub(super) recovery_point: Option<i64>,
    pub(super) log_start: Option<i64>,
    pub(super) high_watermark: Option<i64>,
    pub(super) compacted_end: Option<i64>,
}

/// Why it is not known what Kafka will have of a replica.
#[derive(Debug, thiserror::Error)]
pub(super) enum Unreadable {
    #[error("{}; make it readable, or move the directory out of log.dirs", with_causes(.0))]
    Io(#[from] IoError),
    #[error(
        "it has no valid partition.metadata; copy this file from another replica of the topic, or move the directory out of log.dirs"
    )]
    NoTopicId,
    #[error(
        "its leader-epoch-checkpoint is damaged; move the directory out of log.dirs if another broker has the partition. Otherwise rename this file, and .kafka_cleanshutdown and recovery-point-offset-checkpoint of the log directory"
    )]
    Epochs,
    #[error(
        "its last segment does not end with a complete batch, although the broker stopped cleanly; rename .kafka_cleanshutdown of the log directory, so that Kafka checks the logs"
    )]
    TornAfterCleanStop,
    #[error(
        "the segment {0} has messages in a format from before Kafka 0.11, which kraftlog cannot check; move the directory out of log.dirs"
    )]
    OldFormat(String),
    #[error("the offsets in the segment {0} are not in order; move the directory out of log.dirs")]
    Disorder(String),
    #[error(
        "it ends at offset {0}, which leaves no offsets for the markers of its open transactions; move the directory out of log.dirs"
    )]
    NoRoomForMarkers(i64),
    #[error(
        "the segment {0} is damaged, so its open transactions are not known; move the directory out of log.dirs if another broker has the partition. Otherwise rename .kafka_cleanshutdown and recovery-point-offset-checkpoint of the log directory: the records after the damage are then saved, and not used"
    )]
    HiddenTransactions(String),
}

/// The segments that Kafka checks.
pub(super) fn unsynced(files: &Files, known: Checkpoints) -> &[Segment] {
    if known.is_clean { &[] } else { &files.segments[files.segment_of(known.recovery_point.unwrap_or(0))..] }
}

pub(super) async fn read(
    disk: &dyn Disk,
    name: &str,
    files: &Files,
    known: Checkpoints,
    progress: OnProgress<'_>,
) -> Result<Replica, Unreadable> {
    let recorded =
        small_file(disk, &files.dir.join(names::LEADER_EPOCH_CHECKPOINT), SMALL_FILE_BYTES_MAX).await?;
    let recorded = epochs::parse(&recorded.unwrap_or_default()).map_err(|_| Unreadable::Epochs)?;
    let recorded = recorded.iter().filter(|one| one.epoch >= 0 && one.start_offset >= 0);
    let topic_id = TopicId::read(disk, &files.dir).await?;
    let mut log = Log {
        epochs: recorded
            .map(|one| ReplicaEpoch { epoch: one.epoch, offset: one.start_offset, ..ReplicaEpoch::default() })
            .collect(),
        replica: Replica {
            name: name.into(),
            topic_id: topic_id.known().unwrap_or(Uuid::ZERO),
            log_start: files.first_offset.max(known.log_start).unwrap_or(0).max(0),
            high_watermark: known.high_watermark.unwrap_or(-1).max(-1),
            gap: -1,
            bytes: files.bytes(),
            last_batch_ms: -1,
            producer_id_max: -1,
            coordinator_epoch_max: -1,
            ..Replica::default()
        },
        transactions: OpenTransactions::default(),
    };
    let state = PartitionDir::parse(name).map(|name| name.state);
    let is_live = state == Some(PartitionDirState::Live);
    let is_set_aside = state.is_some_and(|state| state.is_set_aside());
    let clean_end = match files.segments.last().filter(|_| known.is_clean) {
        Some(last) => Some(SegmentEnd::seek(disk, files, *last).await?),
        None => None,
    };
    let known = clean_end.as_ref().filter(|_| is_set_aside).map_or(known, |end| before_join(end, known));
    let unsynced = unsynced(files, known);
    let trusted = &files.segments[..files.segments.len() - unsynced.len()];
    if unsynced.first().is_none_or(|first| first.len == 0) {
        log.read_end(disk, files, trusted, clean_end.filter(|_| known.is_clean)).await?;
    }

    let trusted_end = unsynced.first().map_or(log.replica.end, |first| first.base);
    let snapshot = snapshot_up_to(disk, files, trusted_end).await?;
    // Kafka writes a snapshot when it closes a segment, but it does not close a replica that it has set aside.
    if snapshot.is_some() || !is_live {
        let open = snapshot.as_ref().map(|(offset, producers)| OpenTransactions::at(*offset, producers));
        log.transactions = open.unwrap_or_default();
        if let Some(segment) = log.transactions.read(disk, files, trusted, trusted_end).await? {
            return Err(Unreadable::HiddenTransactions(names::segment_name(segment.base)));
        }
    }

    log.check(disk, files, unsynced, known, progress).await?;
    log.add_producers(disk, files, snapshot).await?;
    let replica = log.finish(disk, files).await?;
    // Kafka writes the file before the first record. It sets a replica without the file aside.
    if is_live && topic_id.known().is_none() && replica.records() > 0 {
        return Err(Unreadable::NoTopicId);
    }
    if replica.transactions.as_ref().is_some_and(|all| !all.has_room_for_markers(replica.end)) {
        return Err(Unreadable::NoRoomForMarkers(replica.end));
    }
    Ok(replica)
}

/// A clean stop does not close a replica that is set aside, so its last segment can have preallocated space. The join cuts that segment where
/// Kafka's recovery would.
fn before_join(last: &SegmentEnd, known: Checkpoints) -> Checkpoints {
    if last.reaches_file_end() {
        return known;
    }
    Checkpoints { is_clean: false, recovery_point: Some(last.segment.base), ..known }
}

/// Where the complete batches of a segment end.
struct SegmentEnd {
    segment: Segment,
    open: OpenSegment,
    sought: Sought,
}

impl SegmentEnd {
    async fn seek(disk: &dyn Disk, files: &Files, segment: Segment) -> Result<SegmentEnd, IoError> {
        let open = OpenSegment::open(disk, &files.dir, segment).await?;
        let sought = open.seek(i64::MAX, usize::MAX).await?;
        Ok(SegmentEnd { segment, open, sought })
    }

    fn reaches_file_end(&self) -> bool {
        self.sought.position >= self.segment.len
    }
}

/// A replica while it is read.
struct Log {
    replica: Replica,
    epochs: Vec<ReplicaEpoch>,
    transactions: OpenTransactions,
}

impl Log {
    /// Finds the last batch of segments that Kafka trusts. `clean_end` is that of the last segment after a clean stop.
    async fn read_end(
        &mut self,
        disk: &dyn Disk,
        files: &Files,
        trusted: &[Segment],
        clean_end: Option<SegmentEnd>,
    ) -> Result<(), Unreadable> {
        if let Some(segment) = trusted.iter().rfind(|segment| segment.len > 0) {
            let end = match clean_end.filter(|end| end.segment.base == segment.base) {
                Some(end) if end.reaches_file_end() => end,
                Some(end) if end.open.has_old_message(end.sought.position).await? => {
                    return Err(Unreadable::OldFormat(names::segment_name(segment.base)));
                }
                Some(_) => return Err(Unreadable::TornAfterCleanStop),
                None => SegmentEnd::seek(disk, files, *segment).await?,
            };
            end.sought.before.inspect(|header| self.add(header));
        }
        trusted.last().inspect(|last| self.begin_segment(last.base));
        Ok(())
    }

    async fn check(
        &mut self,
        disk: &dyn Disk,
        files: &Files,
        segments: &[Segment],
        known: Checkpoints,
        progress: OnProgress<'_>,
    ) -> Result<(), Unreadable> {
        for (number, segment) in segments.iter().enumerate() {
            // A power failure can take the end of one segment and leave the next. Kafka does not notice that. Compaction also leaves gaps,
            // and can be ahead of the recovery point, which is written only every minute. It syncs its segments.
            let end = self.replica.end;
            if number > 0
                && end < segment.base
                && known.recovery_point.is_some_and(|point| end >= point)
                && known.compacted_end <= Some(end)
                && self.replica.gap < 0
            {
                self.replica.gap = end;
            }
            let mut is_in_order = end <= segment.base;
            self.begin_segment(segment.base);
            let open = OpenSegment::open(disk, &files.dir, *segment).await?;
            let checked = open.check(|batch| {
                let header = batch.header();
                is_in_order &= header.base_offset >= self.replica.end && open.may_have(header.last_offset());
                self.add(header);
                self.transactions.add(header);
                self.replica.coordinator_epoch_max =
                    self.replica.coordinator_epoch_max.max(coordinator_epoch(batch).unwrap_or(-1));
            });
            let valid = checked.await?;
            progress(Progress::Bytes(segment.len));
            if !is_in_order {
                return Err(Unreadable::Disorder(names::segment_name(segment.base)));
            }
            if valid < segment.len {
                if open.has_old_message(valid).await? {
                    return Err(Unreadable::OldFormat(names::segment_name(segment.base)));
                }
                self.transactions.has_torn_end = true;
                let later = segments[number + 1..].iter().map(|later| later.len).fold(0, u64::saturating_add);
                if later > 0 || !open.is_zero_from(valid).await? {
                    self.replica.invalid_bytes = later.saturating_add(segment.len - valid);
                }
                break;
            }
        }
        Ok(())
    }

    /// An empty segment ends at its base offset.
    fn begin_segment(&mut self, base: i64) {
        if base > self.replica.end {
            (self.replica.end, self.replica.last_batch_crc) = (base, None);
        }
    }

    fn add(&mut self, header: &BatchHeader) {
        let replica = &mut self.replica;
        (replica.end, replica.last_batch_ms) = (header.next_offset(), header.max_timestamp);
        replica.last_batch_crc = crc_as_written(header);
        replica.producer_id_max = replica.producer_id_max.max(header.producer_id);
        replica.has_lost_epochs |=
            header.last_offset() >= replica.log_start && lacks_entry(&self.epochs, header);
        if header.leader_epoch > self.epochs.last().map_or(-1, |last| last.epoch) {
            self.epochs.truncate(self.epochs.partition_point(|one| one.offset < header.base_offset));
            self.epochs.push(ReplicaEpoch {
                epoch: header.leader_epoch,
                offset: header.base_offset,
                ..ReplicaEpoch::default()
            });
        }
    }

    /// Adds the newest producer snapshot that is sound. Kafka writes one when it closes a segment, so the checked segments have the rest.
    /// `known` was read already.
    async fn add_producers(
        &mut self,
        disk: &dyn Disk,
        files: &Files,
        mut known: Option<ProducerSnapshot>,
    ) -> Result<(), IoError> {
        let replica = &mut self.replica;
        for offset in files.snapshots.iter().rev() {
            let producers = match known.take_if(|(known, _)| known == offset) {
                Some((_, producers)) => producers,
                None => match producers_at(disk, files, *offset).await? {
                    Some(producers) => producers,
                    None => continue,
                },
            };
            for producer in producers {
                replica.producer_id_max = replica.producer_id_max.max(producer.id);
                replica.coordinator_epoch_max = replica.coordinator_epoch_max.max(producer.coordinator_epoch);
            }
            if *offset <= replica.end {
                break;
            }
        }
        Ok(())
    }

    async fn finish(self, disk: &dyn Disk, files: &Files) -> Result<Replica, IoError> {
        let Log { mut replica, mut epochs, transactions } = self;
        // Kafka removes all segments of a log that ends before its start.
        if replica.end < replica.log_start {
            (replica.end, replica.invalid_bytes, replica.last_batch_crc) =
                (replica.log_start, replica.bytes, None);
        } else {
            replica.transactions = transactions.finish(disk, files, replica.end).await?;
        }
        let written = epochs.partition_point(|one| one.offset < replica.end);
        for number in written.saturating_sub(MARKED_EPOCHS)..written {
            let mut one = epochs[number];
            let at =
                |header: &BatchHeader| header.base_offset == one.offset && header.leader_epoch == one.epoch;
            one.crc = files.batch_with(disk, one.offset).await?.filter(at).as_ref().and_then(crc_as_written);
            if one.offset > replica.log_start {
                let before = files.batch_with(disk, one.offset - 1).await?;
                let before = before.filter(|header| header.next_offset() == one.offset);
                one.crc_before = before.as_ref().and_then(crc_as_written);
                replica.has_lost_epochs |= before.as_ref().is_some_and(|header| lacks_entry(&epochs, header));
                one.is_first = before.is_some_and(|header| header.leader_epoch != one.epoch);
            }
            epochs[number] = one;
        }
        Ok(Replica { epochs: epochs.into(), ..replica })
    }
}

/// `None` if this producer snapshot is damaged.
async fn producers_at(disk: &dyn Disk, files: &Files, offset: i64) -> Result<Option<Vec<Producer>>, IoError> {
    let path = files.dir.join(names::producer_snapshot_name(offset));
    let bytes = small_file(disk, &path, SMALL_FILE_BYTES_MAX).await?.unwrap_or_default();

    Ok(producer_snapshot::parse(&bytes).ok().map(|producers| producers.map_while(Result::ok).collect()))
}

/// Its offset, and its content.
type ProducerSnapshot = (i64, Vec<Producer>);

/// The newest sound producer snapshot that is not after `end`.
async fn snapshot_up_to(
    disk: &dyn Disk,
    files: &Files,
    end: i64,
) -> Result<Option<ProducerSnapshot>, IoError> {
    for offset in files.snapshots.iter().rev().filter(|offset| **offset <= end) {
        if let Some(producers) = producers_at(disk, files, *offset).await? {
            return Ok(Some((*offset, producers)));
        }
    }
    Ok(None)
}

/// True if the entries give the batch a lower epoch than it has.
fn lacks_entry(epochs: &[ReplicaEpoch], header: &BatchHeader) -> bool {
    let entry = ReplicaEpoch::counting_for(epochs, header.last_offset());
    entry.map_or(-1, |entry| entry.epoch) < header.leader_epoch
}

/// The CRC that this batch has in every replica. `None` if compaction has changed it.
fn crc_as_written(header: &BatchHeader) -> Option<u32> {
    let is_complete = i64::from(header.records_count) == i64::from(header.last_offset_delta) + 1;
    (is_complete && !header.attributes.has_delete_horizon()).then_some(header.crc)
}

/// The value of the marker that ends a transaction is a version of two bytes, and then this epoch.
fn coordinator_epoch(batch: &Batch<'_>) -> Option<i32> {
    let mut records = batch.header().is_control().then(|| batch.records_general(batch.records_bytes()))?;
    let value = records.next()?.ok()?.record.value?;
    Some(i32::from_be_bytes(*value.get(2..)?.first_chunk()?))
}

/// The segments of a replica that have `offset` or later ones, each with the position from which it has them.
pub(crate) async fn tail(disk: &dyn Disk, dir: &Path, offset: i64) -> Result<Vec<(Segment, u64)>, IoError> {
    let files = Files::list(disk, dir.to_path_buf()).await?;
    let mut tail = Vec::new();
    for segment in &files.segments[files.segment_of(offset)..] {
        let open = OpenSegment::open(disk, dir, *segment).await?;
        let position = if segment.base < offset { open.seek(offset, usize::MAX).await?.position } else { 0 };
        tail.extend((position < segment.len).then_some((*segment, position)));
    }
    Ok(tail)
}

/// The segments of a replica that have batches before `offset`, each with the position at which those end.
pub(crate) async fn head(disk: &dyn Disk, dir: &Path, offset: i64) -> Result<Vec<(Segment, u64)>, IoError> {
    let files = Files::list(disk, dir.to_path_buf()).await?;
    let (earlier, rest) = files.segments.split_at(files.segment_of(offset));
    let mut head = Vec::from_iter(earlier.iter().map(|segment| (*segment, segment.len)));
    if let Some(segment) = rest.first() {
        let sought = OpenSegment::open(disk, dir, *segment).await?.seek(offset, usize::MAX).await?;
        head.push((*segment, sought.header.map_or(segment.len, |_| sought.position)));
    }
    head.retain(|(_, end)| *end > 0);
    Ok(head)
}
