//! The state file `kraftlog.state` in the partition directory: what the log knew about itself at its last
//! write.
//!
//! *Evidence* is binding for open: the intent of a truncation in progress; the durable end, with offset,
//! epoch, and CRC of its last batch; min(high watermark, durable end); the leader epochs below the durable
//! end; what the file announces of the next groups; whether the log was shortened, or changed by another process. *Hints* only save work, and are ignored if anything disagrees with
//! them: the clean flag, the log start, the lengths of the segments, the position of the last batch, the
//! offsets of control records, and the marks.
//!
//! The file is text. Its last line has the CRC-32C of all lines before it. It is replaced in one step and
//! never removed, and Kafka ignores it. A damaged file counts as missing, and the open report says so.
//!
//! `docs/format.md` lists the keys. With the keys `control` and `marks`, open need not search the log. Below the offset
//! `control-from`, they can be incomplete. If `control-from` or `marks` is missing, or if open must start from an older
//! snapshot, open searches the log after the snapshot that it uses.
//!
//! The kinds of marks are `begin`, `end`, and `abort` of a metadata transaction, `metadata-version`, and `cluster-id`. When old
//! records are removed from the log, their transaction marks go, too. Of the last two kinds, one mark each stays, with the
//! offsets `0:0`. The marks of the remaining records do not change. If no marks are known, the line `marks` has no value. With
//! more than 1,000 marks, the line is left out. A file without this line says nothing about the marks.

use crate::log_state::epochs::epoch_at;
use crate::log_state::marks::Marks;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::outcome::open_report::{FIRST_LINE, StateFault};
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::epochs::EpochEntry;
use std::fmt::Write as _;

/// Name of the file.
pub const STATE_FILE: &str = "kraftlog.state";
/// More than the largest that we write: 100,000 epochs and segments.
pub(crate) const STATE_BYTES_MAX: usize = 16 << 20;
/// The size of the largest group if the file does not have it.
pub(crate) const GROUP_BYTES_MAX_UNKNOWN: u64 = 16 << 20;

/// The last batch below the durable end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LastBatch {
    /// Base offset of its segment.
    pub(crate) segment: Offset,
    /// Its position in the segment.
    pub(crate) position: u64,
    /// Its base offset.
    pub(crate) base: Offset,
    /// Its epoch.
    pub(crate) epoch: Epoch,
    /// The CRC in its header.
    pub(crate) crc: u32,
}

/// Length of one segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SegmentLen {
    pub(crate) base: Offset,
    pub(crate) bytes: u64,
}

/// The content of the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct State {
    /// The log was closed: everything is durable, and no file has reserved space.
    pub(crate) clean: bool,
    /// The log start. A snapshot contains what is below.
    pub(crate) start: Offset,
    /// Everything below is on stable storage.
    pub(crate) durable_end: Offset,
    /// The batch that ends there; `None` in an empty log.
    pub(crate) last: Option<LastBatch>,
    /// min(high watermark, durable end): the log is never truncated below.
    pub(crate) committed: Offset,
    /// Newest metadata.version level known to the build that looked at the records.
    pub(crate) checked_level: i16,
    /// No group since the last replacement of the file has more bytes. It bounds what a power failure can
    /// damage.
    pub(crate) group_bytes_max: u64,
    /// False if no record since the open fills a sector with zeros.
    pub(crate) may_have_zero_sectors: bool,
    /// The batch at each of these offsets has this epoch, and no other batch after the durable end begins one. `None` in the files of
    /// older builds.
    pub(crate) next_epochs: Option<Vec<EpochEntry>>,
    /// A full truncation to this snapshot has begun.
    pub(crate) intent: Option<SnapshotId>,
    /// All segments, oldest first; the length of the last one is that of its data.
    pub(crate) segments: Vec<SegmentLen>,
    /// The leader epochs below the durable end, ascending. The last one may have no batch yet.
    pub(crate) epochs: Vec<EpochEntry>,
    /// Offsets of control records with voters or kraft.version below the durable end, or of their batches.
    pub(crate) control: Vec<Offset>,
    /// `control` is complete from this offset on, the end of the newest snapshot. `None` in the files of older builds.
    pub(crate) control_from: Option<Offset>,
    /// Complete from `control_from` on. `None` in the files of older builds, and if there are too many.
    pub(crate) marks: Option<Marks>,
    /// The first offset that could not be read because of damage.
    pub(crate) damaged: Option<Offset>,
    /// The log is being shortened, so its indexes and `leader-epoch-checkpoint` may still name removed records. `None` in the files of
    /// older builds.
    pub(crate) is_shortened: Option<bool>,
    /// Another process has removed or overwritten a part of the last segment. Its last batch may be there although earlier ones are not.
    pub(crate) is_segment_changed: bool,
    /// In a log of own records: the last snapshot to which its program has given records. Its file may be lost.
    pub(crate) own_snapshot: Option<SnapshotId>,
    /// The number of the last [state of the program](crate::log_state::own_state); 0 if it has stored none.
    pub(crate) own_state: u64,
}

