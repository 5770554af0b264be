//! Prints the changes of `--print-changes`, from where the last run has ended. What it cannot print, it names in a warning.
//!
//! If a run has stored more than it has printed, the next run prints the rest as one difference. For that it needs the state at the offset
//! in `printed`, from the log or from a saved state. Without it, these changes are only named in a warning.

use super::args::ObserveArgs;
use super::event::Event;
use super::printed::Printed;
use super::reader;
use super::span::{Span, Start};
use super::span_lines;
use crate::base::exit::Failure;
use crate::base::output::Output;
use crate::base::secrets::Secrets;
use crate::options::selection::Selection;
use crate::options::threads::Threads;
use crate::views::sentences::narrator::Narrator;
use kraftlog_core::Offset;
use kraftlog_image::Image;
use kraftlog_io::{PortableDisk, Rt, rt};
use kraftlog_replica::EARLIER_STATES;
use kraftlog_tools::offline::{Point, state_at_with_threads};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// After a crash, the changes of about this time are printed again.
const STORE_LINES_AFTER: Duration = Duration::from_secs(1);
/// Most records change nothing, but the copy must still have the stored offset after a crash.
const STORE_WITHOUT_LINES_AFTER: Duration = Duration::from_secs(60);

const NOT_PRINTED: &str = "were not printed, and the copy no longer has the state before them";
const MERGED: &str = "could not be printed when they arrived, and follow as one difference. It lacks those that were undone in between";
const WITHOUT_STEPS: &str = "came in a snapshot, or were too many to hold in memory, and follow as one difference. \
    It lacks those that were undone in between. `kraftlog history DIR` shows them if this copy, the log of another node, or a backup still has the records";

pub(crate) struct Changes {
    dir: PathBuf,
    secrets: Secrets,
    /// With `--sentences`.
    narrator: Option<Narrator>,
    threads: Threads,
    clock: Arc<dyn Rt>,
    /// What is printed and not stored yet, and whether that had any line.
    unstored: Option<(Printed, bool)>,
    stored_at: Duration,
}

impl Changes {
    pub(crate) fn new(args: &ObserveArgs, clock: Arc<dyn Rt>) -> Changes {
        let secrets = args.secrets.get();
        let narrator = args.sentences.then(|| Narrator::new(Selection::default(), secrets));
        Changes {
            dir: args.dir.clone(),
            secrets,
            narrator,
            threads: args.threads,
            stored_at: clock.monotonic(),
            clock,
            unstored: None,
        }
    }

    pub(super) fn print(&mut self, span: &Span, out: &mut Output) -> Result<(), Failure> {
        let (first, before) = match &span.from {
            Start::Image(image) => (image.provenance().end_offset, Some(image.clone())),
            Start::Stored(printed) => (printed.end_offset, self.image_at(*printed)),
        };

        let offsets = first..span.to.provenance().end_offset;
        let is_merged = span.is_merged || matches!(span.from, Start::Stored(_));
        let gap = if before.is_none() { Some(NOT_PRINTED) } else { is_merged.then_some(MERGED) };

        // The reader of a pipe has had time for the last lines.
        self.store_if_due();
        if let Some(gap) = gap {
            warn(&offsets, gap, out)?;
        }

        let has_lines = match (before, &mut self.narrator) {
            (None, _) => true,
            (Some(before), Some(narrator)) => {
                let lines = narrator.lines;
                let has_all_steps = span_lines::tell_steps(&before, span, narrator, out)?;
                if !has_all_steps {
                    // Nothing can have been undone within a single record.
                    if gap.is_none() && offsets.end - offsets.start > 1 {
                        warn(&offsets, WITHOUT_STEPS, out)?;
                    }
                    narrator.tell_net(&before, &span.to, out)?;
                }
                narrator.lines > lines
            }
            (Some(before), None) => span_lines::differences(&before, span, self.secrets, out)?,
        };
        out.flush()?;

        let has_lines = has_lines || self.unstored.is_some_and(|(_, had_lines)| had_lines);
        self.unstored = Some((Printed::up_to(&span.to), has_lines));
        self.store_if_due();
        Ok(())
    }

    /// Changes that stay in a pipe do not count as printed, so the next run prints them again.
    pub(super) fn finish(mut self) -> Result<(), Failure> {
        let has_lines = self.unstored.is_some_and(|(_, has_lines)| has_lines);
        if !has_lines || reader::wait_for_arrival()? {
            self.store();
        }
        Ok(())
    }

    fn store_if_due(&mut self) {
        let Some((_, has_lines)) = self.unstored else { return };
        let pause = if has_lines { STORE_LINES_AFTER } else { STORE_WITHOUT_LINES_AFTER };
        if self.clock.monotonic() >= self.stored_at + pause && reader::has_arrived() {
            self.store();
        }
    }

    fn store(&mut self) {
        // After a failure, the file has an older offset, which only repeats changes.
        self.unstored.take_if(|(printed, _)| printed.write(&self.dir).is_ok());
        self.stored_at = self.clock.monotonic();
    }

    /// A snapshot of the leader may have replaced the log. The observer has then saved the state before it.
    fn image_at(&self, printed: Printed) -> Option<Image> {
        let saved = self.dir.join(EARLIER_STATES).read_dir().into_iter().flatten().flatten();
        let mut places = std::iter::once(self.dir.clone()).chain(saved.map(|entry| entry.path()));
        places.find_map(|place| {
            let disk = PortableDisk::new();
            let point = Point::Offset(Offset(printed.end_offset - 1));
            let state =
                rt::block_on(state_at_with_threads(&*disk, &place, point, self.threads.count(), &|_| {}));
            state.ok().map(|state| state.image).filter(|image| Printed::up_to(image) == printed)
        })
    }
}

/// `gap` says what has happened to the changes at these offsets.
fn warn(offsets: &Range<i64>, gap: &str, out: &mut Output) -> Result<(), Failure> {
    let (first, last) = (offsets.start, offsets.end - 1);
    let mut warning = Event::warning(&format!("the changes from offset {first} to {last} {gap}"));
    warning.object["firstOffset"] = first.into();
    warning.object["lastOffset"] = last.into();
    warning.print(out)
}
