//! The *state record* of a store: its hard state, log start, commit index, and whatever else a call must make
//! durable beside the log. It is the file `kraftlog.own-state`, and one fsync updates it in place.
//!
//! The file has two *slots*, and each slot has two *copies* of equal capacity. Record number `n` goes into
//! both copies of slot `n % 2`, and the valid copy with the highest number counts. So a torn write leaves the
//! other slot intact, and a flipped bit leaves the other copy of the same record. No two copies share a block.
//!
//! The record contains a [`State`] whose lists are short: they only cover what was appended since
//! `kraftlog.state` was written. `recover/read/store_state.rs` combines the two files.
//!
//! Version 1, which 0.2.0 wrote, has only a number and the hard state. The first open replaces it.

use crate::log_state::state::State;
use crate::values::ids::Offset;
use crate::values::kind::LogKind;
use crate::values::outcome::store_error::HARD_STATE_BYTES_MAX;
use bytes::{Buf, BufMut, Bytes};
use kraftlog_codecs::crc::crc32c;

/// Name of the file in the partition directory.
pub const STATE_RECORD_FILE: &str = "kraftlog.own-state";
/// The largest file that we write.
pub const STATE_RECORD_FILE_BYTES_MAX: usize = COPIES * 2 * HARD_STATE_BYTES_MAX;

const VERSION_1: &[u8] = b"kraftlog.own-state 1\n";
const VERSION_2: &[u8] = b"kraftlog.own-state 2\n";
const COPIES: usize = 4;
const COPY_BYTES_MIN: usize = 4096;
/// The version, three lengths, and the CRC.
const FRAME_BYTES: usize = VERSION_2.len() + 4 * size_of::<u32>();
/// Stands for the length of a hard state that was never saved.
const NO_HARD_STATE: u32 = u32::MAX;
/// The longest list of epochs in a record.
const LIST_ENTRIES_MAX: usize = 1024;
/// No log reaches this number, so adding one never overflows.
const NUMBER_MAX: u64 = 1 << 62;

/// The content of a record. Its number is [`State::record_number`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StateRecord {
    pub(crate) state: State,
    pub(crate) hard_state: Option<Bytes>,
}

/// One encoded copy, and its place in the file.
#[derive(Debug, Clone)]
pub(crate) struct EncodedRecord {
    pub(crate) copy: Bytes,
    /// The space for each copy. The file is four times as long.
    pub(crate) capacity: usize,
    slot: usize,
}

/// What a file contains.
#[derive(Debug)]
pub(crate) enum DecodedFile {
    Version1 { number: u64, hard_state: Bytes },
    Version2(Box<NewestRecord>),
}

/// The valid record with the highest number.
#[derive(Debug)]
pub(crate) struct NewestRecord {
    pub(crate) record: StateRecord,
    pub(crate) encoded: EncodedRecord,
    pub(crate) has_both_copies: bool,
}

impl StateRecord {
    /// Encodes it for a file with copies of `capacity` bytes. If it does not fit, the result has a larger
    /// capacity, and needs a new file.
    pub(crate) fn encode(mut self, capacity: usize) -> EncodedRecord {
        self.state.shorten_lists(LIST_ENTRIES_MAX);
        let text = self.state.encode();
        let hard_state = self.hard_state.as_deref().unwrap_or_default();

        let len = FRAME_BYTES + text.len() + hard_state.len();
        let capacity = capacity.max(COPY_BYTES_MIN).max(len.next_power_of_two());
        assert!(COPIES * capacity <= STATE_RECORD_FILE_BYTES_MAX, "a state record of {len} bytes");

        let mut copy = Vec::with_capacity(len);
        copy.put_slice(VERSION_2);
        copy.put_u32(capacity as u32);
        copy.put_u32(text.len() as u32);
        copy.put_u32(self.hard_state.as_ref().map_or(NO_HARD_STATE, |bytes| bytes.len() as u32));
        copy.put_slice(text.as_bytes());
        copy.put_slice(hard_state);
        copy.put_u32(crc32c(&copy));

        EncodedRecord { copy: copy.into(), capacity, slot: slot_of(self.state.record_number) }
    }
}

impl EncodedRecord {
    /// Where its two copies begin.
    pub(crate) fn positions(&self) -> [usize; 2] {
        [0, 1].map(|copy| (2 * self.slot + copy) * self.capacity)
    }

