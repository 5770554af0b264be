//! Checks a store: replays the newest backup of each line, or all, and looks for gaps.

use super::damage_rules::Candidate;
use super::event::{OnRead, ReadEvent, progress_to};
use super::lines::stored;
use super::options::ReadOptions;
use super::store_report::{LineReport, Problem, StoreReport};
use super::summary::LineSummary;
use crate::error::{BackupError, Obstacle};
use crate::line::Line;
use crate::manifest::Manifest;
use crate::name::BackupName;
use crate::origin::cluster_of;
use crate::source::UnsoundOrigin;
use crate::store::{Listing, Store};
use kraftlog_core::Offset;
use kraftlog_core::io::Rt;
use kraftlog_core::io::rt::block_on;
use kraftlog_tools::offline::{Age, Directory, NodeReport, Point, Target, VerifyOptions};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

/// A backup that ends more than this after the time of the check has a wrong time.
const AHEAD_MAX: Duration = Duration::from_secs(60 * 60);

pub(super) struct StoreCheck<'a> {
    pub(super) store: &'a Store,
    pub(super) read: &'a ReadOptions,
    /// `deep` asks for all backups. Each one is replayed in any case.
    pub(super) options: VerifyOptions,
    pub(super) accepted_gaps: &'a [Range<Offset>],
    pub(super) on: OnRead<'a>,
}

/// A backup whose hash is right.
enum Checked {
    Replayed(Box<NodeReport>, Option<UnsoundOrigin>),
    OnlyHashed(Box<Manifest>),
}