impl State {
    /// A state that says nothing about the log.
    pub(crate) fn blank() -> State {
        State {
            clean: false,
            start: Offset::ZERO,
            durable_end: Offset::ZERO,
            last: None,
            committed: Offset::ZERO,
            checked_level: 0,
            group_bytes_max: GROUP_BYTES_MAX_UNKNOWN,
            may_have_zero_sectors: true,
            next_epochs: None,
            intent: None,
            segments: Vec::new(),
            epochs: Vec::new(),
            control: Vec::new(),
            control_from: None,
            marks: None,
            damaged: None,
            is_shortened: None,
            is_segment_changed: false,
            own_snapshot: None,
            own_state: 0,
        }
    }

    /// The file's content.
    pub(crate) fn encode(&self) -> String {
        let mut text = format!("{FIRST_LINE}\nclean {}\ndurable {}\n", self.clean, self.durable_end);
        // Writing to a string cannot fail.
        if let Some(last) = &self.last {
            let LastBatch { segment, position, base, epoch, crc } = last;
            let _ = writeln!(text, "last {segment} {position} {base} {epoch} {crc:08x}");
        }
        let _ = writeln!(text, "committed {}\nlevel {}", self.committed, self.checked_level);
        if self.start > Offset::ZERO {
            let _ = writeln!(text, "start {}", self.start);
        }
        let _ = writeln!(text, "group-bytes-max {}", self.group_bytes_max);
        let _ = writeln!(text, "zero-sectors {}", self.may_have_zero_sectors);
        if let Some(entries) = &self.next_epochs {
            let words = entries.iter().map(|entry| format!(" {}:{}", entry.epoch, entry.start_offset));
            let _ = writeln!(text, "next-epochs{}", String::from_iter(words));
        }
        if let Some(id) = &self.intent {
            let _ = writeln!(text, "truncating-to {} {}", id.end_offset, id.epoch);
        }
        for segment in &self.segments {
            let _ = writeln!(text, "segment {} {}", segment.base, segment.bytes);
        }
        for entry in &self.epochs {
            let _ = writeln!(text, "epoch {} {}", entry.epoch, entry.start_offset);
        }
        if let Some(offset) = self.control_from {
            let _ = writeln!(text, "control-from {offset}");
        }
        for offset in &self.control {
            let _ = writeln!(text, "control {offset}");
        }
        if let Some(marks) = &self.marks {
            let _ = writeln!(text, "marks{}", marks.encode());
        }
        if let Some(offset) = self.damaged {
            let _ = writeln!(text, "damaged {offset}");
        }
        if let Some(is_shortened) = self.is_shortened {
            let _ = writeln!(text, "shortened {is_shortened}");
        }
        if let Some(id) = &self.own_snapshot {
            let _ = writeln!(text, "own-snapshot {} {}", id.end_offset, id.epoch);
        }
        if self.own_state > 0 {
            let _ = writeln!(text, "own-state {}", self.own_state);
        }
        if self.is_segment_changed {
            let _ = writeln!(text, "segment-changed true");
        }
        let crc = crc32c(text.as_bytes());
        let _ = writeln!(text, "crc {crc:08x}");
        text
    }

