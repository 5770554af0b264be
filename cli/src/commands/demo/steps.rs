//! The steps of the demo: the storage of one controller from `format` to the last restart, and then those of
//! other nodes.
//!
//! Each step does one thing, checks the result, and reports it.

use super::args::DemoArgs;
use super::error::Result;
use super::node::Formatted;
use super::report::{Figures, Report};
use super::workload::{self, Ack, Appended, Load, RECORDS_PER_APPEND};
use super::{as_task, identity, kill, large_cluster, node};
use crate::base::clock::{latency, per_mille};
use crate::base::output::say;
use crate::base::temporary_dir::TemporaryDir;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use kraftlog_core::quorum::{Leadership, Member};
use kraftlog_core::{Epoch, SnapshotId};
use kraftlog_io::rt::block_on;
use kraftlog_io::{BackendChoice, Rt, ThreadRt};
use std::path::Path;
use std::sync::Arc;

/// The epoch of the child process that is killed. This process leads before and after it.
const CHILD_EPOCH: Epoch = Epoch(2);

struct Steps<'a, 'o> {
    args: &'a DemoArgs,
    dir: &'a Path,
    machine: Arc<dyn Rt>,
    report: &'a mut Report<'o>,
}

/// Runs all steps in `dir`. Failed checks are counted in the report.
///
/// # Errors
/// If a step cannot be completed.
pub(crate) fn run(args: &DemoArgs, dir: &Path, report: &mut Report<'_>) -> Result<()> {
    let (machine, _) = ThreadRt::open(dir, BackendChoice::Portable)?;
    let mut steps = Steps { args, dir, machine, report };

    let Formatted { cluster_id, .. } = steps.format()?;
    let member = steps.open()?;
    let leadership = steps.lead(&member)?;
    let mut acks = steps.append(&member, leadership)?;
    let snapshot = steps.freeze(&member, &acks)?;

    acks.extend(steps.kill(member, &acks)?);
    steps.recover(&acks)?;
    let member = steps.load(snapshot, &acks)?;
    steps.close(member)?;

    // The other nodes use the same disk. Their files are removed, because Kafka refuses a log directory with foreign folders.
    let others = TemporaryDir::create_in(dir)?;
    identity::learn_cluster_id(&others.path().join("broker"), &cluster_id, steps.report)?;

    let large = others.path().join("controller");
    let member = large_cluster::bootstrap(&large, &*steps.machine, steps.report)?;
    large_cluster::load_checkpoint(member, &*steps.machine, steps.report)?;

    let as_task = others.path().join("as-task");
    node::format(&as_task, Vec::new(), &*steps.machine)?;
    as_task::append(&as_task, args, steps.report)
}

impl Steps<'_, '_> {
    fn format(&mut self) -> Result<Formatted> {
        let formatted = node::format(self.dir, Vec::new(), &*self.machine)?;

        self.report.step(
            format!(
                "formatted {} for controller 1, the only voter of cluster {}, with metadata.version {}",
                self.dir.display(),
                formatted.cluster_id,
                formatted.metadata_version
            ),
            Figures::Format {
                cluster_id: formatted.cluster_id.clone(),
                directory_id: formatted.directory_id.to_string(),
            },
            &[("meta.properties exists", self.dir.join("meta.properties").is_file())],
        )?;
        Ok(formatted)
    }

    fn open(&mut self) -> Result<Member> {
        let member = node::start_controller(self.dir)?;
        let report = member.open_report();
        self.report.step(
            format!("opened the metadata log with the {} back end", report.backend),
            Figures::Open { backend: report.backend.backend, reason: report.backend.reason.clone() },
            &[("the log is empty", member.ends().end.0 == 0)],
        )?;
        Ok(member)
    }

    fn lead(&mut self, member: &Member) -> Result<Leadership> {
        let leadership = block_on(node::lead(member))?;
        let epoch = leadership.epoch();
        let ends = member.ends();

        self.report.step(
            format!("became leader of epoch {epoch} and wrote the leader change and the bootstrap records"),
            Figures::Lead { epoch: epoch.0, end_offset: ends.end.0 },
            &[("both are durable", ends.durable_end == ends.end && ends.end.0 > 1)],
        )?;
        Ok(leadership)
    }

    fn append(&mut self, member: &Member, leadership: Leadership) -> Result<Vec<Ack>> {
        let done = append_all(self.args, member, &leadership)?;
        let seconds = done.took.as_secs_f64();
        let records = done.acks.len() as u64 * RECORDS_PER_APPEND;
        let median = per_mille(&done.waits, 500);
        let slow = per_mille(&done.waits, 990);

        self.report.step(
            format!(
                "{} tasks appended {records} records in {} batches in {seconds:.2} s: {:.0} records/s, {:.1} \
                 batches per sync; latency of an append: {} (median), {} (99th percentile)",
                self.args.tasks,
                done.batches,
                records as f64 / seconds,
                done.batches as f64 / done.syncs.max(1) as f64,
                latency(median),
                latency(slow),
            ),
            Figures::Append {
                tasks: self.args.tasks,
                records,
                batches: done.batches,
                seconds,
                syncs: done.syncs,
                append_median_ms: median.as_secs_f64() * 1e3,
                append_99_ms: slow.as_secs_f64() * 1e3,
            },
            &[
                ("every append was acknowledged once, with its own offset", distinct(&done.acks)),
                ("every acknowledged append is durable", below(&done.acks, member.ends().durable_end.0)),
            ],
        )?;
        Ok(done.acks)
    }

