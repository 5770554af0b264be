//! One life of a store on a simulated machine: its calls, what they promise, and copies of its disk.

use super::calls::{Opened, Opener, compare_answers};
use super::files::{check_files, hollow_spare};
use super::reference::{Blob, Call, Kind, Store};
use crate::crash::check::guarded;
use crate::crash::{LATENCIES, NODE_DIR, configs, mistakes, trace_event};
use kraftlog_io::sim::{Fault, FileSystem, Latency, Machine, SimDisk, Step};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

/// Each kind of preallocation, with and without latency. One variant writes and syncs in one step, and one has the rules of ext4.
pub(super) const VARIANTS: usize = 8;

/// The options of a store, and its machine.
#[derive(Debug, Clone, Copy, Hash)]
pub(super) struct Setting {
    pub(super) kind: Kind,
    pub(super) segment_bytes: u64,
    pub(super) variant: usize,
}

/// What the next open may find.
#[derive(Debug, Hash)]
pub(super) struct Promise(Vec<Store>);

/// A copy of the disk, with what was promised until then.
pub(super) struct Moment {
    pub(super) at: String,
    pub(super) disk: SimDisk,
    pub(super) promise: Arc<Promise>,
}

/// Says for each step whether it fails.
pub(super) type Faults = Box<dyn FnMut(&Step) -> Option<Fault> + Send>;

/// What the hooks of the disk share with a life.
pub(super) struct Watched {
    promise: Arc<Promise>,
    /// The disk is copied before one in this many steps; with 0, never.
    pub(super) copies_every: u64,
    pub(super) faults: Option<Faults>,
    has_failed: bool,
    moments: Vec<Moment>,
    pub(super) steps: Vec<Step>,
}

/// What the program does first after a call has failed without a fence.
#[derive(Debug, Clone, Copy)]
pub(super) enum AfterError {
    Repeat,
    Append,
}

/// A store beside its reference.
pub(super) struct Run<'a> {
    pub(super) machine: &'a Machine,
    pub(super) watched: &'a Mutex<Watched>,
    opened: Opened,
    pub(super) store: Store,
    /// `None` once it is used, because only one step fails.
    pub(super) after_error: Option<AfterError>,
    /// A failure has ended the store, so no more calls are made.
    is_over: bool,
}

/// What a life leaves.
pub(super) struct Life {
    /// The last one is the end of the life.
    pub(super) moments: Vec<Moment>,
    pub(super) steps: Vec<Step>,
    pub(super) result: Result<(), String>,
}

impl Setting {
    pub(super) fn opener(self, machine: &Machine) -> Opener {
        Opener {
            kind: self.kind,
            dir: NODE_DIR.into(),
            rt: mistakes::rt(machine),
            backend: machine.backend(),
            segment_bytes: self.segment_bytes,
            preallocation: configs()[self.variant % 4].preallocation,
        }
    }

    fn has_ext4(self) -> bool {
        self.variant == 7
    }

    /// A disk with an empty directory.
    pub(super) fn empty_disk(self) -> SimDisk {
        let disk = SimDisk::new(if self.has_ext4() { FileSystem::Ext4 } else { FileSystem::Weak }, 1);
        disk.make_dir(Path::new(NODE_DIR)).expect("the disk is empty");
        disk
    }

    /// A disk with a new store, which is closed.
    pub(super) fn new_store(self) -> SimDisk {
        static DISKS: Mutex<BTreeMap<(bool, bool), SimDisk>> = Mutex::new(BTreeMap::new());
        let create = || {
            let machine = Machine::with_disk(self.empty_disk(), Latency::None, 1);
            let opener = Opener { rt: machine.rt(), ..Setting { variant: 1, ..self }.opener(&machine) };
            machine.block_on(async { opener.open().await?.close().await }).expect("the disk is sound");
            hollow_spare(&machine);
            machine.disk().fork(1)
        };
        DISKS.lock().entry((self.kind == Kind::Wal, self.has_ext4())).or_insert_with(create).fork(1)
    }

    /// Opens the store of a disk, compares it with the promise, and does the work.
    pub(super) fn live(
        self,
        disk: SimDisk,
        watched: Watched,
        work: impl AsyncFnOnce(&mut Run<'_>) -> Result<(), String>,
    ) -> Life {
        disk.set_prefers_one_step(self.variant == 0);
        let latency = LATENCIES[self.variant / 4];
        let machine = Machine::with_disk(disk, latency, 1);
        let watched = Arc::new(Mutex::new(watched));
        watch(machine.disk(), &watched, latency);

        let result = guarded(|| {
            machine.block_on(async {
                let Some(mut run) = Run::open(self, &machine, &watched).await? else { return Ok(()) };
                work(&mut run).await
            })
        });
        machine.disk().clear_hook();

        let mut watched = watched.lock();
        watched.add_moment("at the end".to_owned(), machine.disk());
        let (moments, steps) = (std::mem::take(&mut watched.moments), std::mem::take(&mut watched.steps));
        Life { moments, steps, result: result.flatten() }
    }

    pub(super) fn only_open(self, disk: SimDisk, promise: &Arc<Promise>) -> Result<(), String> {
        self.live(disk, Watched::new(promise, 0), async |_| Ok(())).result
    }
}

fn watch(disk: &SimDisk, watched: &Arc<Mutex<Watched>>, latency: Latency) {
    let (hooked, phase) = (Arc::clone(watched), disk.fingerprint() >> 32);
    let copy = move |when: &str, disk: &SimDisk, step: &Step| {
        let mut watched = hooked.lock();
        if step.changes() && (phase + step.number).checked_rem(watched.copies_every) == Some(0) {
            watched.add_moment(format!("{when} {step}"), disk);
        }
    };

    let (copy_at_end, hooked) = (copy.clone(), Arc::clone(watched));
    disk.on_step(move |disk, step| {
        trace_event(step);
        copy("before", disk, step);

        let mut watched = hooked.lock();
        watched.steps.push(step.clone());
        let fault = watched.faults.as_mut().and_then(|faults| faults(step));
        watched.has_failed |= fault.inspect(|fault| trace_event(&format_args!("{fault:?}"))).is_some();
        fault
    });
    if latency != Latency::None {
        disk.on_sync_end(move |disk, step| copy_at_end("at the end of", disk, step));
    }
}

impl Promise {
    pub(super) fn of(store: Store) -> Arc<Promise> {
        Arc::new(Promise(vec![store]))
    }

