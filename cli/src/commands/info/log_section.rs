//! What `info` says about the metadata log of a directory.

use super::log_lines;
use crate::base::exit::chain;
use crate::base::machine::host_name;
use crate::base::progress::with_bar;
use crate::views::findings::{first_of_each_kind, first_ones, sentence};
use crate::views::store::StoreStateView;
use kraftlog_io::{Disk, EntryKind, rt};
use kraftlog_tools::check::{Cause, Effect, Server, damaged_snapshots};
use kraftlog_tools::offline::{Directory, Kind, Target, VerifyOptions};
use kraftlog_tools::restore::{CopyError, LogCopy, LogReport, is_incomplete, is_interrupted, old_files};
use std::path::Path;

/// What is on disk beside the identity.
#[derive(Default)]
pub(super) struct LogSection {
    /// `None` if there is no log, or if it cannot be read.
    pub(super) report: Option<LogReport>,
    /// A WAL or a Raft store has this instead of the report.
    pub(super) store: Option<StoreStateView>,
    pub(super) problems: Vec<String>,
    /// True if the log is gone, and `problems` says nothing else.
    pub(super) is_only_lost: bool,
    /// True if there may be a log, but it cannot be read.
    pub(super) is_unreadable: bool,
    pub(super) warnings: Vec<String>,
    /// Directories with old files that a restore has kept.
    pub(super) old_files: Vec<String>,
    pub(super) is_interrupted: bool,
}

impl LogSection {
    /// `dir` is the metadata directory of `target`.
    pub(super) fn read(disk: &dyn Disk, dir: &Path, target: &Target) -> LogSection {
        let mut found = LogSection::default();
        // If the directory cannot be read, this is already reported.
        let old = rt::block_on(old_files(disk, dir)).unwrap_or_default();
        found.old_files = old.iter().map(|old| old.display().to_string()).collect();

        found.is_interrupted = rt::block_on(is_interrupted(disk, dir)).unwrap_or(false);
        if found.is_interrupted {
            found.add_unfinished_restore(dir, "was interrupted");
        } else if matches!(rt::block_on(disk.stat(dir)), Ok(Some(entry)) if entry.kind == EntryKind::Dir) {
            match with_bar(|bar| rt::block_on(Directory::read(disk, target, VerifyOptions::default(), bar))) {
                Ok(directory) => rt::block_on(found.add(disk, dir, &directory)),
                Err(error) => found.add_unreadable(&error),
            }
        }
        found
    }

    pub(super) fn lines(&self) -> Vec<String> {
        let mut lines = self.report.as_ref().map(log_lines::lines).unwrap_or_default();
        lines.extend(self.old_files.iter().map(|old| {
            format!("old files of a restore: {old} (`kraftlog restore --discard-old` deletes them)")
        }));
        lines
    }

    async fn add(&mut self, disk: &dyn Disk, dir: &Path, directory: &Directory) {
        self.store = StoreStateView::of(&directory.report);
        if self.store.is_some() {
            return self.problems.extend(first_ones(directory.report.findings.iter().map(sentence)));
        }

        match LogCopy::of(disk, dir, directory).await {
            Ok(copy) => self.report = Some(LogReport::of(&copy, &host_name())),
            Err(CopyError::NoLog { .. } | CopyError::Empty { .. })
                if is_incomplete(disk, dir).await.unwrap_or(false) =>
            {
                return self.add_unfinished_restore(dir, "stopped before its log was complete");
            }
            Err(
                CopyError::NoLog { .. }
                | CopyError::Empty { .. }
                | CopyError::Identity { .. }
                | CopyError::Unsound(_),
            ) => {}
            // The files may have damage, too.
            Err(error) if error.is_limit_of_build() => {
                self.add_unreadable(&error);
                return self.add_doubts(disk, directory).await;
            }
            Err(error) => return self.add_unreadable(&error),
        }

        self.add_doubts(disk, directory).await;
        self.warnings.extend(first_of_each_kind(directory.report.not_understood()).into_iter().map(sentence));
    }

    async fn add_doubts(&mut self, disk: &dyn Disk, directory: &Directory) {
        let mut doubts: Vec<_> = directory.report.doubts().collect();
        // What a damaged snapshot does to a start depends on which one it is.
        if doubts.iter().any(|doubt| doubt.kind == Kind::SnapshotInvalid && !doubt.forbids_start()) {
            for finding in damaged_snapshots(disk, &directory.place.part_dir).await.unwrap_or_default() {
                doubts.retain(|doubt| !matches!(&finding.cause, Cause::SnapshotDamaged { path, .. } if *path == doubt.path));
                if finding.effect(Server::Kafka) > Effect::Warning {
                    &mut self.problems
                } else {
                    &mut self.warnings
                }
                .push(chain(&finding.cause));
            }
        }

        let (problems, warnings): (Vec<_>, Vec<_>) = doubts.into_iter().partition(|doubt| !doubt.is_note());
        self.is_only_lost = self.report.is_none()
            && self.problems.is_empty()
            && !problems.is_empty()
            && problems.iter().all(|problem| problem.kind == Kind::LostRecords);
        self.problems.extend(first_ones(problems.into_iter().map(sentence)));
        self.warnings.extend(first_ones(warnings.into_iter().map(sentence)));
    }

    /// `ReportFile` recognizes the beginning of this sentence, and of the next one.
    fn add_unreadable(&mut self, error: &dyn std::error::Error) {
        self.is_unreadable = true;
        self.problems.push(format!("The metadata log cannot be read: {}", chain(error)));
    }

    fn add_unfinished_restore(&mut self, dir: &Path, how: &str) {
        self.problems.push(format!(
            "A restore of {} {how}. Run the same `kraftlog restore` command again.",
            dir.display()
        ));
    }
}
