//! What waits to be printed on one stream. It is bounded: above the limit, events are only counted, and changes become one difference.
//!
//! An empty difference counts, too. So with an idle cluster, the limit is reached about half an hour after the output has blocked.

use super::event::Event;
use super::span::Span;
use std::collections::VecDeque;

/// An idle quorum has two answers a second, and images share most of their memory.
const JOBS_MAX: usize = 4096;

/// Above this, the changes of an answer lose their own offsets and times.
const BATCH_BYTES_MAX: usize = 32 << 20;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Progress {
    pub(super) done: u64,
    pub(super) all: u64,
    pub(super) unit: &'static str,
}

pub(super) enum Job {
    /// As text or as JSON.
    Event(Event),
    /// As text in each format.
    Message(Event),
    /// `None` removes the bar.
    Progress(Option<Progress>),
    Changes(Span),
    /// This many events did not fit.
    Dropped(u64),
}

/// The numbers of the jobs give their order across both streams.
#[derive(Default)]
pub(super) struct Queue {
    jobs: VecDeque<(u64, Job)>,
    /// The number of the job that is being printed.
    printing: Option<u64>,
    /// The other stream does not wait for this one until this queue is empty.
    pub(super) is_stalled: bool,
}

impl Queue {
    pub(super) fn add(&mut self, number: u64, mut job: Job) {
        // Above the limit, the queue has at most one job of each kind.
        let is_full = self.jobs.len() >= JOBS_MAX;
        for (_, waiting) in self.jobs.iter_mut().skip(JOBS_MAX) {
            match (waiting, &job) {
                (Job::Changes(last), Job::Changes(span)) => return last.extend(span),
                (Job::Dropped(count), Job::Event(_) | Job::Message(_)) => return *count += 1,
                _ => {}
            }
        }

        if matches!(job, Job::Progress(_)) {
            self.jobs.retain(|(_, older)| !matches!(older, Job::Progress(_)));
        }

        let bytes = |job: &Job| if let Job::Changes(span) = job { span.batches.len() } else { 0 };
        if let Job::Changes(span) = &mut job
            && self.jobs.iter().map(|(_, job)| bytes(job)).sum::<usize>() > BATCH_BYTES_MAX
        {
            span.batches = Vec::new();
        }

        let is_dropped = is_full && matches!(job, Job::Event(_) | Job::Message(_));
        self.jobs.push_back((number, if is_dropped { Job::Dropped(1) } else { job }));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.jobs.is_empty()
    }

    pub(super) fn begin_job(&mut self) -> Option<(u64, Job)> {
        let (number, job) = self.jobs.pop_front()?;
        self.printing = Some(number);
        Some((number, job))
    }

    pub(super) fn end_job(&mut self) {
        self.is_stalled &= !self.is_empty();
        self.printing = None;
    }

    /// True if the job with this number must wait for this stream.
    pub(super) fn is_before(&self, number: u64) -> bool {
        let oldest = self.printing.or(self.jobs.front().map(|(oldest, _)| *oldest));
        !self.is_stalled && oldest.is_some_and(|oldest| oldest < number)
    }
}

#[cfg(test)]
#[path = "queue_tests.rs"]
mod tests;
