//! raft-engine, the log of TiKV. `write` with `sync` calls `fdatasync` once for all writers that wait.
//!
//! Compression is off. A region needs consecutive indexes in the order of the calls, so each client has a region of its own,
//! as in TiKV. Reads check the CRC of each block.

use super::{CLIENTS_MAX, Log};
use kraftlog_benches::place::must;
use protobuf::descriptor::UninterpretedOption;
use raft_engine::{Config, Engine, LogBatch, MessageExt, ReadableSize};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

/// Number of entries in one read.
const ENTRIES_AT_ONCE: u64 = 256;

struct RaftEngine {
    path: PathBuf,
    engine: Engine,
    /// The next index of each region.
    next: Vec<AtomicU64>,
}

/// An entry is a protobuf message with a number and bytes. This one comes with protobuf, so no code must be generated.
struct Entries;

impl MessageExt for Entries {
    type Entry = UninterpretedOption;

    fn index(entry: &UninterpretedOption) -> u64 {
        entry.get_positive_int_value()
    }
}

pub(super) fn open(dir: &Path) -> Box<dyn Log> {
    let config = Config {
        dir: dir.display().to_string(),
        batch_compression_threshold: ReadableSize(0),
        ..Config::default()
    };
    let engine = must(Engine::open(config), dir);
    let next = |region| AtomicU64::new(engine.last_index(region).map_or(1, |last| last + 1));
    let next = (0..CLIENTS_MAX as u64).map(next).collect();
    Box::new(RaftEngine { path: dir.to_path_buf(), engine, next })
}

impl Log for RaftEngine {
    fn append(&self, client: usize, batch: &[u8], copies: usize) {
        let first = self.next[client].fetch_add(copies as u64, Ordering::Relaxed);
        let entry = |index| {
            let mut entry = UninterpretedOption::new();
            entry.set_positive_int_value(index);
            entry.set_string_value(batch.to_vec());
            entry
        };
        let entries: Vec<_> = (first..first + copies as u64).map(entry).collect();
        let mut writes = LogBatch::default();
        must(writes.add_entries::<Entries>(client as u64, &entries), &self.path);
        must(self.engine.write(&mut writes, true), &self.path);
    }

    fn read(&self) -> u64 {
        let mut bytes = 0;
        for region in self.engine.raft_groups() {
            let end = self.next[region as usize].load(Ordering::Relaxed);
            let mut from = self.engine.first_index(region).unwrap_or(end);
            while from < end {
                let to = end.min(from + ENTRIES_AT_ONCE);
                let mut entries = Vec::new();
                must(
                    self.engine.fetch_entries_to::<Entries>(region, from, to, None, &mut entries),
                    &self.path,
                );
                bytes += entries.iter().map(|entry| entry.get_string_value().len() as u64).sum::<u64>();
                from = to;
            }
        }
        bytes
    }

    fn read_one(&self, random: u64) -> u64 {
        let index = 1 + random % (self.next[0].load(Ordering::Relaxed) - 1);
        let entry = must(self.engine.get_entry::<Entries>(0, index), &self.path);
        entry.expect("the index exists").get_string_value().len() as u64
    }

    fn close(self: Box<Self>) {}
}
