//! The single steps in a [`Notice::Changed`](crate::Notice::Changed), from its batches.

use kraftlog_core::codecs::batch::{Batch, Batches};
use kraftlog_core::codecs::secrets::Length;
use kraftlog_core::image::{Event, Image, Journal, Replayer};
use std::fmt;

/// The fields of a [`Notice::Changed`](crate::Notice::Changed), which may have been copied for another thread.
#[derive(Clone, Copy)]
pub struct ChangeSteps<'a> {
    before: &'a Image,
    end_offset: i64,
    batches: &'a [u8],
}

impl fmt::Debug for ChangeSteps<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ChangeSteps")
            .field("before", &self.before)
            .field("end_offset", &self.end_offset)
            .field("batches", &Length::of(self.batches))
            .finish()
    }
}

impl<'a> ChangeSteps<'a> {
    /// The steps from `before` to `after`.
    pub fn new(before: &'a Image, after: &Image, batches: &'a [u8]) -> ChangeSteps<'a> {
        ChangeSteps { before, end_offset: after.provenance().end_offset, batches }
    }

    /// Visits each event with its offset and its time in milliseconds. False if the batches do not lead to the end.
    pub fn events(&self, mut visit: impl FnMut(i64, i64, Event<'_>)) -> bool {
        let mut journal = Journal::new(self.before.clone());
        let has_all = self.batches().all(|batch| {
            let applied = journal.tell(&batch, |offset, event| {
                if offset < self.end_offset {
                    visit(offset, batch.header().max_timestamp, event);
                }
            });
            applied.is_ok()
        });
        has_all && journal.next_offset() >= self.end_offset
    }

    /// Visits the images before and after each batch, until one cannot be applied.
    pub fn images(&self, mut visit: impl FnMut(&Image, &Image)) {
        let mut replayer = Replayer::new(self.before.clone());
        for batch in self.batches() {
            let earlier = replayer.image().clone();
            if replayer.apply_batch_before(&batch, self.end_offset).is_err() {
                return;
            }
            visit(&earlier, replayer.image());
        }
    }

    fn batches(&self) -> impl Iterator<Item = Batch<'a>> {
        let batches = Batches::new(self.batches).map_while(|(_, batch)| batch.ok());
        batches.take_while(|batch| batch.header().base_offset < self.end_offset)
    }
}
