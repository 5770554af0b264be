//! What the reader of segments tells its caller on the way.

use crate::recover::read::found_dir::FoundSegment;
use crate::values::ids::Offset;
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::batch::Batch;
use std::ops::Range;

/// Gets what [`read_segments`](super::reader::read_segments) finds, in the order of the files.
pub trait SegmentVisitor {
    /// A batch with a right CRC begins at `position`. It continues the batch before it, unless damage or a jump is between them.
    fn batch(&mut self, segment: &FoundSegment, position: u64, batch: &Batch<'_>);

    /// These bytes do not continue the log, and no interrupted write explains them.
    fn damage(&mut self, segment: &FoundSegment, damage: DamagedPlace);

    /// The segment does not begin at the offset `expected`, where the one before it ends. So offsets are missing or repeated.
    fn jump(&mut self, segment: &FoundSegment, expected: Offset);

    /// The segment is left out, because it is [a failed roll](FoundSegment::is_failed_roll).
    fn failed_roll(&mut self, _segment: &FoundSegment) {}

    /// The segment has no valid batch from `position` on.
    fn segment_end(&mut self, _segment: &FoundSegment, _position: u64) {}
}

/// Damage in a segment.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct DamagedPlace {
    /// What is wrong. This is never [`OpenError::Io`].
    pub error: OpenError,
    /// The offset at which the log should continue here.
    pub offset: Offset,
    /// The bytes that the reader leaves out. There are none if only the batch before this place is wrong.
    pub skipped: Range<u64>,
    /// The CRCs of the skipped batches of which only the base offset or the epoch is in doubt.
    pub intact_crcs: Vec<u32>,
    /// The leader epoch of the batch before this place may be wrong. No CRC covers it.
    pub doubts_previous_epoch: bool,
    /// The position from which the reader has not searched, because it has reached [`DAMAGED_PLACES_MAX`](super::reader::DAMAGED_PLACES_MAX).
    pub unread_from: Option<u64>,
}