    fn check(&self, found: &Store) -> Result<(), String> {
        let same = self.0.iter().filter(|store| store.has_content_of(found));
        let lowest = same.map(|store| store.durably_committed).min();
        let lowest =
            lowest.ok_or_else(|| format!("the store is {found:?}, which is none of {:?}", self.0))?;

        let highest = self.0.iter().map(|store| store.committed).max().unwrap_or(0);
        let allowed = lowest..=highest.min(found.end());
        if !allowed.contains(&found.committed) {
            return Err(format!("the committed entries end at {}, not in {allowed:?}", found.committed));
        }
        Ok(())
    }
}

impl Watched {
    pub(super) fn new(promise: &Arc<Promise>, copies_every: u64) -> Watched {
        let (promise, moments, steps) = (Arc::clone(promise), Vec::new(), Vec::new());
        Watched { promise, copies_every, faults: None, has_failed: false, moments, steps }
    }

    fn add_moment(&mut self, at: String, disk: &SimDisk) {
        self.moments.push(Moment { at, disk: disk.fork(0), promise: Arc::clone(&self.promise) });
    }
}

impl<'a> Run<'a> {
    /// `None` if a failed step has ended the open.
    async fn open(
        setting: Setting,
        machine: &'a Machine,
        watched: &'a Mutex<Watched>,
    ) -> Result<Option<Run<'a>>, String> {
        let opened = match setting.opener(machine).open().await {
            Ok(opened) => opened,
            Err(_) if watched.lock().has_failed => return Ok(None),
            Err(error) => return Err(format!("open: {error:#}")),
        };

        let store = opened.look().await?;
        let after_error = Some(AfterError::Repeat);
        let mut run = Run { machine, watched, opened, store, after_error, is_over: false };
        let promise = run.promised();
        promise.check(&run.store)?;

        if run.has_failed() {
            // The open may not have recorded its commit index.
            run.store.durably_committed =
                promise.0.iter().map(|store| store.durably_committed).min().unwrap_or(0);
        } else {
            check_files(machine.disk(), &run.store)?;
        }
        run.promise(vec![run.store.clone()]);
        Ok(Some(run))
    }

    fn has_failed(&self) -> bool {
        self.watched.lock().has_failed
    }

    fn promised(&self) -> Arc<Promise> {
        Arc::clone(&self.watched.lock().promise)
    }

    fn promise(&self, stores: Vec<Store>) {
        self.watched.lock().promise = Arc::new(Promise(stores));
    }

    /// Copies the disk now.
    pub(super) fn moment(&self, at: &str) {
        self.watched.lock().add_moment(at.to_owned(), self.machine.disk());
    }

    /// Lets the store finish its work in the background, without a new promise.
    pub(super) async fn rest(&self) {
        self.opened.rest().await;
    }

    /// Makes a call, which must have the answer of the reference, unless a step has failed.
    pub(super) async fn call(&mut self, what: &Call) -> Result<(), String> {
        if self.is_over {
            return Ok(());
        }

        trace_event(&format_args!("{what:?}"));
        let durably_committed = self.store.durably_committed;
        let (expected, passed) = self.store.apply(what);
        self.promise([&self.promised().0[..], &passed].concat());

        let found = self.opened.call(what).await;
        let Err(why) = compare_answers(expected, &found) else {
            if matches!(what, Call::Rest) && self.has_failed() {
                self.store.durably_committed = durably_committed;
            }
            self.promise(vec![self.store.clone()]);
            return Ok(());
        };

        let why = format!("{what:?}: {why}");
        if found.is_ok() || !self.has_failed() {
            return Err(why);
        }
        if self.opened.is_fenced() || matches!(what, Call::Reopen) {
            self.is_over = true;
            return Ok(());
        }
        let recovered = self.recover(what, &passed[0]).await;
        recovered.map_err(|later| format!("{why}; then {later}"))
    }

    /// After an error without a fence, the store must work, and the next write must end all doubt about the failed one.
    async fn recover(&mut self, failed: &Call, old: &Store) -> Result<(), String> {
        let after_error = self.after_error.take().ok_or("nothing, because that is the second error")?;
        let shown = self.opened.look().await?;
        self.promised().check(&shown)?;
        self.store = Store { durably_committed: old.durably_committed, ..shown };

        // A failed append is not in the log. After any other call, the next open may find either result.
        if matches!(failed, Call::Append(..)) && old.end() > 0 {
            self.promise(vec![self.store.clone()]);
        }
        self.moment("after the error");

        let append = Call::Append(self.store.end(), vec![(self.store.last_term(), Blob::new(200, 30))]);
        let next = match after_error {
            AfterError::Repeat => failed,
            AfterError::Append => &append,
        };
        Box::pin(self.call(next)).await?;
        self.moment("after the call that follows the error");
        Ok(())
    }
}
