//! fjall, an LSM tree with a journal. `persist` with `SyncData` calls `fdatasync` for everything that was written before. Each
//! client calls it after its write. A batch can also sync itself, but then no other client can write before it has ended.
//!
//! Compression is off. It checks its checksums when it opens the journal and when it reads a table.

use super::Log;
use fjall::{Database, Keyspace, KeyspaceCreateOptions, PersistMode};
use kraftlog_benches::place::must;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

struct Fjall {
    path: PathBuf,
    database: Database,
    batches: Keyspace,
    next: AtomicU64,
}

pub(super) fn open(dir: &Path) -> Box<dyn Log> {
    let database = must(Database::builder(dir).open(), dir);
    let batches = must(database.keyspace("batches", KeyspaceCreateOptions::default), dir);
    let last = batches.last_key_value().map(|last| must(last.key(), dir));
    let last = last.and_then(|key| key.as_ref().try_into().ok()).map(u64::from_be_bytes);
    let next = AtomicU64::new(last.map_or(0, |last| last + 1));
    Box::new(Fjall { path: dir.to_path_buf(), database, batches, next })
}

impl Log for Fjall {
    fn append(&self, _client: usize, batch: &[u8], copies: usize) {
        let mut writes = self.database.batch();
        for _ in 0..copies {
            let key = self.next.fetch_add(1, Ordering::Relaxed).to_be_bytes();
            writes.insert(&self.batches, key, batch);
        }
        must(writes.commit(), &self.path);
        must(self.database.persist(PersistMode::SyncData), &self.path);
    }

    fn read(&self) -> u64 {
        self.batches.iter().map(|entry| must(entry.value(), &self.path).len() as u64).sum()
    }

    fn read_one(&self, random: u64) -> u64 {
        let key = (random % self.next.load(Ordering::Relaxed)).to_be_bytes();
        must(self.batches.get(key), &self.path).expect("the key exists").len() as u64
    }

    fn close(self: Box<Self>) {}
}