    pub(crate) fn file_len(&self) -> usize {
        COPIES * self.capacity
    }

    /// A new file with only this record.
    pub(crate) fn to_file(&self) -> Vec<u8> {
        let mut file = vec![0; self.file_len()];
        for position in self.positions() {
            file[position..position + self.copy.len()].copy_from_slice(&self.copy);
        }
        file
    }
}

impl DecodedFile {
    /// `None` if the file has no valid record.
    pub(crate) fn decode(file: &[u8]) -> Option<DecodedFile> {
        decode_version_1(file).or_else(|| Some(DecodedFile::Version2(Box::new(newest_record(file)?))))
    }

    pub(crate) fn number(&self) -> u64 {
        match self {
            DecodedFile::Version1 { number, .. } => *number,
            DecodedFile::Version2(newest) => newest.record.state.record_number,
        }
    }

    /// The end of the log when the record was written; 0 in version 1.
    pub(crate) fn durable_end(&self) -> Offset {
        match self {
            DecodedFile::Version2(newest) => newest.record.state.durable_end,
            _ => Offset::ZERO,
        }
    }

    pub(crate) fn hard_state(&self) -> Option<&Bytes> {
        match self {
            DecodedFile::Version1 { hard_state, .. } => Some(hard_state),
            DecodedFile::Version2(newest) => newest.record.hard_state.as_ref(),
        }
    }
}

fn slot_of(number: u64) -> usize {
    usize::from(number % 2 == 1)
}

fn decode_version_1(file: &[u8]) -> Option<DecodedFile> {
    let (number, rest) = file.strip_prefix(VERSION_1)?.split_first_chunk()?;
    let (hard_state, crc) = rest.split_last_chunk()?;
    let number = u64::from_be_bytes(*number);

    let is_valid = crc32c(&file[..file.len() - crc.len()]) == u32::from_be_bytes(*crc)
        && number <= NUMBER_MAX
        && hard_state.len() <= HARD_STATE_BYTES_MAX;
    is_valid.then(|| DecodedFile::Version1 { number, hard_state: Bytes::copy_from_slice(hard_state) })
}

fn newest_record(file: &[u8]) -> Option<NewestRecord> {
    let capacity = file.len() / COPIES;
    if capacity < COPY_BYTES_MIN
        || file.len() != COPIES * capacity
        || file.len() > STATE_RECORD_FILE_BYTES_MAX
    {
        return None;
    }

    let copies = file.chunks(capacity).enumerate();
    let valid = copies.filter_map(|(at, space)| decode_copy(space, at / 2));
    let (record, encoded) = valid.max_by_key(|(record, _)| record.state.record_number)?;

    let has_both_copies = encoded.positions().iter().all(|at| file[*at..].starts_with(&encoded.copy));
    Some(NewestRecord { record, encoded, has_both_copies })
}

/// `space` is all bytes that belong to one copy in this slot.
fn decode_copy(space: &[u8], slot: usize) -> Option<(StateRecord, EncodedRecord)> {
    let mut rest = space.strip_prefix(VERSION_2)?;
    let (capacity, text_len, hard_state_len) =
        (rest.try_get_u32().ok()?, rest.try_get_u32().ok()?, rest.try_get_u32().ok()?);
    let text = rest.split_off(..text_len as usize)?;
    let hard_state = match hard_state_len {
        NO_HARD_STATE => None,
        len => Some(rest.split_off(..len as usize).filter(|bytes| bytes.len() <= HARD_STATE_BYTES_MAX)?),
    };

    let checked = &space[..space.len() - rest.len()];
    // In a file that has lost its second half, the capacity differs, so its first slot does not count.
    if rest.try_get_u32().ok()? != crc32c(checked) || capacity as usize != space.len() {
        return None;
    }

    let state = State::decode(text).ok()?;
    let number = state.record_number;
    if !state.kind.is_some_and(LogKind::is_store) || slot_of(number) != slot || number > NUMBER_MAX {
        return None;
    }

    let copy = Bytes::copy_from_slice(&space[..space.len() - rest.len()]);
    let record = StateRecord { state, hard_state: hard_state.map(Bytes::copy_from_slice) };
    Some((record, EncodedRecord { copy, capacity: space.len(), slot }))
}

#[cfg(test)]
#[path = "state_record_tests.rs"]
mod tests;
