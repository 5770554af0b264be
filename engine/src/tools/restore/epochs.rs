//! What the leader epochs of copies say: from where on two logs differ, and what the last restore of a log used.

use super::copy::LogCopy;
use crate::values::ids::{Epoch, Offset};
use kraftlog_codecs::epochs::EpochEntry;

/// The last restore of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LastRestore {
    /// The epoch that it began. Logs that follow the restored controller have it or a higher one.
    pub epoch: Epoch,
    /// Where the copy ended that was restored.
    pub copy_end: Offset,
    /// The epoch of the last record of that copy.
    pub copy_epoch: Epoch,
}

impl LogCopy {
    /// The last restore of this log. `None` if there was none, or if its records are in a snapshot by now.
    pub fn last_restore(&self) -> Option<LastRestore> {
        self.restores().next_back()
    }

    /// The restores of this log, oldest first.
    pub(super) fn restores(&self) -> impl DoubleEndedIterator<Item = LastRestore> {
        // Elections do not skip that many epochs.
        let is_restore = |pair: &&[EpochEntry]| pair[1].epoch.saturating_sub(pair[0].epoch) >= EPOCH_DISTANCE;
        self.epochs.windows(2).filter(is_restore).map(|pair| LastRestore {
            epoch: Epoch(pair[1].epoch),
            copy_end: Offset(pair[1].start_offset),
            copy_epoch: Epoch(pair[0].epoch),
        })
    }
}

/// From this offset on, the logs differ. Some records before it may differ, too, if one of the copies starts later.
pub(super) fn common_end(one: &LogCopy, other: &LogCopy) -> Offset {
    let mut end = one.end.min(other.end);
    while end > Offset::ZERO {
        let (Some(first), Some(second)) = (entry_before(&one.epochs, end), entry_before(&other.epochs, end))
        else {
            break;
        };
        if first.epoch == second.epoch {
            break;
        }
        // The other log has no record of the higher epoch.
        let higher = if first.epoch > second.epoch { first } else { second };
        end = Offset(higher.start_offset);
    }
    end
}

/// The epoch of the record before `end`.
fn entry_before(epochs: &[EpochEntry], end: Offset) -> Option<&EpochEntry> {
    epochs.iter().rfind(|entry| entry.start_offset < end.0)
}

/// The distance of the new epoch from every known one. Old controllers that still run continue to elect leaders; they must not
/// reach the epoch of the restored quorum.
pub const EPOCH_DISTANCE: i32 = 1_000_000;
