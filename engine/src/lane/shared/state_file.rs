//! When the log lane replaces `kraftlog.state`: before a group that the file does not announce, and soon after appends.
//! A store announces a group in its state record instead.
//!
//! Open judges the bytes after the recorded durable end by what the file announces: the size of the largest group, whether records
//! fill sectors with zeros, the epochs of the next batches, and their segment. All older bytes must be intact. So the file follows
//! the appends closely.

use crate::files::zeros::may_fill_sector;
use crate::lane::shared::appends::AppendOp;
use crate::log_state::state::State;
use crate::values::ids::Offset;
use kraftlog_codecs::epochs::EpochEntry;
use std::time::Duration;

/// The file is replaced this long after the last append, and this often while appends come.
const DELAY: Duration = Duration::from_secs(1);
/// While appends come, the replacements take at most one such part of the time. That matters only on a slow disk.
const PART_OF_TIME: u32 = 20;
/// The limit of the delay on a slow disk, and the pause after a failure.
const DELAY_MAX: Duration = Duration::from_secs(30);
/// After a crash, open reads the later bytes.
const BYTES_SINCE_MAX: u64 = 64 << 20;
/// A log that writes this much between two replacements would spend a twentieth of its time on one for each segment.
const FAST_BYTES_SINCE: u64 = 4 << 20;

/// What the lane knows about `kraftlog.state`.
#[derive(Debug, Default)]
pub(crate) struct StateFile {
    pub(crate) announced: Announced,
    /// When the first append that the file lacks became durable.
    lags_since: Option<Duration>,
    bytes_since: u64,
    /// When the last append became durable, or the high watermark of an idle log rose.
    pub(crate) appended_at: Duration,
    /// How long the last group took to become durable.
    group_took: Duration,
    /// How long the last replacement took.
    took: Duration,
    /// The end of the pause after a failure.
    not_before: Duration,
}

/// What the file says about the next groups.
#[derive(Debug, Default, Clone)]
pub(crate) struct Announced {
    group_bytes_max: u64,
    may_have_zero_sectors: bool,
    /// Where each epoch of the announced group begins in it. Empty if no group is announced.
    epochs: Vec<EpochEntry>,
}

impl StateFile {
    /// A group has become durable.
    pub(crate) fn appended(&mut self, bytes: u64, took: Duration, now: Duration) {
        self.changed(now);
        self.bytes_since += bytes;
        self.group_took = took;
    }

    /// The file lacks something from now on.
    pub(crate) fn changed(&mut self, now: Duration) {
        self.lags_since.get_or_insert(now);
        self.appended_at = now;
    }

    /// The next open notices that a new segment is gone only if the file names it. A fast log leaves that to the next replacement.
    pub(crate) fn rolled(&mut self) {
        if self.bytes_since < FAST_BYTES_SINCE {
            self.announced.withdraw();
        }
    }

    /// The file has all appends.
    pub(crate) fn replaced(&mut self, took: Duration) {
        (self.lags_since, self.bytes_since) = (None, 0);
        (self.took, self.not_before) = (took, Duration::ZERO);
    }

    /// A replacement has failed. It is not tried again after each commit.
    pub(crate) fn try_later(&mut self, now: Duration) {
        self.lags_since.get_or_insert(now);
        (self.bytes_since, self.not_before) = (0, now + DELAY_MAX);
    }

    /// `None` if the file has all appends.
    pub(crate) fn due_at(&self) -> Option<Duration> {
        // A replacement has two syncs, and the disk may have become slow since the last one.
        let cost = self.took.max(self.group_took.saturating_mul(2));
        let if_busy = self.lags_since? + cost.saturating_mul(PART_OF_TIME).clamp(DELAY, DELAY_MAX);
        let if_idle = self.appended_at + DELAY;
        Some(if_idle.min(if_busy).max(self.not_before))
    }

    pub(crate) fn is_due(&self, now: Duration) -> bool {
        self.bytes_since >= BYTES_SINCE_MAX || self.due_at().is_some_and(|at| at <= now)
    }
}

impl Announced {
    /// True if these appends, which have so many bytes, may be written without another replacement.
    pub(crate) fn includes<'a>(&self, mut group: impl Iterator<Item = &'a AppendOp>, bytes: u64) -> bool {
        let Some(last) = self.epochs.last() else { return false };
        self.has_room_for(bytes)
            && group.all(|op| {
                let first = &op.batches[0].header;
                first.base_offset >= last.start_offset
                    && (first.leader_epoch, op.appended.epoch.0) == (last.epoch, last.epoch)
                    && (self.may_have_zero_sectors || !has_many_zeros(op))
            })
    }

    pub(crate) fn has_room_for(&self, group_bytes: u64) -> bool {
        group_bytes <= self.group_bytes_max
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
            may_have_zero_sectors: self.may_have_zero_sectors || group.clone().any(has_many_zeros),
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
        state.may_have_zero_sectors = self.may_have_zero_sectors;
    }
}

fn has_many_zeros(op: &AppendOp) -> bool {
    op.parts().any(|part| may_fill_sector(&op.bytes[part.bytes]))
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    /// When the file is first due while a group becomes durable every 100 ms, from the time zero on.
    fn due_while_busy(replacement_ms: u64, group_ms: u64) -> Duration {
        let mut file = StateFile::default();
        file.replaced(ms(replacement_ms));

        let is_due = |now: &Duration| {
            file.appended(100, ms(group_ms), *now);
            file.is_due(*now)
        };
        (0..).map(|step| ms(step * 100)).find(is_due).unwrap()
    }

    #[test]
    fn a_busy_log_waits_longer_on_a_slow_disk() {
        for (replacement_ms, group_ms, due_ms) in
            [(2, 1, 1000), (200, 1, 4000), (2, 200, 8000), (5000, 1, 30_000)]
        {
            assert_eq!(due_while_busy(replacement_ms, group_ms), ms(due_ms), "{replacement_ms}, {group_ms}");
        }
    }

    #[test]
    fn an_idle_log_waits_a_second_on_any_disk_and_longer_after_a_failure() {
        let mut file = StateFile::default();
        file.appended(100, ms(5000), ms(7000));
        assert_eq!(file.due_at(), Some(ms(8000)));

        file.try_later(ms(8000));
        assert_eq!(file.due_at(), Some(ms(38_000)));
        file.replaced(ms(2));
        assert_eq!(file.due_at(), None);
    }

    #[test]
    fn only_a_fast_log_begins_a_segment_without_a_replacement() {
        for (bytes, stays) in [(1 << 20, false), (8 << 20, true)] {
            let mut file = StateFile::default();
            file.announced.epochs.push(EpochEntry { epoch: 1, start_offset: 0 });
            file.appended(bytes, ms(1), ms(0));

            file.rolled();
            assert_eq!(file.announced.includes(std::iter::empty(), 0), stays);
        }
    }

    #[test]
    fn many_bytes_need_no_time() {
        let mut file = StateFile::default();
        file.appended((64 << 20) - 1, ms(1), ms(0));
        assert!(!file.is_due(ms(0)));
        file.appended(1, ms(1), ms(0));
        assert!(file.is_due(ms(0)));
    }
}
