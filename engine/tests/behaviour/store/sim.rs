//! A simulated machine with one store, and a handle for the tests that apply to both kinds.

use crate::raft_store::id;
use crate::support::sim_node::{DIR, part, used_bytes};
use kraftlog::bare_log::{LogKind, MetadataDir};
use kraftlog::io::Op;
use kraftlog::io::sim::{Errno, Fault, FileSystem, Latency, Machine, SimDisk, Step};
use kraftlog::raft_store::RaftStoreOptions;
use kraftlog::store::{SnapshotReader, SnapshotWriter, StoreError, Ticket};
use kraftlog::wal::WalOptions;
use kraftlog::{Bytes, EngineError, OpenReport, Preallocation, RaftStore, Wal};
use std::fmt::Debug;
use std::ops::{Deref, Range};
use std::path::{Path, PathBuf};
use std::sync::mpsc::channel;
use std::time::Duration;

pub(crate) const STORES: [LogKind; 2] = [LogKind::Wal, LogKind::RaftStore];
/// Two small appends fit into such a segment.
pub(crate) const SMALL_SEGMENT_BYTES: u64 = 200;

pub(crate) struct Sim {
    machine: Machine,
    /// A Raft store gets the same values.
    pub(crate) options: WalOptions,
}

#[derive(Debug, Clone)]
pub(crate) enum Store {
    Wal(Wal),
    Raft(RaftStore),
}

impl Deref for Sim {
    type Target = Machine;

    fn deref(&self) -> &Machine {
        &self.machine
    }
}

impl Sim {
    /// The steps of its disk take no time.
    pub(crate) fn new() -> Sim {
        Sim::with_latency(Latency::None, 1)
    }

    /// The steps of its disk take time, so calls interleave.
    pub(crate) fn slow(seed: u64) -> Sim {
        Sim::with_latency(Latency::Between(50, 200), seed)
    }

    fn with_latency(latency: Latency, seed: u64) -> Sim {
        let disk = SimDisk::new(FileSystem::Weak, seed);
        disk.make_dir(Path::new(DIR)).unwrap();
        Sim { machine: Machine::with_disk(disk, latency, seed), options: WalOptions::default() }
    }

    pub(crate) fn with_small_segments(mut self) -> Sim {
        self.options.segment_bytes_max = SMALL_SEGMENT_BYTES;
        self
    }

    pub(crate) fn without_tail_cache(mut self) -> Sim {
        self.options.tail_cache_bytes_max = 0;
        self
    }

    pub(crate) fn without_preallocation(mut self) -> Sim {
        self.options.preallocation = Preallocation::None;
        self
    }

    /// Another machine with the same options.
    pub(crate) fn restart_on(&self, disk: SimDisk) -> Sim {
        Sim { machine: Machine::with_disk(disk, Latency::None, 1), options: self.options.clone() }
    }

    /// Nothing survives that was not synced.
    pub(crate) fn power_cut(&self) -> Sim {
        self.restart_on(self.disk().crash_choosing(0, &mut |_| 0))
    }

    pub(crate) async fn lock(&self) -> MetadataDir {
        MetadataDir::with_rt(Path::new(DIR), self.rt(), self.backend()).await.unwrap()
    }

    pub(crate) fn try_open(&self, kind: LogKind) -> Result<(Store, OpenReport), EngineError> {
        self.block_on(async {
            let dir = self.lock().await;
            if kind == LogKind::Wal {
                return self.options.open_in(dir).await.map(|(wal, report)| (Store::Wal(wal), report));
            }

            let mut options = RaftStoreOptions::default();
            options.segment_bytes_max = self.options.segment_bytes_max;
            options.queue_bytes_max = self.options.queue_bytes_max;
            options.tail_cache_bytes_max = self.options.tail_cache_bytes_max;
            options.preallocation = self.options.preallocation;
            options.open_in(dir).await.map(|(store, report)| (Store::Raft(store), report))
        })
    }

    #[track_caller]
    pub(crate) fn open(&self, kind: LogKind) -> Store {
        self.try_open(kind).unwrap().0
    }

    #[track_caller]
    pub(crate) fn wal(&self) -> Wal {
        let Store::Wal(wal) = self.open(LogKind::Wal) else { unreachable!() };
        wal
    }

    #[track_caller]
    pub(crate) fn raft_store(&self) -> RaftStore {
        let Store::Raft(store) = self.open(LogKind::RaftStore) else { unreachable!() };
        store
    }

    /// The error of an open, which must change no file.
    #[track_caller]
    pub(crate) fn refusal(&self, kind: LogKind) -> EngineError {
        let before = self.disk().files();
        let error = self.try_open(kind).unwrap_err();
        assert!(self.disk().files() == before, "the files have changed: {error:?}");
        error
    }

    pub(crate) async fn sleep_micros(&self, micros: u64) {
        self.rt().sleep(Duration::from_micros(micros)).await;
    }

    /// Waits until the work that a store defers is done.
    pub(crate) fn rest(&self) {
        self.block_on(self.sleep_micros(2_000_000));
    }

    /// Another application takes the last free byte.
    pub(crate) fn fill_disk(&self) {
        self.disk().set_capacity(Some(used_bytes(self.disk())));
    }

    /// Until the hook of the disk is cleared, this step fails on the files with this suffix.
    pub(crate) fn fail(&self, op: Op, suffix: &'static str, errno: Errno) {
        self.disk().on_step(move |_, step| {
            (step.op == op && has_suffix(&step.path, suffix)).then_some(Fault::Fails(errno))
        });
    }

