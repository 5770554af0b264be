//! A directory of one test, on one back end, and the ways to run something there.

use super::answer::answer;
use super::{Way, chain};
use kraftlog::bare_log::{MetadataDir, OpenError};
use kraftlog::{LogConfig, MetadataLog, OpenReport};
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use kraftlog_io::{BackendReport, Disk, Rt};
use std::cell::{Cell, RefCell};
use std::future::Future;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::time::Duration;

/// Something that is to run beside others.
pub type Client = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A directory of one test, on one back end.
pub struct Place {
    pub rt: Arc<dyn Rt>,
    pub backend: BackendReport,
    /// The directory.
    pub(super) dir: PathBuf,
    /// What is kept for as long as a place is on it.
    pub(super) ground: Rc<Ground>,
    count: Rc<Cell<u32>>,
}

/// What a directory is on: a real disk or a simulated machine.
pub(super) enum Ground {
    /// Removed when dropped.
    Real(#[expect(dead_code, reason = "it is held, not read")] tempfile::TempDir),
    Sim(Machine),
}

thread_local! {
    /// What the places of this thread are on, the newest last.
    static GROUNDS: RefCell<Vec<Weak<Ground>>> = const { RefCell::new(Vec::new()) };
}

/// Runs a future to its end, as [`Place::run`] of the newest place of this thread does. Without a place, it blocks the thread.
pub fn wait<T>(future: impl Future<Output = T>) -> T {
    match GROUNDS.with_borrow(|grounds| grounds.iter().rev().find_map(Weak::upgrade)).as_deref() {
        Some(Ground::Sim(machine)) => machine.block_on(future),
        _ => kraftlog_io::rt::block_on(future),
    }
}

pub(super) fn run_on_rt<T>(rt: &dyn Rt, future: impl Future<Output = T>) -> T {
    let mut answer = None;
    rt.block_on(std::pin::pin!(async { answer = Some(future.await) }));
    answer.expect("a runtime returns when the future is done")
}

impl Place {
    pub fn new(way: Way) -> Place {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let root = temporary.path().to_path_buf();
        let (rt, backend) = way.open_rt(&root).expect("the way is available");
        Place::on(Ground::Real(temporary), rt, backend, &root)
    }

    pub fn simulated(seed: u64, latency: Latency) -> Place {
        let machine = Machine::with_disk(SimDisk::new(FileSystem::Weak, seed), latency, seed);
        let (rt, backend) = (machine.rt(), machine.backend());
        Place::on(Ground::Sim(machine), rt, backend, Path::new("/"))
    }

    fn on(ground: Ground, rt: Arc<dyn Rt>, backend: BackendReport, root: &Path) -> Place {
        let dir = root.join("node");
        let place = Place { rt, backend, dir, ground: Rc::new(ground), count: Rc::default() };
        GROUNDS.with_borrow_mut(|grounds| grounds.push(Rc::downgrade(&place.ground)));
        place.make_dir(&place.dir);
        place
    }

    /// An empty directory beside the others on the same back end.
    pub fn another(&self) -> Place {
        self.count.set(self.count.get() + 1);
        let dir = self.dir.with_file_name(format!("node-{}", self.count.get()));
        let place = self.at(dir);
        place.make_dir(&place.dir);
        place
    }

    /// Another directory of the same back end that may be there.
    pub fn at(&self, dir: PathBuf) -> Place {
        Place {
            rt: Arc::clone(&self.rt),
            backend: self.backend.clone(),
            dir,
            ground: Rc::clone(&self.ground),
            count: Rc::clone(&self.count),
        }
    }

    pub fn path(&self) -> &Path {
        &self.dir
    }

    pub fn part(&self) -> PathBuf {
        self.dir.join("__cluster_metadata-0")
    }

    pub fn segment(&self, base: i64) -> PathBuf {
        self.part().join(format!("{base:020}.log"))
    }

    /// Limits the bytes that a simulated disk can store.
    pub fn set_capacity(&self, bytes: u64) {
        self.sim_disk().set_capacity(Some(bytes));
    }

    pub fn sim_disk(&self) -> &SimDisk {
        let Ground::Sim(machine) = &*self.ground else { panic!("the disk is not simulated") };
        machine.disk()
    }

    // ---- running something

    /// Runs a future to its end. On a simulated machine nothing runs but in here.
    pub fn run<T>(&self, future: impl Future<Output = T>) -> T {
        run_on_rt(&*self.rt, future)
    }

    /// Runs clients beside each other until all are done: each on a thread of its own, or as tasks of the
    /// simulated machine, whose order the seed decides.
    pub fn together(&self, clients: Vec<Client>) {
        let (started, answers): (Vec<Client>, Vec<_>) = clients
            .into_iter()
            .map(|client| {
                let (done, is_done) = answer();
                let client: Client = Box::pin(async {
                    client.await;
                    done.give(());
                });
                (client, is_done)
            })
            .unzip();
        match &*self.ground {
            Ground::Real(_) => std::thread::scope(|scope| {
                for client in started {
                    scope.spawn(|| kraftlog_io::rt::block_on(client));
                }
            }),
            Ground::Sim(machine) => started.into_iter().for_each(|client| machine.spawn(client)),
        }
        self.run(async {
            for is_done in answers {
                is_done.get().await;
            }
        });
    }

    /// Runs work on a lane of its own, with the lane's disk.
    pub fn on_disk<T, F>(&self, work: impl FnOnce(Arc<dyn Disk>) -> F + Send + 'static) -> T
    where
        T: Send + 'static,
        F: Future<Output = T> + 'static,
    {
        let (done, is_done) = answer();
        let lane = self.rt.spawn_lane(
            "test",
            &self.dir,
            Box::new(move |disk| Box::pin(async move { done.give(work(disk).await) })),
        );
        lane.expect("a lane");
        self.run(is_done.get())
    }

    /// Waits for something that only shows on the disk.
    pub fn wait_until(&self, is_so: impl Fn() -> bool) {
        while !is_so() {
            self.run(self.rt.sleep(Duration::from_millis(1)));
        }
    }

    /// Lets a simulated machine do what is left to do.
    pub(super) fn run_until_idle(&self) {
        if let Ground::Sim(machine) = &*self.ground {
            machine.run_until_idle();
        }
    }

    // ---- the log

    pub fn try_lock(&self) -> Result<MetadataDir, OpenError> {
        self.run(MetadataDir::with_rt(&self.dir, Arc::clone(&self.rt), self.backend.clone()))
    }

    pub fn lock(&self) -> MetadataDir {
        self.try_lock().expect("the directory is free")
    }

    pub fn try_open(&self, config: LogConfig) -> Result<(MetadataLog, OpenReport), OpenError> {
        MetadataLog::open_blocking(self.lock(), config)
    }

    /// Waits until a log that was dropped has drained.
    pub fn settle(&self) {
        drop(self.lock());
    }

    pub fn open_with(&self, config: LogConfig) -> (MetadataLog, OpenReport) {
        self.try_open(config).unwrap_or_else(|error| panic!("{}", chain(&error)))
    }

    pub fn open(&self) -> (MetadataLog, OpenReport) {
        self.open_with(LogConfig::default())
    }

    pub fn refused(&self) -> OpenError {
        match self.try_open(LogConfig::default()) {
            Ok((_, report)) => panic!("opened: {report}"),
            Err(error) => error,
        }
    }
}
