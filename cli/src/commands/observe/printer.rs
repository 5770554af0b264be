//! Prints for an observer on two threads, one for each stream, so that a reader that stalls holds up nothing else.
//!
//! The two keep the order of the calls while both streams are read.

use super::changes::Changes;
use super::event::Event;
use super::queue::{Job, Progress, Queue};
use super::span::Span;
use crate::base::exit::{Exit, Failure};
use crate::base::output::{Output, OutputFormat, say_at};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{oneshot, watch};

/// If the other stream is blocked for this long, the order is ignored until its queue is empty.
const ORDER_WAIT: Duration = Duration::from_secs(1);
const MESSAGES: usize = 0;
const DATA: usize = 1;

pub(crate) struct Printer {
    shared: Arc<Shared>,
    is_json: bool,
    ends: [oneshot::Receiver<Result<(), Failure>>; 2],
}

/// Prints events from another thread. After the end of the printer, they are dropped.
#[derive(Clone)]
pub(crate) struct Events {
    shared: Arc<Shared>,
    stream: usize,
}

/// How the output has ended.
pub(crate) enum OutputEnd {
    Complete,
    /// Its reader has closed the pipe.
    Closed,
    Failed(Failure),
    /// Its reader has not taken the rest in time.
    NotRead,
}

/// An observer must not continue without its output.
struct StopAtPanic(watch::Sender<bool>);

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

impl Printer {
    /// If standard output fails, `stop` is set.
    pub(crate) fn start(
        is_json: bool,
        changes: Option<Changes>,
        stop: &watch::Sender<bool>,
    ) -> io::Result<Printer> {
        let shared = Arc::new(Shared::default());
        let spawn = |stream, name: &str, changes| {
            let (shared, stop, (answer, end)) =
                (Arc::clone(&shared), StopAtPanic(stop.clone()), oneshot::channel());
            let print = move || {
                let stop = stop;
                let out = Output::new(if is_json { OutputFormat::Json } else { OutputFormat::Human });
                let _ = answer.send(
                    print_all(&shared, stream, out, changes).inspect_err(|_| _ = stop.0.send_replace(true)),
                );
            };
            std::thread::Builder::new().name(name.to_owned()).spawn(print).map(|_| end)
        };
        let ends = [spawn(MESSAGES, "messages", None)?, spawn(DATA, "output", changes)?];
        Ok(Printer { shared, is_json, ends })
    }

    pub(super) fn event(&self, event: Event) {
        self.events().send(event);
    }

    pub(crate) fn events(&self) -> Events {
        Events { shared: Arc::clone(&self.shared), stream: if self.is_json { DATA } else { MESSAGES } }
    }

    pub(super) fn message(&self, event: Event) {
        self.shared.push(MESSAGES, Job::Message(event));
    }

    pub(super) fn progress(&self, progress: Option<Progress>) {
        self.shared.push(MESSAGES, Job::Progress(progress));
    }

    pub(super) fn changes(&self, span: Span) {
        self.shared.push(DATA, Job::Changes(span));
    }

    /// Waits until everything is printed. Nothing can be added afterwards.
    pub(crate) async fn finish(self) -> OutputEnd {
        self.shared.lock().is_closed = true;
        self.shared.changed.notify_all();
        let [messages, data] = self.ends;
        let _ = messages.await;
        match data.await.unwrap_or_else(|_| Err(io::Error::other("its thread has ended").into())) {
            Ok(()) => OutputEnd::Complete,
            Err(failure) if failure.exit == Exit::SOUND => OutputEnd::Closed,
            Err(failure) => OutputEnd::Failed(failure),
        }
    }
}

impl Events {
    pub(super) fn send(&self, event: Event) {
        self.shared.push(self.stream, Job::Event(event));
    }
}

impl Drop for StopAtPanic {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.send_replace(true);
        }
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn push(&self, stream: usize, job: Job) {
        let mut state = self.lock();
        state.next_number += 1;
        let number = state.next_number;
        state.queues[stream].add(number, job);
        self.changed.notify_all();
    }

    /// Ends the last job, and waits for the next one. `None` after the close.
    fn next(&self, stream: usize) -> Option<Job> {
        let mut state = self.lock();
        state.queues[stream].end_job();
        self.changed.notify_all();
        let is_idle = |state: &mut State| state.queues[stream].is_empty() && !state.is_closed;
        let mut state = self.changed.wait_while(state, is_idle).unwrap_or_else(PoisonError::into_inner);
        let (number, job) = state.queues[stream].begin_job()?;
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

    changes.map_or(Ok(()), Changes::finish)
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
