//! `verify` of a store: checks the newest backup of each line, or all, and looks for gaps.

use super::failure::failure;
use super::lines::summary;
use super::sources::ReadArgs;
use super::unpacked::{temporary_dir, unpack_as};
use crate::commands::now_ms;
use crate::exit::{Exit, Failure, chain};
use crate::output::{Output, alias};
use crate::verify::findings::{fact, first_ones, line as print_line};
use crate::verify::max_age::{TOO_OLD, too_old};
use crate::verify::progress::with_bar;
use indicatif::ProgressBar;
use kraftlog::ErrorKind;
use kraftlog::offline::{Directory, Target, VerifyOptions};
use kraftlog_backup::{ArchiveFault, BackupError, BackupName, Identities, Line, Location, OnProgress, Store};
use kraftlog_io::{PortableDisk, rt};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

/// Text shows this many problems of a line. JSON has all.
const SHOWN_MAX: usize = 20;

/// The worst one counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    Sound,
    NotReplayed,
    Incomplete,
    TooOld,
    WrongKey,
    NotSound,
    Corrupt,
    Empty,
}

struct Checker<'a> {
    store: &'a Store,
    keys: Identities,
    /// Where each backup is unpacked.
    dir: PathBuf,
    options: VerifyOptions,
}

/// What was found in a line.
#[derive(Default)]
struct Found {
    replayed: usize,
    only_hashed: usize,
    problems: Vec<(Verdict, String)>,
}

/// `options.deep` asks for all backups. Each one is replayed in any case.
pub(crate) fn run(
    location: Location,
    args: &ReadArgs,
    mut options: VerifyOptions,
    max_age: Option<Duration>,
    out: &mut Output,
) -> Result<Exit, Failure> {
    let (store, scratch, checks_all) = (args.store.open(location)?, temporary_dir()?, options.deep);
    (options.deep, options.live) = (true, false);
    let checker = Checker { store: &store, keys: args.keys()?, dir: scratch.path().join("backup"), options };
    // The age is that at the time of the listing, because the check of all backups can take hours.
    let (lines, now_ms) = (store.lines().map_err(failure)?, now_ms()?);
    let (mut clusters, mut found) = (BTreeSet::new(), Vec::new());
    for line in &lines {
        let mut of_line = checker.line(line, checks_all)?;
        // The other lines of a cluster have ended.
        if let Some(newest) = line.backups.last().filter(|newest| clusters.insert(&newest.cluster)) {
            of_line.problems.extend(
                too_old(Some(newest.time_s * 1000 + 999), max_age, now_ms)
                    .map(|text| (Verdict::TooOld, text)),
            );
        }
        found.push(of_line);
    }
    let verdict = if clusters.is_empty() {
        Verdict::Empty
    } else {
        found.iter().map(Found::verdict).fold(Verdict::Sound, Ord::max)
    };
    let exit = if verdict <= Verdict::NotReplayed { Exit::SOUND } else { Exit::FINDINGS };
    exit.after(print(&store, lines.iter().zip(&found).collect(), verdict, checks_all, now_ms, out))
}

