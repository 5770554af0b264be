//! The backups of an observer. They have a thread of their own, so that a store that is down holds up nothing else.
//!
//! The thread reads the copy from its files, as `backup` does. The log keeps what no backup has yet.

use super::args::ObserveArgs;
use super::backup_args::BackupPlan;
use super::event::Event;
use super::health::{BackupHealth, Health};
use super::printer::Events;
use crate::base::exit::{Exit, Failure};
use crate::base::temporary_dir::TemporaryDir;
use crate::options::keep::Keep;
use crate::options::store::failure;
use crate::views::backup::{BackupView, warnings};
use kraftlog::offline::{Progress, Task};
use kraftlog::{LogConfig, Offset, RetentionHold};
use kraftlog_backup::{Backup, BackupError, BackupOptions};
use kraftlog_io::{IoError, Op, PortableDisk, Rt, atomic, rt};
use kraftlog_replica::{Notice, Status};
use serde::Serialize;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use tokio::sync::{oneshot, watch};

/// In the copy. It has the temporary files, and `END_FILE`.
const WORK_DIR: &str = ".backup";
/// Where the last backup ends. It is only a hint for the retention of the next run.
const END_FILE: &str = "end";
/// While the store is down, the copy grows by at most this much.
const HELD_BYTES_MAX: u64 = 1 << 30;

pub(crate) struct Backups {
    shared: Arc<Shared>,
    is_once: bool,
    last: Status,
    ended: oneshot::Receiver<Result<(), Failure>>,
}

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    /// The copy has something that is worth a backup.
    may_begin: bool,
    /// The copy has a change that no backup has.
    has_changed: bool,
    is_ending: bool,
}

/// What the thread works with.
struct Writer {
    plan: BackupPlan,
    dir: PathBuf,
    hold: RetentionHold,
    is_quiet: bool,
    events: Events,
    health: watch::Sender<Health>,
    clock: Arc<dyn Rt>,
}

#[derive(Serialize)]
struct WrittenView {
    #[serde(flatten)]
    backup: BackupView,
    #[serde(skip_serializing_if = "Option::is_none")]
    removed: Option<usize>,
}

/// Counts what a backup has sent, in all its attempts.
#[derive(Default)]
struct Uploaded {
    is_uploading: AtomicBool,
    bytes: AtomicU64,
}

impl Uploaded {
    fn add(&self, progress: Progress) {
        match progress {
            Progress::Begin(task, _) => self.is_uploading.store(task == Task::Upload, Ordering::Relaxed),
            Progress::Bytes(bytes) if self.is_uploading.load(Ordering::Relaxed) => {
                _ = self.bytes.fetch_add(bytes, Ordering::Relaxed)
            }
            _ => {}
        }
    }
}

/// Keeps the records since the last backup of an earlier run, or all.
fn hold(dir: &Path) -> RetentionHold {
    let hold = RetentionHold::new(HELD_BYTES_MAX);
    let text = kraftlog::settings::read_text(&dir.join(WORK_DIR).join(END_FILE)).unwrap_or_default();
    hold.keep_from(Offset(text.trim().parse().unwrap_or(0)));
    hold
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
        let Some(plan) = args.backup.plan(&args.dir)? else { return Ok(None) };
        if let Some(text) = plan.keep.and_then(Keep::warning) {
            events.send(Event::warning(&text));
        }

        let dir = args.dir.clone();
        let hold = log.retention_hold.insert(hold(&args.dir)).clone();
        let writer = Writer {
            plan,
            dir,
            hold,
            is_quiet: args.quiet,
            events,
            health: health.clone(),
            clock: Arc::clone(clock),
        };
        let (shared, (answer, ended)) = (Arc::new(Shared::default()), oneshot::channel());
        writer.update_health(|_| {});
        let of_thread = Arc::clone(&shared);
        let run = move || drop(answer.send(writer.run(&of_thread)));
        std::thread::Builder::new().name("backups".to_owned()).spawn(run).map_err(no_thread)?;
        Ok(Some(Backups { shared, is_once: args.once, last: Status::default(), ended }))
    }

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

        let mut state = self.shared.lock();
        let may_begin = state.may_begin || (may_begin && !self.is_once);
        let has_changed = state.has_changed || has_changed;
        if (may_begin, has_changed) != (state.may_begin, state.has_changed) {
            state.may_begin = may_begin;
            state.has_changed = has_changed;
            self.shared.changed.notify_all();
        }
    }

    /// Writes a last backup if the copy has changes that none has. The log is closed.
    pub(crate) async fn finish(self) -> Result<(), Failure> {
        self.shared.change(|state| {
            state.may_begin |= self.last.committed > Offset::ZERO;
            state.is_ending = true;
        });
        self.ended.await.unwrap_or_else(|_| Err(no_thread(io::Error::other("it has ended"))))
    }
}

