//! The follower in the guide of `MetadataLog`, with everything that can happen to one: the next leader has
//! other records, the leader has removed the records that it needs, and it stops at any moment.

use crate::support::sim_node::disks_during;
use crate::support::snapshots::numbered;
use crate::support::{append_from_leader, batch};
use kraftlog::bare_log::{Isolation, MetadataDir};
use kraftlog::{Epoch, LogConfig, NodeId, Offset, SnapshotId};
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use std::path::Path;

use kraftlog::bare_log::FetchOutcome;
use kraftlog::{Leader, MetadataLog};

#[rustfmt::skip] // As in the documentation.
async fn follow(log: &MetadataLog, from: Leader, leader: &MetadataLog) -> Result<(), Box<dyn std::error::Error>> {
    log.follow(from.epoch, from.node).await?;
    loop {
        let asked = log.durable_position();
        let answer = leader.answer_fetch(asked, 1 << 20).await?; // in a real node, a Fetch request
        match log.apply_fetch(from, asked, answer).await? {
            // The next request tells the leader that this node has the records, so they must be durable.
            FetchOutcome::Queued(ticket) => drop(ticket.durable().await?),
            FetchOutcome::Truncated(_) => {}
            FetchOutcome::Snapshot(mut receiver) => {
                while !receiver.is_complete() {
                    // In a real node, a FetchSnapshot request.
                    let part = leader.snapshot_bytes(receiver.id(), receiver.position(), 1 << 20).await?;
                    receiver.write(from, part).await?;
                }
                receiver.finish().await?; // checked, durable, and the log continues after it
            }
            FetchOutcome::Nothing => return Ok(()), // a real node asks again
        }
    }
}

/// The text of `follow` in a source file.
fn text_of_follow(source: &str) -> &str {
    let begin = source.find("async fn follow(log").unwrap();
    let end = source[begin..].find("\n}\n").unwrap();
    &source[begin..begin + end]
}

#[test]
fn the_follower_of_these_tests_is_the_one_in_the_guide() {
    let page = include_str!("../../../src/log/handle.rs");
    let page: String =
        page.lines().map(|line| line.strip_prefix("/// ").unwrap_or("").to_string() + "\n").collect();
    assert_eq!(text_of_follow(&page), text_of_follow(include_str!("follower_example.rs")));
}

const LEADER: Leader = Leader { node: NodeId(1), epoch: Epoch(3) };

/// Both nodes are on one disk, so that a copy of it has both.
async fn open(machine: &Machine, node: i32) -> MetadataLog {
    let dir = if node == 1 { "/leader" } else { "/follower" };
    let dir = MetadataDir::with_rt(Path::new(dir), machine.rt(), machine.backend()).await.unwrap();
    let mut config = LogConfig::default();
    config.segment_bytes_max = 300;
    // With its id, the log also checks the order of the calls.
    config.node_id = (node == 2).then_some(NodeId(node));
    MetadataLog::open(dir, config).await.unwrap_or_else(|error| panic!("node {node}: {error}")).0
}

/// Records from a leader that both followed, or only one of them.
async fn copy(log: &MetadataLog, epoch: i32, offsets: std::ops::Range<i64>) {
    log.follow(Epoch(epoch), NodeId(9)).await.unwrap();
    for offset in offsets {
        append_from_leader(log, epoch, batch(offset, epoch, 1)).await;
    }
}

/// What has happened before the follower sees the leader of epoch 3.
#[derive(Debug, Clone, Copy)]
struct Before {
    /// The follower has records of an epoch 2 that the leader never saw.
    diverged: bool,
    /// The leader has written a snapshot, and removed the records before it.
    removed: bool,
}

/// A disk with both logs.
fn disk(before: Before) -> SimDisk {
    let disk = SimDisk::new(FileSystem::Weak, 1);
    for dir in ["/leader", "/follower"] {
        disk.make_dir(Path::new(dir)).unwrap();
    }
    let machine = Machine::with_disk(disk, Latency::None, 1);
    machine.block_on(async {
        let (leader, log) = (open(&machine, 1).await, open(&machine, 2).await);
        copy(&leader, 1, 0..8).await;
        copy(&log, 1, 0..6).await;
        if before.diverged {
            copy(&log, 2, 6..12).await;
        }
        leader.initialize_leader_epoch(LEADER.epoch).await.unwrap();
        for _ in 0..12 {
            leader.append_as_leader(LEADER.epoch, batch(0, 3, 1)).unwrap().durable().await.unwrap();
        }
        if before.removed {
            let id = SnapshotId { end_offset: leader.end_offset(), epoch: LEADER.epoch };
            leader.update_high_watermark(id.end_offset);
            let mut writer = leader.create_snapshot(id).await.unwrap();
            writer.append(&[numbered(1), numbered(2)]).await.unwrap();
            writer.freeze().await.unwrap();
            assert_eq!(leader.delete_before(id).await.unwrap(), id.end_offset);
            leader.append_as_leader(LEADER.epoch, batch(0, 3, 1)).unwrap().durable().await.unwrap();
        }
        log.close().await.unwrap();
        leader.close().await.unwrap();
    });
    machine.disk().fork(1)
}

/// All records from an offset on.
async fn records(log: &MetadataLog, mut from: Offset) -> Vec<u8> {
    let mut bytes = Vec::new();
    while from < log.end_offset() {
        let read = log.read(from, Isolation::Uncommitted, 1 << 20).await.unwrap();
        bytes.extend_from_slice(&read.bytes);
        from = read.next;
    }
    bytes
}

async fn assert_equal(log: &MetadataLog, leader: &MetadataLog, before: Before) {
    let (ours, theirs) = (log.ends(), leader.ends());
    assert_eq!((ours.end, ours.durable_end, log.last_epoch()), (theirs.end, theirs.end, leader.last_epoch()));
    assert_eq!(ours.start, theirs.start, "{before:?}");
    assert_eq!(records(log, ours.start).await, records(leader, ours.start).await, "{before:?}");
    assert_eq!(log.latest_snapshot(), leader.latest_snapshot());
}

/// Starts both nodes on this disk, and lets the follower do its work.
fn run(disk: SimDisk, before: Before) -> Machine {
    let machine = Machine::with_disk(disk, Latency::None, 1);
    machine.block_on(async {
        let (leader, log) = (open(&machine, 1).await, open(&machine, 2).await);
        follow(&log, LEADER, &leader).await.unwrap_or_else(|error| panic!("{before:?}: {error}"));
        assert_equal(&log, &leader, before).await;
    });
    machine
}

#[test]
fn the_follower_in_the_guide_survives_a_restart_at_any_moment() {
    for (diverged, removed) in [(false, false), (true, false), (false, true), (true, true)] {
        let before = Before { diverged, removed };
        let machine = Machine::with_disk(disk(before), Latency::None, 1);
        let (leader, log) = machine.block_on(async { (open(&machine, 1).await, open(&machine, 2).await) });
        let moments = disks_during(&machine, || {
            machine.block_on(async { follow(&log, LEADER, &leader).await.unwrap() });
        });
        machine.block_on(assert_equal(&log, &leader, before));
        assert!(moments.len() > 10, "{before:?}: {} moments", moments.len());
        for moment in moments {
            // The process was killed, or the power failed, with two of the possible results.
            drop(run(moment.fork(1), before));
            for seed in 1..3 {
                drop(run(moment.crash(seed), before));
            }
        }
    }
}
