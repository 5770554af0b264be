//! Batches, and logs that have some.

use super::place::run_on_rt;
use kraftlog::bare_log::Ticket;
use kraftlog::{Epoch, MetadataLog, Voter, VoterSet};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::control::{ControlRecord, KRaftVersion};
use std::path::Path;

/// A NoOpRecord, as Kafka frames it.
pub const NO_OP: [u8; 4] = [1, 20, 0, 0];

/// A batch of `count` NoOpRecords with a fixed timestamp.
pub fn batch(base: i64, epoch: i32, count: usize) -> Vec<u8> {
    batch_at(base, epoch, count, 1_700_000_000_000)
}

pub fn batch_at(base: i64, epoch: i32, count: usize, timestamp: i64) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(base, epoch, timestamp));
    for _ in 0..count {
        builder.append(None, &NO_OP).expect("room");
    }
    builder.finish();
    bytes
}

/// A batch with one record of `len` bytes (a NoOpRecord with an unknown tagged field).
pub fn big_batch(base: i64, epoch: i32, len: usize) -> Vec<u8> {
    let mut value = vec![1, 20, 0, 1, 100];
    let mut left = len - 10;
    loop {
        let byte = u8::try_from(left & 0x7f).expect("seven bits");
        left >>= 7;
        value.push(if left > 0 { byte | 0x80 } else { byte });
        if left == 0 {
            break;
        }
    }
    // Without optimization, `resize` would write one byte at a time.
    value.append(&mut vec![0x5a; len - 10]);
    let mut bytes = Vec::new();
    let options = BatchOptions { bytes_max: 16 << 20, ..BatchOptions::data(base, epoch, 1_700_000_000_000) };
    let mut builder = BatchBuilder::new(&mut bytes, options);
    builder.append(None, &value).expect("room");
    builder.finish();
    bytes
}

/// Voters that are only this node.
pub fn voters(node: i32) -> VoterSet {
    VoterSet { voters: vec![Voter { id: node, ..Voter::default() }], ..VoterSet::default() }
}

/// A batch of two records, which sets kraft.version to 1 and the voters to this node.
pub fn voters_batch(base: i64, epoch: i32, node: i32) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::control(base, epoch, 1_700_000_000_000));
    let version = KRaftVersion { kraft_version: 1, ..KRaftVersion::default() };
    builder.append_control(&ControlRecord::KRaftVersion(version)).expect("room");
    builder.append_control(&ControlRecord::Voters(voters(node))).expect("room");
    builder.finish();
    bytes
}

/// Leads an epoch and appends `batches` batches of one record, waiting for each.
pub fn lead(log: &MetadataLog, epoch: i32, batches: usize) {
    run_on_rt(&**log.rt(), log.initialize_leader_epoch(Epoch(epoch))).expect("a new epoch");
    for _ in 0..batches {
        append(log, epoch, 1).durable_blocking().expect("durable");
    }
}

pub fn append(log: &MetadataLog, epoch: i32, count: usize) -> Ticket {
    log.append_as_leader(Epoch(epoch), batch(0, epoch, count)).expect("queued")
}

/// A file of `tests/cases`, decoded.
pub fn case(name: &str) -> Vec<u8> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("cases").join(name);
    let text = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    let hex: String = text.lines().filter(|line| !line.starts_with('#')).collect();
    hex.as_bytes()
        .chunks(2)
        .map(|pair| u8::from_str_radix(std::str::from_utf8(pair).expect("hex"), 16).expect("hex"))
        .collect()
}

/// Appends what the leader of `epoch` has sent, and waits until it is durable.
pub async fn append_from_leader(log: &MetadataLog, epoch: i32, bytes: Vec<u8>) {
    let queued = log.append_as_follower(Epoch(epoch), bytes).unwrap();
    queued.ticket().unwrap().durable().await.unwrap();
}
