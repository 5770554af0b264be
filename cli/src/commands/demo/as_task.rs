//! The step in which the clients and the log lane are tasks of one runtime: that of tokio-uring with `KRAFTLOG_IO=uring`, and otherwise
//! plain tokio.

use super::args::DemoArgs;
use super::error::Result;
use super::node::{self, NODE_ID};
use super::report::{Figures, Report};
use super::workload::{self, Ack, RECORDS_PER_APPEND};
use kraftlog_core::{Epoch, MetadataDir, MetadataLog, Voter};
use kraftlog_io::{BackendChoice, BackendReport, LocalExecutor, Rt};
use std::path::Path;
use tokio::task::{LocalSet, spawn_local};

const EPOCH: Epoch = Epoch(1);
/// The step stays short and small, whatever `--records` says.
const APPENDS_MAX: u64 = 2000;

struct Appended {
    backend: BackendReport,
    /// Sorted by offset.
    acks: Vec<Ack>,
    seconds: f64,
    syncs: u64,
}

pub(crate) fn append(dir: &Path, args: &DemoArgs, machine: &dyn Rt, report: &mut Report<'_>) -> Result<()> {
    let voter = node::format(dir, Vec::new(), machine)?.voter;
    let Appended { backend, acks, seconds, syncs } =
        on_runtime(async |executor| lead_and_append(&executor, dir, &voter, args).await)?;

    let (log, _) = node::open(dir)?;
    let missing = workload::missing(&log, &acks)?;
    node::close(log)?;

    let records = acks.len() as u64 * RECORDS_PER_APPEND;
    report.step(
        format!(
            "{} async task(s) appended {records} records in {} batches to a log on the same thread: {:.0} records/s, {:.1} batches per sync; \
             back end: {backend}",
            args.tasks,
            acks.len(),
            records as f64 / seconds,
            acks.len() as f64 / syncs.max(1) as f64,
        ),
        Figures::Task { backend: backend.backend, reason: backend.reason, records, seconds, syncs },
        &[("every acknowledged append is there after a new open", missing == 0)],
    )
}

fn on_runtime<T>(work: impl AsyncFnOnce(LocalExecutor) -> Result<T>) -> Result<T> {
    #[cfg(all(target_os = "linux", target_env = "gnu", feature = "uring"))]
    if BackendChoice::from_env_or(BackendChoice::Auto)? == BackendChoice::Uring {
        let runtime = tokio_uring::Runtime::new(&tokio_uring::builder())?;
        return runtime.block_on(async { work(LocalExecutor::tokio_uring()).await });
    }

    let runtime = tokio::runtime::Builder::new_current_thread().build()?;
    LocalSet::new().block_on(&runtime, async { work(LocalExecutor::new(spawn_local)).await })
}

async fn lead_and_append(
    executor: &LocalExecutor,
    dir: &Path,
    voter: &Voter,
    args: &DemoArgs,
) -> Result<Appended> {
    let dir = MetadataDir::open_on(executor, dir, BackendChoice::Auto).await?;
    let (log, opened) = MetadataLog::open(dir, node::log_config()).await?;
    log.become_leader(EPOCH, voter, &[NODE_ID]).await?.durable().await?;

    let (begun, syncs_before) = (log.rt().monotonic(), log.metrics().groups_committed());
    let each = args.records.div_ceil(RECORDS_PER_APPEND).min(APPENDS_MAX).div_ceil(args.tasks);
    let clients: Vec<_> = (0..args.tasks).map(|task| spawn_local(client(log.clone(), task, each))).collect();
    let mut acks = Vec::new();
    for client in clients {
        acks.extend(client.await??);
    }
    let seconds = log.rt().monotonic().saturating_sub(begun).as_secs_f64();
    let syncs = log.metrics().groups_committed() - syncs_before;

    log.close().await?;
    acks.sort_unstable();
    Ok(Appended { backend: opened.backend, acks, seconds, syncs })
}

async fn client(log: MetadataLog, task: u64, appends: u64) -> Result<Vec<Ack>> {
    let mut acks = Vec::new();
    for number in 0..appends {
        let records = workload::records(EPOCH.0, task, number)?;
        let appended = log.append_records_when_possible(EPOCH, records).await?.durable().await?;
        acks.push(Ack { offset: appended.first.0, epoch: EPOCH.0, task, number });
    }
    Ok(acks)
}
