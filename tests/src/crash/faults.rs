//! Every step of every operation fails, in every way, and then the process or the machine ends.
//!
//! What was acknowledged before or after the fault must exist when a machine without faults opens the directory,
//! and what was refused must not. Both are checked with the page cache of the process that ended, and after a
//! power cut.

use super::check::{self, Depth};
use super::exhaustive::{self, Bounds, Scenario};
use super::expect::Expect;
use super::node::{Action, Ended, Node};
use super::report::{Tally, Violation};
use super::{LATENCIES, configs};
use kraftlog::bare_log::Role;
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, Latency, SimDisk, Step};
use parking_lot::Mutex;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The ways in which an operation can fail.
pub(super) fn faults_of(op: Op) -> &'static [Fault] {
    const EIO: Fault = Fault::Fails(Errno::IO);
    const FULL: Fault = Fault::Fails(Errno::NOSPC);
    match op {
        Op::Sync | Op::SyncDir => {
            &[EIO, Fault::LostSync { cache_keeps: true }, Fault::LostSync { cache_keeps: false }]
        }
        Op::Write => &[EIO, FULL, Fault::ShortWrite],
        Op::Create | Op::CreateDir | Op::Allocate | Op::Rename => &[EIO, FULL],
        _ => &[EIO],
    }
}

/// What a node does after the operation that failed: a small append, one that rolls, and another small one. `kraftlog.state` is
/// older than the last two, so only the valid batch at the end shows that a wrong bit in the one before it is no torn write.
const AFTER: [Action; 3] = [
    Action::Append { batches: 1, bytes: 100 },
    Action::Append { batches: 1, bytes: 2000 },
    Action::Append { batches: 1, bytes: 100 },
];

/// Faults that change bytes without an error.
const SILENT: [Fault; 2] = [Fault::BitFlip, Fault::Misdirected];

/// A scenario with one fault.
struct Case<'a> {
    scenario: &'a Scenario,
    latency: Latency,
    step: &'a Step,
    fault: Fault,
}

/// The result of a run.
struct Run {
    disk: SimDisk,
    expect: Arc<Expect>,
    ended: Result<(), String>,
}

/// Fails each step of a scenario in each way, without and with latency.
pub fn explore(scenario: &Scenario, tally: &mut Tally) -> Option<Violation> {
    LATENCIES.iter().find_map(|latency| explore_with(scenario, *latency, tally))
}

fn explore_with(scenario: &Scenario, latency: Latency, tally: &mut Tally) -> Option<Violation> {
    let steps = Arc::new(Mutex::new(Vec::new()));
    let record = Arc::clone(&steps);
    run(scenario, latency, move |step| {
        record.lock().push(step.clone());
        None
    });
    let steps = std::mem::take(&mut *steps.lock());
    for step in &steps {
        let case = |fault: &Fault| Case { scenario, latency, step, fault: *fault };
        let failed = faults_of(step.op).iter().find_map(|fault| case(fault).with_error(tally));
        if failed.is_some() {
            return failed;
        }
        let silent: &[Fault] = if matches!(step.op, Op::Write | Op::Read) { &SILENT } else { &[] };
        let corrupted = silent.iter().find_map(|fault| case(fault).with_corruption(tally));
        if corrupted.is_some() {
            return corrupted;
        }
    }
    None
}

