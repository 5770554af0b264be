//! A `RaftStore` and a `Wal`: each call on several stores, with a kill and a power cut before each step, and with each step failed.
//!
//! The next open must not refuse. It must find a store that the [reference](Store::apply) passes during the call, or the last one if the call
//! has returned. Its commit index is at most what the store was told, and at least what was promised to be durable.
//!
//! In a sample, the store then repeats the call and makes each of the others. The power fails again during that, or during the recovery.
//! [`first_open`] does the same to the open that creates or migrates a directory, and [`lives`] runs random histories with many crashes.

mod calls;
mod cases;
mod files;
mod lives;
mod operation;
mod reference;
mod run;

pub use calls::{Opened, Opener, compare_answers};
pub use cases::{Case, Subject};
pub use lives::lives;
pub use operation::{Mix, Operation};
pub use reference::{Answer, Blob, Call, Entry, Id, Kind, Snapshot, Store};

use super::NODE_DIR;
use super::exhaustive::{Bounds, images};
use super::faults::faults_of;
use super::mistakes::{self, Mistake};
use super::report::{Tally, Violation};
use crate::fixtures;
use crate::support::sim_node::used_bytes;
use kraftlog_io::sim::{Fault, Latency, Machine, SimDisk, Step};
use run::{AfterError, Faults, Life, Moment, Promise, Setting, Watched};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::sync::Arc;

/// For `cargo test`. The store continues on one in `recovery_every` different disks.
pub const QUICK: Bounds = Bounds { crashes_max: 3, recovery_every: 30 };
/// It tries everything that [`QUICK`] tries.
pub const THOROUGH: Bounds = Bounds { crashes_max: 24, recovery_every: 5 };

/// A new directory of each kind, and the stores of 0.2.0 among the fixtures.
pub const FIRST_OPENS: [(Kind, Option<&str>); 14] = [
    (Kind::RaftStore, Some("fd06cba-raft-snapshot")),
    (Kind::RaftStore, Some("fd06cba-raft-closed")),
    (Kind::RaftStore, Some("fd06cba-raft-killed")),
    (Kind::RaftStore, Some("fd06cba-raft-purged")),
    (Kind::RaftStore, Some("fd06cba-raft-restarted")),
    (Kind::RaftStore, Some("fd06cba-raft-identity")),
    (Kind::RaftStore, Some("fd06cba-raft-no-vote")),
    (Kind::Wal, Some("fd06cba-alone-freed")),
    (Kind::Wal, Some("fd06cba-alone-closed")),
    (Kind::Wal, Some("fd06cba-alone-killed")),
    (Kind::Wal, Some("fd06cba-alone-emptied")),
    (Kind::Wal, Some("fd06cba-alone-snapshot")),
    (Kind::RaftStore, None),
    (Kind::Wal, None),
];

/// In a store that continues, the power fails again after the open, before one in this many steps, and at the end.
const SECOND_CUT_EVERY: u64 = 32;

/// One step that fails, and what the program does then.
#[derive(Debug, Clone, Copy)]
struct Failure<'a> {
    step: &'a Step,
    fault: Fault,
    after_error: AfterError,
}

/// Judges the disks that the moments of a life can leave.
struct Judge<'a> {
    setting: Setting,
    /// A store that continues begins with this call.
    interrupted: &'a Call,
    bounds: Bounds,
    replay: String,
    history: String,
}

/// Cuts the power at every moment of the call. An injected mistake is made only in that call.
pub fn cut_power(case: &Case, bounds: Bounds, tally: &mut Tally) -> Option<Violation> {
    mistakes::paused(|| Judge::of(case, bounds, "").life(&run_case(case, None), None, tally))
}

/// Fails each step of the call in each way. Then the process ends, or the power fails.
pub fn fail_steps(case: &Case, tally: &mut Tally) -> Option<Violation> {
    // The reference does not know a state that is saved after the append before it has failed.
    if case.subject == Subject::SaveState && matches!(case.call, Call::AppendAnd(..)) {
        return None;
    }

    let judge = Judge::of(case, QUICK, " --faults");
    mistakes::paused(|| {
        failures(&run_case(case, None).steps).find_map(|failure| {
            let life = run_case(case, Some(failure));
            let has_continued = life.moments.iter().any(|moment| moment.at == "after the error");

            judge.life(&life, Some(failure), tally).or_else(|| {
                let can_append = has_continued && !case.is_disk_full;
                let failure = can_append.then_some(Failure { after_error: AfterError::Append, ..failure })?;
                judge.life(&run_case(case, Some(failure)), Some(failure), tally)
            })
        })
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

/// Cuts the power at every moment of one of the [`FIRST_OPENS`], and fails each of its changes if `with_faults`. The next open must find
/// what an undisturbed one finds.
///
/// # Panics
/// If the undisturbed open fails.
pub fn first_open(number: usize, bounds: Bounds, with_faults: bool, tally: &mut Tally) -> Option<Violation> {
    let (kind, fixture) = FIRST_OPENS[number];
    let setting = Setting { kind, segment_bytes: 6 << 10, variant: number % run::VARIANTS };
    let disk = setting.empty_disk();
    if let Some(name) = fixture {
        let unpacked = fixtures::capture(&format!("earlier-versions/{name}")).unpack();
        load(unpacked.dir(), &disk, Path::new(NODE_DIR)).expect("the fixture can be read");
    }

    let machine = Machine::with_disk(disk.fork(1), Latency::None, 1);
    let opened = machine.block_on(setting.opener(&machine).open()).expect("the directory is sound");
    let promise = Promise::of(machine.block_on(opened.look()).expect("the store is sound"));

    let run = |failure: Option<Failure<'_>>| {
        let mut watched = Watched::new(&promise, u64::from(failure.is_none()));
        watched.faults = failure.map(Failure::faults);
        setting.live(disk.fork(1), watched, async |run| {
            run.moment("after the open");
            Ok(())
        })
    };
    let (replay, history) = (format!("--store-open {number}"), format!("{setting:?}, {fixture:?}"));
    let judge = Judge { setting, interrupted: &Call::Reopen, bounds, replay, history };

    let life = run(None);
    judge.life(&life, None, tally).or_else(|| {
        let mut failures = failures(&life.steps).filter(|failure| with_faults && failure.step.changes());
        failures.find_map(|failure| judge.life(&run(Some(failure)), Some(failure), tally))
    })
}

fn load(from: &Path, disk: &SimDisk, to: &Path) -> std::io::Result<()> {
    if from.is_file() {
        return disk.write(to, &std::fs::read(from)?);
    }

    let mut names =
        from.read_dir()?.map(|entry| Ok(entry?.file_name())).collect::<std::io::Result<Vec<_>>>()?;
    names.sort();
    names.iter().try_for_each(|name| load(&from.join(name), disk, &to.join(name)))
}

fn failures(steps: &[Step]) -> impl Iterator<Item = Failure<'_>> {
    let after_error = AfterError::Repeat;
    steps.iter().flat_map(move |step| {
        faults_of(step.op).iter().map(move |&fault| Failure { step, fault, after_error })
    })
}

impl Failure<'_> {
    fn faults(self) -> Faults {
        let (number, fault) = (self.step.number, self.fault);
        Box::new(move |step| (step.number == number).then_some(fault))
    }
}

