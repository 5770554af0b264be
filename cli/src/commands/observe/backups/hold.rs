//! Keeps the records in the copy that one of the stores lacks.

use kraftlog_core::Offset;
use kraftlog_core::bare_log::RetentionHold;
use kraftlog_io::access::FILE_MODE;
use kraftlog_io::{PortableDisk, atomic, rt};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

/// In the copy. It has the temporary files, and `END_FILE`.
pub(super) const WORK_DIR: &str = ".backup";
/// The offset up to which all stores have the records. It is only a hint for the retention of the next run.
const END_FILE: &str = "end";
/// While a store is down, the copy grows by at most this much.
const HELD_BYTES_MAX: u64 = 1 << 30;

pub(super) struct Hold {
    of_log: RetentionHold,
    path: PathBuf,
    /// For each store.
    ends: Mutex<Vec<Offset>>,
    /// An earlier run has written a backup.
    pub(super) had_backups: bool,
}

impl Hold {
    /// Keeps the records since the last backup of an earlier run, or all.
    pub(super) fn read(copy: &Path, stores: usize) -> Hold {
        let path = copy.join(WORK_DIR).join(END_FILE);
        let text = kraftlog_core::internal::read_text(&path).unwrap_or_default();
        let end = Offset(text.trim().parse().unwrap_or(0));

        let of_log = RetentionHold::new(HELD_BYTES_MAX);
        of_log.keep_from(end);
        Hold { of_log, path, ends: Mutex::new(vec![end; stores]), had_backups: end > Offset::ZERO }
    }

    pub(super) fn of_log(&self) -> RetentionHold {
        self.of_log.clone()
    }

    /// The store with this number has the records before `end`.
    pub(super) fn mark_stored(&self, store: usize, end: Offset) {
        let mut ends = self.ends.lock().unwrap_or_else(PoisonError::into_inner);
        ends[store] = end;
        let least = ends.iter().copied().fold(end, Ord::min);

        self.of_log.keep_from(least);
        // With an older hint, the next run keeps more.
        let _ = rt::block_on(atomic::replace(
            &*PortableDisk::new(),
            &self.path,
            format!("{least}\n").as_bytes(),
            FILE_MODE,
        ));
    }
}
