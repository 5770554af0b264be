//! The simulated disk as a test sees it: copies, crashes, hooks, and access to files without a machine.
//!
//! `lane_disk.rs` is the same disk as a program sees it.

use super::crash::{self, AllCrashes};
use super::fault::{Fault, Step};
use super::image::{FileSystem, Image};
use super::inode::{Covered, Inode};
use crate::error::{IoError, Op, Result};
use crate::lock::{DirId, HeldLock, LockError};
use parking_lot::Mutex;
use rustix::io::Errno;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Called before each step. It may look at the disk, and return a fault for the step.
pub type StepHook = Box<dyn FnMut(&SimDisk, &Step) -> Option<Fault> + Send>;

type SyncHook = Box<dyn FnMut(&SimDisk, &Step) + Send>;

/// A simulated disk. Clones are handles of the same disk; [`fork`](SimDisk::fork) copies it.
#[derive(Clone)]
pub struct SimDisk {
    shared: Arc<Shared>,
}

struct Shared {
    id: u64,
    state: Mutex<State>,
    // Not in the state, so that a hook can use the disk.
    step_hook: Mutex<Option<StepHook>>,
    sync_hook: Mutex<Option<SyncHook>>,
}

pub(super) struct State {
    pub(super) image: Image,
    pub(super) rng: fastrand::Rng,
    steps: u64,
    pub(super) prefers_one_step: bool,
    /// How often each file is open.
    open: BTreeMap<Inode, usize>,
    locked: BTreeSet<Inode>,
}

/// A sync that has begun and not ended.
pub(super) struct RunningSync {
    step: Step,
    covered: Covered,
    fault: Option<Fault>,
    /// The content is written out and not durable.
    pub(super) is_write_out: bool,
}

impl std::fmt::Debug for SimDisk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SimDisk").field("id", &self.shared.id).finish_non_exhaustive()
    }
}

impl SimDisk {
    /// An empty disk. The seed decides the details of faults.
    pub fn new(file_system: FileSystem, seed: u64) -> SimDisk {
        SimDisk::with_image(Image::new(file_system), seed)
    }

    fn with_image(image: Image, seed: u64) -> SimDisk {
        static NEXT_ID: AtomicU64 = AtomicU64::new(1);
        let state = State {
            image,
            rng: fastrand::Rng::with_seed(seed),
            steps: 0,
            prefers_one_step: false,
            open: BTreeMap::new(),
            locked: BTreeSet::new(),
        };
        let shared = Shared {
            id: NEXT_ID.fetch_add(1, Ordering::Relaxed),
            state: Mutex::new(state),
            step_hook: Mutex::new(None),
            sync_hook: Mutex::new(None),
        };
        SimDisk { shared: Arc::new(shared) }
    }

    /// An independent copy, with everything that is not durable yet. It has no hooks and no locks.
    ///
    /// A sync that runs during the copy never ends on it.
    pub fn fork(&self, seed: u64) -> SimDisk {
        SimDisk::with_image(self.shared.state.lock().image.clone(), seed)
    }

    /// The disk after a power cut now. The seed decides which of the unsynced changes survive. One crash in
    /// eight keeps all of them and one in eight none, because real crashes often do.
    pub fn crash(&self, seed: u64) -> SimDisk {
        let mut rng = fastrand::Rng::with_seed(seed);
        let kind = rng.u8(..8);
        self.crash_choosing(seed, &mut |of| match kind {
            0 => 0,
            1 => of - 1,
            // Mostly old versions, or mostly new ones.
            2 | 3 if rng.u8(..8) > 0 => 0,
            4 | 5 if rng.u8(..8) > 0 => of - 1,
            _ => rng.usize(..of),
        })
    }

    /// The disk after a power cut now. `choose` gets the number of versions that a sector, length, or name
    /// can have and returns the one to use: 0 is the durable one, the last one is the newest.
    pub fn crash_choosing(&self, seed: u64, choose: &mut dyn FnMut(usize) -> usize) -> SimDisk {
        let image = self.shared.state.lock().image.clone();
        SimDisk::with_image(crash::crash(&image, choose), seed)
    }

    /// The next of all disks that a power cut now can leave; `None` after the last one. Use one `walk` for
    /// all calls, and do not change the disk between them.
    pub fn next_crash(&self, walk: &mut AllCrashes, seed: u64) -> Option<SimDisk> {
        if !walk.advance() {
            return None;
        }
        let mut number = 0;
        Some(self.crash_choosing(seed, &mut |of| {
            let answer = walk.answer(number, of);
            number += 1;
            answer
        }))
    }

