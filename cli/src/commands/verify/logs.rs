//! The findings of each log, and how the logs agree.

use crate::base::clock::{now_ms, time_and_age};
use crate::base::exit::Failure;
use crate::base::output::{Output, say};
use crate::views::findings::{NodeView, line, print_findings, print_notes, print_summary};
use crate::views::lists::topics_line;
use kraftlog_tools::offline::{Age, Relation};
use kraftlog_tools::verify::{Agreement, Comparison, Report, Verdict};
use serde::Serialize;

pub(super) struct Logs<'a> {
    pub(super) report: &'a Report,
    /// With `--max-age`, one for each node.
    pub(super) ages: &'a [Age],
    pub(super) is_replayed: bool,
}

#[derive(Serialize)]
pub(super) struct LogsView<'a> {
    verdict: String,
    deep: bool,
    directories: Vec<DirectoryView>,
    comparisons: Vec<ComparisonView<'a>>,
    newest: Option<String>,
}

#[derive(Serialize)]
struct DirectoryView {
    #[serde(flatten)]
    node: NodeView,
    #[serde(flatten)]
    age: Option<AgeView>,
    #[serde(rename = "confirmedBy", skip_serializing_if = "Option::is_none")]
    confirmed_by: Option<i32>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct AgeView {
    newest_record_ms: Option<i64>,
    too_old: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ComparisonView<'a> {
    first: String,
    second: String,
    result: &'static str,
    from_offset: Option<i64>,
    to_offset: Option<i64>,
    only_in_first: &'a [String],
    only_in_second: &'a [String],
}

impl<'a> Logs<'a> {
    /// Prints all but the verdict.
    pub(super) fn print(&self, is_live: bool, out: &mut Output) -> Result<(), Failure> {
        if is_live {
            say(
                "warning: beside a running node, the end of the log may look torn; with --live this is no finding",
            );
        }

        for (number, node) in self.report.nodes.iter().enumerate() {
            print_summary(out, node)?;
            if let Some(age) = self.ages.get(number).filter(|age| age.is_too_old) {
                out.line(format_args!("  {}", why_too_old(age)))?;
            }
            print_findings(out, &node.findings, |_| true)?;
            print_notes(out, &node.notes)?;
            out.line("")?;
        }

        self.print_comparisons(out)?;
        let nodes = &self.report.nodes;
        let has_only_stores = !nodes.is_empty() && nodes.iter().all(|node| node.store.is_some());
        if self.report.verdict() == Verdict::Sound && has_only_stores {
            out.line("Not checked: what the records say, which only their application knows.")?;
        } else if self.report.verdict() == Verdict::Sound {
            let records = if self.is_replayed { "" } else { "whether the records fit together (--deep); " };
            out.line(format_args!("Not checked: {records}settings and permissions (check-start)."))?;
        }
        Ok(())
    }

    pub(super) fn view(&self, verdict: String) -> LogsView<'a> {
        let directory = |(number, node)| DirectoryView {
            node: NodeView::of(node),
            age: self
                .ages
                .get(number)
                .map(|age: &Age| AgeView { newest_record_ms: age.newest_ms, too_old: age.is_too_old }),
            confirmed_by: node.confirmed_by.map(|id| id.0),
        };

        LogsView {
            verdict,
            deep: self.is_replayed,
            directories: self.report.nodes.iter().enumerate().map(directory).collect(),
            comparisons: self.report.comparisons.iter().map(|pair| self.comparison_view(pair)).collect(),
            newest: self.newest(),
        }
    }

    fn print_comparisons(&self, out: &mut Output) -> Result<(), Failure> {
        for pair in &self.report.comparisons {
            let names = self.names(pair);
            line(out, format_args!("The logs of {} and {} {}.", names[0], names[1], agreement(pair)))?;

            if !pair.relation.may_be_one_history() {
                for (name, topics) in names.iter().zip(&pair.own_topics) {
                    line(out, format_args!("  {}", topics_line(name, topics)))?;
                }
            }
        }

        for node in &self.report.nodes {
            if let Some(id) = node.confirmed_by {
                line(out, format_args!("Node {id} confirms the end of the log in {}.", node.path.display()))?;
            }
        }

        if let Some(path) = self.newest() {
            let is_kafkas = self.report.nodes.iter().all(|node| !node.has_other_records);
            let advice = if is_kafkas {
                " If the quorum is lost, give all of them to `kraftlog restore`."
            } else {
                ""
            };
            line(out, format_args!("{path} has the newest log.{advice}"))?;
            out.line("")?;
        }
        if self.report.comparisons.iter().any(|pair| !pair.relation.may_be_one_history()) {
            out.line("None of these logs is the newest one, because they do not come from one history.\n")?;
        }
        Ok(())
    }

    fn comparison_view(&self, pair: &'a Comparison) -> ComparisonView<'a> {
        let [first, second] = self.names(pair);
        let [only_in_first, only_in_second] = &pair.own_topics;
        let (result, from_offset, to_offset) = match &pair.agreement {
            Agreement::Equal(both) => ("equal", Some(both.start.0), Some(both.end.0)),
            Agreement::Diverged(at) => ("diverged", Some(at.0), None),
            Agreement::Conflict(at) => ("conflict", Some(at.0), None),
            _ => ("disjoint", None, None),
        };

        ComparisonView { first, second, result, from_offset, to_offset, only_in_first, only_in_second }
    }

    fn names(&self, pair: &Comparison) -> [String; 2] {
        pair.nodes.map(|number| self.report.nodes[number].path.display().to_string())
    }

    /// `None` for a log alone.
    fn newest(&self) -> Option<String> {
        let node = self.report.newest().filter(|_| !self.report.comparisons.is_empty())?;
        Some(node.path.display().to_string())
    }
}

pub(super) fn why_too_old(age: &Age) -> String {
    match age.newest_ms {
        Some(time) => format!(
            "the newest record is from {}, which is outside of --max-age",
            time_and_age(time, now_ms())
        ),
        None => "there is no record whose age can be compared with --max-age".to_owned(),
    }
}

fn agreement(pair: &Comparison) -> String {
    match &pair.agreement {
        Agreement::Equal(both) => {
            format!("agree from offset {} to {}, which is all that both have", both.start, both.end)
        }
        Agreement::Diverged(at) => format!("differ from offset {at} on, as after an election"),
        Agreement::Conflict(at) if matches!(pair.relation, Relation::Restored(_)) => {
            format!(
                "differ from offset {at} on: one was restored from a copy without the later records of the other"
            )
        }
        Agreement::Conflict(at) => format!("differ from offset {at} on, and cannot both be right"),
        _ => "have no offset in common".to_owned(),
    }
}
