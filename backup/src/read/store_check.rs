//! Checks a store: replays the newest backup of each line, or all, and looks for gaps.

use super::damage_rules::Candidate;
use super::event::{OnRead, ReadEvent, progress_to};
use super::lines::stored;
use super::options::ReadOptions;
use super::store_report::{LineReport, Problem, StoreReport};
use super::summary::LineSummary;
use crate::error::{BackupError, Obstacle};
use crate::line::Line;
use crate::name::BackupName;
use crate::store::Store;
use kraftlog::io::{Rt, rt::block_on};
use kraftlog::offline::{Age, Directory, Finding, Target, VerifyOptions};
use std::collections::BTreeSet;
use std::time::Duration;

pub(super) struct StoreCheck<'a> {
    pub(super) store: &'a Store,
    pub(super) read: &'a ReadOptions,
    /// `deep` asks for all backups. Each one is replayed in any case.
    pub(super) options: VerifyOptions,
    pub(super) on: OnRead<'a>,
}

/// A backup whose hash is right.
enum Checked {
    Replayed(Vec<Finding>),
    OnlyHashed { was_sound: bool },
}

impl StoreCheck<'_> {
    pub(super) fn run(&self, age_max: Option<Duration>, rt: &dyn Rt) -> Result<StoreReport, BackupError> {
        let lines = self.store.lines()?;
        // The age is that at the time of the listing, because the check of all backups can take hours.
        let now = rt.now();

        let mut clusters = BTreeSet::new();
        let mut reports = Vec::new();
        for line in &lines {
            let mut report = self.line(line)?;

            // The other lines of a cluster have ended.
            if let Some(newest) = line.backups.last().filter(|newest| clusters.insert(&newest.cluster))
                && let Some(age_max) = age_max
            {
                // A name has only the second of its time.
                let age = Age::new(Some(newest.time_s * 1000 + 999), age_max, now);
                report.problems.extend(age.is_too_old.then_some(Problem::TooOld(age)));
            }
            reports.push(report);
        }

        Ok(StoreReport {
            location: self.store.location().clone(),
            lines: reports,
            is_deep: self.options.deep,
        })
    }

    fn line(&self, line: &Line) -> Result<LineReport, BackupError> {
        let store = self.store;
        let summary = LineSummary::of(store, line);
        let mut report =
            LineReport { line: line.clone(), summary, replayed: 0, only_hashed: 0, problems: Vec::new() };

        let all = if self.options.deep { line.present().count() } else { 1 };
        let mut unusable = BTreeSet::new();
        for (done, backup) in line.present().rev().take(all).enumerate() {
            if self.options.deep {
                (self.on)(ReadEvent::Checked { done, all });
            }
            if !self.check_into(Candidate { store, line, backup }, &mut report)? {
                unusable.insert(backup);
            }
        }

        let missing = line.missing.iter().map(|backup| stored(store, line, backup));
        report.problems.extend(missing.map(Problem::Missing));
        report.problems.extend(line.gaps(|backup| !unusable.contains(backup)).into_iter().map(Problem::Gap));
        Ok(report)
    }

    /// Adds its result to the report. Returns false if the backup cannot be used with any key.
    fn check_into(&self, candidate: Candidate<'_>, report: &mut LineReport) -> Result<bool, BackupError> {
        match self.check(candidate) {
            Ok(Checked::Replayed(findings)) => {
                report.replayed += 1;
                report.problems.extend((!findings.is_empty()).then_some(Problem::Findings(findings)));
            }
            Ok(Checked::OnlyHashed { was_sound }) => {
                report.only_hashed += 1;
                if !was_sound {
                    report.problems.push(Problem::WrittenUnsound(stored(
                        self.store,
                        candidate.line,
                        candidate.backup,
                    )));
                }
            }
            Err(BackupError::Missing { .. })
                if self.options.deep && self.is_removed(candidate.line, candidate.backup)? => {}
            Err(error) => {
                let Some(obstacle) = error.obstacle() else { return Err(error) };
                report.problems.push(Problem::Unreadable(error));
                if obstacle != Obstacle::WrongKey {
                    return Ok(false);
                }
                report.only_hashed += 1;
            }
        }
        Ok(true)
    }

    fn check(&self, candidate: Candidate<'_>) -> Result<Checked, BackupError> {
        let progress = &progress_to(self.on);
        let manifest = candidate.manifest()?;
        if candidate.backup.is_encrypted && self.read.keys.is_empty() {
            self.store.compare_hash(candidate.line, &manifest, progress)?;
            return Ok(Checked::OnlyHashed { was_sound: manifest.is_sound });
        }

        let mut options = self.options;
        options.deep = true;
        options.live = false;
        let source = candidate.unpack(Some(&manifest), self.read, self.on)?;
        let report =
            block_on(Directory::read(&*source.disk(), &Target::dir(source.path()), options, progress))?
                .report;

        if report.position() != Some(candidate.backup.position())
            || report.cluster_id != Some(manifest.cluster_id)
        {
            let why = "its content is not what its name says".to_owned();
            return Err(BackupError::Damaged { name: candidate.name(), why });
        }
        Ok(Checked::Replayed(report.findings))
    }

    /// True if the retention of a writer has removed it since the listing.
    fn is_removed(&self, line: &Line, backup: &BackupName) -> Result<bool, BackupError> {
        let lines = self.store.lines()?;
        Ok(lines.iter().any(|now| now.name == line.name && now.backups.first() > Some(backup)))
    }
}