impl Checker<'_> {
    fn line(&self, line: &Line, checks_all: bool) -> Result<Found, Failure> {
        let (mut found, mut unusable) = (Found::default(), BTreeSet::new());
        let chosen = Vec::from_iter(line.present().rev().take(if checks_all { usize::MAX } else { 1 }));
        let count = if checks_all { ProgressBar::new(chosen.len() as u64) } else { ProgressBar::hidden() };
        for backup in count.wrap_iter(chosen.into_iter()) {
            let mut check = |bar: OnProgress<'_>| self.backup(line, backup, &mut found, bar);
            match if checks_all { check(&|_| {}) } else { with_bar(|bar| check(bar)) } {
                Ok(()) => {}
                // A writer with --keep has removed it since the listing.
                Err(BackupError::Missing { .. }) if checks_all && self.is_removed(line, backup)? => {}
                Err(error @ BackupError::Archive { source: ArchiveFault::WrongKey, .. }) => {
                    found.only_hashed += 1;
                    found.problems.push((Verdict::WrongKey, chain(&error)));
                }
                Err(error)
                    if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Unsupported)
                        || matches!(error, BackupError::Archive { .. }) =>
                {
                    unusable.insert(backup);
                    let verdict = if error.kind() == ErrorKind::Unsupported {
                        Verdict::NotSound
                    } else {
                        Verdict::Corrupt
                    };
                    found.problems.push((verdict, chain(&error)));
                }
                Err(error) => return Err(failure(error)),
            }
        }
        count.finish_and_clear();
        for backup in &line.missing {
            let text = format!(
                "{} is missing; only its manifest is left",
                self.store.location().name_of(&line.key(backup))
            );
            found.problems.push((Verdict::Corrupt, text));
        }
        for gap in line.gaps(|backup| !unusable.contains(backup)) {
            let text = format!(
                "gap: no backup has offsets {} to {}. The states before and after it can be restored",
                gap.start,
                gap.end - 1
            );
            found.problems.push((Verdict::Incomplete, text));
        }
        Ok(found)
    }

    fn is_removed(&self, line: &Line, backup: &BackupName) -> Result<bool, Failure> {
        let lines = self.store.lines().map_err(failure)?;
        Ok(lines.iter().any(|now| now.name == line.name && now.backups.first() > Some(backup)))
    }

    fn backup(
        &self,
        line: &Line,
        backup: &BackupName,
        found: &mut Found,
        bar: OnProgress<'_>,
    ) -> Result<(), BackupError> {
        let (manifest, key) = (self.store.manifest(line, backup)?, line.key(backup));
        let name = self.store.location().name_of(&key);
        if backup.is_encrypted && self.keys.is_empty() {
            self.store.compare_hash(line, &manifest, bar)?;
            found.only_hashed += 1;
            let text = format!("{name} was not sound when it was written; --identity shows why");
            found.problems.extend((!manifest.is_sound).then_some((Verdict::NotSound, text)));
            return Ok(());
        }
        unpack_as(&self.dir, &name, |into| self.store.unpack(&key, Some(&manifest), &self.keys, into, bar))?;
        let read =
            rt::block_on(Directory::read(&*PortableDisk::new(), &Target::dir(&self.dir), self.options, bar));
        // If this fails, so does the next backup.
        let _ = std::fs::remove_dir_all(&self.dir);
        let report = read?.report;
        if report.position() != Some(backup.position()) || report.cluster_id != Some(manifest.cluster_id) {
            return Err(BackupError::Damaged {
                name,
                why: "its content is not what its name says".to_owned(),
            });
        }
        found.replayed += 1;
        let findings =
            first_ones(report.findings.iter().map(|finding| alias::in_text(&fact(finding)).into_owned()));
        found.problems.extend(findings.into_iter().map(|text| (Verdict::NotSound, text)));
        Ok(())
    }
}

impl Found {
    fn verdict(&self) -> Verdict {
        let checked = if self.only_hashed > 0 { Verdict::NotReplayed } else { Verdict::Sound };
        self.problems.iter().map(|(verdict, _)| *verdict).fold(checked, Ord::max)
    }
}

