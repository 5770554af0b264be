//! Two nodes of a quorum without a network: one copies the log of the other, or was elected and wrote what nobody copied.

use crate::write::{batch_of, now_ms};
use kraftlog::bare_log::FetchOutcome;
use kraftlog::io::rt::block_on;
use kraftlog::{Epoch, Leader, MetadataLog, NodeId};
use kraftlog_codecs::metadata::ConfigRecord;
use kraftlog_codecs::quorum::{QuorumState, VersionData, Vote};
use kraftlog_codecs::uuid::Uuid;
use serde_json::{Value, json};
use std::error::Error;

const PART_BYTES: usize = 1 << 20;
/// `ConfigResource.Type.BROKER`.
const CONFIG_OF_BROKER: i8 = 4;

/// Gives `log` the answers of the node `id`, which has the log `leader`, until both logs are equal.
pub(crate) fn follow(log: &MetadataLog, leader: &MetadataLog, id: NodeId) -> Result<Value, Box<dyn Error>> {
    let epoch = Epoch(block_on(leader.quorum_state().read())?.map_or(0, |state| state.leader_epoch));
    block_on(log.follow(epoch, id))?;
    let from = Leader { node: id, epoch };
    let (before, mut truncated_to) = (log.end_offset(), None);
    loop {
        let asked = log.position();
        let answer = block_on(leader.answer_fetch(asked, PART_BYTES))?;
        match block_on(log.apply_fetch(from, asked, answer))? {
            FetchOutcome::Queued(ticket) => drop(ticket.durable_blocking()?),
            FetchOutcome::Truncated(end) => truncated_to = Some(end.0),
            FetchOutcome::Snapshot(mut receiver) => {
                while !receiver.is_complete() {
                    let part =
                        block_on(leader.snapshot_bytes(receiver.id(), receiver.position(), PART_BYTES))?;
                    block_on(receiver.write(from, part))?;
                }
                block_on(receiver.finish())?;
            }
            FetchOutcome::Nothing => break,
        }
    }
    Ok(json!({ "endBefore": before.0, "truncatedTo": truncated_to, "endOffset": log.end_offset().0 }))
}

/// Elects a node with the vote of another one, and appends records that no other node gets.
pub(crate) fn diverge(
    (log, id): (&MetadataLog, NodeId),
    (voter, voter_id): (&MetadataLog, NodeId),
) -> Result<Value, Box<dyn Error>> {
    let voters = log.voters().ok_or("the log has no voters")?.voters;
    let own = voters.iter().find(|voter| voter.id == id.0).ok_or("this node is not a voter")?;
    let mut epoch = Epoch::ZERO;
    for log in [log, voter] {
        let seen = block_on(log.quorum_state().read())?.map_or(0, |state| state.leader_epoch);
        epoch = epoch.max(Epoch(seen + 1));
    }
    for log in [log, voter] {
        block_on(log.quorum_state().write(&vote(epoch, id, own.directory_id)))?;
    }
    log.become_leader_blocking(epoch, own, &[id, voter_id])?.durable_blocking()?;
    for value in 0..50 {
        log.append_and_wait(epoch, config(&value.to_string())?)?;
    }
    Ok(json!({ "epoch": epoch.0, "endOffset": log.end_offset().0 }))
}

fn vote(epoch: Epoch, id: NodeId, directory_id: Uuid) -> QuorumState {
    let voted = Some(Vote { id: id.0, directory_id });
    QuorumState { leader_id: None, leader_epoch: epoch.0, voted, version_data: VersionData::V1 }
}

/// A batch that sets the default of `log.cleaner.threads` for all brokers.
fn config(value: &str) -> Result<Vec<u8>, Box<dyn Error>> {
    let config = ConfigRecord {
        resource_type: CONFIG_OF_BROKER,
        name: "log.cleaner.threads",
        value: Some(value),
        ..ConfigRecord::default()
    };
    batch_of(&config.into(), now_ms())
}
