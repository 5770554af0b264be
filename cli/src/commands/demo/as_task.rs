//! The steps in which the clients and the log lane are tasks of one runtime. On plain tokio, they append
//! through the portable back end, whatever `KRAFTLOG_IO` says. On tokio-uring, they append through its ring.

use super::args::DemoArgs;
use super::error::Result;
use super::node;
use super::report::{Figures, Report, TaskFigures};
use super::workload::{self, Appended, Load, RECORDS_PER_APPEND};
use crate::base::exit::chain;
use kraftlog_core::quorum::Member;
use kraftlog_io::probe::{BACKEND_ENV, seccomp_risk};
use kraftlog_io::{BackendChoice, BackendError, BackendReport, LocalExecutor};
use std::path::Path;
use tokio::task::{LocalSet, spawn_local};

/// The steps stay short and small, whatever `--records` says.
const APPENDS_MAX: u64 = 2000;

enum Outcome {
    Appended(BackendReport, Appended),
    /// With the reason.
    NoRing(String),
}

/// Appends to the formatted directory `dir` through the back end that the user has chosen, and then through
/// the other one.
pub(super) fn append(dir: &Path, args: &DemoArgs, report: &mut Report<'_>) -> Result<()> {
    let [chosen, other] = if is_ring_demanded()? { [try_ring, on_tokio] } else { [on_tokio, try_ring] };

    check_and_report(chosen(dir, args)?, dir, args, Figures::Task, report)?;
    check_and_report(other(dir, args)?, dir, args, Figures::Alternative, report)
}

fn is_ring_demanded() -> Result<bool> {
    Ok(BackendChoice::from_env_or(BackendChoice::Auto)? == BackendChoice::Uring)
}

fn try_ring(dir: &Path, args: &DemoArgs) -> Result<Outcome> {
    match why_no_ring(dir)? {
        Some(reason) => Ok(Outcome::NoRing(reason)),
        None => on_tokio_uring(dir, args),
    }
}

fn why_no_ring(dir: &Path) -> Result<Option<String>> {
    // The variable overrides the choice of a program.
    if BackendChoice::from_env_or(BackendChoice::Uring)? != BackendChoice::Uring {
        return Ok(Some(format!("{BACKEND_ENV} chooses another back end; unset it to see both")));
    }

    if !is_ring_demanded()?
        && let Some(risk) = seccomp_risk()
    {
        return Ok(Some(format!("{risk}; set {BACKEND_ENV}=uring to try it anyway")));
    }

    match BackendReport::expected(dir, BackendChoice::Uring) {
        Ok(_) => Ok(None),
        Err(BackendError::Unsupported { reason }) => Ok(Some(chain(&reason))),
        Err(error) => Err(error.into()),
    }
}

fn on_tokio(dir: &Path, args: &DemoArgs) -> Result<Outcome> {
    let runtime = tokio::runtime::Builder::new_current_thread().build()?;

    LocalSet::new().block_on(&runtime, async {
        lead_and_append(LocalExecutor::new(spawn_local), BackendChoice::Portable, dir, args).await
    })
}

#[cfg(all(target_os = "linux", target_env = "gnu", feature = "uring"))]
fn on_tokio_uring(dir: &Path, args: &DemoArgs) -> Result<Outcome> {
    let runtime = match tokio_uring::Runtime::new(&tokio_uring::builder()) {
        Ok(runtime) => runtime,
        Err(error) => return Ok(Outcome::NoRing(format!("tokio-uring could not start: {error}"))),
    };

    runtime.block_on(async {
        lead_and_append(LocalExecutor::tokio_uring(), BackendChoice::Uring, dir, args).await
    })
}

#[cfg(not(all(target_os = "linux", target_env = "gnu", feature = "uring")))]
fn on_tokio_uring(_dir: &Path, _args: &DemoArgs) -> Result<Outcome> {
    Ok(Outcome::NoRing("this program was built without the feature `uring`".to_owned()))
}

async fn lead_and_append(
    executor: LocalExecutor,
    choice: BackendChoice,
    dir: &Path,
    args: &DemoArgs,
) -> Result<Outcome> {
    let member = Member::builder(node::controller_config(dir)?)
        .executor(executor)
        .backend(choice)
        .log_options(node::set_log_options)
        .start()
        .await?;
    let leadership = node::lead(&member).await?;

    let appends = args.records.div_ceil(RECORDS_PER_APPEND).min(APPENDS_MAX);
    let load = Load { tasks: args.tasks, appends };
    let appended = workload::append(&member, &leadership, load, &|_| Ok(())).await?;

    member.close().await?;
    Ok(Outcome::Appended(member.open_report().backend.clone(), appended))
}

/// This blocks, so the runtime must be gone.
fn check_and_report(
    outcome: Outcome,
    dir: &Path,
    args: &DemoArgs,
    step: fn(TaskFigures) -> Figures,
    report: &mut Report<'_>,
) -> Result<()> {
    let (backend, Appended { acks, took, syncs, batches, .. }) = match outcome {
        Outcome::Appended(backend, appended) => (backend, appended),
        Outcome::NoRing(reason) => {
            let text = format!("did not append through io_uring: {reason}");
            let figures = TaskFigures { reason: Some(reason), ..TaskFigures::default() };
            return report.step(text, step(figures), &[]);
        }
    };

    let member = node::start_controller(dir)?;
    let missing = workload::missing(&member, &acks)?;
    node::close(member)?;

    let records = acks.len() as u64 * RECORDS_PER_APPEND;
    let seconds = took.as_secs_f64();
    let text = format!(
        "{} async task(s) appended {records} records in {batches} batches to a log on the same thread: {:.0} \
         records/s, {:.1} batches per sync; back end: {backend}",
        args.tasks,
        records as f64 / seconds,
        batches as f64 / syncs.max(1) as f64,
    );
    let figures =
        TaskFigures { backend: Some(backend.backend), reason: backend.reason, records, seconds, syncs };

    report.step(text, step(figures), &[("every acknowledged append is there after a new open", missing == 0)])
}
