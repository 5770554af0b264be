//! A node in a child process. It appends from many threads, rolls, freezes checkpoints, votes, closes, and opens
//! again. It prints on its standard output what was acknowledged and what it does now.
//!
//! The parent starts it through `child::Node`. It never ends by itself. An error is a panic, which the parent
//! finds on its standard error.

use super::Way;
use super::acknowledged::record;
use super::{chain, open};
use kraftlog::codecs::quorum::{QuorumState, VersionData};
use kraftlog::io::rt::block_on;
use kraftlog::snapshot::SnapshotError;
use kraftlog::{Epoch, ErrorKind, MetadataLog, SnapshotId};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Set for the node: its directory.
pub(crate) const NODE_DIR: &str = "KRAFTLOG_NODE_DIR";
/// Set for the node: the name of a [`Way`].
pub(crate) const NODE_BACKEND: &str = "KRAFTLOG_NODE_BACKEND";

const WRITERS: u32 = 8;
/// A node closes its log and opens it again after this many rounds of the checkpoint loop.
const ROUNDS: u32 = 8;
const ROUND: Duration = Duration::from_millis(5);
/// One of this many checkpoints is written in several pieces.
const LARGE_EVERY: u32 = 8;

/// Directory and back end of the node, if this process was started as one.
pub(crate) fn asked() -> Option<(PathBuf, Way)> {
    let dir = std::env::var_os(NODE_DIR)?;
    let name = std::env::var(NODE_BACKEND).expect("the parent names the way");
    let mut ways = [Way::Portable, Way::Uring, Way::TaskHelper, Way::TaskUring].into_iter();
    let way = ways.find(|way| format!("{way:?}") == name).expect("a known way");
    // The harness has begun a line. End it, so that our lines are complete.
    say("");
    Some((PathBuf::from(dir), way))
}

/// Runs the node until it is killed, if this process was started as one.
pub(crate) fn live_if_asked() {
    let Some((dir, way)) = asked() else { return };
    loop {
        live_once(&dir, way);
    }
}

/// Writes a line to the parent in one system call.
pub(crate) fn say(line: &str) {
    let mut out = std::io::stdout().lock();
    out.write_all(format!("{line}\n").as_bytes()).and_then(|()| out.flush()).expect("the parent reads");
}

/// More than the number of votes between two opens.
const EPOCHS_APART: i32 = 1000;

/// Opens the log, leads a new epoch for some rounds, and closes the log.
fn live_once(dir: &Path, way: Way) {
    say("opening");
    let (log, report) = open(dir, way, "in the node");
    say("opened");
    // The votes stay below the epoch that is led: a vote in a newer one would end the leadership.
    let voted = vote(&log);
    let epoch = Epoch(log.last_epoch().0.max(voted) + EPOCHS_APART);
    write_vote(&log, voted + 1);
    block_on(log.initialize_leader_epoch(epoch)).expect("a new epoch begins");
    let ended = AtomicBool::new(false);
    std::thread::scope(|scope| {
        for writer in 0..WRITERS {
            let (log, ended) = (&log, &ended);
            scope.spawn(move || write(log, epoch, writer, ended));
        }
        for round in 0..ROUNDS {
            std::thread::sleep(ROUND);
            freeze(&log, epoch, round);
            write_vote(&log, voted + 2 + i32::try_from(round).expect("few rounds"));
        }
        ended.store(true, Ordering::Relaxed);
    });
    say("closing");
    let closed = log.close_blocking();
    closed.unwrap_or_else(|error| panic!("it does not close: {}; open said: {report}", chain(&error)));
}

fn vote(log: &MetadataLog) -> i32 {
    let vote = block_on(log.quorum_state().read()).expect("the vote can be read");
    vote.map_or(0, |vote| vote.leader_epoch)
}

fn write_vote(log: &MetadataLog, epoch: i32) {
    let vote =
        QuorumState { leader_id: Some(1), leader_epoch: epoch, voted: None, version_data: VersionData::V1 };
    block_on(log.quorum_state().write(&vote)).expect("the vote is written");
    say(&format!("vote {epoch}"));
}

fn write(log: &MetadataLog, epoch: Epoch, writer: u32, ended: &AtomicBool) {
    let mut at = 0;
    while !ended.load(Ordering::Relaxed) {
        let name = format!("{epoch}-{writer}-{at}");
        let ticket = log.append_records(epoch, [record(&name)]).expect("the log takes it");
        let appended = ticket.durable_blocking().expect("it becomes durable");
        say(&format!("appended {} {name}", appended.first));
        at += 1;
    }
}

/// One checkpoint of what is durable, unless there is one.
fn freeze(log: &MetadataLog, epoch: Epoch, round: u32) {
    let end = log.durable_end();
    log.update_high_watermark(end);
    // Every append is one batch of one record, so a snapshot can end at any offset.
    let id = SnapshotId { end_offset: end, epoch };
    say("freezing");
    let mut writer = match log.create_snapshot_blocking(id) {
        Ok(writer) => writer,
        // Nothing was appended since the last one, or in this epoch.
        Err(error) if matches!(error.kind(), ErrorKind::Refused | ErrorKind::Invalid) => return,
        Err(error) => panic!("no checkpoint at {id}: {}", chain(&error)),
    };
    let batches = if round % LARGE_EVERY == LARGE_EVERY - 1 { 24 } else { 1 };
    let state: Vec<Vec<u8>> = (0..8).map(|at| record(&format!("{at}-{}", "s".repeat(1 << 10)))).collect();
    for _ in 0..batches {
        writer.append_blocking(&state).unwrap_or_else(|error| failed(id, &error));
    }
    writer.freeze_blocking().map(drop).unwrap_or_else(|error| failed(id, &error));
    say(&format!("frozen {} {}", id.end_offset, id.epoch));
}

fn failed(id: SnapshotId, error: &SnapshotError) {
    panic!("checkpoint {id} was not written: {}", chain(error));
}
