//! The thread that writes the backups of one store, and reports them.

use super::super::backup_args::BackupPlan;
use super::super::event::Event;
use super::super::health::{BackupHealth, Health};
use super::super::printer::Events;
use super::due::Due;
use super::hold::{Hold, WORK_DIR};
use crate::base::exit::{Failure, chain};
use crate::base::quoting::{printable, quote};
use crate::base::temporary_dir::TemporaryDir;
use crate::options::store::failure;
use crate::views::backup::{
    BackupView, finding_warnings, full_store_steps, missing_parent_warning, store_warnings,
};
use kraftlog_backup::{BackupError, BackupOptions, OnProgress, Written};
use kraftlog_io::{IoError, Op, PortableDisk, Rt, atomic, rt};
use kraftlog_tools::offline::{Progress, Task};
use serde::Serialize;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::watch;

pub(super) struct StoreThread {
    /// The place of its store among all.
    pub(super) number: usize,
    pub(super) plan: BackupPlan,
    pub(super) dir: PathBuf,
    pub(super) hold: Arc<Hold>,
    pub(super) is_quiet: bool,
    pub(super) events: Events,
    pub(super) health: watch::Sender<Health>,
    pub(super) clock: Arc<dyn Rt>,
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

impl StoreThread {
    pub(super) fn run(mut self, due: &Due) -> Result<(), Failure> {
        let mut printed = Vec::new();
        let mut told_kinds = BTreeSet::new();
        let mut had_backups = self.hold.had_backups;

        while let Some(is_last) = due.wait(&self.plan.schedule, &*self.clock) {
            let began = self.clock.monotonic();
            let mut problems = Vec::from_iter(missing_parent_warning(self.plan.writer.store().location()));
            let uploaded = Uploaded::default();
            let written = self.write(&|progress| uploaded.add(progress));
            let uploaded = uploaded.bytes.into_inner();

            match written {
                Ok(written) => {
                    self.plan.schedule.succeeded(began, uploaded);
                    self.hold.mark_stored(self.number, written.backup.name.end);
                    problems
                        .extend((had_backups && written.backup.is_first).then(|| self.empty_store_warning()));
                    problems.extend(self.report(written, began, &mut told_kinds));
                    had_backups = true;
                }
                Err(error) => {
                    let steps = full_store_steps(&error, &self.plan.writer, self.plan.keep.is_some());
                    if matches!(error, BackupError::Io(_)) {
                        self.plan.open_again();
                    }
                    let failure = failure(error).with(steps);
                    if is_last {
                        return Err(failure);
                    }

                    due.notice(false, true);
                    self.plan.schedule.failed(self.clock.monotonic(), uploaded);
                    self.health.send_modify(|health| health.backups[self.number].failures_in_a_row += 1);
                    let why = [vec![failure.sentence], failure.details].concat().join("\n  ");
                    problems
                        .retain(|_| missing_parent_warning(self.plan.writer.store().location()).is_none());
                    problems.push(format!(
                        "no backup was stored in {}: {why}\n  The observer tries again",
                        self.store_name()
                    ));
                }
            }

            self.warn_once(&problems, &mut printed);
            if is_last {
                break;
            }
        }
        Ok(())
    }

    fn write(&mut self, progress: OnProgress<'_>) -> Result<Written, BackupError> {
        let work = self.dir.join(WORK_DIR);
        rt::block_on(atomic::create_dir_durably(&*PortableDisk::new(), &work))?;
        let scratch = TemporaryDir::without_signals(&work)
            .map_err(|error| IoError::new(Op::CreateDir, &work, error))?;

        let mut options = BackupOptions::new(scratch.path());
        options.recipients.clone_from(&self.plan.recipients);
        self.plan.writer.back_up(&self.dir, &options, self.clock.now(), progress)
    }

    /// Sets the metrics, and prints the result. Returns the warnings.
    fn report(
        &self,
        written: Written,
        began: Duration,
        told_kinds: &mut BTreeSet<&'static str>,
    ) -> Vec<String> {
        let manifest = &written.backup.manifest;
        let health = BackupHealth {
            checked_at: Some(began),
            end_offset: written.backup.name.end.0,
            bytes: manifest.bytes,
            is_unsound: !manifest.is_sound,
            is_damaged: !manifest.is_intact(),
            has_unknown_parts: manifest.has_unknown_parts,
            failures_in_a_row: 0,
            has_retention_stopped: written.removal_error.is_some() || !written.stops.is_empty(),
            objects: written.objects,
        };
        self.health.send_modify(|all| all.backups[self.number] = health);

        if !self.is_quiet {
            let backup = BackupView::in_store(self.plan.writer.store(), &written.backup);
            let view = WrittenView { backup, removed: (written.removed > 0).then_some(written.removed) };
            let removed =
                view.removed.map_or_else(String::new, |count| format!("; removed {count} old backup(s)"));
            self.events.send(Event::new(format!("{}{removed}", view.backup), &view));
        }

        // Each backup has such a part at another place.
        let not_understood =
            written.backup.not_understood.iter().filter(|limit| told_kinds.insert(limit.kind.name()));
        let mut warnings = store_warnings(&written, self.plan.is_plain);
        warnings.extend(finding_warnings(
            &written.backup.origin_findings,
            &written.backup.findings,
            &Vec::from_iter(not_understood.cloned()),
        ));

        let not_removed = written.removal_error.map(|error| printable(&chain(&error)));
        warnings.extend(not_removed.map(|why| format!("old backups were not removed: {why}")));
        warnings
    }

    fn empty_store_warning(&self) -> String {
        format!(
            "{} had no backup, although this observer has written some before. Unless you have named a new store, look whether its \
             volume is mounted, or who has removed them",
            self.store_name()
        )
    }

    fn store_name(&self) -> String {
        quote(&self.plan.writer.store().location().to_string())
    }

    /// Prints the problems that the attempt before did not have. Names of files differ in each attempt, so they are not compared.
    fn warn_once(&self, problems: &[String], printed: &mut Vec<String>) {
        let without_files =
            |text: &String| text.split(' ').filter(|word| !word.contains('/')).collect::<String>();
        let new = problems.iter().filter(|text| !printed.contains(&without_files(text)));
        new.for_each(|text| self.events.send(Event::warning(text)));
        *printed = problems.iter().map(without_files).collect();
    }
}