    /// Reads the file's content; the error says what is wrong with it.
    pub(crate) fn decode(bytes: &[u8]) -> Result<State, StateFault> {
        let text = std::str::from_utf8(bytes).map_err(|_| StateFault::NotText)?;
        let body_len = text.trim_end_matches('\n').rfind('\n').ok_or(StateFault::Short)? + 1;
        let (body, last_line) = text.split_at(body_len);
        let stored = last_line
            .strip_prefix("crc ")
            .and_then(|hex| u32::from_str_radix(hex.trim_end_matches('\n'), 16).ok())
            .ok_or(StateFault::Short)?;
        let computed = crc32c(body.as_bytes());
        if stored != computed {
            return Err(StateFault::Crc { stored, computed });
        }
        let mut lines = body.lines();
        let first = lines.next().unwrap_or_default();
        if first != FIRST_LINE {
            return Err(StateFault::Version { first: first.chars().take(40).collect() });
        }
        let mut state = State::blank();
        for line in lines {
            state.take(line).ok_or_else(|| StateFault::Line { line: line.chars().take(80).collect() })?;
        }
        Ok(state)
    }

    fn take(&mut self, line: &str) -> Option<()> {
        let mut words = line.split(' ');
        let key = words.next()?;
        let mut word = || words.next();
        match key {
            "clean" => self.clean = word()?.parse().ok()?,
            "start" => self.start = offset(word()?)?,
            "durable" => self.durable_end = offset(word()?)?,
            "last" => {
                self.last = Some(LastBatch {
                    segment: offset(word()?)?,
                    position: word()?.parse().ok()?,
                    base: offset(word()?)?,
                    epoch: epoch(word()?)?,
                    crc: u32::from_str_radix(word()?, 16).ok()?,
                });
            }
            "committed" => self.committed = offset(word()?)?,
            "level" => self.checked_level = word()?.parse().ok()?,
            "group-bytes-max" => self.group_bytes_max = word()?.parse().ok()?,
            "zero-sectors" => self.may_have_zero_sectors = word()?.parse().ok()?,
            "next-epochs" => self.next_epochs = Some(words.map(epoch_and_start).collect::<Option<_>>()?),
            "truncating-to" => {
                self.intent = Some(SnapshotId { end_offset: offset(word()?)?, epoch: epoch(word()?)? });
            }
            "segment" => {
                self.segments.push(SegmentLen { base: offset(word()?)?, bytes: word()?.parse().ok()? });
            }
            "epoch" => {
                self.epochs.push(EpochEntry { epoch: epoch(word()?)?.0, start_offset: offset(word()?)?.0 });
                if !self.last_epoch_ascends() {
                    return None;
                }
            }
            "control-from" => self.control_from = Some(offset(word()?)?),
            "control" => self.control.push(offset(word()?)?),
            "marks" => self.marks = Marks::decode(words),
            "damaged" => self.damaged = Some(offset(word()?)?),
            "shortened" => self.is_shortened = Some(word()?.parse().ok()?),
            "own-snapshot" => {
                self.own_snapshot = Some(SnapshotId { end_offset: offset(word()?)?, epoch: epoch(word()?)? });
            }
            "own-state" => self.own_state = word()?.parse().ok()?,
            "segment-changed" => self.is_segment_changed = word()?.parse().ok()?,
            // A newer build that keeps the first line adds only lines that an older one may ignore.
            _ => {}
        }
        Some(())
    }

    /// The size of the largest group. `None` in the files of older builds, and if no group was announced.
    pub(crate) fn announced_group_bytes(&self) -> Option<u64> {
        Some(self.group_bytes_max).filter(|bytes| *bytes > 0 && self.next_epochs.is_some())
    }

    /// True if the last epoch is above the one before it.
    fn last_epoch_ascends(&self) -> bool {
        let [.., before, last] = self.epochs.as_slice() else { return true };
        before.epoch < last.epoch && before.start_offset < last.start_offset
    }

    /// The leader epoch of the batch that begins at `base`, if that is below the durable end, or is announced.
    pub(crate) fn epoch_of_batch(&self, base: Offset) -> Option<Epoch> {
        if base < self.durable_end {
            return epoch_at(&self.epochs, base);
        }

        let next = self.next_epochs.as_deref()?;
        let found = next.binary_search_by_key(&base.0, |entry| entry.start_offset).ok()?;
        Some(Epoch(next[found].epoch))
    }
}

fn epoch_and_start(word: &str) -> Option<EpochEntry> {
    let (number, start) = word.split_once(':')?;
    Some(EpochEntry { epoch: epoch(number)?.0, start_offset: offset(start)?.0 })
}

