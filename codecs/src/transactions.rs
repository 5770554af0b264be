//! The transactions of producers: the marker that ends one in a partition, its entry in a `.txnindex`, and the records of
//! `__transaction_state`.

use crate::batch::{BatchBuilder, BatchOptions};
use crate::crc::crc32c;
use crate::cursor::Reader;
use crate::error::DecodeError;
use crate::tagged;

/// The size of a [`Marker`] as a batch.
pub const MARKER_BYTES: usize = 78;
/// The size of an [entry](Marker::index_entry) of a `.txnindex`.
pub const INDEX_ENTRY_BYTES: usize = 34;

/// Places in the header of a batch. The CRC covers everything from the attributes on.
const CRC_AT: usize = 17;
const ATTRIBUTES_AT: usize = 21;
const PRODUCER_ID_AT: usize = 43;
const PRODUCER_EPOCH_AT: usize = 51;
const TRANSACTIONAL_CONTROL: i16 = 0x30;

const TRANSACTION_VERSION_TAG: u32 = 2;

/// The control batch that ends the open transaction of a producer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Marker {
    /// Its offset.
    pub offset: i64,
    /// The leader epoch of its partition.
    pub leader_epoch: i32,
    /// Its time in milliseconds.
    pub timestamp: i64,
    /// The producer.
    pub producer_id: i64,
    /// At least the epoch of the records of the transaction.
    pub producer_epoch: i16,
    /// The epoch of the coordinator.
    pub coordinator_epoch: i32,
    /// False for an abort.
    pub commits: bool,
}

/// The value of a record of `__transaction_state`. Its key is the `transactional.id`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct CoordinatorState<'a> {
    /// The producer.
    pub producer_id: i64,
    /// Its epoch. A decision can raise it, and the markers then have the new one.
    pub producer_epoch: i16,
    /// How far the transaction has come.
    pub status: Status,
    /// True if its commit is decided or complete.
    pub commits: bool,
    /// The topics of the transaction, each with its partitions. A complete transaction has none.
    pub partitions: Vec<(&'a str, Vec<i32>)>,
    /// When the transaction began, by the clock of the coordinator.
    pub start_ms: i64,
    /// When it got this status, by the same clock.
    pub update_ms: i64,
    /// From 2 on, each transaction has a producer epoch of its own.
    pub transaction_version: i16,
}

/// See [`CoordinatorState::status`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Status {
    /// The producer writes.
    Ongoing,
    /// The commit is decided, and its markers are being written.
    PrepareCommit,
    /// The same for an abort.
    PrepareAbort,
    /// The coordinator writes no more markers for it.
    Complete,
    /// There is no transaction.
    Other,
}

impl Marker {
    /// The bytes of the batch.
    #[expect(clippy::indexing_slicing, reason = "the batch is our own, and has a fixed size")]
    pub fn encode(&self) -> Vec<u8> {
        let key = [0, 0, 0, u8::from(self.commits)];
        let value = [&[0, 0][..], &self.coordinator_epoch.to_be_bytes()].concat();

        let mut bytes = Vec::new();
        let mut builder = BatchBuilder::new(
            &mut bytes,
            BatchOptions::control(self.offset, self.leader_epoch, self.timestamp),
        );
        builder.append(Some(&key), &value).expect("a marker is smaller than any limit");
        builder.finish();
        assert_eq!(bytes.len(), MARKER_BYTES);

        let mut put = |at: usize, field: &[u8]| bytes[at..at + field.len()].copy_from_slice(field);
        put(ATTRIBUTES_AT, &TRANSACTIONAL_CONTROL.to_be_bytes());
        put(PRODUCER_ID_AT, &self.producer_id.to_be_bytes());
        put(PRODUCER_EPOCH_AT, &self.producer_epoch.to_be_bytes());

        let crc = crc32c(&bytes[ATTRIBUTES_AT..]);
        bytes[CRC_AT..ATTRIBUTES_AT].copy_from_slice(&crc.to_be_bytes());
        bytes
    }

