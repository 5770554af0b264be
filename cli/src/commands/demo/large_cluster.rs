//! The steps of a second cluster: its bootstrap needs several batches (KIP-1170), and its checkpoint becomes an image.

use super::error::Result;
use super::node;
use super::report::{Figures, Report};
use crate::base::clock::latency;
use indicatif::HumanBytes;
use kraftlog_codecs::batch::BATCH_BYTES_MAX;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_core::loader::Loader;
use kraftlog_core::{Epoch, MetadataLog, Offset};
use kraftlog_io::Rt;
use kraftlog_io::rt::block_on;
use std::path::Path;

const EPOCH: Epoch = Epoch(1);
const USERS: usize = 12_000;
/// With long names, fewer users fill a batch, and the demo stays short.
const USER_NAME_BYTES: usize = 700;
const _: () = assert!(USERS * USER_NAME_BYTES > BATCH_BYTES_MAX);

/// What was read back from the log.
#[derive(Default)]
struct Written {
    batch_bytes: Vec<usize>,
    users: usize,
    transaction_begins: Vec<Offset>,
    transaction_ends: Vec<Offset>,
}

/// Formats `dir`, and writes the bootstrap records as its first leader.
pub(super) fn bootstrap(dir: &Path, machine: &dyn Rt, report: &mut Report<'_>) -> Result<MetadataLog> {
    let formatted = node::format(dir, (0..USERS).map(scram_user).collect(), machine)?;
    let (log, _) = node::open(dir)?;
    node::lead(&log, EPOCH, &formatted.voter)?;

    let first = log.end_offset();
    let begun = machine.monotonic();
    node::bootstrap(&log, EPOCH, dir)?;
    let took = machine.monotonic().saturating_sub(begun);

    let written = read_back(&log, first)?;
    let bytes: usize = written.batch_bytes.iter().sum();
    let batches_fit = written.batch_bytes.iter().all(|bytes| *bytes <= BATCH_BYTES_MAX);
    let is_one_transaction =
        written.transaction_begins == [first] && written.transaction_ends == [log.end_offset() - 1];

    report.step(
        format!(
            "formatted a second cluster with {USERS} SCRAM users; its first leader wrote {} of bootstrap records \
             as one transaction of {} batches in {}",
            HumanBytes(bytes as u64),
            written.batch_bytes.len(),
            latency(took)
        ),
        Figures::Bootstrap { users: written.users, batch_bytes: written.batch_bytes.clone(), ms: took.as_secs_f64() * 1e3 },
        &[
            ("the records are larger than 8 MiB, and each batch is within that limit", bytes > BATCH_BYTES_MAX && batches_fit),
            ("the first record begins the transaction, and the last one ends it", is_one_transaction),
            ("every user is durable", written.users == USERS && log.durable_end() == log.end_offset()),
        ],
    )?;
    Ok(log)
}

/// Writes a checkpoint at the end of `log`, and loads it after a restart.
pub(super) fn load_checkpoint(log: MetadataLog, dir: &Path, report: &mut Report<'_>) -> Result<()> {
    let end = log.high_watermark();
    let loader = Loader::start_without_node(&log)?;
    let from_log = block_on(loader.wait_for(end))?;
    let checkpoint = block_on(loader.write_snapshot())?;
    drop(loader);
    node::close(log)?;

    let (log, _) = node::open(dir)?;
    let begun = log.rt().monotonic();
    let loader = Loader::start_without_node(&log)?;
    let image = block_on(loader.wait_for(end))?;
    let took = log.rt().monotonic().saturating_sub(begun);

    let is_from_checkpoint =
        loader.loaded_snapshot() == Some(checkpoint.id) && checkpoint.id.end_offset == end;
    let users = image.scram_credentials().len();
    drop(loader);
    node::close(log)?;

    report.step(
        format!(
            "wrote a checkpoint of that cluster; after a restart, its {} became an image (the state in memory) \
             with {users} users in {}",
            HumanBytes(checkpoint.bytes),
            latency(took)
        ),
        Figures::Image { bytes: checkpoint.bytes, users, ms: took.as_secs_f64() * 1e3 },
        &[
            ("the image comes from the checkpoint alone", is_from_checkpoint),
            ("it equals the image from the log", users == USERS && image == from_log),
        ],
    )
}

/// An argument of `format --add-scram`. A salted password need not be hashed thousands of times.
fn scram_user(number: usize) -> String {
    let secret = "salt=c2FsdHNhbHQ=,saltedpassword=mT0yyUUxnlJaC99HXgRTSYlbuqa4FSGtJCJfTMvjYCE=";
    format!("SCRAM-SHA-256=[name={number:0USER_NAME_BYTES$},{secret},iterations=4096]")
}

fn read_back(log: &MetadataLog, first: Offset) -> Result<Written> {
    let mut written = Written::default();

    node::for_each_batch(log, first, |batch| {
        written.batch_bytes.push(batch.bytes().len());
        for record in batch.records()? {
            let record = record?;
            match MetadataRecord::decode(record.payload())?.record {
                MetadataRecord::BeginTransaction(_) => written.transaction_begins.push(Offset(record.offset)),
                MetadataRecord::EndTransaction(_) => written.transaction_ends.push(Offset(record.offset)),
                MetadataRecord::UserScramCredential(_) => written.users += 1,
                _ => {}
            }
        }
        Ok(())
    })?;
    Ok(written)
}
