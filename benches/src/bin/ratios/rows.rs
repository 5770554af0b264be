//! The rows of small files and snapshots: what kraftlog does and what the plain system calls do.
//!
//! - *Beside a snapshot* is the p99 of the appends while a snapshot is written. On the side of the plain calls,
//!   a second thread writes the same number of bytes in pieces of 256 KiB, and syncs each piece.
//! - *Load* decodes every record of a snapshot into its typed, borrowed form, and reads its fields. The plain
//!   calls only read the same file from the page cache, in steps of 256 KiB, and always on one thread.
//! - *Verify a snapshot on the disk* first removes the file from the page cache, on both sides.
//! - *Write and verify*: kraftlog encodes batches, writes pieces of 256 KiB, reads everything again, and syncs
//!   the file before the snapshot gets its name. The plain calls sync each piece instead, read the file again,
//!   and rename it. Nothing is appended meanwhile, because appends slow a snapshot writer down on purpose.

use crate::table::{Goal, Table, Unit};
use kraftlog_benches::bare::{self, BareLog, Layout};
use kraftlog_benches::clock::{self, Spent};
use kraftlog_benches::input::{self, Records};
use kraftlog_benches::pairs::{self, Pairs};
use kraftlog_benches::subject::{self, Subject, Swapper};
use kraftlog_benches::{clients, place, swap};
use kraftlog_io::BackendChoice;
use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// After this time without an append, a snapshot is written at full speed (`engine/src/lane/pace.rs`).
pub(crate) const QUIET: Duration = Duration::from_millis(1100);

/// Adds the rows of one part of the table for one back end.
pub(crate) type Measure = fn(&mut Table, &Path, &str, BackendChoice);

pub(crate) fn small_files(table: &mut Table, base: &Path, backend: &str, choice: BackendChoice) {
    let dir = place::must(tempfile::tempdir_in(base), base);
    let swapper = Swapper::start(&dir.path().join("ours"), swap::CONTENT, choice);
    let bare_path = dir.path().join("bare");
    let rounds = table.rounds(60);
    table.add("replace a file of 122 B", backend, Unit::Time, Goal::AtMost(1.1), || {
        pairs::alternate(
            rounds,
            || (),
            |()| {
                swapper.replace(4);
                4
            },
            |()| {
                (0..4).for_each(|_| bare::replace(&bare_path, swap::CONTENT));
                4
            },
        )
    });
}

/// The 99th percentile of the appends while a snapshot is written. Both sides write the same number of bytes beside their appends.
pub(crate) fn beside_a_snapshot(table: &mut Table, base: &Path, backend: &str, choice: BackendChoice) {
    let dir = place::must(tempfile::tempdir_in(base), base);
    let ours = Subject::create(dir.path(), "ours", choice);
    let mut bare = BareLog::create(&dir.path().join("bare"), Layout::Extended);
    let (bytes, batch) = (table.snapshot_bytes(), input::batch_of(4096));
    let records = Records::topics(bytes);
    // There is no snapshot of an empty log.
    ours.append_durably(batch.clone());
    let file_bytes = ours.write_checkpoint(&records).bytes;
    // The next snapshot needs another id.
    ours.append_durably(batch.clone());
    let p99 = |times| Spent { wall: Duration::from_secs_f64(pairs::quantile(times, 99)), ..Spent::default() };
    let what = format!("append 4096 B, p99, beside a snapshot of {} MiB", bytes >> 20);
    table.add(what, backend, Unit::Time, Goal::AtMost(1.5), || {
        let rounds = (0..5).map(|_| {
            let write = || drop(ours.write_checkpoint(&records));
            let ours = clients::beside(write, || ours.append_durably(batch.clone()));
            let write = || bare::write_as_snapshot(&dir.path().join("other"), file_bytes);
            let bare = clients::beside(write, || bare.append(&batch));
            (p99(ours), p99(bare))
        });
        Pairs::of(&rounds.collect::<Vec<_>>())
    });
    ours.close();
}

pub(crate) fn snapshots(table: &mut Table, base: &Path, backend: &str, choice: BackendChoice) {
    let dir = place::must(tempfile::tempdir_in(base), base);
    let records = Records::topics(table.snapshot_bytes());
    let batch = input::batch_of(512);
    let ours = Subject::create(dir.path(), "ours", choice);
    let bare_path = dir.path().join("bare.checkpoint");
    let old = RefCell::new(Vec::<PathBuf>::new());
    // One more record, so that the next snapshot has another id. The log must be quiet: beside appends, a snapshot is written
    // slowly on purpose. Neither side pays for removing its last file.
    let prepare = || {
        for path in old.take() {
            place::must(std::fs::remove_file(&path), &path);
        }
        ours.append_durably(batch.clone());
        clock::rest(QUIET);
    };
    prepare();
    let last = RefCell::new(ours.write_checkpoint(&records));
    let (bytes, content) = {
        let last = last.borrow();
        // The bare side writes the same bytes.
        (last.bytes, place::must(std::fs::read(&last.path), &last.path))
    };
    let (unit, mut buf) = (Unit::Bytes(bytes), Vec::new());
    table.add("write and verify a snapshot", backend, unit, Goal::AtLeast(0.75), || {
        pairs::alternate(
            2,
            prepare,
            |()| {
                old.borrow_mut().push(last.replace(ours.write_checkpoint(&records)).path);
                1
            },
            |()| {
                bare::write_and_publish(&bare_path, &content, &mut buf);
                old.borrow_mut().push(bare_path.clone());
                1
            },
        )
    });
    let checkpoint = last.into_inner();
    let path = &checkpoint.path;
    let mut compare = |is_cold: bool, rounds: usize, work: &dyn Fn() -> bool| {
        let forget = || {
            if is_cold {
                bare::forget(path)
            }
        };
        pairs::alternate(
            rounds,
            || (),
            |()| {
                forget();
                assert!(work(), "{} has other content", path.display());
                1
            },
            |()| {
                forget();
                assert!(bare::read(path, &mut buf) == bytes, "the file has another length");
                1
            },
        )
    };
    table.add("load a snapshot, read ahead by a lane", backend, unit, Goal::AtLeast(0.4), || {
        compare(false, 10, &|| ours.load_ahead(&checkpoint) > 0)
    });
    if choice != BackendChoice::Uring {
        table.add("load a snapshot on one thread", "-", unit, Goal::AtLeast(0.3), || {
            compare(false, 10, &|| subject::load(path) > 0)
        });
        table.add("load a snapshot on two threads", "-", unit, Goal::AtLeast(0.5), || {
            compare(false, 10, &|| subject::load_on_two_threads(path) > 0)
        });
        for (what, is_cold, goal) in [
            ("verify a snapshot in the page cache", false, 0.75),
            ("verify a snapshot on the disk", true, 0.95),
        ] {
            let verify = || subject::verify(path) == bytes;
            let rounds = if is_cold { 4 } else { 10 };
            table.add(what, "-", unit, Goal::AtLeast(goal), || compare(is_cold, rounds, &verify));
        }
    }
    ours.close();
}
