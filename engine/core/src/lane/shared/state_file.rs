//! When the log lane replaces `kraftlog.state`: before a group that the file does not announce, and soon after appends.
//!
//! Open judges the bytes after the recorded durable end by what the file announces: the size of the largest group, whether records
//! fill sectors with zeros, the epochs of the next batches, and their segment. All older bytes must be intact. So the file follows
//! the appends closely.

use crate::contents::state::State;
use crate::files::zeros::may_fill_sector;
use crate::lane::shared::ops::AppendOp;
use crate::values::ids::Offset;
use kraftlog_codecs::epochs::EpochEntry;
use std::time::Duration;

/// The file is replaced this long after the last append, and this often while appends come.
const DELAY: Duration = Duration::from_secs(1);
/// While appends come, the replacements take at most one such part of the time. That matters only on a slow disk.
const PART_OF_TIME: u32 = 20;
/// The limit of the delay on a slow disk, and the pause after a failure.
const DELAY_MAX: Duration = Duration::from_secs(30);
/// After a crash, open reads the later bytes, and writes them again.
const BYTES_SINCE_MAX: u64 = 64 << 20;

/// What the lane knows about `kraftlog.state`.
#[derive(Debug, Default)]
pub(crate) struct StateFile {
    pub(crate) announced: Announced,
    /// `None` if the file has all appends.
    due: Option<Due>,
    bytes_since: u64,
    /// When the last append became durable.
    pub(crate) appended_at: Duration,
    /// How long the last replacement took.
    took: Duration,
}

/// The earlier of these times counts.
#[derive(Debug, Clone, Copy)]
struct Due {
    if_idle: Duration,
    if_busy: Duration,
}

/// What the file says about the next groups.
#[derive(Debug, Default, Clone)]
pub(crate) struct Announced {
    group_bytes_max: u64,
    has_zero_sectors: bool,
    /// Where each epoch of the announced group begins in it. Empty if no group is announced.
    epochs: Vec<EpochEntry>,
}

impl StateFile {
    /// A group has become durable.
    pub(crate) fn appended(&mut self, bytes: u64, now: Duration) {
        let if_busy = match self.due {
            Some(due) => due.if_busy,
            None => now + self.took.saturating_mul(PART_OF_TIME).clamp(DELAY, DELAY_MAX),
        };
        self.due = Some(Due { if_idle: now + DELAY, if_busy });
        self.bytes_since += bytes;
        self.appended_at = now;
    }

    /// The file has all appends.
    pub(crate) fn replaced(&mut self, took: Duration) {
        (self.due, self.bytes_since, self.took) = (None, 0, took);
    }

    /// A replacement has failed. It is not tried again after each commit.
    pub(crate) fn try_later(&mut self, now: Duration) {
        self.due = Some(Due { if_idle: now + DELAY_MAX, if_busy: now + DELAY_MAX });
        self.bytes_since = 0;
    }

    pub(crate) fn due_at(&self) -> Option<Duration> {
        self.due.map(|due| due.if_idle.min(due.if_busy))
    }

    pub(crate) fn is_due(&self, now: Duration) -> bool {
        self.bytes_since >= BYTES_SINCE_MAX || self.due_at().is_some_and(|at| at <= now)
    }
}

impl Announced {
    /// True if these appends, which have so many bytes, may be written without another replacement.
    pub(crate) fn includes<'a>(&self, mut group: impl Iterator<Item = &'a AppendOp>, bytes: u64) -> bool {
        let Some(last) = self.epochs.last() else { return false };
        bytes <= self.group_bytes_max
            && group.all(|op| {
                let (first, batches) = (&op.batches.first().header, &op.batches);
                first.base_offset >= last.start_offset
                    && (first.leader_epoch, batches.last().header.leader_epoch) == (last.epoch, last.epoch)
                    && (self.has_zero_sectors || !may_fill_sector(&op.bytes))
            })
    }

    /// The announcement that also includes these appends.
    pub(crate) fn with<'a>(
        &self,
        group: impl Iterator<Item = &'a AppendOp> + Clone,
        bytes: u64,
    ) -> Announced {
        let headers = group.clone().flat_map(|op| op.batches.iter()).map(|batch| &batch.header);
        let mut epochs = Vec::from_iter(
            headers.map(|header| EpochEntry { epoch: header.leader_epoch, start_offset: header.base_offset }),
        );
        epochs.dedup_by_key(|entry| entry.epoch);

        Announced {
            group_bytes_max: self.group_bytes_max.max(bytes.next_power_of_two()),
            has_zero_sectors: self.has_zero_sectors || group.clone().any(|op| may_fill_sector(&op.bytes)),
            epochs,
        }
    }

    /// The next group replaces the file first.
    pub(crate) fn withdraw(&mut self) {
        self.epochs.clear();
    }

    pub(crate) fn write_to(&self, state: &mut State) {
        let is_next = |entry: &&EpochEntry| Offset(entry.start_offset) >= state.durable_end;
        state.next_epochs = Some(self.epochs.iter().filter(is_next).copied().collect());
        state.group_bytes_max = self.group_bytes_max;
        state.may_have_zero_sectors = self.has_zero_sectors;
    }
}
