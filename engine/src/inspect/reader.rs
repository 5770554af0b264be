//! Reads all segments with the scan of recovery, and continues at the next valid batch after damage.

use super::indexes::{BadIndex, IndexCheck};
use super::log_files::LogFiles;
use super::resume::{self, intact_batch};
use super::tail::Tail;
use super::visitor::{DamagedPlace, SegmentVisitor};
use crate::log_state::state::LastBatch;
use crate::recover::decide::damage::Damage;
use crate::recover::read::after_bad_batch::DataEnd;
use crate::recover::read::found_dir::FoundSegment;
use crate::recover::read::index_files::IndexFiles;
use crate::recover::read::log_extent::LogExtent;
use crate::recover::read::purged_prefix::after_purged_prefix;
use crate::recover::read::scan::{Expected, Fault, Gathered, Scanned, SegmentStart, scan};
use crate::values::config::Role;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::batch::{Batch, BatchHeader};
use kraftlog_codecs::epochs::EpochEntry;
use kraftlog_io::{Disk, File, IoError, OpenHow};

/// The rest of a segment counts as damaged after this many damaged places, because each one costs a search of up to 64 MiB.
pub const DAMAGED_PLACES_MAX: usize = 32;

/// How [`read_segments`] reads.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReadOptions {
    /// A node is running on the directory. The log then ends before a batch that the node completes during the read.
    pub is_live: bool,
}

/// What [`read_segments`] knows at the end.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct SegmentsRead {
    /// Where the log begins and ends. After damage or a jump, it can end with the name of an empty segment, in epoch 0.
    pub extent: LogExtent,
    /// Where the read began in the first segment. In a store, the batches before that are purged.
    pub first_position: u64,
    /// Where each higher leader epoch begins.
    pub epochs: Vec<EpochEntry>,
    /// No damage and no jump comes after this offset. `None` if the log ends with damage.
    pub undamaged_from: Option<Offset>,
    /// Prepared zeros or an interrupted write after the last batch. Other files can still prove that the log was longer.
    pub tail: Option<Tail>,
    /// The index files that do not fit their segments. Those of damaged or partly purged segments are not checked.
    pub bad_indexes: Vec<BadIndex>,
    /// The offset index of the last segment has the length that a running Kafka gives it.
    pub has_preallocated_index: bool,
    pub(crate) last: Option<LastBatch>,
    /// See [`IndexFiles::end_beyond`], for the last segment.
    pub(crate) indexed_end: Offset,
    /// The result of [`Gathered::check_last_durable`].
    pub(crate) last_durable: Result<(), OpenError>,
    pub(crate) options: ReadOptions,
}

/// Gives each valid batch and each damaged place of the log to `visitor`. Memory is bounded by the largest batch and the index files.
///
/// The rules are those of the open of a voter.
///
/// # Errors
/// Those of the disk. Damage is no error.
///
/// # Cancel safety
/// Dropping the future has no effect.
pub async fn read_segments(
    disk: &dyn Disk,
    files: &LogFiles,
    options: ReadOptions,
    visitor: &mut impl SegmentVisitor,
) -> Result<SegmentsRead, IoError> {
    let begin = after_purged_prefix(disk, &files.part_dir, &files.found).await?;
    let first_position = begin.start.position;
    let mut reader = Reader {
        disk,
        files,
        options,
        visitor,
        gathered: begin.gathered,
        undamaged_from: Some(Offset::ZERO),
        tail: None,
        bad_indexes: Vec::new(),
        has_preallocated_index: false,
        indexed_end: Offset::ZERO,
    };
    reader.read_all(first_position).await?;

    Ok(SegmentsRead {
        extent: reader.gathered.extent(files.segments().first().map(|first| first.base)),
        first_position,
        last: reader.gathered.last,
        last_durable: reader.gathered.check_last_durable(),
        epochs: reader.gathered.epochs,
        undamaged_from: reader.undamaged_from,
        tail: reader.tail,
        bad_indexes: reader.bad_indexes,
        has_preallocated_index: reader.has_preallocated_index,
        indexed_end: reader.indexed_end,
        options,
    })
}

impl SegmentsRead {
    /// True if the tail is what a crash leaves: it has more than zeros, and more than a running node is writing.
    pub fn is_torn(&self) -> bool {
        let is_torn =
            |tail: &Tail| (tail.data_bytes > 0 && !self.options.is_live) || !tail.later_segments.is_empty();
        self.tail.as_ref().is_some_and(is_torn)
    }
}

struct Reader<'a, V> {
    disk: &'a dyn Disk,
    files: &'a LogFiles,
    options: ReadOptions,
    visitor: &'a mut V,
    gathered: Gathered,
    undamaged_from: Option<Offset>,
    tail: Option<Tail>,
    bad_indexes: Vec<BadIndex>,
    has_preallocated_index: bool,
    indexed_end: Offset,
}

/// The segment that is being read.
struct Current<'a> {
    segment: &'a FoundSegment,
    file: &'a dyn File,
    later: &'a [FoundSegment],
    damaged_places: usize,
}

