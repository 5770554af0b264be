//! The rows that read files in the page cache: a closed log, and a snapshot.

use crate::kafka::Kafka;
use crate::logs::{Log, OURS, Open, RIVALS, WITHOUT_INDEX};
use crate::table::{Table, Unit};
use kraftlog_benches::clock::{self, Spent};
use kraftlog_benches::input::{self, Records};
use kraftlog_benches::pairs::{self, Pairs};
use kraftlog_benches::place::{in_new_dir, must};
use kraftlog_benches::subject::{self, Subject};
use kraftlog_io::BackendChoice;
use std::cell::LazyCell;
use std::path::Path;
use tempfile::TempDir;

/// The log that is read and opened again has this many MiB, in batches of 4 KiB.
const LOG_MIB: usize = 256;
const BATCHES_IN_A_MIB: usize = 256;
const ROUNDS: usize = 8;
/// The random reads in one turn.
const READS: usize = 100_000;

/// Opens a closed log, opens and reads it, and reads single batches.
pub(crate) fn files(table: &mut Table<'_>, base: &Path) {
    let rounds = table.rounds(ROUNDS);
    let our_dir = LazyCell::new(|| filled(base, OURS, BATCHES_IN_A_MIB));
    // raft-engine reads all entries of an append to get one of them. So for single reads, each append has one batch.
    let our_singles = LazyCell::new(|| filled(base, OURS, 1));

    for (rival, open) in RIVALS {
        let their_dir = LazyCell::new(|| filled(base, open, BATCHES_IN_A_MIB));
        let their_singles = LazyCell::new(|| filled(base, open, 1));

        for (what, unit, is_read) in
            [("open", Unit::Time, false), ("open and read", Unit::Bytes(1 << 20), true)]
        {
            table.add(&format!("{what} {LOG_MIB} MiB"), rival, unit, || {
                let ours = || opened(our_dir.path(), OURS, is_read);
                Pairs::of(&pairs::in_turn(rounds, ours, || opened(their_dir.path(), open, is_read)))
            });
        }

        if rival != WITHOUT_INDEX {
            table.add("random read of 4 KiB", rival, Unit::Rate(1), || {
                let ours = || random_reads(our_singles.path(), OURS);
                Pairs::of(&pairs::in_turn(rounds, ours, || random_reads(their_singles.path(), open)))
            });
        }
    }
}

/// Decodes each record of a snapshot.
pub(crate) fn snapshot(table: &mut Table<'_>, base: &Path, kafka: &mut Kafka) {
    let rounds = table.rounds(ROUNDS);

    table.add("load a snapshot", &kafka.name(), Unit::Rate(1), || {
        in_new_dir(base, |dir| {
            let log = Subject::create(dir, "log", BackendChoice::Auto);
            log.append_durably(input::batch_of(512));
            let path = log.write_checkpoint(&Records::topics(input::checkpoint_bytes())).path;
            log.close();

            let ours = || clock::each(|| subject::load(&path) as usize);
            Pairs::of(&pairs::in_turn(rounds, ours, || kafka.load(&path)))
        })
    });
}

/// A new directory with a closed log of [`LOG_MIB`].
fn filled(base: &Path, open: Open, batches_in_an_append: usize) -> TempDir {
    let dir = must(tempfile::tempdir_in(base), base);
    let (log, batch) = (open(dir.path()), input::batch_of((1 << 20) / BATCHES_IN_A_MIB));

    for _ in 0..LOG_MIB * BATCHES_IN_A_MIB / batches_in_an_append {
        log.append(0, &batch, batches_in_an_append);
    }
    log.close();
    dir
}

/// The time of one read. The open and the close do not count.
fn random_reads(dir: &Path, open: Open) -> Spent {
    let (log, mut random) = (open(dir), fastrand::Rng::with_seed(1));
    let spent = clock::each(|| {
        (0..READS).for_each(|_| assert!(log.read_one(random.u64(..)) > 0));
        READS
    });
    log.close();
    spent
}

/// The time to open the log, or to open it and to read one MiB. The time to close it does not count.
fn opened(dir: &Path, open: Open, is_read: bool) -> Spent {
    let mut opened = None;
    let spent = clock::each(|| {
        let log = opened.insert(open(dir));
        if !is_read {
            return 1;
        }
        let read = (log.read() >> 20) as usize;
        assert!(read + 2 > LOG_MIB, "{}: read {read} of {LOG_MIB} MiB", dir.display());
        read
    });
    opened.into_iter().for_each(Log::close);
    spent
}
