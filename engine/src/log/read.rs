//! Reading complete batches from an offset.
//!
//! The newest batches come from memory, without a copy if one batch answers. A small read of others tries the page
//! cache (`cached_read.rs`). The read lane reads the rest.
//!
//! No batch is returned that ends above the limit: the high watermark for committed reads, the log end for uncommitted ones, and the
//! durable end for both when the log is fenced.

use crate::lane::shared::ops::{LogOp, ReadOp};
use crate::log::cached_read::CachedRead;
use crate::log::handle::MetadataLog;
use crate::log_state::recent::concat;
use crate::metrics::Metrics;
use crate::sync::oneshot::oneshot;
use crate::values::config::ANSWER_BYTES_MAX;
use crate::values::ids::Offset;
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::{Fetched, Isolation, Wanted};

impl MetadataLog {
    /// Reads complete batches, starting with the one that contains `from`. Returns at least that one, even if it is larger
    /// than `bytes_max`; otherwise at most `bytes_max` bytes, and at most 8 MiB. A read from disk ends with its segment. Continue at
    /// [`Fetched::next`].
    ///
    /// # Errors
    /// [`LogError::OutOfRange`] below the log start or above the log end. At the limit of the isolation the answer is
    /// empty. After [`LogError::CorruptBatch`] or [`LogError::WrongEpoch`], the next open of an
    /// [observer](crate::bare_log::Role::Observer) truncates the log before the damage.
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    pub async fn read(
        &self,
        from: Offset,
        isolation: Isolation,
        bytes_max: usize,
    ) -> Result<Fetched, LogError> {
        let shared = self.shared();
        shared.check_open()?;
        let bytes_max = bytes_max.min(ANSWER_BYTES_MAX);

        let (wanted, recent, planned) = shared.log_state.change_quietly(|state| {
            let ends = state.ends();
            if from < ends.start || from > ends.end {
                return Err(LogError::OutOfRange { offset: from, start: ends.start, end: ends.end });
            }
            let limit = match isolation {
                Isolation::Committed => ends.high_watermark.min(ends.readable_end()),
                Isolation::Uncommitted => ends.readable_end(),
            };
            let recent = if from < limit { state.recent_mut().read(from, limit, bytes_max) } else { None };

            let wanted = Wanted { from, limit, bytes_max, generation: ends.generation };
            let planned = if recent.is_none() { CachedRead::plan(state, wanted) } else { None };
            Ok((wanted, recent, planned))
        })?;
        if from >= wanted.limit {
            return Ok(Fetched::nothing(from));
        }
        if let Some(batches) = recent {
            Metrics::add(&shared.metrics.reads_from_memory, 1);
            return Ok(concat(from, batches));
        }

        let called = shared.rt.monotonic();
        let cached = match planned {
            Some(planned) => planned.run(shared).await,
            None => None,
        };
        let read = match cached {
            Some(fetched) => Ok(fetched),
            None => {
                let (answer, read) = oneshot();
                shared.read_queue.push(ReadOp { wanted, answer })?;
                shared.answer(read).await?
            }
        };
        Metrics::add(&shared.metrics.reads_from_disk, 1);
        shared.metrics.read_latency.record(shared.rt.monotonic().saturating_sub(called));

        if read.as_ref().is_err_and(LogError::is_damage) {
            // The caller may end the process as soon as it has the error.
            let (answer, recorded) = oneshot();
            if shared.log_queue.push(LogOp::RecordDamage { offset: from, answer }).is_ok() {
                recorded.into_answer().await;
            }
        }
        read
    }
}
