//! The state file `kraftlog.state` in the partition directory: what the log knew about itself at its last
//! write.
//!
//! *Evidence* is binding for open: the intent of a truncation in progress; the durable end, with offset,
//! epoch, and CRC of its last batch; min(high watermark, durable end); the leader epochs below the durable
//! end; what the file announces of the next groups; whether the log was shortened, or changed by another process. *Hints* only save work, and are ignored if anything disagrees with
//! them: the clean flag, the log start, the lengths of the segments, the position of the last batch, the
//! offsets of control records, and the marks. The kind of the log is binding, and in a store, so are the log start
//! with its position, the snapshot, and the number of the state record.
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
use crate::values::kind::LogKind;
use crate::values::outcome::open_report::{FIRST_LINE, StateFault};
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::epochs::EpochEntry;
use std::fmt::{self, Write as _};

/// Name of the file.
pub const STATE_FILE: &str = "kraftlog.state";
/// The longest list of segments, epochs, or control records in the file.
pub(crate) const LIST_ENTRIES_MAX: usize = 100_000;
/// More than the largest file with such lists.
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

/// In a store: the end of the last batch that is completely purged. Nothing before it in its segment is read again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PurgedEnd {
    /// At most the log start, which can be inside of the next batch.
    pub(crate) offset: Offset,
    /// Its position in the segment of `last`.
    pub(crate) position: u64,
    pub(crate) last: LastBatch,
}

/// Length of one segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SegmentLen {
    pub(crate) base: Offset,
    pub(crate) bytes: u64,
}

/// In a [state record](crate::log_state::state_record): the `kraftlog.state` whose lists it continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Continues {
    /// The [`record_number`](State::record_number) in that file.
    pub(crate) record_number: u64,
    /// Below this offset, the log has not changed since that file was written. The `last` batch of the record ends here.
    pub(crate) end: Offset,
}

impl Continues {
    /// False if `file` is older than the one that the record continues.
    pub(crate) fn builds_on(self, file: &State) -> bool {
        file.record_number >= self.record_number && file.durable_end >= self.end
    }
}

/// The content of the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct State {
    /// `None` in the files of older builds.
    pub(crate) kind: Option<LogKind>,
    /// The log was closed: everything is durable, and no file has reserved space.
    pub(crate) clean: bool,
    /// The log start. In a KRaft log, a snapshot contains what is below.
    pub(crate) start: Offset,
    /// In a store: the epoch of the record before the start; 0 if there is none.
    pub(crate) start_epoch: Epoch,
    /// In a store: where the purged batches end, if that is known.
    pub(crate) purged_end: Option<PurgedEnd>,
    /// In a store: 1 if it began at that index, as with raft-rs, and otherwise 0. A higher start means a purge.
    pub(crate) first_index: Offset,
    /// In a store: a random number, by which a backup recognizes it after all its records were purged.
    pub(crate) log_id: Option<u64>,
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
    /// The log is being shortened, so its indexes and `leader-epoch-checkpoint` may still name removed records. In a
    /// store, the segments after the last one in `segments` are removed, too. `None` in the files of older builds.
    pub(crate) is_shortened: Option<bool>,
    /// Another process has removed or overwritten a part of the last segment. Its last batch may be there although earlier ones are not.
    pub(crate) is_segment_changed: bool,
    /// In a store: its snapshot. The file may be lost.
    pub(crate) snapshot: Option<SnapshotId>,
    /// In a store: the number of its newest [state record](crate::log_state::state_record).
    pub(crate) record_number: u64,
    /// Only in a state record.
    pub(crate) continues: Option<Continues>,
}

impl State {
    /// A state that says nothing about the log.
    pub(crate) fn blank() -> State {
        State {
            kind: None,
            clean: false,
            start: Offset::ZERO,
            start_epoch: Epoch::ZERO,
            purged_end: None,
            first_index: Offset::ZERO,
            log_id: None,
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
            snapshot: None,
            record_number: 0,
            continues: None,
        }
    }

    /// Keeps only the newest entries of each list, so that the file stays within the limit of its reader. Open
    /// then reads the whole log, because it resumes only at a [`last`](State::last) batch.
    pub(crate) fn shorten_lists(&mut self, entries_max: usize) {
        fn keep_newest<T>(list: &mut Vec<T>, entries_max: usize) -> bool {
            list.drain(..list.len().saturating_sub(entries_max)).count() > 0
        }

        let segments = keep_newest(&mut self.segments, entries_max);
        let epochs = keep_newest(&mut self.epochs, entries_max);
        let control = keep_newest(&mut self.control, entries_max);
        if segments || epochs || control {
            (self.last, self.continues) = (None, None);
        }
        self.next_epochs.take_if(|entries| entries.len() > entries_max);
    }

