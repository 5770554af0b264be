//! The logs that are compared, behind one trait. The module of each one says what makes an append durable.

mod fjall;
mod kraftlog;
mod okaywal;
mod raft_engine;
mod raft_log;
mod redb;

use std::path::Path;

/// Largest number of clients.
pub(crate) const CLIENTS_MAX: usize = 64;

/// A log in its own directory. All methods panic on an error.
pub(crate) trait Log: Sync {
    /// Appends `copies` copies of `batch`. On return they are on stable storage.
    fn append(&self, client: usize, batch: &[u8], copies: usize);

    /// Reads all batches. Returns the number of bytes.
    fn read(&self) -> u64;

    /// Reads one batch of the first client, which `random` chooses. Returns the number of bytes.
    fn read_one(&self, random: u64) -> u64;

    /// Closes the log cleanly.
    fn close(self: Box<Self>);
}

/// Opens the log in a directory, which is empty at first.
pub(crate) type Open = fn(&Path) -> Box<dyn Log>;

/// Our side of each pair.
pub(crate) const OURS: Open = kraftlog::open;

/// The names of the other crates, and how to open them.
pub(crate) const RIVALS: [(&str, Open); 5] = [
    ("raft-engine", raft_engine::open),
    ("raft-log", raft_log::open),
    ("okaywal", okaywal::open),
    ("fjall", fjall::open),
    ("redb", redb::open),
];

/// This one cannot find an entry by its number, so it has no `read_one`.
pub(crate) const WITHOUT_INDEX: &str = "okaywal";

/// The version of a crate in `Cargo.lock`.
pub(crate) fn version(name: &str) -> &'static str {
    let lock = include_str!("../../Cargo.lock");
    let package = lock.split(&format!("name = \"{name}\"\nversion = \"")).nth(1);
    package.and_then(|rest| rest.split('"').next()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use kraftlog_benches::{clients, input};

    #[test]
    fn every_log_returns_all_batches_after_it_was_opened_again() {
        let batch = input::batch_of(512);
        for (name, open) in RIVALS.into_iter().chain([("kraftlog", OURS)]) {
            let dir = tempfile::tempdir().expect("a directory");
            let log = open(dir.path());
            clients::threads(8, |client| (0..3).for_each(|_| log.append(client, &batch, 2)));
            log.close();
            for _ in 0..2 {
                let log = open(dir.path());
                assert_eq!(log.read(), 8 * 3 * 2 * batch.len() as u64, "{name}");
                assert!(name == WITHOUT_INDEX || log.read_one(u64::MAX) == batch.len() as u64, "{name}");
                log.close();
            }
        }
    }

    #[test]
    fn the_lock_file_has_the_version_of_every_log() {
        for (name, _) in RIVALS {
            assert!(version(name).contains('.'), "{name}");
        }
    }
}
