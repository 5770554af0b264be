//! The little that this test must know about batches and records. It does not use the codecs of kraftlog.

use super::files::Content;
use std::collections::BTreeMap;
use std::ops::Range;

pub(super) const HEADER_BYTES: usize = 61;
pub(super) const LENGTH_BYTES: Range<usize> = 8..12;
/// The bytes of a header that hold the leader epoch. No checksum covers them.
pub(super) const EPOCH_BYTES: Range<usize> = 12..16;
const CRC_BYTES: Range<usize> = 17..21;
const LAST_DELTA_AT: usize = 23;
const COUNT_AT: usize = 57;
const CONTROL_FLAG: u8 = 0x20;
const TOPIC_RECORD: u8 = 2;
const REMOVE_TOPIC_RECORD: u8 = 9;

#[derive(Clone, PartialEq)]
pub(super) struct Batch(pub(super) Vec<u8>);

/// The names of topics by their ids.
pub(super) type Topics = BTreeMap<Vec<u8>, String>;

pub(super) fn int(bytes: &[u8], at: usize) -> i64 {
    i32::from_be_bytes(bytes[at..at + 4].try_into().unwrap()).into()
}

/// The batches of a file with their positions, as far as their lengths lead.
pub(super) fn split(content: &Content) -> Vec<(usize, Batch)> {
    let (bytes, mut at, mut batches) = (content.padded(256), 0, Vec::new());
    while at + HEADER_BYTES <= bytes.len() {
        let size = usize::try_from(int(&bytes, at + 8) + 12).unwrap_or(0);
        let Some(batch) = bytes.get(at..at + size).filter(|_| size >= HEADER_BYTES) else { break };
        batches.push((at, Batch(batch.to_vec())));
        at += size;
    }
    batches
}

impl Batch {
    pub(super) fn base(&self) -> i64 {
        i64::from_be_bytes(self.0[..8].try_into().unwrap())
    }

    pub(super) fn next(&self) -> i64 {
        self.base() + int(&self.0, LAST_DELTA_AT) + 1
    }

    /// The values of its metadata records. A control batch has none.
    pub(super) fn values(&self) -> Vec<Vec<u8>> {
        let mut values = Vec::new();
        let mut rest = if self.0[22] & CONTROL_FLAG == 0 { &self.0[HEADER_BYTES..] } else { &[] };
        while !rest.is_empty() {
            let len = varint(&mut rest) / 2;
            // After the attributes: time, offset, the length of the absent key, and that of the value.
            let mut record = &rest[1..len];
            rest = &rest[len..];
            for _ in 0..4 {
                varint(&mut record);
            }
            // The last byte says that it has no headers.
            values.push(record[..record.len() - 1].to_vec());
        }
        values
    }

    /// The same batch with other records.
    pub(super) fn with_values(&self, values: &[Vec<u8>]) -> Batch {
        let mut bytes = self.0[..HEADER_BYTES].to_vec();
        for (number, value) in values.iter().enumerate() {
            let record =
                [&[0, 0][..], &to_varint(2 * number), &[1], &to_varint(2 * value.len()), value, &[0]]
                    .concat();
            bytes.extend(to_varint(2 * record.len()));
            bytes.extend(record);
        }

        let numbers = [
            (LENGTH_BYTES.start, bytes.len() - LENGTH_BYTES.end),
            (LAST_DELTA_AT, values.len() - 1),
            (COUNT_AT, values.len()),
        ];
        for (at, number) in numbers {
            bytes[at..at + 4].copy_from_slice(&(number as u32).to_be_bytes());
        }
        let crc = crc32c(&bytes[CRC_BYTES.end..]);
        bytes[CRC_BYTES].copy_from_slice(&crc.to_be_bytes());
        Batch(bytes)
    }

    pub(super) fn set_base(&mut self, base: i64) {
        self.0[..8].copy_from_slice(&base.to_be_bytes());
    }

    /// Adds the topics that the batch creates, and removes those that it deletes.
    pub(super) fn apply(&self, topics: &mut Topics) {
        for value in self.values() {
            let (kind, mut fields) = (value[1], &value[3..]);
            if kind == TOPIC_RECORD {
                let len = varint(&mut fields) - 1;
                topics.insert(
                    fields[len..len + 16].to_vec(),
                    String::from_utf8(fields[..len].to_vec()).unwrap(),
                );
            } else if kind == REMOVE_TOPIC_RECORD {
                topics.remove(&fields[..16]);
            }
        }
    }
}

fn crc32c(bytes: &[u8]) -> u32 {
    let add_bit = |crc: u32, _| (crc >> 1) ^ ((crc & 1) * 0x82f6_3b78);
    !bytes.iter().fold(u32::MAX, |crc, byte| (0..8).fold(crc ^ u32::from(*byte), add_bit))
}

fn to_varint(number: usize) -> Vec<u8> {
    match number {
        0..0x80 => vec![number as u8],
        _ => [vec![number as u8 | 0x80], to_varint(number >> 7)].concat(),
    }
}

fn varint(bytes: &mut &[u8]) -> usize {
    let (number, rest) = bytes.split_at(bytes.iter().position(|byte| *byte < 0x80).unwrap() + 1);
    *bytes = rest;
    number.iter().rev().fold(0, |value, byte| value << 7 | usize::from(byte & 0x7f))
}