impl<V: SegmentVisitor> Reader<'_, V> {
    async fn read_all(&mut self, mut position: u64) -> Result<(), IoError> {
        let mut left = self.files.segments();

        while let (None, [segment, later @ ..]) = (&self.tail, left) {
            left = later;
            if segment.is_failed_roll(self.gathered.end) {
                self.visitor.failed_roll(segment);
                continue;
            }

            if segment.base != self.gathered.end && position == 0 {
                self.visitor.jump(segment, self.gathered.end);
                self.continue_at(segment.base);
            }
            self.read_segment(segment, std::mem::take(&mut position), later).await?;
        }
        Ok(())
    }

    async fn read_segment(
        &mut self,
        segment: &FoundSegment,
        from: u64,
        later: &[FoundSegment],
    ) -> Result<(), IoError> {
        let part_dir = &self.files.part_dir;
        // Before the segment, so that a running node cannot make them look newer than it.
        let index_files =
            IndexFiles::read_of(self.disk, part_dir, segment.base, self.files.found.is_store()).await?;
        let mut indexes = IndexCheck::new(segment.base, index_files);
        let file = &*self.disk.open(&segment.path, OpenHow::Read).await?;
        let mut current = Current { segment, file, later, damaged_places: 0 };

        let mut scanned = self.scan(&current, from, &mut indexes).await?;
        while let Some(position) = self.next_position(&mut current, &scanned).await? {
            scanned = self.scan(&current, position, &mut indexes).await?;
        }
        self.visitor.segment_end(segment, scanned.valid);

        self.indexed_end = indexes.end_beyond(scanned.valid);
        self.has_preallocated_index = indexes.is_preallocated();
        if current.damaged_places == 0 && from == 0 {
            self.bad_indexes.extend(indexes.finish(part_dir, scanned, later.is_empty()));
        }
        Ok(())
    }

    async fn scan(
        &mut self,
        current: &Current<'_>,
        position: u64,
        indexes: &mut IndexCheck,
    ) -> Result<Scanned, IoError> {
        let (base, found) = (current.segment.base, &self.files.found);
        let expected =
            Expected { base, index_file: &[], check_records: false, is_live: self.options.is_live, found };
        let start = SegmentStart { position, ..SegmentStart::front(base) };

        let visit = |position, batch: &Batch<'_>| {
            indexes.add(position, batch.header());
            self.visitor.batch(current.segment, position, batch);
        };
        scan(current.file, start, &expected, &mut self.gathered, visit).await
    }

    /// Reports the fault that has ended a scan. Returns where the next scan of this segment begins, if there is one.
    async fn next_position(
        &mut self,
        current: &mut Current<'_>,
        scanned: &Scanned,
    ) -> Result<Option<u64>, IoError> {
        let Some(fault) = scanned.fault else { return Ok(None) };
        let judged = self.judge(fault, current, scanned).await;
        let intact = intact_batch(current.file, scanned.valid).await?;

        let is_active = self.options.is_live && current.later.is_empty();
        let was_written_meanwhile = is_active && intact.is_some() && matches!(fault, Fault::BadBatch { .. });
        match judged {
            Err(OpenError::Io(error)) => Err(error),
            _ if was_written_meanwhile => Ok(None),
            Ok(end) => {
                self.tail = Some(Tail {
                    path: current.segment.path.clone(),
                    position: scanned.valid,
                    data_bytes: end.last_sector - scanned.valid,
                    reason: fault.describe(),
                    later_segments: current.later.to_vec(),
                });
                Ok(None)
            }
            Err(error) => {
                current.damaged_places += 1;
                self.skip_damage(error, current, scanned, intact).await
            }
        }
    }

    /// Where the data ends, if the fault is a torn write.
    async fn judge(
        &mut self,
        fault: Fault,
        current: &Current<'_>,
        scanned: &Scanned,
    ) -> Result<DataEnd, OpenError> {
        let Current { file, later, .. } = *current;
        let damage = Damage {
            fault,
            disk: self.disk,
            part_dir: &self.files.part_dir,
            role: Role::Voter,
            path: file.path(),
            file,
            file_len: scanned.file_len,
            later,
            position: scanned.valid,
            gathered: &self.gathered,
            state: self.files.found.current_state(),
            epochs: self.files.epoch_checkpoint().unwrap_or_default(),
        };
        damage.judge().await
    }

    /// Reports the damage at the end of a scan, and returns the position of the next valid batch. `intact` is the batch at the damage, if
    /// its CRC is right.
    async fn skip_damage(
        &mut self,
        error: OpenError,
        current: &Current<'_>,
        scanned: &Scanned,
        intact: Option<BatchHeader>,
    ) -> Result<Option<u64>, IoError> {
        let offset = self.gathered.end;
        let is_previous_wrong =
            matches!(error, OpenError::WrongEpoch { offset: wrong, .. } if wrong < offset);
        // If no file says which of two neighbours is wrong, neither is believed.
        let doubts_previous_epoch = is_previous_wrong || matches!(error, OpenError::EpochGoesDown { .. });

        let next_segment = current.later.first().map(|next| next.base);
        let after = scanned.valid + intact.map_or(1, |header| header.size() as u64);
        let mut intact_crcs = Vec::from_iter(intact.map(|header| header.crc));
        let unread_from = (current.damaged_places >= DAMAGED_PLACES_MAX).then_some(after);
        let next = if unread_from.is_some() {
            None
        } else if is_previous_wrong {
            intact_crcs.clear();
            Some((scanned.valid, offset))
        } else {
            let skipped = resume::search(current.file, scanned, after, offset, next_segment).await?;
            intact_crcs.extend(skipped.intact);
            skipped.next
        };

        let (position, base) = next.unzip();
        match base.or(next_segment) {
            Some(base) => self.continue_at(base),
            None => self.undamaged_from = None,
        }

        let skipped = scanned.valid..position.unwrap_or(scanned.file_len);
        let damage = DamagedPlace { error, offset, skipped, intact_crcs, doubts_previous_epoch, unread_from };
        self.visitor.damage(current.segment, damage);
        Ok(position)
    }

    /// The batches before the damage say nothing about the next one.
    fn continue_at(&mut self, offset: Offset) {
        self.gathered.end = offset;
        self.gathered.last_epoch = Epoch::ZERO;
        self.undamaged_from = Some(offset);
    }
}
