//! The work whose instructions are counted. Each one prepares its input, runs once, and then runs again inside
//! [`counted`](crate::counting::counted).

use crate::counting::{count, nothing};
use crate::leader::{BATCH, EACH, TOGETHER, commit_and_load, commit_and_read, each_type_beside};
use kraftlog::MetadataLog;
use kraftlog::bare_log::Ticket;
use kraftlog_benches::input::{Records, TIMESTAMP, batch_of};
use kraftlog_benches::one_thread::{EPOCH, open_log};
use kraftlog_benches::quorum::Mix;
use kraftlog_benches::subject::{self, Subject};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions, Batches};
use kraftlog_codecs::metadata::{MetadataRecord, examine};
use kraftlog_io::BackendChoice;
use kraftlog_io::sim::Machine;
use std::cell::RefCell;
use std::hint::black_box;
use tempfile::TempDir;

/// Size of the encoded records, of which most are partitions.
const RECORD_BYTES: u64 = 1 << 20;
/// Size of an appended batch.
const APPEND_BYTES: usize = 512;
/// Number of appends.
const APPENDS: usize = 100;

/// Prepares and runs one kind of work.
pub(crate) type Work = fn();

/// What is counted, with the name in reports and in the baseline.
pub(crate) const WORKS: [(&str, Work); 16] = [
    ("decode the records of a snapshot batch", decode),
    ("iterate over the records of a batch", iterate),
    ("check the records of a batch", check),
    ("encode records", encode),
    ("build a batch", build),
    ("load a snapshot", load),
    ("queue 100 appends", queue),
    ("commit 100 appends as one group", commit_group),
    ("commit 100 appends one after the other", commit_each),
    ("commit and load 100 changes one after the other", || commit_and_load(Mix::Plain, EACH)),
    ("commit and load 100 changes that wait together", || commit_and_load(Mix::Plain, TOGETHER)),
    ("commit and load a batch of 1000 changes", || commit_and_load(Mix::Plain, BATCH)),
    ("commit and load 100 mixed records one after the other", || commit_and_load(Mix::Mixed, EACH)),
    ("commit and load a batch of 1000 mixed records", || commit_and_load(Mix::Mixed, BATCH)),
    ("commit and read 100 changes one after the other", || commit_and_read(EACH)),
    ("commit and read a batch of 1000 changes", || commit_and_read(BATCH)),
];

/// These are compared with each other, record by record.
pub(crate) const SIZES: [(&str, Work); 2] = [
    ("commit and load a record of each type beside 1000", || each_type_beside(1_000)),
    ("commit and load a record of each type beside 100000", || each_type_beside(100_000)),
];

fn decode() {
    let batches = Records::topics(RECORD_BYTES).batches();
    count(nothing, |()| {
        for_each_value(&batches, |value| {
            black_box(&MetadataRecord::decode(value).expect("a record of the input"));
        });
    });
}

fn iterate() {
    let batches = Records::topics(RECORD_BYTES).batches();
    count(nothing, |()| {
        for_each_value(&batches, |value| {
            black_box(value);
        });
    });
}

fn for_each_value(batches: &[u8], mut visit: impl FnMut(&[u8])) {
    for (_, batch) in Batches::new(batches) {
        for record in batch.and_then(|batch| batch.records()).expect("a batch of the input") {
            visit(record.expect("a record of the input").payload());
        }
    }
}

/// As append and open check them.
fn check() {
    let batches = Records::topics(RECORD_BYTES).batches();
    count(nothing, |()| {
        for_each_value(&batches, |value| {
            black_box(examine(value)).expect("a record of the input");
        });
    });
}

fn encode() {
    let input = Records::topics(RECORD_BYTES);
    let records: Vec<_> = input.iter().flat_map(MetadataRecord::decode).collect();
    assert_eq!(records.len(), input.len());
    let mut out = Vec::new();
    count(nothing, |()| {
        out.clear();
        for record in &records {
            record.record.encode(record.version, &mut out).expect("a record of the input");
        }
    });
}

fn build() {
    let input = Records::topics(RECORD_BYTES);
    let mut out = Vec::new();
    count(nothing, |()| {
        out.clear();
        let mut builder = BatchBuilder::new(&mut out, BatchOptions::data(0, 1, TIMESTAMP));
        for record in input.iter() {
            builder.append(None, record).expect("the records fit into one batch");
        }
        builder.finish();
    });
}

fn load() {
    let dir = temp_dir();
    let subject = Subject::create(dir.path(), "load", BackendChoice::Portable);
    // A snapshot contains at least one batch of the log.
    subject.append_durably(batch_of(APPEND_BYTES));
    let checkpoint = subject.write_checkpoint(&Records::topics(RECORD_BYTES));
    count(nothing, |()| {
        black_box(subject::load(&checkpoint.path));
    });
}

/// Its path has the same length on every machine, unless `TMPDIR` is set. The file system may be in memory, because the work of the
/// kernel is not counted.
fn temp_dir() -> TempDir {
    TempDir::new().expect("a temporary directory")
}

fn queue() {
    let appends = Appends::new();
    let tickets = RefCell::new(Vec::with_capacity(APPENDS));
    let prepare = || {
        if let Some(last) = tickets.take().last() {
            appends.commit(last);
        }
        tickets.borrow_mut().reserve(APPENDS);
        appends.batches()
    };
    let work = |batches: Vec<Vec<u8>>| {
        tickets.borrow_mut().extend(batches.into_iter().map(|batch| appends.queue(batch)));
    };
    // The queue has two buffers, which take turns. Otherwise the count would depend on how each one grows.
    for _ in 0..2 {
        work(prepare());
    }
    count(prepare, work);
}

fn commit_group() {
    let appends = Appends::new();
    count(
        || appends.batches().into_iter().map(|batch| appends.queue(batch)).collect::<Vec<_>>(),
        |tickets| appends.commit(tickets.last().expect("a ticket")),
    );
}

fn commit_each() {
    let appends = Appends::new();
    count(
        || appends.batches(),
        |batches| batches.into_iter().for_each(|batch| appends.commit(&appends.queue(batch))),
    );
}

/// A log on one thread, and batches for it.
struct Appends {
    machine: Machine,
    log: MetadataLog,
    batch: Vec<u8>,
    _dir: TempDir,
}

impl Appends {
    fn new() -> Appends {
        let dir = temp_dir();
        let machine = Machine::new(1);
        let log = open_log(&machine, dir.path());
        Appends { machine, log, batch: batch_of(APPEND_BYTES), _dir: dir }
    }

    /// The input of one run.
    fn batches(&self) -> Vec<Vec<u8>> {
        vec![self.batch.clone(); APPENDS]
    }

    fn queue(&self, batch: Vec<u8>) -> Ticket {
        self.log.append_as_leader(EPOCH, batch).expect("the queue has space")
    }

    /// The lane writes all that is queued.
    fn commit(&self, ticket: &Ticket) {
        self.machine.block_on(ticket.durable()).expect("a durable append");
    }
}
