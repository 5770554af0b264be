//! `verify`: prints what `kraftlog::verify` finds. Nothing is written, not even a lock file.

use super::{machine, read_config};
use crate::exit::{Exit, Failure};
use crate::output::{Output, say};
use crate::restore::loss::topics_line;
use crate::state::threads::Threads;
use crate::verify::failure::of_verify;
use crate::verify::findings::{line, node_object, print_findings, print_notes, print_summary};
use crate::verify::progress::with_bar;
use clap::Args;
use kraftlog::offline::Relation;
use kraftlog::verify::{Agreement, Comparison, Report, Target, Verdict, VerifyOptions, verify};
use kraftlog_io::{PortableDisk, rt};
use serde_json::{Value, json};
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct VerifyArgs {
    /// A log directory, its __cluster_metadata-0, or a copy. The logs of several are compared.
    #[arg(value_name = "DIR", required_unless_present = "config")]
    pub(crate) dirs: Vec<PathBuf>,
    /// The server.properties file of a node: verify all its log directories.
    #[arg(long, short, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Also replay the log, and compare each snapshot with the result.
    #[arg(long)]
    deep: bool,
    /// Read beside a running node. Files that grow or vanish are no findings.
    #[arg(long)]
    live: bool,
    #[command(flatten)]
    threads: Threads,
}

pub(crate) fn run(args: &VerifyArgs, out: &mut Output) -> Result<Exit, Failure> {
    let mut targets = Vec::from_iter(args.config.as_deref().map(read_config).transpose()?.map(Target::node));
    targets.extend(args.dirs.iter().map(Target::dir));
    let mut options = VerifyOptions::default();
    (options.deep, options.live, options.two_threads) = (args.deep, args.live, true);
    options.deep_threads = Some(args.threads.count());
    if args.live {
        say(
            "warning: beside a running node, the end of the log may look torn; with --live this is no finding",
        );
    }
    let (disk, machine) = (PortableDisk::new(), machine()?);
    let report =
        with_bar(|bar| rt::block_on(verify(&*disk, &*machine, &targets, options, bar))).map_err(of_verify)?;
    let exit = if report.verdict() == Verdict::Sound { Exit::SOUND } else { Exit::FINDINGS };
    exit.after(print(&report, args.deep, out).and_then(|()| out.flush()))
}

fn print(report: &Report, is_deep: bool, out: &mut Output) -> Result<(), Failure> {
    for node in &report.nodes {
        print_summary(out, node)?;
        print_findings(out, &node.findings, |_| true)?;
        print_notes(out, &node.notes)?;
        out.line("")?;
    }
    let mut comparisons = Vec::new();
    for comparison in &report.comparisons {
        let (text, object) = describe(report, comparison);
        line(out, text)?;
        if !comparison.relation.may_be_one_history() {
            for (node, topics) in comparison.nodes.iter().zip(&comparison.own_topics) {
                line(
                    out,
                    format_args!("  {}", topics_line(&report.nodes[*node].path.to_string_lossy(), topics)),
                )?;
            }
        }
        comparisons.push(object);
    }
    let newest = report.newest().filter(|_| !comparisons.is_empty()).map(|node| node.path.to_string_lossy());
    if let Some(path) = &newest {
        line(
            out,
            format_args!(
                "{path} has the newest log. If the quorum is lost, give all of them to `kraftlog restore`."
            ),
        )?;
        out.line("")?;
    }
    if report.comparisons.iter().any(|pair| !pair.relation.may_be_one_history()) {
        out.line("None of these logs is the newest one, because they do not come from one history.\n")?;
    }
    if report.verdict() == Verdict::Sound {
        let records = if is_deep { "" } else { "whether the records fit together (--deep); " };
        out.line(format_args!("Not checked: {records}settings and permissions (check-start)."))?;
    }
    out.line(format_args!("Verdict: {}", report.verdict()))?;
    out.object(&json!({
        "verdict": report.verdict().to_string(),
        "deep": is_deep,
        "directories": Vec::from_iter(report.nodes.iter().map(node_object)),
        "comparisons": comparisons,
        "newest": newest,
    }))
}

fn describe(report: &Report, comparison: &Comparison) -> (String, Value) {
    let [first, second] = comparison.nodes.map(|number| report.nodes[number].path.to_string_lossy());
    let (name, from, to, text) = match &comparison.agreement {
        Agreement::Equal(both) => {
            let text =
                format!("agree from offset {} to {}, which is all that both have", both.start, both.end);
            ("equal", Some(both.start.0), Some(both.end.0), text)
        }
        Agreement::Diverged(at) => {
            ("diverged", Some(at.0), None, format!("differ from offset {at} on, as after an election"))
        }
        Agreement::Conflict(at) if matches!(comparison.relation, Relation::Restored(_)) => {
            let text = format!(
                "differ from offset {at} on: one was restored from a copy without the later records of the other"
            );
            ("conflict", Some(at.0), None, text)
        }
        Agreement::Conflict(at) => {
            ("conflict", Some(at.0), None, format!("differ from offset {at} on, and cannot both be right"))
        }
        _ => ("disjoint", None, None, "have no offset in common".to_owned()),
    };
    let object = json!({ "first": first, "second": second, "result": name, "fromOffset": from, "toOffset": to, "onlyInFirst": comparison.own_topics[0], "onlyInSecond": comparison.own_topics[1] });
    (format!("The logs of {first} and {second} {text}."), object)
}