impl StoreCheck<'_> {
    pub(super) fn run(&self, age_max: Option<Duration>, rt: &dyn Rt) -> Result<StoreReport, BackupError> {
        let Listing { lines, mut unlisted, .. } = self.store.listing()?;
        if !unlisted.is_empty() && lines.iter().all(|line| line.backups.is_empty()) {
            return Err(unlisted.remove(0).1);
        }
        // The age is that at the time of the listing, because the check of all backups can take hours.
        let now = rt.now();

        let current = current_lines(&lines, now);
        let mut reports = Vec::new();
        for line in &lines {
            let is_current = current.contains(line.name.as_str());
            let mut report = self.line(line, is_current)?;

            if let Some(newest) = line.backups.last().filter(|_| is_current && !line.is_mixed())
                && let Some(age_max) = age_max
            {
                // A name has only the second of its time.
                let age = Age::new(Some(newest.time_s * 1000 + 999), age_max, now);
                report.problems.extend(age.is_too_old.then_some(Problem::TooOld(age)));
            }
            reports.push(report);
        }
        for (name, error) in unlisted {
            let mut report = LineReport::new(Line { name, ..Line::default() }, None);
            report.problems.push(Problem::OutOfReach(error));
            reports.push(report);
        }

        Ok(StoreReport {
            location: self.store.location().clone(),
            lines: reports,
            is_deep: self.options.deep,
        })
    }

    fn line(&self, line: &Line, is_current: bool) -> Result<LineReport, BackupError> {
        let store = self.store;
        if let Some(mixed) = store.mixed_line(line) {
            let mut report = LineReport::new(line.clone(), None);
            report.problems.push(Problem::MixedLine(mixed));
            return Ok(report);
        }

        let mut report = LineReport::new(line.clone(), LineSummary::of(store, line));

        let backups = self.backups_to_read(line);
        let all = backups.len();
        let mut unusable = BTreeSet::new();
        for (done, backup) in backups.into_iter().enumerate() {
            if self.options.deep {
                (self.on)(ReadEvent::Checked { done, all });
            }
            match self.check_into(Candidate { store, line, backup }, &mut report) {
                Ok(true) => {}
                Ok(false) => _ = unusable.insert(backup),
                Err(error) if error.is_in_cold_storage() => {
                    let is_needed_first = is_current && done == 0;
                    let problem = if is_needed_first { Problem::OutOfReach } else { Problem::InColdStorage };
                    report.problems.push(problem(error));
                }
                Err(error) if is_current => return Err(error),
                Err(error) => {
                    report.problems.push(Problem::OutOfReach(error));
                    break;
                }
            }
        }

        let missing = line.missing.iter().map(|backup| stored(store, line, backup));
        report.problems.extend(missing.map(Problem::Missing));
        for gap in self.gaps(line, &unusable) {
            let is_accepted = self.accepted_gaps.contains(&gap);
            report.problems.push(if is_accepted { Problem::AcceptedGap(gap) } else { Problem::Gap(gap) });
        }
        Ok(report)
    }

    /// The gaps that are faults. The manifest is read only if the line has a gap.
    fn gaps(&self, line: &Line, unusable: &BTreeSet<&BackupName>) -> Vec<Range<Offset>> {
        let is_usable = |backup: &BackupName| !unusable.contains(backup);
        let gaps = line.gaps(is_usable);

        let newest = line.present().rfind(|backup| is_usable(backup)).filter(|_| !gaps.is_empty());
        let manifest = newest.and_then(|newest| self.store.manifest(line, newest).ok());
        if manifest.is_none_or(|manifest| manifest.must_have_all_records()) { gaps } else { Vec::new() }
    }

    /// The newest first. Without `deep`, only the one that a reader tries first.
    fn backups_to_read<'l>(&'l self, line: &'l Line) -> Vec<&'l BackupName> {
        let newest_first = line.present().rev();
        if self.options.deep {
            return newest_first.collect();
        }

        let best_first = self.store.backups_at(line, Point::End).map(|(name, _)| name);
        best_first.filter(|name| !line.missing.contains(name)).chain(newest_first).take(1).collect()
    }

    /// Adds its result to the report. Returns false if the backup cannot be used with any key.
    fn check_into(&self, candidate: Candidate<'_>, report: &mut LineReport) -> Result<bool, BackupError> {
        match self.check(candidate) {
            Ok(Checked::Replayed(node, origin)) => {
                report.problems.extend(origin.map(Problem::UnsoundOrigin));
                report.replayed += 1;
                if report.not_understood.is_empty() {
                    report.not_understood.extend(node.not_understood().cloned());
                    report.has_unknown_parts |= !report.not_understood.is_empty();
                }
                let findings = node.findings;
                report.problems.extend((!findings.is_empty()).then_some(Problem::Findings(findings)));
            }
            Ok(Checked::OnlyHashed(manifest)) => {
                report.only_hashed += 1;
                report.has_unknown_parts |= manifest.has_unknown_parts;
                if !manifest.is_sound {
                    let problem =
                        if manifest.is_intact() { Problem::WrittenNewer } else { Problem::WrittenUnsound };
                    report.problems.push(problem(stored(self.store, candidate.line, candidate.backup)));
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
            return Ok(Checked::OnlyHashed(Box::new(manifest)));
        }

        let mut options = self.options;
        options.deep = true;
        options.live = false;
        let source = candidate.unpack(Some(&manifest), self.read, self.on)?;
        let report =
            block_on(Directory::read(&*source.disk(), &Target::dir(source.path()), options, progress))?
                .report;

        if report.position() != Some(candidate.backup.position())
            || cluster_of(&report) != Some(&manifest.cluster_id)
        {
            let why = "its content is not what its name says".to_owned();
            return Err(BackupError::Damaged { name: candidate.name(), why });
        }
        Ok(Checked::Replayed(Box::new(report), source.unsound_origin()?))
    }

    /// True if the retention of a writer has removed it since the listing.
    fn is_removed(&self, line: &Line, backup: &BackupName) -> Result<bool, BackupError> {
        let lines = self.store.listing()?.lines;
        Ok(lines.iter().any(|now| now.name == line.name && now.backups.first() > Some(backup)))
    }
}

/// The latest line of each cluster; the others have ended. A time in the future does not make a line the latest.
fn current_lines(lines: &[Line], now: Duration) -> BTreeSet<&str> {
    let mut current = BTreeMap::new();
    let mut with_newest = Vec::from_iter(lines.iter().filter_map(|line| Some((line, line.backups.last()?))));
    with_newest
        .sort_by_key(|(_, newest)| newest.time_s.unsigned_abs() > now.saturating_add(AHEAD_MAX).as_secs());

    for (line, newest) in with_newest {
        current.entry(&newest.cluster).or_insert(line.name.as_str());
    }
    current.into_values().collect()
}
