//! From the batches of the log to one image after the other, with transactions.
//!
//! Each call is one step, which is applied completely or not at all. Between steps, the draft has the state of the open transaction,
//! or else that of the image. Staged batches extend a step: no image is made between them, so they change the draft in place.
//!
//! A replay catches up with `stage_batch`, and `waiting_changes.rs` collects its partition changes.

use crate::draft::{Draft, Marker};
use crate::error::{Conflict, ReplayError};
use crate::image::{Image, Provenance, State};
use crate::incomplete::Missing;
use crate::settings::ConfigValue;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::error::DecodeError;
use std::sync::Arc;

/// Applies the log to an image. The default begins with the empty image at offset 0.
///
/// Records below [`next_offset`](Replayer::next_offset) are ignored. Gaps are allowed, so control batches can be left out.
#[derive(Debug, Clone, Default)]
pub struct Replayer {
    position: Position,
    draft: Draft,
    /// The position before the staged batches, and the end of the last one.
    staged: Option<(Position, Provenance)>,
}

/// What a failed step returns to.
#[derive(Debug, Clone, Default)]
struct Position {
    image: Image,
    /// The state with the records of the open transaction.
    latest: Arc<State>,
    /// The offset at which the open transaction began.
    open: Option<i64>,
    next: i64,
    /// The offset of a record that was refused, until the position has passed it.
    refused: Option<i64>,
}

impl Replayer {
    /// Continues after an image.
    pub fn new(image: Image) -> Replayer {
        let mut replayer = Replayer::default();
        let (latest, next) = (Arc::clone(&image.state), image.provenance.end_offset);
        replayer.return_to(Position { image, latest, open: None, next, refused: None });
        replayer
    }

    /// The newest image. It ends before the open transaction, if there is one. It may lack [staged](Replayer::stage_batch) batches.
    pub fn image(&self) -> &Image {
        &self.position.image
    }

    /// The offset at which the open transaction began.
    pub fn open_transaction(&self) -> Option<i64> {
        self.position.open
    }

    /// The offset after the last record that was applied, also inside a transaction.
    pub fn next_offset(&self) -> i64 {
        self.position.next
    }

    /// Applies a batch of the log. A control batch changes only the provenance. The checksum is not checked.
    ///
    /// # Errors
    /// [`ReplayError`]. Nothing of the batch is applied. If you continue after it, all later images are incomplete.
    pub fn apply_batch(&mut self, batch: &Batch<'_>) -> Result<(), ReplayError> {
        self.apply_batch_before(batch, i64::MAX)
    }

    /// As [`apply_batch`](Replayer::apply_batch), for the records below `end_offset`.
    ///
    /// # Errors
    /// As `apply_batch`.
    pub fn apply_batch_before(&mut self, batch: &Batch<'_>, end_offset: i64) -> Result<(), ReplayError> {
        self.publish_staged()?;
        self.stage_batch_before(batch, end_offset)?;
        self.publish_staged()
    }

    /// As [`apply_batch`](Replayer::apply_batch), but the work may be left to [`publish_staged`](Replayer::publish_staged), with which
    /// each call of `apply_*` begins, too. This is faster for a reader that catches up: a topic that many batches change is found and
    /// copied once. At most 8 MiB of records wait.
    ///
    /// # Errors
    /// As `publish_staged`. The error of a batch may also come from a later call.
    pub fn stage_batch(&mut self, batch: &Batch<'_>) -> Result<(), ReplayError> {
        self.stage_batch_before(batch, i64::MAX)
    }

    /// As [`stage_batch`](Replayer::stage_batch), for the records below `end_offset`.
    ///
    /// # Errors
    /// As `stage_batch`.
    pub fn stage_batch_before(&mut self, batch: &Batch<'_>, end_offset: i64) -> Result<(), ReplayError> {
        let header = batch.header();
        let after = Provenance {
            end_offset: end_offset.min(header.next_offset()),
            epoch: header.leader_epoch,
            timestamp_ms: header.max_timestamp,
            is_batch_end: end_offset >= header.next_offset(),
        };
        if header.is_control() {
            return self.step(header.base_offset, std::iter::empty(), after, true);
        }
        match batch.records() {
            Ok(records) => {
                self.step(header.base_offset, records.map(|record| Ok(record?.payload())), after, true)
            }
            Err(cause) => self.step(header.base_offset, std::iter::once(Err(cause)), after, true),
        }
    }

    /// Makes the image with the staged batches.
    ///
    /// # Errors
    /// The first [`ReplayError`] of the staged batches. Nothing of any of them is applied, and
    /// [`next_offset`](Replayer::next_offset) is the one before them.
    pub fn publish_staged(&mut self) -> Result<(), ReplayError> {
        let Some((before, end)) = self.staged.take() else { return Ok(()) };
        self.draft.apply_waiting().map_err(|error| self.refuse(before, error))?;
        self.publish(end);
        Ok(())
    }

    /// Applies an encoded record as a batch of its own, with the epoch and the time of the image.
    ///
    /// # Errors
    /// As [`apply_batch`](Replayer::apply_batch).
    pub fn apply_record(&mut self, offset: i64, value: &[u8]) -> Result<(), ReplayError> {
        self.publish_staged()?;
        let end_offset = offset.checked_add(1).ok_or(ReplayError::new(offset, DecodeError::BadOffset))?;
        let after = Provenance { end_offset, is_batch_end: true, ..self.image().provenance };
        self.step(offset, std::iter::once(Ok(value)), after, false)?;
        self.publish_staged()
    }