impl Case<'_> {
    fn run(&self, tally: &mut Tally) -> Run {
        let (number, fault) = (self.step.number, self.fault);
        tally.runs += 1;
        let fails = move |step: &Step| (step.number == number).then_some(fault);
        run(self.scenario, self.latency, fails)
    }

    /// The step fails and returns an error.
    fn with_error(&self, tally: &mut Tally) -> Option<Violation> {
        let done = self.run(tally);
        if let Err(what) = &done.ended {
            return Some(self.violation(what.clone(), &done.disk));
        }
        let (config, number) = (self.scenario.config(), self.step.number);
        // The process ends, the machine does not.
        tally.images += 1;
        let depth = Depth { crashes_in_recovery: 0, crash_after: true, go_on: true };
        if let Err(what) = check::check(&done.disk, &configs()[config], &done.expect, depth, number) {
            return Some(self.violation(format!("after the end of the process: {what}"), &done.disk));
        }
        let seed = exhaustive::hash(&format!("{} {number} {:?}", self.scenario.name(), self.fault));
        for image in exhaustive::images(&done.disk, 16, seed) {
            if let Err(what) = exhaustive::judge(&image, config, &done.expect, Bounds::default(), tally) {
                return Some(self.violation(format!("after a power cut: {what}"), &image));
            }
        }
        None
    }

    /// The step changes bytes without an error. The log may refuse to open and reads may fail, but they must not
    /// return wrong batches. A flipped bit in the log may look like a torn write only in the last batch.
    fn with_corruption(&self, tally: &mut Tally) -> Option<Violation> {
        let done = self.run(tally);
        tally.images += 1;
        // After a corrupt read, a running node may fail in any way. After a corrupt write, it must notice or be
        // right.
        if let (Err(what), Op::Write) = (&done.ended, self.step.op) {
            return Some(self.violation(what.clone(), &done.disk));
        }
        let config = &configs()[self.scenario.config()];
        let in_log = self.step.op == Op::Write
            && self.step.path.extension().is_some_and(|extension| extension == "log");
        let keeps = match self.fault {
            Fault::BitFlip if in_log && config.role == Role::Voter => done.expect.last_base(),
            // A misdirected write leaves zeros, as a torn group does, and may destroy the only copy of another
            // file.
            _ => 0,
        };
        let number = self.step.number;
        let opened = check::returns_only_what_was_written(&done.disk, config, &done.expect, keeps, number);
        opened.err().map(|what| self.violation(what, &done.disk))
    }

    fn violation(&self, what: String, disk: &SimDisk) -> Violation {
        Violation {
            what,
            replay: format!("--scenario {} --faults", self.scenario.name()),
            history: format!("{:?}, {:?}", self.scenario.actions(), self.latency),
            at: format!("{:?} in {}", self.fault, self.step),
            disk: disk.fork(0),
        }
    }
}

/// Runs a scenario in which steps fail as `fault` says.
fn run(
    scenario: &Scenario,
    latency: Latency,
    mut fault: impl FnMut(&Step) -> Option<Fault> + Send + 'static,
) -> Run {
    let disk = SimDisk::new(scenario.file_system(), 7);
    disk.make_dir(Path::new(super::NODE_DIR)).expect("the disk is empty");
    let config = configs()[scenario.config()].clone();
    let mut node = Node::new(disk, config, latency, Arc::default(), 1);
    let armed_from = Arc::new(AtomicU64::new(u64::MAX));
    let armed = Arc::clone(&armed_from);
    node.machine.disk().on_step(move |_, step| {
        super::trace_event(step);
        if step.number < armed.load(Ordering::SeqCst) { None } else { fault(step) }
    });
    let ended = check::guarded(|| {
        node.block_on(async |node| {
            node.open().await?;
            node.run(&exhaustive::BEFORE).await?;
            armed_from.store(node.machine.disk().steps() + 1, Ordering::SeqCst);
            let tried = node.run_on(scenario.actions()).await;
            if let Err(Ended::Wrong(_)) = tried {
                return tried;
            }
            node.run_on(&AFTER).await
        })
    });
    let disk = node.machine.disk().clone();
    disk.clear_hook();
    let expect = node.promises()();
    drop(node);
    let ended = ended.and_then(|ended| match ended {
        Err(Ended::Wrong(why)) => Err(why),
        // A failure is correct here. What was promised is checked by the caller.
        Err(Ended::Failed(_)) | Ok(()) => Ok(()),
    });
    Run { disk, expect, ended }
}
