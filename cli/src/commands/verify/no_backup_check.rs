//! Stands for `check` in a build without the feature `backup`.

use super::args::VerifyArgs;
use super::logs::Logs;
use crate::base::exit::{Exit, Failure};
use crate::base::machine::machine;
use crate::base::output::Output;
use crate::base::progress::with_bar;
use crate::options::source::Purpose;
use crate::views::directory_failure::of_verify;
use kraftlog_io::{PortableDisk, rt};
use kraftlog_tools::offline::Age;
use kraftlog_tools::restore::LogCopy;
use kraftlog_tools::verify::{Target, Verdict, verify};

pub(super) fn run(args: &VerifyArgs, mut targets: Vec<Target>, out: &mut Output) -> Result<Exit, Failure> {
    targets.extend(args.pick.open(&args.dirs, Purpose::Show)?.paths().into_iter().map(Target::dir));

    let disk = &*PortableDisk::new();
    let machine = machine()?;
    let options = args.options();
    let report =
        with_bar(|bar| rt::block_on(verify(disk, &*machine, &targets, options, bar))).map_err(of_verify)?;

    let age = |path| Some(rt::block_on(LogCopy::age(disk, path, args.max_age?, machine.now())));
    let ages: Vec<Age> = report.nodes.iter().filter_map(|node| age(&node.path)).collect();

    let (exit, verdict) = match report.verdict() {
        Verdict::Sound if ages.iter().any(|age| age.is_too_old) => (Exit::FINDINGS, "too old".to_owned()),
        Verdict::Sound => (Exit::SOUND, Verdict::Sound.to_string()),
        verdict => (Exit::FINDINGS, verdict.to_string()),
    };
    let logs = Logs { report: &report, ages: &ages, is_replayed: options.deep };
    exit.after(print(&logs, verdict, args.live, out))
}

fn print(logs: &Logs<'_>, verdict: String, is_live: bool, out: &mut Output) -> Result<(), Failure> {
    logs.print(is_live, out)?;
    out.line(format_args!("Verdict: {verdict}"))?;
    out.object(&logs.view(verdict))?;
    out.flush()
}
