//! The calls for a consensus of your own. All other programs use `Member`, as the other examples do.
//!
//! This node is the only controller of a new cluster. Apache Kafka starts on the directory that it leaves.

use kraftlog::bare_log::Replayed;
use kraftlog::bootstrap::ReplayedState;
use kraftlog::codecs::metadata::{MetadataRecord, TopicRecord};
use kraftlog::codecs::properties::Properties;
use kraftlog::codecs::uuid::Uuid;
use kraftlog::format::{FormatRequest, QuorumArgument, format_blocking};
use kraftlog::node::Node;
use kraftlog::{Epoch, NodeConfig, NodeId};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    // The argument can be the server.properties of node 1, with empty directories.
    if let Some(file) = std::env::args_os().nth(1) {
        return lead(NodeConfig::from_properties(&Properties::parse(&std::fs::read(file)?)?)?);
    }

    let temporary = tempfile::tempdir()?;
    let path = temporary.path().join("controller");
    // The content of server.properties.
    let properties: Properties = [
        ("process.roles", "controller"),
        ("node.id", "1"),
        ("listeners", "CONTROLLER://localhost:9093"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "localhost:9093"),
        ("log.dirs", path.to_str().ok_or("a path in UTF-8")?),
    ]
    .into_iter()
    .collect();
    lead(NodeConfig::from_properties(&properties)?)
}

fn lead(config: NodeConfig) -> Result<(), Box<dyn std::error::Error>> {
    // The work of `kraftlog format --standalone`.
    let mut request = FormatRequest::new(config.clone(), "Jk01gj4RQRegVl2GLqYuTg");
    request.quorum = QuorumArgument::Standalone;
    format_blocking(&request)?;

    let node = Node::start_blocking(config)?;
    let (log, _) = node.open_log_blocking()?;

    // After the election, one call records the vote, begins the epoch, and appends the leader change.
    let voters = log.voters().ok_or("the zero checkpoint has the voters")?.voters;
    let me = voters.iter().find(|voter| voter.id == 1).ok_or("this node is a voter")?;
    let first = log.become_leader_blocking(Epoch(1), me, &[NodeId(1)])?.durable_blocking()?;
    // With a single voter, everything durable is committed. Otherwise your consensus code knows the high watermark.
    log.update_high_watermark(first.end());
    let activated = log.activate_blocking(Epoch(1), &ReplayedState::new(), 1)?;
    log.update_high_watermark(activated.end_offset);

    // Appends that wait at the same time share one sync.
    let mut tickets = Vec::new();
    for name in ["orders", "payments"] {
        let topic_id = Uuid::random(|| log.rt().random());
        let mut record = Vec::new();
        MetadataRecord::Topic(TopicRecord { name, topic_id, ..TopicRecord::default() })
            .encode(0, &mut record)?;
        tickets.push(log.append_records(Epoch(1), [record])?);
    }
    for ticket in tickets {
        log.update_high_watermark(ticket.durable_blocking()?.end());
    }

    // A `Loader` does the rest for you. These are the steps for a state machine of your own.
    // Replay the committed state. `CaughtUp` has the id for a snapshot of it.
    let (mut state, mut replay) = (Vec::new(), log.replay(None));
    let id = loop {
        match replay.next_blocking()? {
            Replayed::Batch(batch) => {
                for record in batch.records()? {
                    state.push(record?.payload().to_vec()); // your own state machine
                }
            }
            Replayed::Snapshot { .. } | Replayed::Restart { .. } => state.clear(),
            Replayed::CaughtUp(id) => break id,
            _ => {}
        }
    };
    let mut writer = log.create_snapshot_blocking(id)?;
    writer.append_blocking(&state)?; // leaves out the markers of the bootstrap transaction
    writer.freeze_blocking()?; // durable, and never changed again
    drop(replay);
    log.close_blocking()?;

    // After a restart, the state comes from the snapshot and the log after it.
    let (log, _) = node.open_log_blocking()?;
    assert!(
        matches!(log.replay(None).next_blocking()?, Replayed::Snapshot { id: newest, .. } if newest == id)
    );
    Ok(())
}