    fn freeze(&mut self, member: &Member, acks: &[Ack]) -> Result<SnapshotId> {
        let begun = self.machine.monotonic();
        let loader = member.loader();
        let image = block_on(loader.wait_for(member.ends().high_watermark))?;
        let topics = image.topics().len();
        let partitions = image.topics().partition_count();
        let frozen = block_on(loader.write_snapshot())?;
        let took = self.machine.monotonic().saturating_sub(begun);

        self.report.step(
            format!(
                "wrote a snapshot of {} topics and {} partitions at offset {}: {} bytes in {}",
                topics,
                partitions,
                frozen.id.end_offset,
                frozen.bytes,
                latency(took)
            ),
            Figures::Freeze {
                id: frozen.id.to_string(),
                bytes: frozen.bytes,
                records: image.snapshot_records()?.count(),
            },
            &[("it contains every topic that was appended", topics == acks.len())],
        )?;
        Ok(frozen.id)
    }

    fn kill(&mut self, member: Member, acks: &[Ack]) -> Result<Vec<Ack>> {
        let directory_id = member.key().directory_id;
        let clean = node::close_and_check(member)?;
        let acks_before_kill = acks_before_kill(acks.len());
        let killed =
            kill::run_and_kill(self.dir, CHILD_EPOCH, directory_id, self.args.tasks, acks_before_kill)?;
        self.report.step(
            format!(
                "closed the log; a child process opened it, became leader of epoch {}, and was killed with \
                 SIGKILL during its appends, after {} acknowledgements",
                CHILD_EPOCH,
                killed.len()
            ),
            Figures::Kill { acknowledged: killed.len(), closed_clean: clean },
            &[("the log was closed cleanly before", clean)],
        )?;
        Ok(killed)
    }

    fn recover(&mut self, acks: &[Ack]) -> Result<()> {
        let begun = self.machine.monotonic();
        let member = node::start_controller(self.dir)?;
        let report = member.open_report();
        let took = self.machine.monotonic().saturating_sub(begun);
        let torn = report.torn_tail.as_ref().map_or(0, |tail| tail.bytes);
        let missing = workload::missing(&member, acks)?;

        self.report.step(
            format!(
                "opened the log again in {}: {} of {} acknowledged appends are there with the same bytes; \
                 truncated {torn} bytes (torn write), rewrote {} bytes",
                latency(took),
                acks.len() as u64 - missing,
                acks.len(),
                report.rewritten_bytes,
            ),
            Figures::Recover {
                open_ms: took.as_secs_f64() * 1e3,
                acknowledged: acks.len(),
                missing,
                torn_bytes: torn,
                rewritten_bytes: report.rewritten_bytes,
                end_offset: member.ends().end.0,
            },
            &[
                ("no acknowledged append is missing", missing == 0),
                ("the last epoch is that of the child process", report.last_epoch == CHILD_EPOCH),
            ],
        )?;
        node::close(member)
    }

    fn load(&mut self, snapshot: SnapshotId, acks: &[Ack]) -> Result<Member> {
        // A loader begins at the end of a start, so only a new start shows how long it needs.
        let member = node::start_controller(self.dir)?;
        let begun = self.machine.monotonic();
        let leadership = block_on(node::lead(&member))?;

        let loader = member.loader();
        let image = loader.image();
        let topics = image.topics().len();
        let partitions = image.topics().partition_count();
        let took = self.machine.monotonic().saturating_sub(begun);

        self.report.step(
            format!(
                "became leader of epoch {} and loaded the snapshot and the log: {} topics, {} partitions in {}",
                leadership.epoch(),
                topics,
                partitions,
                latency(took)
            ),
            Figures::Load { topics, partitions, ms: took.as_secs_f64() * 1e3 },
            &[
                ("it started with the snapshot", loader.loaded_snapshot() == Some(snapshot)),
                ("every acknowledged topic is there", topics >= acks.len()),
                ("every topic has its eight partitions", partitions == topics * 8),
            ],
        )?;
        Ok(member)
    }

    fn close(&mut self, member: Member) -> Result<()> {
        let end = member.ends().end;
        node::close(member)?;
        let member = node::start_controller(self.dir)?;
        let report = member.open_report();
        self.report.step(
            format!("closed the log and opened it once more; this read only {} batch(es)", report.batches),
            Figures::Close { batches_read: report.batches, end_offset: member.ends().end.0 },
            &[("the log end offset is unchanged", member.ends().end == end)],
        )?;
        node::close(member)
    }
}

fn append_all(args: &DemoArgs, member: &Member, leadership: &Leadership) -> Result<Appended> {
    let load = Load { tasks: args.tasks, appends: args.records.div_ceil(RECORDS_PER_APPEND) };
    let bar = progress_bar(load.appends * RECORDS_PER_APPEND);

    let done = block_on(workload::append(member, leadership, load, &|_| {
        bar.inc(RECORDS_PER_APPEND);
        Ok(())
    }));

    bar.finish_and_clear();
    done
}

/// A progress bar that is shown on a terminal only. It has no colours, so `NO_COLOR` changes nothing.
fn progress_bar(len: u64) -> ProgressBar {
    let bar = ProgressBar::with_draw_target(Some(len), ProgressDrawTarget::stderr());
    match ProgressStyle::with_template("    appending {bar:40} {human_pos}/{human_len} records, {per_sec}") {
        Ok(style) => bar.with_style(style),
        Err(error) => {
            say(format_args!("note: {error}"));
            bar
        }
    }
}

/// Acknowledgements after which the child is killed: few enough to be quick, enough for many syncs.
fn acks_before_kill(appended: usize) -> usize {
    (appended / 5).clamp(100, 5_000)
}

fn distinct(acks: &[Ack]) -> bool {
    acks.windows(2).all(|pair| matches!(pair, [a, b] if a.offset < b.offset))
}

fn below(acks: &[Ack], durable_end: i64) -> bool {
    acks.last().is_some_and(|ack| ack.offset < durable_end)
}