    /// Moves to the end of control batches that were left out. `epoch` is that of the last one. After a staged batch, this is staged, too.
    pub fn advance(&mut self, end_offset: i64, epoch: i32) {
        if end_offset > self.position.next {
            self.skip_to(end_offset);
            self.pass(end_offset);
            let after = |last| Provenance { end_offset, epoch, is_batch_end: true, ..last };
            match &mut self.staged {
                Some((_, end)) => *end = after(*end),
                None => self.publish(after(self.image().provenance)),
            }
        }
    }

    /// Stages the record that ends at `after`.
    #[inline]
    pub(crate) fn stage_record(&mut self, value: &[u8], after: Provenance) -> Result<(), ReplayError> {
        self.step(after.end_offset - 1, std::iter::once(Ok(value)), after, true)
    }

    /// The state with the staged records. Its topics may lack the newest ones.
    #[inline]
    pub(crate) fn draft_state(&self) -> &State {
        &self.draft.state
    }

    /// The value that the last record of a config has replaced.
    pub(crate) fn replaced_config(&self) -> Option<&ConfigValue> {
        self.draft.replaced_config.as_deref()
    }

    /// The state with all staged changes of topics, too. Unlike an image, it makes later records copy nothing.
    pub(crate) fn settled_state(&mut self) -> Result<&State, ReplayError> {
        if let Some((before, end)) = self.staged.take() {
            if let Err(error) = self.draft.apply_waiting() {
                return Err(self.refuse(before, error));
            }
            self.draft.flush();
            self.staged = Some((before, end));
        }
        Ok(&self.draft.state)
    }

    /// Stages the records. `may_wait` is as for [`Draft::apply`].
    fn step<'a>(
        &mut self,
        base_offset: i64,
        values: impl Iterator<Item = Result<&'a [u8], DecodeError>>,
        after: Provenance,
        may_wait: bool,
    ) -> Result<(), ReplayError> {
        let first = base_offset.max(self.position.next);
        if after.end_offset <= first {
            return Ok(());
        }
        let (before, staged_end) = self.staged.take().unzip();
        let before = before.unwrap_or_else(|| self.position.clone());
        self.skip_to(first);
        // The end of a batch is checked only by asking for a record after its last one.
        let last = if after.is_batch_end { after.end_offset } else { after.end_offset - 1 };
        let applied = (base_offset..=last).zip(values).try_for_each(|(offset, value)| {
            let value =
                value.map_err(|cause| ReplayError::new(offset.clamp(first, after.end_offset - 1), cause))?;
            if offset >= first
                && let Some(marker) = self.draft.apply(offset, value, may_wait)?
            {
                if offset > first {
                    self.publish(Provenance { end_offset: offset, is_batch_end: false, ..after });
                } else if let Some(end) = staged_end {
                    self.publish(end);
                }
                self.apply_marker(offset, marker)?;
            }
            Ok::<(), ReplayError>(())
        });
        if let Err(error) = applied {
            let first_error = self.draft.apply_waiting().err().unwrap_or(error);
            return Err(self.refuse(before, first_error));
        }
        self.pass(after.end_offset);
        self.staged = Some((before, after));
        Ok(())
    }

    fn refuse(&mut self, before: Position, error: ReplayError) -> ReplayError {
        self.return_to(before);
        self.position.refused.get_or_insert(error.offset);
        error
    }

    fn apply_marker(&mut self, offset: i64, marker: Marker) -> Result<(), ReplayError> {
        let Replayer { position, draft, .. } = self;
        match (marker, position.open) {
            (Marker::Begin, None) => position.open = Some(offset),
            (Marker::End, Some(_)) => position.open = None,
            (Marker::Abort, Some(_)) => {
                draft.reset(&position.image.state);
                position.open = None;
            }
            (Marker::Begin, Some(open)) => draft.conflict(offset, Conflict::TransactionOpen(open))?,
            (Marker::End | Marker::Abort, None) => draft.conflict(offset, Conflict::NoTransaction)?,
        }
        Ok(())
    }

    /// Notices if the records that are left out include a refused one.
    fn skip_to(&mut self, offset: i64) {
        if let Some(refused) = self.position.refused.filter(|refused| *refused < offset) {
            self.draft.lacks(refused, Missing::Refused);
        }
    }

    fn pass(&mut self, end_offset: i64) {
        self.position.next = end_offset;
        self.position.refused.take_if(|refused| *refused < end_offset);
    }

    /// Makes the draft the image, unless a transaction is open.
    fn publish(&mut self, provenance: Provenance) {
        let Position { image, latest, open, .. } = &mut self.position;
        *latest = self.draft.freeze();
        image.incomplete = self.draft.incomplete;
        if open.is_none() {
            (image.state, image.provenance) = (Arc::clone(latest), provenance);
        }
    }

    fn return_to(&mut self, position: Position) {
        self.draft.reset(&position.latest);
        self.draft.incomplete = position.image.incomplete;
        self.position = position;
    }
}
