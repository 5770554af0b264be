//! The lines of each store, their problems, and the next steps.

use super::logs::why_too_old;
use crate::base::exit::{Failure, chain};
use crate::base::output::Output;
use crate::options::source::lines::{mixed_line, mixed_line_choices, summary, unsound_origin};
use crate::views::findings::{fact_in_backup, first_of_each_kind, first_ones, line as print_line, sentence};
use kraftlog_backup::{LineReport, Location, Problem, StoreReport, StoreVerdict, StoredArchive};
use kraftlog_tools::verify::Finding;
use serde::Serialize;
use std::collections::BTreeSet;

/// Text shows this many problems of a line. JSON has all.
const SHOWN_MAX: usize = 20;

#[derive(Serialize)]
pub(super) struct StoreView<'a> {
    verdict: String,
    deep: bool,
    store: String,
    lines: Vec<LineView<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LineView<'a> {
    path: String,
    verdict: String,
    cluster: Option<&'a str>,
    backups: usize,
    newest: Option<String>,
    start_offset: Option<i64>,
    end_offset: Option<i64>,
    last_epoch: Option<i32>,
    newest_record_ms: Option<i64>,
    replayed: usize,
    only_hashed: usize,
    unfinished: &'a [String],
    problems: Vec<ProblemView>,
    /// What is not understood, and what that prevents.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    not_understood: Vec<String>,
}

#[derive(Serialize)]
struct ProblemView {
    verdict: String,
    text: String,
}

