//! Prints for an observer on two threads, one for each stream, so that a reader that stalls holds up nothing else.
//!
//! The two keep the order of the calls while both streams are read. The queues are bounded: events above the limit are dropped, changes are
//! merged into one difference, and a warning says so.

use super::changes::{Changes, Span};
use super::event::Event;
use crate::exit::Failure;
use crate::output::{Output, OutputFormat, say_at};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{oneshot, watch};

/// For each stream. An idle quorum has two answers a second, and images share most of their memory.
const JOBS_MAX: usize = 4096;
/// After this time, a stream does not wait for the other one until that has printed everything.
const ORDER_WAIT: Duration = Duration::from_secs(1);
const MESSAGES: usize = 0;
const DATA: usize = 1;

pub(crate) struct Printer {
    shared: Arc<Shared>,
    is_json: bool,
    ends: [oneshot::Receiver<Result<(), Failure>>; 2],
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Progress {
    pub(super) done: u64,
    pub(super) all: u64,
    pub(super) unit: &'static str,
}

enum Job {
    /// As text or as JSON.
    Event(Event),
    /// As text in each format.
    Message(Event),
    /// `None` removes the bar.
    Progress(Option<Progress>),
    Changes(Span),
    /// So many events did not fit.
    Dropped(u64),
}

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    queues: [Queue; 2],
    next_number: u64,
    is_closed: bool,
}

#[derive(Default)]
struct Queue {
    jobs: VecDeque<(u64, Job)>,
    /// The number of the job that is being printed.
    printing: Option<u64>,
    is_stalled: bool,
}

impl Printer {
    /// If standard output fails, `stop` is set.
    pub(crate) fn start(
        is_json: bool,
        changes: Option<Changes>,
        stop: &watch::Sender<bool>,
    ) -> io::Result<Printer> {
        let shared = Arc::new(Shared::default());
        let spawn = |stream, name: &str, changes| {
            let (shared, stop, (answer, end)) = (Arc::clone(&shared), stop.clone(), oneshot::channel());
            let print = move || {
                let out = Output::new(if is_json { OutputFormat::Json } else { OutputFormat::Human });
                let _ = answer.send(
                    print_all(&shared, stream, out, changes).inspect_err(|_| _ = stop.send_replace(true)),
                );
            };
            std::thread::Builder::new().name(name.to_owned()).spawn(print).map(|_| end)
        };
        let ends = [spawn(MESSAGES, "messages", None)?, spawn(DATA, "output", changes)?];
        Ok(Printer { shared, is_json, ends })
    }

    pub(super) fn event(&self, event: Event) {
        self.push(if self.is_json { DATA } else { MESSAGES }, Job::Event(event));
    }

    pub(super) fn message(&self, event: Event) {
        self.push(MESSAGES, Job::Message(event));
    }

    pub(super) fn progress(&self, progress: Option<Progress>) {
        self.push(MESSAGES, Job::Progress(progress));
    }

    pub(super) fn changes(&self, span: Span) {
        self.push(DATA, Job::Changes(span));
    }

    /// Waits until everything is printed. Nothing can be added afterwards.
    pub(crate) async fn finish(self) -> Result<(), Failure> {
        self.shared.lock().is_closed = true;
        self.shared.changed.notify_all();
        let [messages, data] = self.ends;
        let _ = messages.await;
        data.await.unwrap_or_else(|_| Err(io::Error::other("its thread has ended").into()))
    }

    fn push(&self, stream: usize, job: Job) {
        let mut state = self.shared.lock();
        state.next_number += 1;
        let number = state.next_number;
        state.queues[stream].add(number, job);
        self.shared.changed.notify_all();
    }
}

impl Queue {
    fn add(&mut self, number: u64, job: Job) {
        // Above the limit, the queue grows by at most one job of each kind.
        let is_full = self.jobs.len() >= JOBS_MAX;
        let mut above = self.jobs.iter_mut().skip(JOBS_MAX).map(|(_, job)| job);
        let job = match job {
            Job::Changes(span) => {
                match above.find_map(|job| if let Job::Changes(last) = job { Some(last) } else { None }) {
                    Some(last) => return last.extend(span),
                    None => Job::Changes(span),
                }
            }
            Job::Progress(_) => {
                self.jobs.retain(|(_, older)| !matches!(older, Job::Progress(_)));
                job
            }
            _ if is_full => {
                match above.find_map(|job| if let Job::Dropped(count) = job { Some(count) } else { None }) {
                    Some(count) => return *count += 1,
                    None => Job::Dropped(1),
                }
            }
            _ => job,
        };
        self.jobs.push_back((number, job));
    }

    fn is_before(&self, number: u64) -> bool {
        let oldest = self.printing.or(self.jobs.front().map(|(oldest, _)| *oldest));
        !self.is_stalled && oldest.is_some_and(|oldest| oldest < number)
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Ends the last job, and waits for the next one. `None` after the close.
    fn next(&self, stream: usize) -> Option<Job> {
        let mut state = self.lock();
        let queue = &mut state.queues[stream];
        (queue.printing, queue.is_stalled) = (None, queue.is_stalled && !queue.jobs.is_empty());
        self.changed.notify_all();
        let is_idle = |state: &mut State| state.queues[stream].jobs.is_empty() && !state.is_closed;
        let mut state = self.changed.wait_while(state, is_idle).unwrap_or_else(PoisonError::into_inner);
        let (number, job) = state.queues[stream].jobs.pop_front()?;
        state.queues[stream].printing = Some(number);
        let waited = self
            .changed
            .wait_timeout_while(state, ORDER_WAIT, |state| state.queues[1 - stream].is_before(number));
        let (mut state, waited) = waited.unwrap_or_else(PoisonError::into_inner);
        state.queues[1 - stream].is_stalled |= waited.timed_out();
        Some(job)
    }
}

fn print_all(
    shared: &Shared,
    stream: usize,
    mut out: Output,
    mut changes: Option<Changes>,
) -> Result<(), Failure> {
    let mut bar = None;
    while let Some(job) = shared.next(stream) {
        if !matches!(job, Job::Progress(Some(_))) {
            // The next progress draws it again, below this line.
            bar = None;
        }
        match job {
            Job::Event(event) => event.print(&mut out)?,
            Job::Message(event) => say_at(event.time, event.text),
            Job::Dropped(count) => {
                let text = format!("{count} event(s) were not printed, because the output was not read");
                Event::warning(&text).print(&mut out)?
            }
            Job::Changes(span) => {
                changes.iter_mut().try_for_each(|changes| changes.print(&span, &mut out))?
            }
            Job::Progress(progress) => progress.into_iter().for_each(|progress| draw(&mut bar, progress)),
        }
    }
    changes.iter_mut().for_each(Changes::store);
    Ok(())
}

fn draw(bar: &mut Option<ProgressBar>, Progress { done, all, unit }: Progress) {
    let bar = bar.get_or_insert_with(|| {
        let style = ProgressStyle::with_template("{bar:30} {human_pos}/{human_len} {msg}");
        ProgressBar::new(all)
            .with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
            .with_finish(ProgressFinish::AndClear)
    });
    bar.set_length(all);
    bar.set_position(done);
    bar.set_message(unit);
}
