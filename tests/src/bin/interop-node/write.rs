//! Leads one epoch of a quorum with a single voter, in the steps of a Kafka controller.

use crate::args::WriteCommand;
use crate::topic::Topic;
use kraftlog::loader::Loader;
use kraftlog::{Epoch, MetadataLog, NodeId};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::quorum::{QuorumState, VersionData, Vote};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::rt::block_on;
use serde_json::{Value, json};
use std::error::Error;
use std::time::{SystemTime, UNIX_EPOCH};

/// Leads the next epoch and returns a description of what was written.
pub(crate) fn write(log: &MetadataLog, command: &WriteCommand) -> Result<Value, Box<dyn Error>> {
    let epoch_start = log.end_offset();
    let epoch = lead_next_epoch(log, NodeId(command.node), command.directory)?;
    let loader = Loader::start_without_node(log)?;
    let catch_up = || block_on(loader.wait_for(log.end_offset()));

    let version = catch_up()?.metadata_version().ok_or("the log has no metadata.version")?;
    let topic = |name: &str| {
        let topic = Topic {
            name,
            id: random_uuid(name),
            partitions: 2,
            broker: command.node,
            directory: command.directory,
        };
        commit(log, log.append_as_leader(epoch, topic.batch(version, now_ms())?)?)?;
        Ok::<Uuid, Box<dyn Error>>(topic.id)
    };
    let topic_id = topic(&command.topic)?;

    catch_up()?;
    let frozen = block_on(loader.write_snapshot())?;

    if command.wait {
        crate::wait_for_end_of_input()?;
    }
    topic(&format!("{}-after", command.topic))?;
    Ok(json!({
        "topicId": topic_id.to_string(),
        "snapshot": frozen.id.to_string(),
        "snapshotBytes": frozen.bytes,
        "epochEntry": format!("{epoch} {epoch_start}"),
        "endOffset": log.end_offset().0,
    }))
}

/// Votes for this node in a new epoch, as Kafka does before it is elected, and begins that epoch.
pub(crate) fn lead_next_epoch(
    log: &MetadataLog,
    id: NodeId,
    directory_id: Uuid,
) -> Result<Epoch, Box<dyn Error>> {
    let file = log.quorum_state();
    let seen = block_on(file.read())?.map_or(0, |state| state.leader_epoch);
    let epoch = Epoch(seen.max(log.last_epoch().0) + 1);
    let candidate = QuorumState {
        leader_id: None,
        leader_epoch: epoch.0,
        voted: Some(Vote { id: id.0, directory_id }),
        version_data: VersionData::V1,
    };
    block_on(file.write(&candidate))?;
    let voters = log.voters().ok_or("the log has no voters")?.voters;
    let voter = voters.iter().find(|voter| voter.id == id.0).ok_or("this node is not a voter")?;
    commit(log, log.become_leader_blocking(epoch, voter, &[id])?)?;
    Ok(epoch)
}

/// Waits until the append is durable. With a single voter it is then committed.
pub(crate) fn commit(log: &MetadataLog, ticket: kraftlog::bare_log::Ticket) -> Result<(), Box<dyn Error>> {
    let appended = ticket.durable_blocking()?;
    log.update_high_watermark(appended.end());
    Ok(())
}

/// A batch with version 0 of this record.
pub(crate) fn batch_of(record: &MetadataRecord<'_>, timestamp: i64) -> Result<Vec<u8>, Box<dyn Error>> {
    let (mut value, mut bytes) = (Vec::new(), Vec::new());
    record.encode(0, &mut value)?;
    let mut batch = BatchBuilder::new(&mut bytes, BatchOptions::data(0, 0, timestamp));
    batch.append(None, &value)?;
    batch.finish();
    Ok(bytes)
}

pub(crate) fn now_ms() -> i64 {
    #[expect(clippy::disallowed_methods, reason = "this program has no simulated clock")]
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(now.as_millis()).unwrap_or(i64::MAX)
}

/// Uses the random hash keys of the standard library.
fn random_uuid(name: &str) -> Uuid {
    use std::hash::{BuildHasher, RandomState};
    Uuid::random(|| RandomState::new().hash_one(name))
}