fn offset(word: &str) -> Option<Offset> {
    word.parse().ok().filter(|n| *n >= 0).map(Offset)
}

fn epoch(word: &str) -> Option<Epoch> {
    word.parse().ok().filter(|n| *n >= 0).map(Epoch)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn state() -> State {
        State {
            clean: true,
            start: Offset(7),
            durable_end: Offset(70),
            last: Some(LastBatch {
                segment: Offset(40),
                position: 9000,
                base: Offset(68),
                epoch: Epoch(3),
                crc: 0x00ab_cdef,
            }),
            committed: Offset(66),
            checked_level: 29,
            group_bytes_max: 4096,
            may_have_zero_sectors: false,
            next_epochs: Some(vec![EpochEntry { epoch: 4, start_offset: 75 }]),
            intent: Some(SnapshotId::new(60, 2)),
            segments: vec![
                SegmentLen { base: Offset(0), bytes: 100 },
                SegmentLen { base: Offset(40), bytes: 9100 },
            ],
            epochs: vec![EpochEntry { epoch: 1, start_offset: 0 }, EpochEntry { epoch: 3, start_offset: 50 }],
            control: vec![Offset(0), Offset(50)],
            control_from: Some(Offset(7)),
            marks: Some(Marks::decode(["begin:8:10", "cluster-id:8:10", "abort:12:13"].into_iter()).unwrap()),
            damaged: Some(Offset(9)),
            is_shortened: Some(true),
            is_segment_changed: true,
            own_snapshot: Some(SnapshotId::new(50, 1)),
            own_state: 3,
        }
    }

    #[test]
    fn what_was_written_is_read_back() {
        assert_eq!(State::decode(state().encode().as_bytes()), Ok(state()));
    }

    #[test]
    fn a_file_with_any_changed_byte_is_refused() {
        let good = state().encode().into_bytes();
        for at in 0..good.len() - 1 {
            let mut bad = good.clone();
            bad[at] ^= 1;
            assert!(State::decode(&bad).is_err(), "byte {at} changed and not noticed");
        }
    }

    #[test]
    fn a_truncated_or_hostile_file_is_refused() {
        let good = state().encode().into_bytes();
        for len in 0..good.len() - 1 {
            assert!(State::decode(&good[..len]).is_err(), "truncated to {len} bytes and not noticed");
        }
        assert!(State::decode(&[0xff; 300]).is_err());
        assert!(State::decode(&[0; 4096]).is_err());
    }
    fn with_crc(body: &str) -> String {
        format!("{body}crc {:08x}\n", crc32c(body.as_bytes()))
    }

    #[test]
    fn a_file_without_the_size_of_the_largest_group_has_the_largest_possible_one() {
        let text = state().encode();
        let body = text.lines().filter(|line| !line.starts_with("group-") && !line.starts_with("crc "));
        let body: String = body.map(|line| format!("{line}\n")).collect();
        let expected = State { group_bytes_max: 16 << 20, ..state() };
        assert_eq!(State::decode(with_crc(&body).as_bytes()), Ok(expected));
    }

    #[test]
    fn the_size_of_the_last_group_is_known_only_if_groups_were_announced() {
        assert_eq!(state().announced_group_bytes(), Some(4096));
        assert_eq!(State { next_epochs: None, ..state() }.announced_group_bytes(), None);
        assert_eq!(State { group_bytes_max: 0, ..state() }.announced_group_bytes(), None);
    }

    #[test]
    fn epochs_that_do_not_ascend_are_refused() {
        for second in ["epoch 1 5", "epoch 2 0"] {
            let text = with_crc(&format!("{FIRST_LINE}\nepoch 1 0\n{second}\n"));
            assert_eq!(State::decode(text.as_bytes()), Err(StateFault::Line { line: second.to_string() }));
        }
    }

    #[test]
    fn only_durable_and_announced_epochs_are_known() {
        let epochs = [(0, Some(1)), (49, Some(1)), (50, Some(3)), (69, Some(3)), (70, None), (75, Some(4))];
        for (offset, epoch) in epochs {
            assert_eq!(state().epoch_of_batch(Offset(offset)), epoch.map(Epoch), "offset {offset}");
        }
    }
}
