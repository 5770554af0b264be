//! The answer to a read.

use crate::values::ids::Offset;
use bytes::Bytes;
use kraftlog_codecs::batch::{Batches, Record};
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::secrets::Length;
use std::fmt;

/// The batches that a read found.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Fetched {
    /// Base offset of the first batch, which is at or below the offset asked for. The offset asked for if
    /// there is nothing to read yet.
    pub start: Offset,
    /// The offset to continue with.
    pub next: Offset,
    /// Complete batches with correct CRCs, one after the other. Empty if there is nothing to read yet.
    ///
    /// A small batch from the log's memory shares a buffer of up to 64 KiB with others, and keeps all of it. Copy what you keep for long.
    pub bytes: Bytes,
}

impl fmt::Debug for Fetched {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Fetched")
            .field("start", &self.start)
            .field("next", &self.next)
            .field("bytes", &Length::of(&self.bytes))
            .finish()
    }
}

impl Fetched {
    /// The records of all batches from [`start`](Fetched::start) on, without the control records of the quorum. Iteration
    /// allocates nothing. A batch or a record that is not as KRaft writes it is an error.
    ///
    /// ```
    /// # async fn print(log: &kraftlog::MetadataLog) -> Result<(), Box<dyn std::error::Error>> {
    /// use kraftlog::{bare_log::Isolation, codecs::metadata::MetadataRecord};
    ///
    /// for record in log.read(log.start_offset(), Isolation::Committed, 1 << 20).await?.records() {
    ///     println!("{:?}", MetadataRecord::decode(record?.payload())?.record);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub fn records(&self) -> impl Iterator<Item = Result<Record<'_>, DecodeError>> {
        let batches = Batches::new(&self.bytes).map(|(_, batch)| batch);
        batches.filter(|batch| !batch.is_ok_and(|batch| batch.header().is_control())).flat_map(|batch| {
            let records = batch.and_then(|batch| batch.records());
            let error = records.as_ref().err().copied();
            records.into_iter().flatten().chain(error.map(Err))
        })
    }

    /// There is nothing to read at `offset` yet.
    pub(crate) fn nothing(offset: Offset) -> Fetched {
        Fetched { start: offset, next: offset, bytes: Bytes::new() }
    }
}

/// What a reader asks for. `from < limit`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Wanted {
    pub(crate) from: Offset,
    pub(crate) limit: Offset,
    pub(crate) bytes_max: usize,
    /// [`Ends::generation`](crate::Ends::generation) when `limit` was read.
    pub(crate) generation: u64,
}

impl Wanted {
    /// A caller reads fewer bytes from the page cache itself. More would hold up its executor, and gain from a lane that reads ahead.
    pub(crate) const LARGE_BYTES: usize = 128 << 10;

    pub(crate) fn is_small(&self) -> bool {
        self.bytes_max < Wanted::LARGE_BYTES
    }
}

/// How far a read may go.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Isolation {
    /// To the high watermark.
    Committed,
    /// To the log end, including bytes that are not durable yet: for replication.
    Uncommitted,
}
