//! The steps that only a `Wal` and a `RaftStore` take, because they have no quorum of Kafka's.

use crate::files::segment_walk::Walk;
use crate::lane::shared::ops::LogOp;
use crate::lane::shared::order::Leading;
use crate::log::handle::MetadataLog;
use crate::sync::Ordering;
use crate::sync::on_lane::on_lane;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::{Fetched, Wanted};
use kraftlog_codecs::names;
use kraftlog_io::OpenHow;

impl MetadataLog {
    /// From now on, the log accepts the appends of a leader of `epoch`, and commits them when they are durable.
    pub(crate) fn lead_without_quorum(&self, epoch: Epoch) {
        let shared = self.shared();
        shared.log_queue.with(|order, _| order.leading = Some(Leading { epoch, start: order.next }));
        shared.log_state.change(|log| log.commit_when_durable(Offset(i64::MAX)));
    }

    /// Commits the records below `end`, including queued ones.
    pub(crate) fn advance_commit_index(&self, end: Offset) {
        let shared = self.shared();
        let has_risen = shared.log_queue.with(|order, _| {
            shared.log_state.change_quietly(|log| {
                let before = log.commit_end();
                log.commit_when_durable(end.min(order.next));
                log.commit_end() > before
            })
        });

        if has_risen && shared.is_commit_recorded.swap(false, Ordering::SeqCst) {
            // A closed log records nothing more.
            let _ = shared.log_queue.push(LogOp::NoteCommit);
        }
    }

    /// Lets a reader of a WAL finish after the close. `None` at the end of the log.
    ///
    /// The directory may be open again by now. But a WAL never changes a durable record, so the read can only fail
    /// because that open has purged it.
    pub(crate) async fn read_after_close(
        &self,
        from: Offset,
        bytes_max: usize,
    ) -> Result<Option<Fetched>, LogError> {
        let shared = self.shared();
        shared.log_state.closed().await;
        let (ends, placed) = shared.log_state.with(|log| (log.ends(), log.place(from)));
        if from >= ends.durable_end {
            return Ok(None);
        }
        let placed = placed.ok_or(LogError::OutOfRange { offset: from, start: ends.start, end: ends.end })?;

        let path = shared.part_dir.join(names::segment_name(placed.base.0));
        let wanted = Wanted { from, limit: ends.durable_end, bytes_max, generation: ends.generation };
        let read = on_lane(&*shared.rt, &shared.part_dir, move |disk| {
            Box::pin(async move {
                let file = disk.open(&path, OpenHow::Read).await?;
                Walk::collect_with_index(&*file, &placed, wanted).await
            })
        });
        read.await?.ok_or(LogError::Closed)?.map(Some)
    }
}