    /// The number of possible results of a power cut now, counted up to `most`.
    pub fn crashes(&self, most: usize) -> usize {
        let image = self.shared.state.lock().image.clone();
        let mut walk = AllCrashes::default();
        let mut count = 0;
        while count < most && walk.advance() {
            let mut number = 0;
            crash::crash(&image, &mut |of| {
                let answer = walk.answer(number, of);
                number += 1;
                answer
            });
            count += 1;
        }
        count
    }

    /// Sets the function that is called before each step. It may use the disk, but not set or clear a hook.
    pub fn on_step(&self, hook: impl FnMut(&SimDisk, &Step) -> Option<Fault> + Send + 'static) {
        *self.shared.step_hook.lock() = Some(Box::new(hook));
    }

    /// Sets the function that is called at the end of each sync, just before the sync takes effect: the last
    /// moment at which a power cut can lose a part of what it covers. The step is the one that began it.
    pub fn on_sync_end(&self, hook: impl FnMut(&SimDisk, &Step) + Send + 'static) {
        *self.shared.sync_hook.lock() = Some(Box::new(hook));
    }

    /// Removes both hooks.
    pub fn clear_hook(&self) {
        // Dropped outside of the locks: what a hook owns may use the disk.
        let step_hook = self.shared.step_hook.lock().take();
        let sync_hook = self.shared.sync_hook.lock().take();
        drop((step_hook, sync_hook));
    }

    /// Limits the bytes that the disk can store; `None` removes the limit.
    pub fn set_capacity(&self, bytes: Option<u64>) {
        self.shared.state.lock().image.capacity_bytes = bytes;
    }

    /// Lets a log write and sync each group in one step, as with `RWF_DSYNC`. That makes only its own bytes durable, and each error is a
    /// failed sync. By default, and on a copy of this disk, there are two steps.
    pub fn set_prefers_one_step(&self, prefers_one_step: bool) {
        self.shared.state.lock().prefers_one_step = prefers_one_step;
    }

    /// The number of steps so far.
    pub fn steps(&self) -> u64 {
        self.shared.state.lock().steps
    }

    /// How many files are open. A file that is open twice counts twice.
    pub fn open_files(&self) -> usize {
        self.shared.state.lock().open.values().sum()
    }

    // ---- access from a test: not a step, and durable at once

    /// The content of a file as programs see it; `None` if it does not exist.
    pub fn read(&self, path: &Path) -> Option<Vec<u8>> {
        let state = self.shared.state.lock();
        let inode = state.image.look_up(path).ok()?;
        state.image.read(inode, 0, usize::MAX).ok()
    }

    /// Creates or replaces a file, and creates missing parent directories.
    ///
    /// # Errors
    /// If the path or a parent has another type, or the disk is full.
    pub fn write(&self, path: &Path, content: &[u8]) -> std::io::Result<()> {
        if let Some(parent) = path.parent() {
            self.make_dir(parent)?;
        }
        let mut state = self.shared.state.lock();
        let image = &mut state.image;
        let inode = match image.look_up(path) {
            Ok(inode) => inode,
            Err(_) => image.create(path, 0o644, true)?,
        };
        image.set_len(inode, 0)?;
        if image.write(inode, 0, content)? < content.len() {
            return Err(Errno::NOSPC.into());
        }
        image.sync_everything();
        Ok(())
    }

    /// Creates a directory and its missing parents.
    ///
    /// # Errors
    /// If a parent is a file.
    pub fn make_dir(&self, path: &Path) -> std::io::Result<()> {
        let mut state = self.shared.state.lock();
        let parents: Vec<&Path> = path.ancestors().collect();
        for dir in parents.into_iter().rev() {
            if state.image.look_up(dir).is_err() {
                state.image.create_dir(dir)?;
            }
        }
        state.image.sync_everything();
        Ok(())
    }

    /// Removes a file.
    ///
    /// # Errors
    /// If it does not exist.
    pub fn remove_file(&self, path: &Path) -> std::io::Result<()> {
        let mut state = self.shared.state.lock();
        state.image.remove(path)?;
        state.image.sync_everything();
        Ok(())
    }

    /// All files by path, with their content as programs see it.
    pub fn files(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        let state = self.shared.state.lock();
        let mut paths = Vec::new();
        state.image.walk(&mut |path, _| paths.push(PathBuf::from(path)));
        let read = |path: &PathBuf| state.image.read(state.image.look_up(path).ok()?, 0, usize::MAX).ok();
        paths.into_iter().filter_map(|path| Some((path.clone(), read(&path)?))).collect()
    }

