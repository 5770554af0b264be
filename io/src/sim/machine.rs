//! The simulated machine: one thread on which lanes and clients take turns. The seed decides the order, and
//! the clock jumps to the next deadline when no task can run.
//!
//! The future of a lane need not be `Send`, so a machine stays on the thread that created it. Its [`Rt`] may be stored anywhere,
//! but only that thread can run the machine. Nothing happens between two calls of
//! [`block_on`](Machine::block_on).

use super::clock::{Clock, Latency};
use super::disk::SimDisk;
use super::image::FileSystem;
use super::lane_disk::LaneDisk;
use crate::disk::BoxFuture;
use crate::error::{IoError, Op, Result};
use crate::lock::{DirId, HeldLock, LockError};
use crate::probe::BackendReport;
use crate::rt::{LaneFn, LocalFuture, Rt};
use parking_lot::Mutex;
use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};
use std::future::Future;
use std::marker::PhantomData;
use std::path::Path;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Wake, Waker};
use std::thread::ThreadId;
use std::time::Duration;

/// The wall clock when a simulated machine is switched on, since the Unix epoch.
const SWITCHED_ON: Duration = Duration::from_secs(1_700_000_000);

/// A run with more turns is reported as endless. A turn is less than a microsecond of real work, so no run
/// that ends needs as many.
const TURNS_MAX: u64 = 50_000_000;

type TaskId = u64;
type Tasks = BTreeMap<TaskId, Task>;

/// A task with its waker. Tests count the allocations of a program, so a turn makes none of its own.
struct Task {
    future: LocalFuture<'static, ()>,
    waker: Waker,
}

thread_local! {
    /// The tasks of this thread's machines. Taken out while they run.
    static TASKS: RefCell<HashMap<u64, Tasks>> = RefCell::new(HashMap::new());
}

/// A simulated machine. Dropping it ends all tasks where they are, and leaves its disk as it is, with the
/// page cache and without the effect of running syncs. [`SimDisk::crash`] is a power cut.
pub struct Machine {
    rt: Arc<SimRt>,
    /// Neither `Send` nor `Sync`.
    _not_send: PhantomData<*const ()>,
}

struct SimRt {
    id: u64,
    seed: u64,
    thread: ThreadId,
    disk: SimDisk,
    latency: Latency,
    clock: Arc<Clock>,
    /// The tasks that can run, each at most once.
    ready: Arc<Mutex<Vec<TaskId>>>,
    next_task: AtomicU64,
    /// Lanes before their first turn. A task can start one during its own turn.
    new_lanes: Mutex<Vec<(TaskId, LaneFn)>>,
    power: Mutex<Power>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Power {
    Idle,
    Running,
    Off,
}

impl Machine {
    /// A machine with an empty disk, a weak file system, and no latency.
    pub fn new(seed: u64) -> Machine {
        Machine::with_disk(SimDisk::new(FileSystem::Weak, seed), Latency::None, seed)
    }

    /// A machine with this disk.
    pub fn with_disk(disk: SimDisk, latency: Latency, seed: u64) -> Machine {
        static NEXT_ID: AtomicU64 = AtomicU64::new(1);
        let rt = SimRt {
            id: NEXT_ID.fetch_add(1, Ordering::Relaxed),
            seed,
            thread: std::thread::current().id(),
            disk,
            latency,
            clock: Arc::new(Clock::new(seed)),
            ready: Arc::default(),
            next_task: AtomicU64::new(1),
            new_lanes: Mutex::default(),
            power: Mutex::new(Power::Idle),
        };
        Machine { rt: Arc::new(rt), _not_send: PhantomData }
    }

    /// The runtime for a node on this machine.
    pub fn rt(&self) -> Arc<dyn Rt> {
        Arc::clone(&self.rt) as Arc<dyn Rt>
    }

    /// The description of this back end in a node's reports.
    pub fn backend(&self) -> BackendReport {
        BackendReport { backend: "sim", reason: Some(format!("simulated, seed {}", self.rt.seed)) }
    }

    /// The disk of this machine.
    pub fn disk(&self) -> &SimDisk {
        &self.rt.disk
    }

    /// Starts a task that takes turns with the others.
    pub fn spawn(&self, client: impl Future<Output = ()> + 'static) {
        self.rt.start(self.rt.new_task(), Box::pin(client));
    }

    /// Runs the machine until `future` ends.
    ///
    /// # Panics
    /// If no task can run and none sleeps, if the run does not end, if a task panics, and if it is called
    /// from a task of this machine.
    pub fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        let mut answer = None;
        self.rt.drive(pin!(async { answer = Some(future.await) }));
        let Some(answer) = answer else { unreachable!("the machine runs until the future ends") };
        answer
    }

    /// Runs the machine until no task can run. Tasks that sleep go on sleeping.
    pub fn run_until_idle(&self) {
        self.rt.turns(None, &mut || false);
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        *self.rt.power.lock() = Power::Off;
        let lanes = std::mem::take(&mut *self.rt.new_lanes.lock());
        drop(lanes);
        // Taken out first, because dropping a task may access the others.
        let tasks = TASKS.with_borrow_mut(|all| all.remove(&self.rt.id));
        drop(tasks);
        self.rt.clock.clear();
    }
}