fn no_thread(error: io::Error) -> Failure {
    Failure::new(Exit::IO, "IoError", format!("the thread for backups does not run: {error}"))
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, change: impl FnOnce(&mut State)) {
        change(&mut self.lock());
        self.changed.notify_all();
    }
}

impl Writer {
    fn run(mut self, shared: &Shared) -> Result<(), Failure> {
        let mut printed = Vec::new();
        while let Some(is_last) = self.wait(shared) {
            let began = self.clock.monotonic();
            let uploaded = Uploaded::default();
            let written = self.write(&|progress| uploaded.add(progress));
            let uploaded = uploaded.bytes.into_inner();
            let problems = match written.map_err(failure) {
                Ok(backup) => {
                    self.plan.schedule.succeeded(began, uploaded);
                    self.update_health(|health| {
                        let end_offset = backup.name.end.0;
                        let bytes = backup.manifest.bytes;
                        let is_unsound = !backup.manifest.is_sound;
                        *health = BackupHealth {
                            checked_at: Some(began),
                            end_offset,
                            bytes,
                            is_unsound,
                            failures_in_a_row: 0,
                        };
                    });
                    self.release_log(backup.name.end);
                    self.remove_old_and_report(&backup)
                }
                Err(failure) if is_last => return Err(failure),
                Err(failure) => {
                    shared.change(|state| state.has_changed = true);
                    self.plan.schedule.failed(self.clock.monotonic(), uploaded);
                    self.update_health(|health| health.failures_in_a_row += 1);
                    vec![format!(
                        "no backup was stored: {}. The observer tries again",
                        [vec![failure.sentence], failure.details].concat().join("; ")
                    )]
                }
            };
            self.warn_once(&problems, &mut printed);
            if is_last {
                break;
            }
        }
        Ok(())
    }

    /// Prints the problems that the attempt before did not have. Names of files differ in each attempt, so they are not compared.
    fn warn_once(&self, problems: &[String], printed: &mut Vec<String>) {
        let without_files =
            |text: &String| text.split(' ').filter(|word| !word.contains('/')).collect::<String>();
        let new = problems.iter().filter(|text| !printed.contains(&without_files(text)));
        new.for_each(|text| self.events.send(Event::warning(text)));
        *printed = problems.iter().map(without_files).collect();
    }

    fn update_health(&self, change: impl FnOnce(&mut BackupHealth)) {
        self.health.send_modify(|health| change(health.backups.get_or_insert_default()));
    }

    /// Waits until a backup is due, and says whether it is the last one. `None` at an end that needs none.
    fn wait(&self, shared: &Shared) -> Option<bool> {
        let mut state = shared.lock();
        loop {
            let left = self.plan.schedule.due(state.has_changed).saturating_sub(self.clock.monotonic());
            if state.is_ending {
                return (state.may_begin && state.has_changed).then_some(true);
            } else if !state.may_begin {
                state = shared.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
            } else if left.is_zero() {
                // What is committed from now on may be missing in this backup.
                state.has_changed = false;
                return Some(false);
            } else {
                state = shared.changed.wait_timeout(state, left).unwrap_or_else(PoisonError::into_inner).0;
            }
        }
    }

    fn write(&self, progress: kraftlog_backup::OnProgress<'_>) -> Result<Backup, BackupError> {
        let work = self.dir.join(WORK_DIR);
        rt::block_on(atomic::create_dir_durably(&*PortableDisk::new(), &work))?;
        let scratch = TemporaryDir::without_signals(&work)
            .map_err(|error| IoError::new(Op::CreateDir, &work, error))?;
        let mut options = BackupOptions::new(scratch.path());
        options.recipients.clone_from(&self.plan.recipients);
        self.plan.store.back_up(&self.dir, &options, progress)
    }

    fn release_log(&self, end: Offset) {
        self.hold.keep_from(end);
        let path = self.dir.join(WORK_DIR).join(END_FILE);
        let end = format!("{end}\n");
        // With an older hint, the next run keeps more.
        let _ = rt::block_on(atomic::replace(&*PortableDisk::new(), &path, end.as_bytes(), 0o644));
    }

    /// Returns the warnings.
    fn remove_old_and_report(&self, backup: &Backup) -> Vec<String> {
        let store = &self.plan.store;
        let mut view = WrittenView { backup: BackupView::in_store(store, backup), removed: None };
        let mut warnings = warnings(backup);

        let ages = self.plan.keep.map(Keep::ages_to_remove);
        match ages.map(|ages| store.remove_old_within(backup, ages, self.clock.now(), &|_| {})) {
            None | Some(Ok(0)) => {}
            Some(Ok(count)) => view.removed = Some(count),
            Some(Err(error)) => {
                warnings.push(format!("old backups were not removed: {}", failure(error).sentence))
            }
        }

        if !self.is_quiet {
            let removed =
                view.removed.map_or_else(String::new, |count| format!("; removed {count} old backup(s)"));
            self.events.send(Event::new(format!("{}{removed}", view.backup), &view));
        }
        warnings
    }
}
