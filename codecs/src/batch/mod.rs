//! Record batches with magic 2, the only kind in a KRaft log or snapshot.
//!
//! [`BatchHeader`] is the header of 61 bytes, [`Batch`] a borrowed batch, and [`Batches`] an iterator over
//! consecutive batches. [`Records`] iterates over the records of a KRaft batch, [`GeneralRecords`] over
//! those of any Kafka batch. [`BatchBuilder`] writes a batch. [`find_valid_batch`] searches for the next
//! valid batch after damage.
//!
//! Nothing here allocates, except that a builder extends the vector of the caller.

mod build;
mod compressed;
mod header;
mod records;
mod search;
mod view;

pub use build::{AppendError, BatchBuilder, BatchFull, BatchOptions, data_record_bytes};
pub use header::{
    Attributes, BATCH_BYTES_MAX, BatchHeader, CRC_FROM, HEADER_BYTES, LENGTH_OVERHEAD, patch_offset_and_epoch,
};
pub use records::{GeneralRecord, GeneralRecords, Record, RecordHeaders, RecordPosition, Records};
pub use search::{Found, find_valid_batch};
pub use view::{Batch, Batches, Tail};

#[cfg(test)]
mod golden;