    /// The entry of the `.txnindex` by which consumers skip an aborted transaction. It began at `first_offset`. After this marker, no
    /// transaction is open before `stable_offset`.
    pub fn index_entry(&self, first_offset: i64, stable_offset: i64) -> Vec<u8> {
        let version = [0, 0];
        let fields = [self.producer_id, first_offset, self.offset, stable_offset].map(i64::to_be_bytes);
        [&version[..], fields.as_flattened()].concat()
    }

    /// The offset of the marker for which this is the [entry](Marker::index_entry).
    pub fn offset_in_index_entry(entry: &[u8; INDEX_ENTRY_BYTES]) -> i64 {
        let [_, _, fields @ ..] = entry;
        fields.as_chunks().0.get(2).map_or(0, |offset| i64::from_be_bytes(*offset))
    }
}

impl<'a> CoordinatorState<'a> {
    /// Reads the versions 0 and 1.
    ///
    /// # Errors
    /// [`DecodeError`].
    pub fn parse(value: &'a [u8]) -> Result<CoordinatorState<'a>, DecodeError> {
        let mut fields = Fields { reader: Reader::new(value), is_flexible: false };
        fields.is_flexible = match fields.reader.i16()? {
            0 => false,
            1 => true,
            _ => return Err(DecodeError::BadFieldValue),
        };

        let (producer_id, producer_epoch) = (fields.reader.i64()?, fields.reader.i16()?);
        let _timeout_ms = fields.reader.i32()?;
        let code = fields.reader.i8()?;
        let status = match code {
            1 => Status::Ongoing,
            2 => Status::PrepareCommit,
            3 => Status::PrepareAbort,
            4 | 5 => Status::Complete,
            _ => Status::Other,
        };

        let mut partitions = Vec::new();
        for _ in 0..fields.count()? {
            let topic = fields.string()?;
            let ids = (0..fields.count()?).map(|_| fields.reader.i32()).collect::<Result<_, _>>()?;
            fields.tag(0)?;
            partitions.push((topic, ids));
        }

        let (update_ms, start_ms) = (fields.reader.i64()?, fields.reader.i64()?);
        let version = fields.tag(TRANSACTION_VERSION_TAG)?;
        let transaction_version = version.map_or(Ok(0), |bytes| Reader::new(bytes).i16())?;

        Ok(CoordinatorState {
            producer_id,
            producer_epoch,
            status,
            commits: matches!(code, 2 | 4),
            partitions,
            start_ms,
            update_ms,
            transaction_version,
        })
    }
}

/// Reads the fields whose form depends on the version.
struct Fields<'a> {
    reader: Reader<'a>,
    is_flexible: bool,
}

impl<'a> Fields<'a> {
    /// The length of an array. Null is empty.
    fn count(&mut self) -> Result<usize, DecodeError> {
        if self.is_flexible {
            Ok(self.reader.compact_len()?.unwrap_or(0))
        } else {
            Ok(usize::try_from(self.reader.i32()?).unwrap_or(0))
        }
    }

    fn string(&mut self) -> Result<&'a str, DecodeError> {
        if self.is_flexible {
            return self.reader.string();
        }

        let len = usize::try_from(self.reader.i16()?).map_err(|_| DecodeError::BadFieldValue)?;
        std::str::from_utf8(self.reader.take(len)?).map_err(|_| DecodeError::BadFieldValue)
    }

    /// Reads the tagged fields at the end of a struct, and returns one of them.
    fn tag(&mut self, wanted: u32) -> Result<Option<&'a [u8]>, DecodeError> {
        if !self.is_flexible {
            return Ok(None);
        }

        let tags = tagged::read_unknown(&mut self.reader)?;
        Ok(tags.iter().find(|(tag, _)| *tag == wanted).map(|(_, bytes)| bytes))
    }
}
