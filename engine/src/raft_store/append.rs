//! The steps of an append before its entries are queued.

use crate::lane::shared::ops::LogOp;
use crate::log::entries::Entries;
use crate::raft_store::entry::epoch;
use crate::store::handle::{Store, check_count, offset, translate_append_error};
use crate::sync::oneshot::oneshot;
use crate::sync::semaphore::Permit;
use crate::values::engine_error::EngineError;
use crate::values::ids::Offset;
use crate::values::outcome::append::AppendError;
use crate::values::outcome::store_error::StoreError;
use kraftlog_codecs::batch::{HEADER_BYTES, data_record_bytes};

/// A failure while the batches are built.
struct NotBuilt(EngineError);

impl From<AppendError> for NotBuilt {
    fn from(error: AppendError) -> NotBuilt {
        NotBuilt(translate_append_error(error))
    }
}

/// Builds the batches, and waits until the queue can take them. A new store moves its start to `first_index`.
/// `None` if there are no entries.
pub(super) async fn prepare<R: AsRef<[u8]>>(
    store: &Store,
    first_index: u64,
    entries: impl Iterator<Item = (u64, R)>,
) -> Result<Option<(Entries, Permit)>, EngineError> {
    let (log, first) = (&store.log, offset(first_index)?);
    let shared = log.shared();
    let known = shared.failures_received.now();
    check_count(&entries, (HEADER_BYTES + data_record_bytes(0, 0)) as u64)?;

    let entries =
        entries.map(|(term, bytes)| Ok((epoch(term).map_err(|error| NotBuilt(error.into()))?, bytes)));
    let build = || Entries::build(&shared.config, first, log.now_ms(), known, entries);
    let (entries, permit) = shared.budget.build_and_take(build).await.map_err(|NotBuilt(error)| error)?;
    if entries.as_ref().is_empty() {
        log.check_writable()?;
        return Ok(None);
    }

    let (is_new, is_held) = shared.log_queue.with(|order, _| (order.is_new(), order.holds > 0));
    if is_new && first > Offset::ZERO {
        // The lane decides, because another first append may be queued.
        let (answer, begun) = oneshot();
        shared.log_queue.push(LogOp::BeginAt { first, answer })?;
        shared.answer(begun).await??;
    } else if is_held {
        // A truncation or a reset is under way.
        Box::pin(log.wait_for_queue()).await?;
    }

    let start = log.start_offset();
    if first < start {
        return Err(StoreError::Purged { position: first_index, start: start.position() }.into());
    }
    Ok(Some((entries, permit)))
}