impl Verdict {
    fn name(self) -> &'static str {
        match self {
            Verdict::Sound => "sound",
            Verdict::NotReplayed => "not replayed",
            Verdict::Incomplete => "incomplete",
            Verdict::TooOld => TOO_OLD,
            Verdict::WrongKey => "wrong key",
            Verdict::NotSound => "not sound",
            Verdict::Corrupt => "corrupt",
            Verdict::Empty => "no backup",
        }
    }

    fn next_step(self) -> Option<&'static str> {
        Some(match self {
            Verdict::Sound => return None,
            Verdict::NotReplayed => {
                "The hashes are right. Without the key, the encrypted backups were not replayed: add --identity FILE."
            }
            Verdict::Incomplete => {
                "To fill a gap, run `kraftlog backup` with this store on a node that still has these records."
            }
            Verdict::TooOld => {
                "Look whether the observer or the job that writes to this store runs. If a cluster is gone for good, move its lines out of the store."
            }
            Verdict::Empty => "Check the name of the store, and whether its writer runs.",
            Verdict::WrongKey => "Add an --identity for each key that the writers have used.",
            Verdict::NotSound => "`kraftlog verify --deep` with the name of one backup says more.",
            Verdict::Corrupt => {
                "Move the named backups with their manifests out of the store, and run `kraftlog backup`. It stores again what the node still has."
            }
        })
    }
}

fn print(
    store: &Store,
    lines: Vec<(&Line, &Found)>,
    verdict: Verdict,
    checks_all: bool,
    now_ms: i64,
    out: &mut Output,
) -> Result<(), Failure> {
    let mut steps = BTreeMap::from([(verdict, verdict.next_step())]);
    for (line, found) in &lines {
        print_line(
            out,
            format_args!("{}: {}", store.location().name_of(&line.name), line_verdict(line, found).name()),
        )?;
        print_line(out, format_args!("  {}", summary(store, line, now_ms)))?;
        out.line(format_args!(
            "  {} replayed, {} only compared with the hash",
            found.replayed, found.only_hashed
        ))?;
        if !line.unfinished.is_empty() {
            out.line(format_args!("  {} file(s) of unfinished uploads do not count", line.unfinished.len()))?;
        }
        for (_, text) in found.problems.iter().take(SHOWN_MAX) {
            print_line(out, format_args!("  {text}"))?;
        }
        if let Some(more @ 1..) = found.problems.len().checked_sub(SHOWN_MAX) {
            out.line(format_args!("  ... and {more} more; --output json has all"))?;
        }
        steps.extend(found.problems.iter().map(|(verdict, _)| (*verdict, verdict.next_step())));
        out.line("")?;
    }
    if lines.is_empty() {
        print_line(out, format_args!("{} has no line of backups.", store.location()))?;
    }
    steps.values().flatten().try_for_each(|step| out.line(step))?;
    if !checks_all && lines.iter().any(|(line, _)| line.backups.len() > 1) {
        out.line("Not checked: the content of the older backups (--deep).")?;
    }
    out.line(format_args!("Verdict: {}", verdict.name()))?;
    out.object(&json!({
        "verdict": verdict.name(),
        "deep": checks_all,
        "store": store.location().to_string(),
        "lines": Vec::from_iter(lines.iter().map(|(line, found)| line_object(store, line, found))),
    }))?;
    out.flush()
}

fn line_verdict(line: &Line, found: &Found) -> Verdict {
    if line.backups.is_empty() { Verdict::Empty } else { found.verdict() }
}

fn line_object(store: &Store, line: &Line, found: &Found) -> Value {
    let newest = line.backups.last();
    json!({
        "path": store.location().name_of(&line.name),
        "verdict": line_verdict(line, found).name(),
        "cluster": newest.map(|one| &one.cluster),
        "backups": line.backups.len(),
        "newest": newest.map(|one| store.location().name_of(&line.key(one))),
        "startOffset": line.backups.iter().map(|one| one.start.0).min(),
        "endOffset": newest.map(|one| one.end.0),
        "lastEpoch": newest.map(|one| one.epoch.0),
        "newestRecordMs": newest.map(|one| one.time_s * 1000),
        "replayed": found.replayed,
        "onlyHashed": found.only_hashed,
        "unfinished": line.unfinished,
        "problems": Vec::from_iter(found.problems.iter().map(|(verdict, text)| json!({ "verdict": verdict.name(), "text": text }))),
    })
}
