//! Splits the batches of a read into records.

use crate::values::engine_error::EngineError;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::Fetched;
use bytes::Bytes;
use kraftlog_codecs::batch::Batch;
use std::ops::{ControlFlow, Range};

/// Calls `visit` for each record in `range`, until it breaks. The values share the buffer of the read.
#[inline]
pub(crate) fn for_each_record(
    fetched: &Fetched,
    range: Range<Offset>,
    mut visit: impl FnMut(Offset, Epoch, Bytes) -> ControlFlow<()>,
) -> Result<ControlFlow<()>, EngineError> {
    let bad = |cause| LogError::BadBatch { offset: range.start, cause };
    let mut rest = &fetched.bytes[..];
    while !rest.is_empty() {
        // The read has checked the CRC.
        let batch = Batch::parse(rest).map_err(bad)?;
        rest = &rest[batch.header().size()..];
        let epoch = Epoch(batch.header().leader_epoch);

        for record in batch.records().map_err(bad)? {
            let record = record.map_err(bad)?;
            let offset = Offset(record.offset);
            if offset < range.start {
                continue;
            }
            if offset >= range.end
                || visit(offset, epoch, fetched.bytes.slice_ref(record.payload())).is_break()
            {
                return Ok(ControlFlow::Break(()));
            }
        }
    }
    Ok(ControlFlow::Continue(()))
}
