//! The call of the library, and its result.

use super::args::VerifyArgs;
use super::logs::{Logs, LogsView};
use super::stores::{self, StoreView};
use crate::base::exit::{Exit, Failure};
use crate::base::machine::machine;
use crate::base::output::Output;
use crate::options::point::Point;
use crate::options::source::Purpose;
use crate::options::source::events::with_events;
use crate::options::source::failure::failure;
use crate::views::directory_failure::of_verify;
use kraftlog_backup::{OverallVerdict, ReadError, StoreVerdict, Verification, VerifyRequest};
use kraftlog_tools::verify::Target;
use serde::Serialize;

#[derive(Serialize)]
struct VerificationView<'a> {
    #[serde(flatten)]
    logs: LogsView<'a>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    stores: Vec<StoreView<'a>>,
}

pub(super) fn run(args: &VerifyArgs, nodes: Vec<Target>, out: &mut Output) -> Result<Exit, Failure> {
    let at = args.pick.point(&args.dirs)?;
    let mut request = VerifyRequest::new(&args.dirs);
    request.nodes = nodes;
    request.at = at.map(Into::into);
    request.options = args.options();
    request.age_max = args.max_age;
    request.accepted_gaps.clone_from(&args.accept_gap);

    let machine = machine()?;
    let mut sources = args.pick.read.sources(&args.dirs, Purpose::Show)?;
    let found = with_events(|on| sources.reader.verify(&request, &*machine, on))
        .map_err(|error| failed(error, at))?;

    exit_of(&found, args).after(print(&found, args, at, out).and_then(|()| out.flush()))
}

fn exit_of(found: &Verification, args: &VerifyArgs) -> Exit {
    match found.verdict() {
        OverallVerdict::OfBackups(StoreVerdict::NotReplayed) if !args.accept_not_replayed => {
            Exit::NOT_REPLAYED
        }
        _ if found.is_sound() => Exit::SOUND,
        _ => Exit::FINDINGS,
    }
}

fn failed(error: ReadError, at: Option<Point>) -> Failure {
    match error {
        ReadError::Verify(cause) => of_verify(cause),
        // A mixed line or a damaged archive is a verdict.
        ReadError::MixedLine(_) => Failure { exit: Exit::FINDINGS, ..failure(error, at) },
        _ if error.is_damaged_or_newer() => Failure { exit: Exit::FINDINGS, ..failure(error, at) },
        _ => failure(error, at),
    }
}

fn print(
    found: &Verification,
    args: &VerifyArgs,
    at: Option<Point>,
    out: &mut Output,
) -> Result<(), Failure> {
    for store in &found.stores {
        stores::print_lines(store, out)?;
    }

    let logs =
        found.logs.as_ref().map(|report| Logs { report, ages: &found.ages, is_replayed: found.is_replayed });
    if let Some(logs) = &logs {
        logs.print(args.live, out)?;
    }

    stores::print_next_steps(&found.stores, out)?;
    if at.is_some() {
        out.line("Not checked: the other backups of the store (leave out --at).")?;
    }

    if exit_of(found, args) == Exit::NOT_REPLAYED {
        out.line("If these backups need no replay, add --accept-not-replayed for the exit code 0.")?;
    }

    let verdict = found.verdict().to_string();
    out.line(format_args!("Verdict: {verdict}"))?;
    let mut stores: Vec<StoreView<'_>> = found.stores.iter().map(StoreView::of).collect();
    match &logs {
        Some(logs) => out.object(&VerificationView { logs: logs.view(verdict), stores }),
        None => out.object(&stores.remove(0)),
    }
}