/// The steps are those of the call and of the work that follows in the background. So are the moments, unless a step fails.
fn run_case(case: &Case, failure: Option<Failure<'_>>) -> Life {
    let watched = Watched::new(&Promise::of(Store::new(case.setting.kind)), 0);
    case.setting.live(case.setting.new_store(), watched, async |run| {
        for call in &case.before {
            run.call(call).await?;
        }
        if case.is_disk_full {
            let disk = run.machine.disk();
            disk.set_capacity(Some(used_bytes(disk)));
        }

        run.after_error = failure.map(|failure| failure.after_error);
        {
            let mut watched = run.watched.lock();
            watched.steps.clear();
            (watched.copies_every, watched.faults) =
                (u64::from(failure.is_none()), failure.map(Failure::faults));
        }

        mistakes::pause(false);
        let called = run.call(&case.call).await;
        mistakes::pause(true);

        run.moment("after the call");
        run.rest().await;
        called
    })
}

impl<'a> Judge<'a> {
    fn of(case: &'a Case, bounds: Bounds, flag: &str) -> Judge<'a> {
        let (replay, history) = (format!("--store {}{flag}", case.number), format!("{case:?}"));
        Judge { setting: case.setting, interrupted: &case.call, bounds, replay, history }
    }

    fn life(&self, life: &Life, failure: Option<Failure<'_>>, tally: &mut Tally) -> Option<Violation> {
        let violation = |what: String, at: &str, disk: &SimDisk| Violation {
            what,
            replay: self.replay.clone(),
            history: self.history.clone(),
            at: failure.map_or(at.to_owned(), |Failure { step, fault, after_error }| {
                format!("{fault:?} in {step}, then {after_error:?}; {at}")
            }),
            disk: disk.fork(0),
        };

        tally.runs += 1;
        if let Err(what) = &life.result {
            return Some(violation(what.clone(), "no power cut", &life.moments.last()?.disk));
        }

        for Moment { at, disk, promise } in &life.moments {
            tally.moments += 1;
            // With the first disk, only the process has ended.
            let oldest = disk.crash_choosing(0, &mut |_| 0);
            let crashes = images(disk, self.bounds.crashes_max, self.setting.variant as u64);
            let durable = oldest.fingerprint().rotate_left(1);
            let crashes = [oldest].into_iter().chain(crashes).map(|image| (image, 0));

            for (image, unsynced) in [(disk.fork(0), durable)].into_iter().chain(crashes) {
                if let Err(what) = self.image(&image, image.fingerprint() ^ unsynced, promise, tally) {
                    return Some(violation(what, at, &image));
                }
            }
        }
        None
    }

    /// Opens a disk, unless one with the same fingerprint and promise was opened before.
    fn image(
        &self,
        image: &SimDisk,
        print: u64,
        promise: &Arc<Promise>,
        tally: &mut Tally,
    ) -> Result<(), String> {
        let mut hasher = DefaultHasher::new();
        (promise, self.setting).hash(&mut hasher);
        tally.images += 1;
        if !tally.seen.insert((print, hasher.finish())) {
            return Ok(());
        }
        if !print.is_multiple_of(self.bounds.recovery_every) {
            return self.setting.only_open(image.fork(1), promise);
        }

        let life = self.setting.live(image.fork(1), Watched::new(promise, SECOND_CUT_EVERY), async |run| {
            run.moment("after the open");
            run.machine.disk().set_capacity(None);
            for call in cases::afterwards(self.interrupted, &run.store) {
                run.call(&call).await?;
            }
            run.moment("after the last call");
            Ok(())
        });
        life.result?;

        life.moments.into_iter().zip(print >> 1..).try_for_each(|(Moment { at, disk, promise }, seed)| {
            tally.images += 1;
            *tally.events.entry("second power cut").or_default() += 1;
            let opened = self.setting.only_open(disk.crash(seed), &promise);
            opened.map_err(|what| format!("after a second power cut {at}: {what}"))
        })
    }
}