    /// A hash of all paths and contents as programs see them.
    pub fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.shared.state.lock().image.walk(&mut |path, file| {
            path.hash(&mut hasher);
            file.len.live().hash(&mut hasher);
            for (index, sector) in &file.sectors {
                if let Some(sector) = sector.live() {
                    index.hash(&mut hasher);
                    sector.hash(&mut hasher);
                }
            }
        });
        hasher.finish()
    }
}

/// What machines and lanes use.
impl SimDisk {
    pub(super) fn dir_id(&self, dir: &Path) -> Result<DirId> {
        let failed = |e: Errno| IoError::new(Op::Lock, dir, e);
        let state = self.shared.state.lock();
        let inode = state.image.look_up(dir).map_err(failed)?;
        state.image.dir(inode).map_err(failed)?;
        Ok(DirId::simulated(self.shared.id, inode))
    }

    pub(super) fn lock_dir(&self, dir: &Path) -> std::result::Result<Box<dyn HeldLock>, LockError> {
        let inode = self.dir_id(dir)?.inode();
        if !self.shared.state.lock().locked.insert(inode) {
            return Err(LockError::Locked { path: dir.to_path_buf(), holder_pid: None, this_process: true });
        }
        Ok(Box::new(SimLock { disk: self.clone(), inode }))
    }

    pub(super) fn with<T>(&self, work: impl FnOnce(&mut State) -> T) -> T {
        work(&mut self.shared.state.lock())
    }

    /// Counts a step and calls the hook.
    pub(super) fn begin(&self, step: &mut Step) -> Option<Fault> {
        step.number = self.with(|state| {
            state.steps += 1;
            state.steps
        });
        // Taken out while it runs, so that it can use the disk.
        let mut hook = self.shared.step_hook.lock().take()?;
        let fault = hook(self, step);
        self.shared.step_hook.lock().get_or_insert(hook);
        fault
    }

    /// Takes a step that happens completely or not at all. A step without an answer for `skipped` cannot be
    /// skipped.
    pub(super) fn take<T>(
        &self,
        mut step: Step,
        skipped: Option<T>,
        work: impl FnOnce(&mut State) -> std::result::Result<T, Errno>,
    ) -> Result<T> {
        let done = match (self.begin(&mut step), skipped) {
            (Some(Fault::Fails(errno)), _) => Err(errno),
            (Some(Fault::Skipped), Some(answer)) => Ok(answer),
            _ => self.with(work),
        };
        done.map_err(|errno| IoError::new(step.op, &step.path, errno))
    }

    /// Begins a sync; `cover` says what it covers.
    pub(super) fn begin_sync(
        &self,
        mut step: Step,
        cover: impl FnOnce(&Image) -> std::result::Result<Covered, Errno>,
    ) -> Result<RunningSync> {
        let fault = self.begin(&mut step);
        match self.with(|state| cover(&state.image)) {
            Ok(covered) => Ok(RunningSync { step, covered, fault, is_write_out: false }),
            Err(errno) => Err(IoError::new(step.op, &step.path, errno)),
        }
    }

    /// Ends a sync. Only now is anything durable, or lost if the sync fails.
    pub(super) fn end_sync(&self, sync: RunningSync) -> Result<()> {
        let RunningSync { step, covered, fault, is_write_out } = sync;
        let hook = self.shared.sync_hook.lock().take();
        if let Some(mut hook) = hook {
            hook(self, &step);
            self.shared.sync_hook.lock().get_or_insert(hook);
        }
        let failed = |errno| Err(IoError::new(step.op, &step.path, errno));
        self.with(|state| match fault {
            Some(Fault::Fails(errno)) => failed(errno),
            Some(Fault::Skipped) => Ok(()),
            Some(Fault::LostSync { cache_keeps }) => {
                let State { image, rng, .. } = state;
                image.fail_sync(&covered, cache_keeps, &mut || rng.bool());
                failed(Errno::IO)
            }
            _ if is_write_out => Ok(()),
            _ => {
                let State { image, open, .. } = state;
                image.end_sync(&covered);
                image.forget_nameless(|inode| open.contains_key(&inode));
                Ok(())
            }
        })
    }
}

impl State {
    pub(super) fn opened(&mut self, inode: Inode) {
        *self.open.entry(inode).or_default() += 1;
    }

    pub(super) fn closed(&mut self, inode: Inode) {
        if let Some(count) = self.open.get_mut(&inode) {
            *count -= 1;
            if *count == 0 {
                self.open.remove(&inode);
            }
        }
    }
}

struct SimLock {
    disk: SimDisk,
    inode: Inode,
}

impl HeldLock for SimLock {
    fn is_intact(&self) -> bool {
        true
    }
}

impl Drop for SimLock {
    fn drop(&mut self) {
        self.disk.with(|state| state.locked.remove(&self.inode));
    }
}
