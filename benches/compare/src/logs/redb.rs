//! redb, a B-tree in one file. A commit with `Durability::Immediate`, the default, calls `fdatasync`, one commit after the
//! other.
//!
//! It writes checksums, but compares them only when it repairs a file after a crash.

use super::Log;
use kraftlog_benches::place::must;
use redb::{Database, ReadableDatabase, ReadableTable, ReadableTableMetadata, TableDefinition};
use std::path::{Path, PathBuf};

const BATCHES: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("batches");

struct Redb {
    path: PathBuf,
    database: Database,
}

pub(super) fn open(dir: &Path) -> Box<dyn Log> {
    let path = dir.join("redb");
    let database = must(Database::create(&path), &path);
    Box::new(Redb { path, database })
}

impl Log for Redb {
    fn append(&self, _client: usize, batch: &[u8], copies: usize) {
        let writes = must(self.database.begin_write(), &self.path);
        {
            let mut batches = must(writes.open_table(BATCHES), &self.path);
            let last = must(batches.last(), &self.path).map(|(key, _)| key.value());
            let next = last.map_or(0, |last| last + 1);
            for key in next..next + copies as u64 {
                must(batches.insert(key, batch), &self.path);
            }
        }
        must(writes.commit(), &self.path);
    }

    fn read(&self) -> u64 {
        let reads = must(self.database.begin_read(), &self.path);
        let batches = must(reads.open_table(BATCHES), &self.path);
        let all = must(batches.iter(), &self.path);
        all.map(|entry| must(entry, &self.path).1.value().len() as u64).sum()
    }

    fn read_one(&self, random: u64) -> u64 {
        let reads = must(self.database.begin_read(), &self.path);
        let batches = must(reads.open_table(BATCHES), &self.path);
        let key = random % must(batches.len(), &self.path);
        must(batches.get(key), &self.path).expect("the key exists").value().len() as u64
    }

    fn close(self: Box<Self>) {}
}
