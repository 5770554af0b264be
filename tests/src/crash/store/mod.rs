//! The log as the store of a Raft library: each call on several logs, with a power cut before each step, and with each step failed.
//!
//! The next open must not refuse. It must find a store that the [reference](Store::apply) passes during the call, or the last one if the call
//! has returned. Its high watermark is at most what the log was told, and at least what a snapshot or an earlier open has shown.
//!
//! In a sample, the log then repeats the call and makes each of the others. The power fails again during that, or during the recovery.

mod calls;
mod cases;
mod reference;

pub use calls::{call, compare_answers, look};
pub use cases::{Case, Subject};
pub use reference::{Answer, Blob, Call, Entry, Id, Store};

use super::check::{self, chain, guarded};
use super::exhaustive::{Bounds, images};
use super::faults::faults_of;
use super::mistakes::{self, Mistake};
use super::report::{Tally, Violation};
use super::{NODE_DIR, trace_event};
use crate::support::sim_node::used_bytes;
use kraftlog::{EngineError, MetadataLog};
use kraftlog_io::sim::{Fault, Latency, Machine, SimDisk, Step};
use parking_lot::Mutex;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::sync::Arc;

/// For `cargo test`. The log continues on one in `recovery_every` different disks.
pub const QUICK: Bounds = Bounds { crashes_max: 3, recovery_every: 30 };
/// It tries everything that [`QUICK`] tries.
pub const THOROUGH: Bounds = Bounds { crashes_max: 24, recovery_every: 5 };

/// In a log that continues, the power fails again after the open, before one in this many steps, and at the end.
const SECOND_CUT_EVERY: u64 = 32;

/// What the next open may find.
#[derive(Debug, Hash)]
struct Promise {
    /// One of these, except for its high watermark.
    stores: Vec<Store>,
    committed_min: i64,
}

impl Promise {
    fn check(&self, found: &Store) -> Result<(), String> {
        let is_same = |store: &Store| Store { committed: found.committed, ..store.clone() } == *found;
        let told = self.stores.iter().filter(|store| is_same(store)).map(|store| store.committed).max();
        let told =
            told.ok_or_else(|| format!("the log has {found:?}, which is none of {:?}", self.stores))?;

        let allowed = self.committed_min.max(found.snapshot_end())..=told;
        if !allowed.contains(&found.committed) {
            return Err(format!("the high watermark is {}, not in {allowed:?}", found.committed));
        }
        Ok(())
    }
}

/// A copy of the disk, with what was promised until then.
struct Moment {
    at: String,
    disk: SimDisk,
    promise: Arc<Promise>,
}

/// What the disk of a run knows.
struct Watched {
    promise: Arc<Promise>,
    /// The disk is copied before one in this many steps; with 0, never.
    copies_every: u64,
    moments: Vec<Moment>,
    steps: Vec<Step>,
}

/// A log beside its reference.
struct Run<'a> {
    machine: &'a Machine,
    watched: &'a Mutex<Watched>,
    log: MetadataLog,
    store: Store,
}

impl Run<'_> {
    fn promise(&self, stores: Vec<Store>) {
        let mut watched = self.watched.lock();
        watched.promise = Arc::new(Promise { stores, committed_min: watched.promise.committed_min });
    }

    /// Copies the disk now.
    fn moment(&self, at: &str) {
        let mut watched = self.watched.lock();
        let (disk, promise) = (self.machine.disk().fork(0), Arc::clone(&watched.promise));
        watched.moments.push(Moment { at: at.to_owned(), disk, promise });
    }

    /// Makes a call, which must have the answer of the reference.
    async fn call(&mut self, what: &Call) -> Result<(), String> {
        let (expected, found) = self.try_call(what).await;
        compare_answers(expected, &found).map_err(|why| format!("{what:?}: {why}"))
    }

    async fn try_call(&mut self, what: &Call) -> (Answer, Result<i64, EngineError>) {
        trace_event(&format_args!("{what:?}"));
        let (expected, passed) = self.store.apply(what);
        self.promise(passed);

        let found = call(&self.log, what).await;
        if compare_answers(expected, &found).is_ok() {
            self.promise(vec![self.store.clone()]);
        }
        (expected, found)
    }

    /// Makes a call in which one step fails. Unless that fences the log, a crash must leave what the log shows, and the call must work again.
    async fn call_with_fault(&mut self, case: &Case, failed: &Step) -> Result<(), String> {
        let what = &case.call;
        let (_, passed) = self.store.clone().apply(what);
        let (expected, found) = self.try_call(what).await;
        if found.is_ok() {
            if let [.., before, after] = &passed[..]
                && may_lose_start(case, failed, before, after)
            {
                self.promise(vec![before.clone(), after.clone()]);
            }
            return compare_answers(expected, &found);
        }
        if self.log.ends().is_fenced {
            return Ok(());
        }

        self.store = look(&self.log).await?;
        let promise = Arc::clone(&self.watched.lock().promise);
        promise.check(&self.store).map_err(|why| format!("after {found:?}: {why}"))?;
        self.promise(vec![self.store.clone()]);
        self.moment(&format!("after {found:?}"));

        self.call(what).await.map_err(|why| format!("after {found:?}: {why}"))
    }
}

