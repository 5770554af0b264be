//! `verify`: prints what `kraftlog::verify` finds. Nothing is written, not even a lock file.

use super::{machine, now_ms, read_config};
use crate::backup::sources::PickArgs;
use crate::exit::{Exit, Failure};
use crate::output::{Output, say};
use crate::restore::loss::topics_line;
use crate::state::point::duration;
use crate::state::threads::Threads;
use crate::verify::failure::of_verify;
use crate::verify::findings::{line, node_object, print_findings, print_notes, print_summary};
use crate::verify::max_age::{TOO_OLD, too_old};
use crate::verify::progress::with_bar;
use clap::Args;
use kraftlog::offline::Relation;
use kraftlog::restore::LogCopy;
use kraftlog::verify::{
    Agreement, Comparison, Kind, NodeReport, Report, Target, Verdict, VerifyOptions, verify,
};
use kraftlog_io::{Disk, PortableDisk, rt};
use serde_json::{Value, json};
use std::path::PathBuf;
use std::time::Duration;

#[derive(Args)]
pub(crate) struct VerifyArgs {
    /// A log directory, its __cluster_metadata-0, a copy, or a backup. The logs of several are compared. Or one store.
    #[arg(value_name = "DIR", required_unless_present = "config")]
    pub(crate) dirs: Vec<PathBuf>,
    /// The server.properties file of a node: verify all its log directories.
    #[arg(long, short, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Also replay the log, and compare each snapshot with the result. Of a store, check all backups.
    #[arg(long)]
    deep: bool,
    /// Read beside a running node. Files that grow or vanish are no findings.
    #[arg(long)]
    live: bool,
    /// It is a finding if the newest record is older than this, for example 2h.
    #[arg(long, value_name = "AGE", value_parser = duration)]
    #[cfg_attr(feature = "backup", arg(conflicts_with = "at"))]
    max_age: Option<Duration>,
    #[command(flatten)]
    threads: Threads,
    #[command(flatten)]
    pick: PickArgs,
}

/// The result of `--max-age` for a directory.
struct Age {
    newest_ms: Option<i64>,
    too_old: Option<String>,
}

pub(crate) fn run(args: &VerifyArgs, out: &mut Output) -> Result<Exit, Failure> {
    let mut options = VerifyOptions::default();
    (options.deep, options.live, options.two_threads) = (args.deep, args.live, true);
    options.deep_threads = Some(args.threads.count());
    #[cfg(feature = "backup")]
    if let ([path], None, None) = (&args.dirs[..], &args.config, args.pick.at)
        && let Some(store) = crate::backup::sources::store_at(path)
    {
        return crate::backup::verify::run(store, &args.pick.read, options, args.max_age, out);
    }
    let mut targets = Vec::from_iter(args.config.as_deref().map(read_config).transpose()?.map(Target::node));
    let (_sources, dirs) = args.pick.to_show(&args.dirs).map_err(|failure| {
        // A damaged archive is a verdict.
        if failure.name == "BackupNotReadable" {
            Failure { exit: Exit::FINDINGS, ..failure }
        } else {
            failure
        }
    })?;
    targets.extend(dirs.iter().map(Target::dir));
    let backups = Vec::from_iter(dirs.iter().filter(|dir| !args.dirs.contains(dir)));
    options.deep |= backups.len() == targets.len();
    if args.live {
        say(
            "warning: beside a running node, the end of the log may look torn; with --live this is no finding",
        );
    }
    let (disk, machine) = (PortableDisk::new(), machine()?);
    let mut report =
        with_bar(|bar| rt::block_on(verify(&*disk, &*machine, &targets, options, bar))).map_err(of_verify)?;
    // A backup has no indexes, and the free space is that of the temporary directory.
    for node in report.nodes.iter_mut().filter(|node| backups.contains(&&node.path)) {
        node.notes.retain(|note| !matches!(note.kind, Kind::DerivedFileOutdated | Kind::LittleSpace));
    }
    let ages = args.max_age.map(|max_age| ages(&*disk, &report, max_age)).transpose()?.unwrap_or_default();
    let (verdict, exit) = match report.verdict() {
        Verdict::Sound if ages.iter().any(|age| age.too_old.is_some()) => {
            (TOO_OLD.to_owned(), Exit::FINDINGS)
        }
        Verdict::Sound => (Verdict::Sound.to_string(), Exit::SOUND),
        verdict => (verdict.to_string(), Exit::FINDINGS),
    };
    exit.after(print(&report, &ages, &verdict, options.deep, out).and_then(|()| out.flush()))
}

/// One for each node.
fn ages(disk: &dyn Disk, report: &Report, max_age: Duration) -> Result<Vec<Age>, Failure> {
    let now_ms = now_ms()?;
    let age = |node: &NodeReport| {
        let newest_ms =
            rt::block_on(LogCopy::read(disk, &node.path)).ok().and_then(|copy| copy.newest_record_ms);
        Age { newest_ms, too_old: too_old(newest_ms, Some(max_age), now_ms) }
    };
    Ok(report.nodes.iter().map(age).collect())
}

fn print(
    report: &Report,
    ages: &[Age],
    verdict: &str,
    is_deep: bool,
    out: &mut Output,
) -> Result<(), Failure> {
    let mut directories = Vec::from_iter(report.nodes.iter().map(node_object));
    for (number, node) in report.nodes.iter().enumerate() {
        print_summary(out, node)?;
        if let Some(Age { newest_ms, too_old }) = ages.get(number) {
            too_old.iter().try_for_each(|text| out.line(format_args!("  {text}")))?;
            directories[number]["newestRecordMs"] = (*newest_ms).into();
            directories[number]["tooOld"] = too_old.is_some().into();
        }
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
    out.line(format_args!("Verdict: {verdict}"))?;
    out.object(&json!({
        "verdict": verdict,
        "deep": is_deep,
        "directories": directories,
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