fn with_tasks<T>(machine: u64, work: impl FnOnce(&mut Tasks) -> T) -> T {
    TASKS.with_borrow_mut(|all| work(all.entry(machine).or_default()))
}

/// Adds a task to the ready list.
struct TaskWaker {
    id: TaskId,
    ready: Arc<Mutex<Vec<TaskId>>>,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        let mut ready = self.ready.lock();
        if !ready.contains(&self.id) {
            ready.push(self.id);
        }
    }
}

impl SimRt {
    fn new_task(&self) -> TaskId {
        self.next_task.fetch_add(1, Ordering::Relaxed)
    }

    /// Takes turns until `future` ends.
    fn drive(&self, mut future: Pin<&mut dyn Future<Output = ()>>) {
        let id = self.new_task();
        self.ready.lock().push(id);
        let waker = self.waker(id);
        self.turns(Some(id), &mut || future.as_mut().poll(&mut Context::from_waker(&waker)).is_ready());
    }

    fn start(&self, id: TaskId, future: LocalFuture<'static, ()>) {
        let task = Task { future, waker: self.waker(id) };
        with_tasks(self.id, |tasks| tasks.insert(id, task));
        self.ready.lock().push(id);
    }

    fn waker(&self, id: TaskId) -> Waker {
        Waker::from(Arc::new(TaskWaker { id, ready: Arc::clone(&self.ready) }))
    }

    /// Takes turns. `poll` is the turn of the task `main` and returns whether to stop. Without a `main`, it
    /// stops when no task can run.
    fn turns(&self, main: Option<TaskId>, poll: &mut dyn FnMut() -> bool) {
        assert!(
            std::thread::current().id() == self.thread,
            "a simulated machine runs on the thread that created it; make blocking calls on that thread"
        );
        let _running = Running::begin(self);
        for _ in 0..TURNS_MAX {
            self.start_lanes();
            let Some(id) = self.next_turn() else {
                if main.is_none() {
                    return;
                }
                assert!(
                    self.clock.jump(),
                    "the simulated machine is blocked: no task can run and none sleeps (seed {})",
                    self.seed
                );
                continue;
            };
            if Some(id) == main {
                if poll() {
                    return;
                }
            } else if let Some(mut task) = with_tasks(self.id, |tasks| tasks.remove(&id))
                && task.future.as_mut().poll(&mut Context::from_waker(&task.waker)).is_pending()
            {
                with_tasks(self.id, |tasks| tasks.insert(id, task));
            }
        }
        panic!("the simulated machine does not end: {TURNS_MAX} turns (seed {})", self.seed);
    }

    fn start_lanes(&self) {
        loop {
            let Some((id, lane)) = self.new_lanes.lock().pop() else { return };
            let disk = Arc::new(LaneDisk::new(&self.disk, &self.clock, self.latency));
            self.start(id, Box::pin(async move { lane(disk).await }));
        }
    }

    /// Chooses the task that runs next.
    fn next_turn(&self) -> Option<TaskId> {
        self.clock.wake_due();
        let mut ready = self.ready.lock();
        let count = ready.len();
        (count > 0).then(|| {
            let chosen = self.clock.turn(count);
            ready.swap_remove(chosen)
        })
    }
}

/// The machine takes turns until this is dropped.
struct Running<'a>(&'a SimRt);

impl<'a> Running<'a> {
    #[track_caller]
    fn begin(rt: &'a SimRt) -> Running<'a> {
        let mut power = rt.power.lock();
        assert!(
            *power != Power::Running,
            "blocking call inside an async context of the same machine; await instead"
        );
        assert!(*power == Power::Idle, "the simulated machine is switched off");
        *power = Power::Running;
        Running(rt)
    }
}

impl Drop for Running<'_> {
    fn drop(&mut self) {
        *self.0.power.lock() = Power::Idle;
    }
}

impl Rt for SimRt {
    fn spawn_lane(&self, _name: &str, dir: &Path, lane: LaneFn) -> Result<()> {
        if *self.power.lock() == Power::Off {
            let cause = std::io::Error::other("the simulated machine is switched off");
            return Err(IoError::new(Op::StartLane, dir, cause));
        }
        self.new_lanes.lock().push((self.new_task(), lane));
        Ok(())
    }

    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
        self.clock.sleep(time)
    }

    fn yield_now(&self) -> BoxFuture<'static, ()> {
        self.clock.sleep(Duration::from_micros(2))
    }

    fn now(&self) -> Duration {
        SWITCHED_ON + self.clock.now()
    }

    fn monotonic(&self) -> Duration {
        self.clock.now()
    }

    fn random(&self) -> u64 {
        self.clock.random()
    }

    fn block_on(&self, future: Pin<&mut dyn Future<Output = ()>>) {
        self.drive(future);
    }

    fn dir_id(&self, dir: &Path) -> Result<DirId> {
        self.disk.dir_id(dir)
    }

    fn lock_dir(&self, dir: &Path) -> std::result::Result<Box<dyn HeldLock>, LockError> {
        self.disk.lock_dir(dir)
    }
}