    /// The steps of the disk during `work`, and during the background work that needs no timer.
    pub(crate) fn steps_of(&self, work: impl FnOnce()) -> Vec<Step> {
        self.run_until_idle();
        let (keep, steps) = channel();
        self.disk().on_step(move |_, step| {
            keep.send(step.clone()).unwrap();
            None
        });

        work();
        self.run_until_idle();
        self.disk().clear_hook();
        steps.try_iter().collect()
    }

    /// The bytes that `work` reads from segments.
    pub(crate) fn bytes_read_by(&self, work: impl FnOnce()) -> u64 {
        let is_read = |step: &&Step| step.op == Op::Read && has_suffix(&step.path, ".log");
        self.steps_of(work).iter().filter(is_read).map(|step| step.len).sum()
    }

    /// The files in the folder of the log, sorted by name.
    pub(crate) fn files(&self, suffix: &str) -> Vec<PathBuf> {
        let is_wanted = |path: &PathBuf| path.starts_with(part("")) && has_suffix(path, suffix);
        self.disk().files().into_keys().filter(is_wanted).collect()
    }

    #[track_caller]
    pub(crate) fn last_file(&self, suffix: &str) -> PathBuf {
        self.files(suffix).pop().unwrap()
    }

    pub(crate) fn edit(&self, path: &Path, change: impl FnOnce(&mut Vec<u8>)) {
        let mut bytes = self.disk().read(path).unwrap();
        change(&mut bytes);
        self.disk().write(path, &bytes).unwrap();
    }

    pub(crate) fn remove(&self, path: &Path) {
        self.disk().remove_file(path).unwrap();
    }
}

/// Calls a method that both types have.
macro_rules! of_both {
    ($store:expr, $handle:ident => $call:expr) => {
        match $store {
            Store::Wal($handle) => $call,
            Store::Raft($handle) => $call,
        }
    };
}

/// All entries of a Raft store have term 1.
impl Store {
    pub(crate) fn range(&self) -> Range<u64> {
        match self {
            Store::Wal(wal) => wal.offsets(),
            Store::Raft(store) => store.indexes(),
        }
    }

    pub(crate) async fn submit(&self, bytes: impl AsRef<[u8]>) -> Result<Ticket, EngineError> {
        match self {
            Store::Wal(wal) => wal.submit([bytes]).await,
            Store::Raft(store) => store.append_entries(store.indexes().end, [(1, bytes)]).await,
        }
    }

    pub(crate) async fn append(&self, bytes: impl AsRef<[u8]>) -> Result<(), EngineError> {
        self.submit(bytes).await?.durable().await
    }

    pub(crate) async fn records(&self) -> Vec<String> {
        match self {
            Store::Wal(wal) => crate::wal::records(wal).await,
            Store::Raft(store) => {
                let entries = store.entries(.., usize::MAX).await.unwrap();
                entries.iter().map(|entry| String::from_utf8(entry.bytes.to_vec()).unwrap()).collect()
            }
        }
    }

    pub(crate) async fn save_state(&self, state: impl AsRef<[u8]>) -> Result<(), EngineError> {
        match self {
            Store::Wal(wal) => wal.save_state(state).await,
            Store::Raft(store) => store.save_hard_state(state).await,
        }
    }

    pub(crate) fn state(&self) -> Option<Bytes> {
        match self {
            Store::Wal(wal) => wal.state(),
            Store::Raft(store) => store.hard_state(),
        }
    }

    pub(crate) async fn purge_before(&self, end: u64) -> Result<u64, EngineError> {
        match self {
            Store::Wal(wal) => wal.purge_before(end).await,
            Store::Raft(store) => store.purge(id(end - 1, 1)).await,
        }
    }

    pub(crate) async fn create_snapshot(&self, end: u64) -> Result<SnapshotWriter, EngineError> {
        match self {
            Store::Wal(wal) => wal.create_snapshot(end).await,
            Store::Raft(store) => store.create_snapshot(id(end - 1, 1), "metadata").await,
        }
    }

    pub(crate) async fn write_snapshot(&self, end: u64, state: impl AsRef<[u8]>) -> Result<(), EngineError> {
        let mut writer = self.create_snapshot(end).await?;
        writer.write_all(state.as_ref()).await?;
        writer.freeze().await
    }

    pub(crate) async fn open_snapshot(&self) -> Result<Option<SnapshotReader>, EngineError> {
        of_both!(self, handle => Ok(handle.open_snapshot().await?.map(|snapshot| snapshot.reader)))
    }

    pub(crate) async fn snapshot_bytes(&self) -> Vec<u8> {
        self.open_snapshot().await.unwrap().unwrap().read_to_end().await.unwrap()
    }

    pub(crate) async fn purge_to_snapshot(&self) -> Result<u64, EngineError> {
        of_both!(self, handle => handle.purge_to_snapshot().await)
    }

    pub(crate) async fn flush(&self) -> Result<(), EngineError> {
        of_both!(self, handle => handle.flush().await)
    }

    pub(crate) async fn close(&self) -> Result<(), EngineError> {
        of_both!(self, handle => handle.close().await)
    }
}

#[track_caller]
pub(crate) fn store_error(result: Result<impl Debug, EngineError>) -> StoreError {
    let error = result.unwrap_err();
    let Some(refusal) = error.downcast_ref::<StoreError>() else { panic!("{error:?}") };
    refusal.clone()
}

pub(crate) fn has_suffix(path: &Path, suffix: &str) -> bool {
    path.to_str().unwrap().ends_with(suffix)
}
