//! The report of one node, as text and as JSON.

use crate::base::exit::Failure;
use crate::base::output::Output;
use crate::base::quoting::printable;
use crate::views::sentences::values::Name;
use crate::views::store::StoreStateView;
use indicatif::HumanBytes;
use kraftlog_tools::verify::{Finding, NodeReport, Remedy};
use serde::Serialize;
use std::fmt::Display;

/// Text shows this many of one kind. JSON has all.
const SHOWN_MAX: usize = 5;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NodeView {
    path: String,
    verdict: String,
    cluster_id: Option<String>,
    node_id: Option<i32>,
    directory_id: Option<String>,
    is_voter: Option<bool>,
    log: Option<LogView>,
    #[serde(skip_serializing_if = "Option::is_none")]
    store: Option<StoreStateView>,
    findings: Vec<FindingView>,
    notes: Vec<FindingView>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LogView {
    start_offset: i64,
    end_offset: i64,
    last_epoch: i32,
    segments: usize,
    snapshots: Vec<String>,
    bytes: u64,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct FindingView {
    name: &'static str,
    verdict: String,
    file: String,
    position: u64,
    offset: Option<i64>,
    expected: String,
    found: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    cause: Option<&'static str>,
    next_step: String,
}

impl NodeView {
    pub(crate) fn of(node: &NodeReport) -> NodeView {
        let log = node.log.as_ref().map(|log| LogView {
            start_offset: log.start.0,
            end_offset: log.end.0,
            last_epoch: log.last_epoch.0,
            segments: log.segments,
            snapshots: log.snapshots.iter().map(ToString::to_string).collect(),
            bytes: log.bytes,
        });

        NodeView {
            path: node.path.display().to_string(),
            verdict: node.verdict().to_string(),
            cluster_id: node.cluster_id.clone(),
            node_id: node.node_id.map(|id| id.0),
            directory_id: node.directory_id.map(|id| id.to_string()),
            is_voter: node.is_voter(),
            log,
            store: StoreStateView::of(node),
            findings: node.findings.iter().map(FindingView::of).collect(),
            notes: node.notes.iter().map(FindingView::of).collect(),
        }
    }
}

impl FindingView {
    fn of(finding: &Finding) -> FindingView {
        FindingView {
            name: finding.kind.name(),
            verdict: finding.verdict.to_string(),
            file: finding.path.display().to_string(),
            position: finding.position,
            offset: finding.offset.map(|offset| offset.0),
            expected: finding.expected.clone(),
            found: finding.found.clone(),
            cause: finding.cause,
            next_step: finding.remedy.to_string(),
        }
    }
}

/// Prints a line that contains names from files.
pub(crate) fn line(out: &mut Output, text: impl Display) -> Result<(), Failure> {
    out.line(printable(&text.to_string()))
}

pub(crate) fn print_summary(out: &mut Output, node: &NodeReport) -> Result<(), Failure> {
    line(out, format_args!("{}: {}", node.path.display(), node.verdict()))?;
    if let Some(store) = &node.store {
        out.line(format_args!("  a {store}"))?;
    }
    if let (Some(id), Some(cluster)) = (node.node_id, &node.cluster_id) {
        let role =
            node.is_voter().map_or("", |is_voter| if is_voter { ", a voter" } else { ", not a voter" });
        line(out, format_args!("  node {id} of cluster {}{role}", Name(cluster)))?;
    }
    let Some(log) = &node.log else { return Ok(()) };
    let start = log.start;
    let end = log.end;
    let epoch = log.last_epoch;
    let size = HumanBytes(log.bytes);
    let files = format!("{} segment(s) and {} snapshot(s)", log.segments, log.snapshots.len());
    out.line(format_args!("  log from offset {start} to {end}, epoch {epoch}; {size} in {files}"))
}

/// `has_next_step` says for which findings the next step is printed.
pub(crate) fn print_findings(
    out: &mut Output,
    findings: &[Finding],
    has_next_step: impl Fn(&Finding) -> bool,
) -> Result<(), Failure> {
    print_some(out, findings, |out, finding| {
        out.line("")?;
        line(out, format_args!("{} ({}): {}", finding.kind.name(), finding.verdict, place(finding)))?;
        line(out, format_args!("  expected:  {}", finding.expected))?;
        line(out, format_args!("  found:     {}", finding.found))?;
        if let Some(cause) = finding.cause {
            out.line(format_args!("  likely:    {cause}"))?;
        }
        if has_next_step(finding) {
            out.line(format!("  next step: {}", finding.remedy).replace('\n', "\n             "))?;
        }
        Ok(())
    })
}

pub(crate) fn print_notes(out: &mut Output, notes: &[Finding]) -> Result<(), Failure> {
    if !notes.is_empty() {
        out.line("")?;
    }
    print_some(out, notes, |out, note| {
        let what = match note.remedy {
            Remedy::Nothing => note.found.clone(),
            _ => format!("expected {}, found {}", note.expected, note.found),
        };
        out.line(printable(&format!("Note ({}): {}: {what}", note.kind.name(), place(note))) + &note.advice())
    })
}

/// A finding with its advice, for the commands that are not about findings.
pub(crate) fn sentence(finding: &Finding) -> String {
    fact(finding) + &finding.advice()
}

/// The first texts of a list of findings, and how many are left out.
pub(crate) fn first_ones(texts: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut texts = Vec::from_iter(texts);
    let more = texts.drain(SHOWN_MAX.min(texts.len())..).count();
    texts.extend((more > 0).then(|| format!("{more} more findings; `kraftlog verify` shows them")));
    texts
}

/// Leaves out the findings of a kind that an earlier one has. The log and each snapshot often have the same unknown record.
pub(crate) fn first_of_each_kind<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> Vec<&'a Finding> {
    let mut first: Vec<&Finding> = Vec::new();
    for finding in findings {
        if first.iter().all(|known| known.kind != finding.kind) {
            first.push(finding);
        }
    }
    first
}

/// A finding in one line, without the next step.
pub(crate) fn fact(finding: &Finding) -> String {
    let Finding { kind, expected, found, .. } = finding;
    printable(&format!("{}: {}: expected {expected}, found {found}", kind.name(), place(finding)))
}

fn print_some(
    out: &mut Output,
    all: &[Finding],
    print: impl Fn(&mut Output, &Finding) -> Result<(), Failure>,
) -> Result<(), Failure> {
    for same in all.chunk_by(|one, next| one.kind == next.kind) {
        same.iter().take(SHOWN_MAX).try_for_each(|finding| print(out, finding))?;
        if let Some(more @ [first, ..]) = same.get(SHOWN_MAX..) {
            out.line(format_args!(
                "... and {} more of {}; --output json has all",
                more.len(),
                first.kind.name()
            ))?;
        }
    }
    Ok(())
}

fn place(finding: &Finding) -> String {
    let path = finding.path.display();
    match (finding.position, finding.offset) {
        (0, None) => path.to_string(),
        (position, None) => format!("{path}, byte {position}"),
        (position, Some(offset)) => format!("{path}, byte {position}, offset {offset}"),
    }
}

/// As [`fact`], for a finding in a backup. It adds what the reader must know before the day of a restore.
#[cfg(feature = "observe")]
pub(crate) fn fact_in_backup(finding: &Finding) -> String {
    let is_migrating = finding.kind == kraftlog_tools::offline::Kind::MigrationUnfinished;
    let limit = if is_migrating {
        ". A backup from the time of a migration is refused by `restore`, so back up ZooKeeper, too"
    } else {
        ""
    };
    format!("{}{limit}", fact(finding))
}