/// A call that only moves the start succeeds although it cannot write `kraftlog.state`, or cannot get the space for it.
/// Until that file is written, open may find the freed entries.
fn may_lose_start(case: &Case, failed: &Step, before: &Store, after: &Store) -> bool {
    let only_frees = before.start < after.start && before.snapshots.last() == after.snapshots.last();
    only_frees && (case.is_disk_full || failed.path.ends_with("kraftlog.state.tmp"))
}

/// Opens the log of a disk, compares it with the promise, and does the work. Returns what was watched, and what was wrong.
fn run(
    case: &Case,
    disk: SimDisk,
    watched: Watched,
    fault: Option<(&Step, Fault)>,
    work: impl AsyncFnOnce(&mut Run<'_>) -> Result<(), String>,
) -> (Vec<Moment>, Vec<Step>, Result<(), String>) {
    let (promise, phase) = (Arc::clone(&watched.promise), disk.fingerprint() >> 32);
    disk.set_prefers_one_step(case.writes_in_one_step());
    let machine = Machine::with_disk(disk, case.latency(), 1);

    let fault = fault.map(|(step, fault)| (step.number, fault));
    let watched = Arc::new(Mutex::new(watched));
    let hooked = Arc::clone(&watched);
    let copy = move |when: &str, disk: &SimDisk, step: &Step| {
        let mut watched = hooked.lock();
        if step.changes() && (phase + step.number).checked_rem(watched.copies_every) == Some(0) {
            let promise = Arc::clone(&watched.promise);
            watched.moments.push(Moment { at: format!("{when} {step}"), disk: disk.fork(0), promise });
        }
    };
    let (copy_at_end, hooked) = (copy.clone(), Arc::clone(&watched));
    machine.disk().on_step(move |disk, step| {
        trace_event(step);
        copy("before", disk, step);
        hooked.lock().steps.push(step.clone());
        fault.filter(|(number, _)| *number == step.number).map(|(_, fault)| fault)
    });
    if case.latency() != Latency::None {
        machine.disk().on_sync_end(move |disk, step| copy_at_end("at the end of", disk, step));
    }

    let ended = guarded(|| {
        machine.block_on(async {
            let opened = check::open(&machine, &case.config()).await;
            let log = opened.map_err(|error| format!("open: {}", chain(&*error)))?;
            let store = look(&log).await?;
            promise.check(&store)?;

            let committed_min = store.committed;
            watched.lock().promise = Arc::new(Promise { stores: vec![store.clone()], committed_min });
            work(&mut Run { machine: &machine, watched: &watched, log, store }).await
        })
    });
    machine.disk().clear_hook();

    let mut watched = watched.lock();
    (std::mem::take(&mut watched.moments), std::mem::take(&mut watched.steps), ended.flatten())
}

fn watching(promise: Arc<Promise>, copies_every: u64) -> Watched {
    Watched { promise, copies_every, moments: Vec::new(), steps: Vec::new() }
}

/// Runs a case on a new disk. The steps are those of its call, and so are the moments, unless a step fails.
fn run_case(case: &Case, fault: Option<(&Step, Fault)>) -> (Vec<Moment>, Vec<Step>, Result<(), String>) {
    let disk = SimDisk::new(case.file_system(), 1);
    disk.make_dir(Path::new(NODE_DIR)).expect("the disk is empty");
    let new = Arc::new(Promise { stores: vec![Store::default()], committed_min: 0 });

    run(case, disk, watching(new, 0), fault, async |run| {
        for call in &case.before {
            run.call(call).await?;
        }
        run.watched.lock().steps.clear();
        run.watched.lock().copies_every = u64::from(fault.is_none());

        if case.is_disk_full {
            let disk = run.machine.disk();
            disk.set_capacity(Some(used_bytes(disk)));
        }

        mistakes::pause(false);
        let called = match fault {
            None => run.call(&case.call).await,
            Some((step, _)) => run.call_with_fault(case, step).await,
        };
        mistakes::pause(true);

        run.moment("after the call");
        called
    })
}

/// Cuts the power at every moment of the call. An injected mistake is made only in that call.
pub fn cut_power(case: &Case, bounds: Bounds, tally: &mut Tally) -> Option<Violation> {
    mistakes::paused(|| explore(case, None, bounds, tally).err())
}

/// Fails each step of the call in each way. Then the process ends, or the power fails.
pub fn fail_steps(case: &Case, tally: &mut Tally) -> Option<Violation> {
    mistakes::paused(|| {
        let (_, steps, _) = run_case(case, None);
        let mut faults =
            steps.iter().flat_map(|step| faults_of(step.op).iter().map(move |fault| (step, *fault)));
        faults.find_map(|fault| explore(case, Some(fault), QUICK, tally).err())
    })
}

/// Cuts the power in the cases of one call, which makes a mistake. Returns the first violation.
pub fn find(subject: Subject, mistake: &'static Mistake, tally: &mut Tally) -> Option<Violation> {
    mistakes::inject(Some(mistake));
    let cases = Case::first_round();
    let found =
        cases.iter().filter(|case| case.subject == subject).find_map(|case| cut_power(case, QUICK, tally));
    mistakes::inject(None);
    found
}

fn explore(
    case: &Case,
    fault: Option<(&Step, Fault)>,
    bounds: Bounds,
    tally: &mut Tally,
) -> Result<(), Violation> {
    let violation = |what: String, at: &str, disk: &SimDisk| Violation {
        what,
        replay: format!("--store {}{}", case.number, if fault.is_some() { " --faults" } else { "" }),
        history: format!("{case:?}"),
        at: fault.map_or(at.to_owned(), |(step, fault)| format!("{fault:?} in {step}; {at}")),
        disk: disk.fork(0),
    };

    tally.runs += 1;
    let (moments, _, ended) = run_case(case, fault);
    if let Err(what) = ended {
        let disk = moments.last().map_or(SimDisk::new(case.file_system(), 0), |last| last.disk.fork(0));
        return Err(violation(what, "no power cut", &disk));
    }

    for Moment { at, disk, promise } in &moments {
        tally.moments += 1;
        // With the first disk, only the process has ended.
        let oldest = disk.crash_choosing(0, &mut |_| 0);
        let crashes = images(disk, bounds.crashes_max, case.number as u64);
        let durable = oldest.fingerprint().rotate_left(1);
        let crashes = [oldest].into_iter().chain(crashes).map(|image| (image, 0));

        for (image, unsynced) in [(disk.fork(0), durable)].into_iter().chain(crashes) {
            let print = image.fingerprint() ^ unsynced;
            judge(case, &image, print, promise, bounds, tally).map_err(|what| violation(what, at, &image))?;
        }
    }
    Ok(())
}

/// Opens a disk, unless one with the same fingerprint and promise was opened before.
fn judge(
    case: &Case,
    image: &SimDisk,
    print: u64,
    promise: &Arc<Promise>,
    bounds: Bounds,
    tally: &mut Tally,
) -> Result<(), String> {
    let mut hasher = DefaultHasher::new();
    (promise, case.setting).hash(&mut hasher);
    tally.images += 1;
    if !tally.seen.insert((print, hasher.finish())) {
        return Ok(());
    }
    if !print.is_multiple_of(bounds.recovery_every) {
        return only_open(case, image.fork(1), Arc::clone(promise));
    }

    let watched = watching(Arc::clone(promise), SECOND_CUT_EVERY);
    let (moments, _, ended) = run(case, image.fork(1), watched, None, async |run| {
        run.moment("after the open");
        run.machine.disk().set_capacity(None);
        for call in cases::afterwards(&case.call, &run.store) {
            run.call(&call).await?;
        }
        run.moment("at the end");
        Ok(())
    });
    ended?;

    moments.into_iter().zip(print..).try_for_each(|(Moment { at, disk, promise }, seed)| {
        tally.images += 1;
        *tally.events.entry("second power cut").or_default() += 1;
        only_open(case, disk.crash(seed), promise)
            .map_err(|what| format!("after a second power cut {at}: {what}"))
    })
}

fn only_open(case: &Case, disk: SimDisk, promise: Arc<Promise>) -> Result<(), String> {
    run(case, disk, watching(promise, 0), None, async |_| Ok(())).2
}
