//! raft-log, the log of Databend's openraft. `flush` with `sync` calls `fdatasync` on a thread.
//!
//! By default, that thread first waits a millisecond for more flushes. Here the wait is zero, which is best for one client. But each
//! flush then has its own sync, so its rows with several clients say little.

use super::Log;
use kraftlog_benches::place::must;
use raft_log::api::raft_log_writer::RaftLogWriter;
use raft_log::{Config, Types};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

struct RaftLog {
    path: PathBuf,
    log: Mutex<raft_log::RaftLog<Entries>>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Entries;

impl Types for Entries {
    /// The term and the index.
    type LogId = (u64, u64);
    type LogPayload = Vec<u8>;
    type Vote = (u64, u64);
    type UserData = String;
    type Callback = SyncSender<io::Result<()>>;

    fn log_index(id: &Self::LogId) -> u64 {
        id.1
    }

    fn payload_size(payload: &Vec<u8>) -> u64 {
        payload.len() as u64
    }
}

pub(super) fn open(dir: &Path) -> Box<dyn Log> {
    let mut config = Config::new(dir.display());
    config.wal.flush_batch_wait = Some(Duration::ZERO);

    let log = must(raft_log::RaftLog::open(Arc::new(config)), dir);
    Box::new(RaftLog { path: dir.to_path_buf(), log: Mutex::new(log) })
}

impl RaftLog {
    /// The log, and the index of its next entry.
    fn lock(&self) -> (MutexGuard<'_, raft_log::RaftLog<Entries>>, u64) {
        let log = self.log.lock().expect("no client has failed");
        let end = Entries::next_log_index(log.log_state().last());
        (log, end)
    }

    fn bytes_of(&self, entries: impl Iterator<Item = io::Result<((u64, u64), Vec<u8>)>>) -> u64 {
        entries.map(|entry| must(entry, &self.path).1.len() as u64).sum()
    }
}

impl Log for RaftLog {
    fn append(&self, _client: usize, batch: &[u8], copies: usize) {
        let (tell, synced) = sync_channel(1);
        let (mut log, end) = self.lock();
        let entries = (end..).take(copies).map(|index| ((1, index), batch.to_vec()));
        must(log.append(entries), &self.path);
        must(log.flush(true, Some(tell)), &self.path);

        drop(log);
        must(synced.recv().expect("the thread of the log answers"), &self.path);
    }

    fn read(&self) -> u64 {
        let (log, end) = self.lock();
        self.bytes_of(log.read(0, end))
    }

    fn read_one(&self, random: u64) -> u64 {
        let (log, end) = self.lock();
        self.bytes_of(log.read(random % end, random % end + 1))
    }

    fn close(self: Box<Self>) {}
}
