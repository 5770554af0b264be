//! The steps of a second cluster: its bootstrap needs several batches (KIP-1170), and its checkpoint becomes an image.

use super::error::Result;
use super::node;
use super::report::{Figures, Report};
use crate::base::clock::latency;
use indicatif::HumanBytes;
use kraftlog_codecs::batch::BATCH_BYTES_MAX;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_core::Offset;
use kraftlog_core::quorum::Member;
use kraftlog_io::Rt;
use kraftlog_io::rt::block_on;
use std::path::Path;

const USERS: usize = 12_000;
/// With long names, fewer users fill a batch, and the demo stays short.
const USER_NAME_BYTES: usize = 700;
const _: () = assert!(USERS * USER_NAME_BYTES > BATCH_BYTES_MAX);

/// What was read back from the log.
#[derive(Default)]
struct Written {
    /// The offset after the control records with which the epoch begins.
    first: Offset,
    batch_bytes: Vec<usize>,
    users: usize,
    transaction_begins: Vec<Offset>,
    transaction_ends: Vec<Offset>,
}

/// Formats `dir`, and writes the bootstrap records as its first leader.
pub(super) fn bootstrap(dir: &Path, machine: &dyn Rt, report: &mut Report<'_>) -> Result<Member> {
    node::format(dir, (0..USERS).map(scram_user).collect(), machine)?;
    let member = node::start_controller(dir)?;
    let leadership = block_on(member.lead_alone())?;

    let begun = machine.monotonic();
    block_on(leadership.activate())?;
    let took = machine.monotonic().saturating_sub(begun);

    let written = read_back(&member)?;
    let ends = member.ends();
    let bytes: usize = written.batch_bytes.iter().sum();
    let batches_fit = written.batch_bytes.iter().all(|bytes| *bytes <= BATCH_BYTES_MAX);
    let is_one_transaction =
        written.transaction_begins == [written.first] && written.transaction_ends == [ends.end - 1];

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
            ("every user is durable", written.users == USERS && ends.durable_end == ends.end),
        ],
    )?;
    Ok(member)
}

/// Writes a checkpoint at the end of the log, and loads it after a restart.
pub(super) fn load_checkpoint(member: Member, machine: &dyn Rt, report: &mut Report<'_>) -> Result<()> {
    let config = member.config().clone();
    let end = member.ends().high_watermark;
    let from_log = block_on(member.loader().wait_for(end))?;
    let checkpoint = block_on(member.loader().write_snapshot())?;
    node::close(member)?;

    // The loader begins at the end of the start.
    let member = node::start(config)?;
    let begun = machine.monotonic();
    let image = block_on(member.loader().wait_for(end))?;
    let took = machine.monotonic().saturating_sub(begun);

    let is_from_checkpoint =
        member.loader().loaded_snapshot() == Some(checkpoint.id) && checkpoint.id.end_offset == end;
    let users = image.scram_credentials().len();
    node::close(member)?;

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

fn read_back(member: &Member) -> Result<Written> {
    let mut written = Written::default();

    node::for_each_batch(member, |batch| {
        let header = batch.header();
        if header.is_control() {
            written.first = Offset(header.next_offset());
            return Ok(());
        }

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
