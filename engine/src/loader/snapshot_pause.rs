//! The pause after a snapshot of the loader. No I/O.
//!
//! In a burst of records, the next snapshot is due before the last one is written. So for a multiple of the time that the last
//! one took, more bytes are needed to make one due. At usual rates, the pause is over before that matters.
//!
//! The log can remove no record of the pause. So the pause ends early if these records would fill the disk, on which no
//! further snapshot could free them.

use std::ops::Range;
use std::time::Duration;

/// So the snapshots of a burst take a tenth of the time.
const PAUSE_TO_WRITE_RATIO: u32 = 9;
/// A disk that has hung for a while must not delay the next snapshot for long.
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// The rest is for the records that come while the next snapshot is written, and until the next cleaning.
const SPARE_TO_USED_RATIO: u64 = 4;

/// The default is over.
#[derive(Clone, Copy, Default)]
pub(super) struct SnapshotPause {
    /// A time of the monotonic clock.
    pub(super) end: Duration,
    log_bytes_max: u64,
}

impl SnapshotPause {
    /// `spare_bytes` is the free space that neither the next snapshot nor the reserve of the log needs.
    pub(super) fn after(write: Range<Duration>, spare_bytes: u64) -> SnapshotPause {
        let time = write.end.saturating_sub(write.start).saturating_mul(PAUSE_TO_WRITE_RATIO);
        SnapshotPause {
            end: write.end + time.min(PAUSE_MAX),
            log_bytes_max: spare_bytes / SPARE_TO_USED_RATIO,
        }
    }

    /// Fewer bytes since the last snapshot do not make the next one due.
    pub(super) fn due_bytes_min(self, now: Duration) -> u64 {
        if now < self.end { self.log_bytes_max } else { 0 }
    }
}
