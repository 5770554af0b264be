//! The backups of an observer. Each store has a thread of its own, so that one that is down holds up nothing else.
//!
//! A thread reads the copy from its files, as `backup` does. The log keeps what one of the stores lacks.

mod due;
mod hold;
mod thread;

use super::args::ObserveArgs;
use super::event::Event;
use super::health::{BackupHealth, Health};
use super::printer::Events;
use crate::base::exit::{Exit, Failure};
use crate::options::keep::Keep;
use due::Due;
use hold::Hold;
use kraftlog_core::{LogConfig, Offset};
use kraftlog_io::Rt;
use kraftlog_replica::{Notice, Status};
use std::io;
use std::sync::Arc;
use thread::StoreThread;
use tokio::sync::{oneshot, watch};

pub(crate) struct Backups {
    stores: Vec<Running>,
    is_once: bool,
    last: Status,
}

/// The thread of one store.
struct Running {
    due: Arc<Due>,
    ended: oneshot::Receiver<Result<(), Failure>>,
}

impl Backups {
    /// `None` without `--backup-to`. With `--once`, the only backup is that at the end.
    pub(crate) fn start(
        args: &ObserveArgs,
        log: &mut LogConfig,
        events: Events,
        health: &watch::Sender<Health>,
        clock: &Arc<dyn Rt>,
    ) -> Result<Option<Backups>, Failure> {
        let plans = args.backup.plans(&args.dir)?;
        let Some(first) = plans.first() else { return Ok(None) };
        if let Some(text) = first.keep.and_then(Keep::warning) {
            events.send(Event::warning(&text));
        }

        let hold = Arc::new(Hold::read(&args.dir, plans.len()));
        log.retention_hold = Some(hold.of_log());
        health.send_modify(|health| health.backups = vec![BackupHealth::default(); plans.len()]);

        let mut stores = Vec::new();
        for (number, plan) in plans.into_iter().enumerate() {
            let thread = StoreThread {
                number,
                plan,
                dir: args.dir.clone(),
                hold: Arc::clone(&hold),
                is_quiet: args.quiet,
                events: events.clone(),
                health: health.clone(),
                clock: Arc::clone(clock),
            };
            stores.push(Running::start(thread)?);
        }
        Ok(Some(Backups { stores, is_once: args.once, last: Status::default() }))
    }

    /// Without `--once`, a copy that has records at its open gets a backup at once. An empty one first needs committed records, and waits
    /// until it has caught up or a request has failed.
    pub(crate) fn notice(&mut self, notice: Notice<'_>) {
        let (may_begin, has_changed) = match notice {
            Notice::Opened { report, .. } => (report.end > Offset::ZERO, report.end > Offset::ZERO),
            Notice::Changed { before, after, .. } => (false, before.differences(after).next().is_some()),
            Notice::Snapshot(_) | Notice::ChangesBegin(_) => (false, true),
            Notice::Status(status) => {
                let last = std::mem::replace(&mut self.last, *status);
                // Without a complete image, each record may be a change.
                let is_blind = status.is_image_stale || status.lacks_own_snapshots;
                let has_all_it_gets = status.is_caught_up || status.failures > last.failures;
                (
                    has_all_it_gets && status.committed > Offset::ZERO,
                    is_blind && status.committed > last.committed,
                )
            }
            _ => return,
        };

        for store in &self.stores {
            store.due.notice(may_begin && !self.is_once, has_changed);
        }
    }

    /// Writes a last backup to each store that lacks changes. The log is closed.
    pub(crate) async fn finish(self) -> Result<(), Failure> {
        for store in &self.stores {
            store.due.end(self.last.committed > Offset::ZERO);
        }

        let mut failures = Vec::new();
        for store in self.stores {
            failures.extend(
                store.ended.await.unwrap_or_else(|_| Err(no_thread(io::Error::other("it has ended")))).err(),
            );
        }

        let mut failures = failures.into_iter();
        let Some(first) = failures.next() else { return Ok(()) };
        Err(first.with(failures.map(|other| format!("another store has failed, too: {}", other.sentence))))
    }
}

impl Running {
    fn start(thread: StoreThread) -> Result<Running, Failure> {
        let due = Arc::new(Due::default());
        let (answer, ended) = oneshot::channel();

        let of_thread = Arc::clone(&due);
        let run = move || drop(answer.send(thread.run(&of_thread)));
        std::thread::Builder::new().name("backups".to_owned()).spawn(run).map_err(no_thread)?;
        Ok(Running { due, ended })
    }
}

fn no_thread(error: io::Error) -> Failure {
    Failure::new(Exit::IO, "IoError", format!("the thread for backups does not run: {error}"))
}
