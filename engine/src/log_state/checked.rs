//! Batches that passed every check of open. The caller's thread parses each batch once; from then on its summary
//! travels with the append.
//!
//! Append and open use the same checks, so that the log never acknowledges what the next open refuses.

use crate::log_state::control::ControlChange;
use crate::log_state::marks::Mark;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::append::AppendError;
use kraftlog_codecs::batch::{Batch, BatchHeader};
use kraftlog_codecs::metadata::{NotKnown, examine};

/// What the engine needs to know of one batch.
#[derive(Debug, Clone)]
pub(crate) struct BatchSummary {
    pub(crate) header: BatchHeader,
    /// `None` for almost all batches.
    pub(crate) effects: Option<Box<Effects>>,
}

/// What the log remembers of the records of a batch.
#[derive(Debug, Clone, Default)]
pub(crate) struct Effects {
    /// Voters and kraft.version, if the batch changes them.
    pub(crate) control: Option<ControlChange>,
    pub(crate) marks: Vec<Mark>,
}

impl BatchSummary {
    /// Checks a complete batch with a correct CRC at byte `position` of an append.
    ///
    /// `reading` says how strictly metadata records are checked.
    pub(crate) fn check(
        batch: &Batch<'_>,
        position: usize,
        reading: Reading,
    ) -> Result<BatchSummary, AppendError> {
        let bad = |cause| AppendError::BadBatch { position, cause };
        batch.check_strict().map_err(bad)?;
        let mut effects: Option<Box<Effects>> = None;
        if !batch.header().is_control() && reading != Reading::Nothing {
            for (index, record) in batch.records().map_err(bad)?.enumerate() {
                let value = record.map_err(bad)?.value.unwrap_or_default();
                if let Some(mark) = Mark::of_value(value) {
                    effects.get_or_insert_default().marks.push(mark);
                }
                match examine(value) {
                    // Open leaves records that cannot be decoded to the reader of the log. Kafka's Raft client stops at an empty one.
                    Ok(_) => {}
                    Err(NotKnown::NotARecord(_)) if reading == Reading::AsOpen && !value.is_empty() => {}
                    Err(cause) => return Err(AppendError::BadRecord { index, cause }),
                }
            }
        }
        if let Some(control) = ControlChange::read(batch)? {
            effects.get_or_insert_default().control = Some(control);
        }
        Ok(BatchSummary { header: *batch.header(), effects })
    }

    /// True if it has the voters or kraft.version.
    pub(crate) fn changes_quorum(&self) -> bool {
        self.effects.as_ref().is_some_and(|effects| effects.control.is_some())
    }

    pub(crate) fn base(&self) -> Offset {
        Offset(self.header.base_offset)
    }

    /// The offset after the last record.
    pub(crate) fn next(&self) -> Offset {
        Offset(self.header.next_offset())
    }

    pub(crate) fn epoch(&self) -> Epoch {
        Epoch(self.header.leader_epoch)
    }
}

/// How metadata records are checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reading {
    /// Not at all: the log is not a metadata log (`LogConfig::check_records`).
    Nothing,
    /// As open does: only what a newer build wrote is refused.
    AsOpen,
    /// A leader writes only records whose type and version it knows.
    AsLeader,
}
