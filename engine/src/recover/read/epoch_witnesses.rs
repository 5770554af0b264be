//! What the other files know of the leader epoch of a batch. Without I/O.
//!
//! No CRC covers that field. One wrong bit in the last batch could make a short log win an election, and replace the longer ones.
//!
//! `kraftlog.state` has each epoch before its first batch is written. But Kafka and earlier releases do not write that, and a copy
//! of a running node can have small files that are older than its log. So a leader change may begin any epoch that no file contradicts.

use crate::log_state::control::changes_leader;
use crate::recover::read::found_dir::FoundDir;
use crate::values::ids::{Epoch, Offset};
use kraftlog_codecs::batch::Batch;

/// The epoch that the batch should have, if its own is wrong. `before` is the epoch of the batch before it.
pub(super) fn other_epoch(
    found: &FoundDir,
    batch: &Batch<'_>,
    before: Option<Epoch>,
    is_live: bool,
) -> Option<Epoch> {
    let (base, epoch) = (batch.header().base_offset, Epoch(batch.header().leader_epoch));
    let state = found.current_state();
    if let Some(recorded) = state.and_then(|state| state.epoch_of_batch(Offset(base))) {
        return (recorded != epoch).then_some(recorded);
    }
    if state.is_some_and(|state| base < state.durable_end.0 || state.intent.is_some()) {
        // It is before the log start, or a snapshot replaces it.
        return None;
    }

    if let Some(state) = found.store_state() {
        // A store records each new term before it writes an entry of it, so any other increase is corruption.
        return before.filter(|before| {
            *before < epoch && state.next_epochs.is_some() && !is_live && found.record.is_some()
        });
    }
    // Only the log of a quorum has a vote.
    let (before, vote) = (before.filter(|before| *before < epoch)?, found.quorum.as_ref()?);
    let entries = found.epochs.as_deref().unwrap_or_default();
    let listed = entries.binary_search_by_key(&base, |entry| entry.start_offset);
    let listed = listed.ok().map(|at| Epoch(entries[at].epoch));

    // Each node stores an epoch before it writes a batch of it.
    let is_above_vote = epoch.0 > vote.leader_epoch;
    let is_unannounced = state.is_some_and(|state| state.next_epochs.is_some());

    match listed {
        Some(listed) => (listed != epoch && is_above_vote).then_some(listed),
        None => ((is_above_vote || is_unannounced) && !changes_leader(batch)).then_some(before),
    }
}