    /// The file's content.
    pub(crate) fn encode(&self) -> String {
        let mut text = format!("{FIRST_LINE}\nclean {}\ndurable {}\n", self.clean, self.durable_end);
        // Writing to a string cannot fail.
        if let Some(last) = &self.last {
            let _ = writeln!(text, "last {last}");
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
        if let Some(kind) = self.kind {
            let _ = writeln!(text, "kind {}", kind.name());
        }
        if self.start_epoch > Epoch::ZERO {
            let _ = writeln!(text, "start-epoch {}", self.start_epoch);
        }
        if let Some(PurgedEnd { offset, position, last }) = &self.purged_end {
            let _ = writeln!(text, "purged {offset} {position} {last}");
        }
        if self.first_index > Offset::ZERO {
            let _ = writeln!(text, "first-index {}", self.first_index);
        }
        if let Some(id) = self.log_id {
            let _ = writeln!(text, "log-id {id:016x}");
        }
        if let Some(id) = &self.snapshot {
            let _ = writeln!(text, "snapshot {} {}", id.end_offset, id.epoch);
        }
        if self.record_number > 0 {
            let _ = writeln!(text, "own-state {}", self.record_number);
        }
        if let Some(Continues { record_number, end }) = self.continues {
            let _ = writeln!(text, "continues {record_number} {end}");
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
            "last" => self.last = Some(last_batch(words)?),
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
            "kind" => self.kind = Some(LogKind::from_name(word()?)?),
            "start-epoch" => self.start_epoch = epoch(word()?)?,
            "purged" => {
                let (offset, position) = (offset(word()?)?, word()?.parse().ok()?);
                self.purged_end = Some(PurgedEnd { offset, position, last: last_batch(words)? });
            }
            "first-index" => self.first_index = offset(word()?)?,
            "log-id" => self.log_id = Some(u64::from_str_radix(word()?, 16).ok()?),
            "snapshot" => {
                self.snapshot = Some(SnapshotId { end_offset: offset(word()?)?, epoch: epoch(word()?)? });
            }
            "own-state" => self.record_number = word()?.parse().ok()?,
            "continues" => {
                self.continues =
                    Some(Continues { record_number: word()?.parse().ok()?, end: offset(word()?)? });
            }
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

impl fmt::Display for LastBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LastBatch { segment, position, base, epoch, crc } = self;
        write!(f, "{segment} {position} {base} {epoch} {crc:08x}")
    }
}

fn last_batch<'a>(mut words: impl Iterator<Item = &'a str>) -> Option<LastBatch> {
    Some(LastBatch {
        segment: offset(words.next()?)?,
        position: words.next()?.parse().ok()?,
        base: offset(words.next()?)?,
        epoch: epoch(words.next()?)?,
        crc: u32::from_str_radix(words.next()?, 16).ok()?,
    })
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
            kind: Some(LogKind::RaftStore),
            start_epoch: Epoch(1),
            purged_end: Some(PurgedEnd {
                offset: Offset(6),
                position: 80,
                last: LastBatch {
                    segment: Offset(0),
                    position: 10,
                    base: Offset(4),
                    epoch: Epoch(1),
                    crc: 9,
                },
            }),
            first_index: Offset(1),
            log_id: Some(0xabc),
            snapshot: Some(SnapshotId::new(50, 1)),
            record_number: 3,
            continues: Some(Continues { record_number: 2, end: Offset(60) }),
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
    #[test]
    fn the_longest_lists_fit_the_limit_of_the_reader() {
        let numbers = (0..2 * LIST_ENTRIES_MAX as i32).map(|n| (2_000_000_000 + n, (1 << 62) + i64::from(n)));
        let epochs =
            Vec::from_iter(numbers.clone().map(|(epoch, start_offset)| EpochEntry { epoch, start_offset }));
        let mut state = State {
            segments: numbers
                .clone()
                .map(|(_, base)| SegmentLen { base: Offset(base), bytes: 1 << 31 })
                .collect(),
            control: numbers.map(|(_, offset)| Offset(offset)).collect(),
            next_epochs: Some(epochs[..LIST_ENTRIES_MAX].to_vec()),
            epochs,
            ..state()
        };

        state.shorten_lists(LIST_ENTRIES_MAX);
        assert!(state.encode().len() < STATE_BYTES_MAX);
        assert_eq!((state.committed, state.last), (Offset(66), None));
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