impl<'a> StoreView<'a> {
    pub(super) fn of(store: &'a StoreReport) -> StoreView<'a> {
        StoreView {
            verdict: store.verdict().to_string(),
            deep: store.is_deep,
            store: store.location.to_string(),
            lines: store.lines.iter().map(|report| LineView::of(&store.location, report)).collect(),
        }
    }
}

impl<'a> LineView<'a> {
    fn of(location: &Location, report: &'a LineReport) -> LineView<'a> {
        let line = &report.line;
        // A line with several clusters has no summary, and no newest backup.
        let newest = report.summary.as_ref().map(|summary| &summary.newest);

        LineView {
            path: location.name_of(&line.name),
            verdict: report.verdict().to_string(),
            cluster: newest.map(|one| one.cluster.as_str()),
            backups: line.backups.len(),
            newest: newest.map(|one| location.name_of(&line.key(one))),
            start_offset: report.summary.as_ref().map(|summary| summary.start.0),
            end_offset: newest.map(|one| one.end.0),
            last_epoch: newest.map(|one| one.epoch.0),
            newest_record_ms: newest.map(|one| one.time_s * 1000),
            replayed: report.replayed,
            only_hashed: report.only_hashed,
            unfinished: &line.unfinished,
            problems: report.problems.iter().flat_map(ProblemView::all).collect(),
            not_understood: not_understood(report),
        }
    }
}

fn not_understood(report: &LineReport) -> Vec<String> {
    if report.has_unknown_parts && report.not_understood.is_empty() {
        let text = "its writer did not understand all records or fields. The backups have all bytes, but not every kind of restore may \
                    work; --identity shows more";
        return vec![text.to_owned()];
    }
    // A finding is among the problems already.
    let text = |one: &Finding| {
        if one.is_note() { sentence(one) } else { format!("{}{}", one.kind.name(), one.advice()) }
    };
    first_of_each_kind(&report.not_understood).into_iter().map(text).collect()
}

impl ProblemView {
    /// One for each finding.
    fn all(problem: &Problem) -> impl Iterator<Item = ProblemView> {
        let texts = match problem {
            Problem::Findings(findings) => first_ones(findings.iter().map(fact_in_backup)),
            Problem::Unreadable(error) | Problem::InColdStorage(error) | Problem::OutOfReach(error) => {
                vec![chain(error)]
            }
            Problem::Missing(StoredArchive { name, .. }) => {
                vec![format!("{name} is missing; only its manifest is left")]
            }
            Problem::WrittenUnsound(StoredArchive { name, .. }) => {
                vec![format!("{name} was not sound when it was written; --identity shows why")]
            }
            Problem::WrittenNewer(StoredArchive { name, .. }) => {
                vec![format!("{name} has records that its writer did not understand")]
            }
            Problem::Gap(gap) => vec![format!(
                "gap: no backup has offsets {} to {}. The states before and after it can be restored",
                gap.start,
                gap.end - 1
            )],
            Problem::AcceptedGap(gap) => {
                vec![format!("accepted gap: no backup has offsets {} to {}", gap.start, gap.end - 1)]
            }
            Problem::MixedLine(line) => mixed_line(line)
                .lines()
                .map(|row| row.trim().to_owned())
                .chain(mixed_line_choices(line))
                .collect(),
            Problem::UnsoundOrigin(origin) => unsound_origin(origin),
            Problem::TooOld(age) => vec![why_too_old(age)],
        };

        texts.into_iter().map(|text| ProblemView { verdict: problem.verdict().to_string(), text })
    }
}

pub(super) fn print_lines(store: &StoreReport, out: &mut Output) -> Result<(), Failure> {
    if store.lines.is_empty() {
        return print_line(out, format_args!("{} has no line of backups.", store.location));
    }

    for report in &store.lines {
        let LineView { path, verdict, replayed, only_hashed, unfinished, problems, not_understood, .. } =
            LineView::of(&store.location, report);
        let without_backups =
            if problems.is_empty() { "no finished backup" } else { "its backups are not known" };
        let content = report.summary.as_ref().map_or_else(|| without_backups.to_owned(), summary);

        print_line(out, format_args!("{path}: {verdict}"))?;
        print_line(out, format_args!("  {content}"))?;
        out.line(format_args!("  {replayed} replayed, {only_hashed} only compared with the hash"))?;
        if !unfinished.is_empty() {
            out.line(format_args!("  {} file(s) of unfinished uploads do not count", unfinished.len()))?;
        }

        for problem in problems.iter().take(SHOWN_MAX) {
            print_line(out, format_args!("  {}", problem.text))?;
        }
        if problems.len() > SHOWN_MAX {
            out.line(format_args!("  ... and {} more; --output json has all", problems.len() - SHOWN_MAX))?;
        }
        for text in not_understood {
            for row in format!("not understood: {text}").lines() {
                print_line(out, format_args!("  {row}"))?;
            }
        }
        out.line("")?;
    }
    Ok(())
}

/// Each step once, and what was not checked.
pub(super) fn print_next_steps(stores: &[StoreReport], out: &mut Output) -> Result<(), Failure> {
    let lines = || stores.iter().flat_map(|store| &store.lines);
    let problems = || lines().flat_map(|line| &line.problems);

    // The errors of the others have their next step.
    let needs_step = |problem: &&Problem| {
        !matches!(
            problem,
            Problem::InColdStorage(_)
                | Problem::OutOfReach(_)
                | Problem::MixedLine(_)
                | Problem::UnsoundOrigin(_)
        )
    };
    let mut verdicts: BTreeSet<StoreVerdict> = problems().filter(needs_step).map(Problem::verdict).collect();
    for store in stores {
        let lacks_key = store.lines.iter().any(|line| line.only_hashed > 0);
        verdicts.extend(match store.verdict() {
            StoreVerdict::NotReplayed if lacks_key => Some(StoreVerdict::NotReplayed),
            verdict => (verdict == StoreVerdict::Empty).then_some(verdict),
        });
    }

    for verdict in verdicts {
        next_step(verdict).map_or(Ok(()), |step| out.line(step))?;
    }

    let gaps = problems().filter_map(|problem| match problem {
        Problem::Gap(gap) => Some(format!(" --accept-gap {}-{}", gap.start, gap.end - 1)),
        _ => None,
    });
    let options: String = gaps.take(SHOWN_MAX).collect();
    // The gap of a damaged backup may close when that backup is stored again.
    if !options.is_empty() && problems().all(|problem| problem.verdict() != StoreVerdict::Corrupt) {
        out.line(format_args!(
            "If no node has these records, this command ignores these gaps after you add:{options}"
        ))?;
    }

    let mut partly_read = stores.iter().filter(|store| !store.is_deep).flat_map(|store| &store.lines);
    if partly_read.any(|report| report.summary.as_ref().is_some_and(|summary| summary.backups > 1)) {
        out.line("Not checked: the content of the older backups (--deep).")?;
    }
    Ok(())
}

fn next_step(verdict: StoreVerdict) -> Option<&'static str> {
    Some(match verdict {
        StoreVerdict::NotReplayed => {
            "The hashes are right. Without the key, the encrypted backups were not replayed: add --identity FILE."
        }
        StoreVerdict::Incomplete => {
            "To fill a gap, run `kraftlog backup` with this store on a node that still has these records."
        }
        StoreVerdict::TooOld => {
            "Look whether the observer or the job that writes to this store runs. If a cluster is gone for good, move its lines out of the store."
        }
        StoreVerdict::Empty => "Check the name of the store, and whether its writer runs.",
        StoreVerdict::WrongKey => "Add an --identity for each key that the writers have used.",
        StoreVerdict::NotSound => "`kraftlog verify --deep` with the name of one backup says more.",
        StoreVerdict::Corrupt => {
            "Move the named backups with their manifests out of the store, and run `kraftlog backup`. It stores again what the node still has."
        }
        _ => return None,
    })
}
