//! okaywal. `commit` returns after an `fdatasync`, which writers that wait share.
//!
//! It is made to lose its entries soon: full files are handed over and used again. Here one file holds everything. It is filled
//! with zeros when it is created, before the measurement. Entries can be read in order only while the log opens, with their
//! CRCs, so `read` has nothing left to do.

use super::Log;
use kraftlog_benches::place::must;
use okaywal::{Configuration, Entry, EntryId, LogManager, SegmentReader, WriteAheadLog};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Size of the only file: more than any measurement writes.
const FILE_BYTES: u32 = 384 << 20;

struct Okaywal {
    path: PathBuf,
    log: WriteAheadLog,
    bytes: Arc<AtomicU64>,
}

/// Counts the bytes of the entries.
#[derive(Debug, Default)]
struct Reader {
    bytes: Arc<AtomicU64>,
}

impl LogManager for Reader {
    fn recover(&mut self, entry: &mut Entry<'_>) -> io::Result<()> {
        let chunks = entry.read_all_chunks()?.unwrap_or_default();
        self.bytes.fetch_add(chunks.iter().map(|chunk| chunk.len() as u64).sum(), Ordering::Relaxed);
        Ok(())
    }

    fn checkpoint_to(&mut self, _: EntryId, _: &mut SegmentReader, _: &WriteAheadLog) -> io::Result<()> {
        unreachable!("one file holds the complete log")
    }
}

pub(super) fn open(dir: &Path) -> Box<dyn Log> {
    let reader = Reader::default();
    let bytes = Arc::clone(&reader.bytes);
    let config =
        Configuration::default_for(dir).preallocate_bytes(FILE_BYTES).checkpoint_after_bytes(u64::MAX);
    Box::new(Okaywal { path: dir.to_path_buf(), log: must(config.open(reader), dir), bytes })
}

impl Log for Okaywal {
    fn append(&self, _client: usize, batch: &[u8], copies: usize) {
        let mut entry = must(self.log.begin_entry(), &self.path);
        for _ in 0..copies {
            must(entry.write_chunk(batch), &self.path);
        }
        must(entry.commit(), &self.path);
    }

    fn read(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    fn read_one(&self, _random: u64) -> u64 {
        unreachable!("it has no index")
    }

    fn close(self: Box<Self>) {
        must(self.log.shutdown(), &self.path);
    }
}
