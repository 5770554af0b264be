//! Three controllers under tokio. They elect a leader and commit a topic. Then the leader stops, and the other two continue.
//!
//! `cargo run -p kraftlog --example quorum`
//!
//! Where one node calls the log of another, a real node sends a request. It also has timers that begin elections.

use kraftlog::codecs::metadata::{MetadataRecord, TopicRecord};
use kraftlog::codecs::quorum::Vote;
use kraftlog::codecs::uuid::Uuid;
use kraftlog::format::{FormatRequest, format};
use kraftlog::image::Replayer;
use kraftlog::loader::{Loader, LoaderStatus};
use kraftlog::node::{Node, NodeConfig};
use kraftlog::{Ends, Epoch, FetchAnswer, FetchOutcome, Leader, MetadataLog, NodeId, Offset, VoteOutcome};
use std::path::Path;
use tokio::task::JoinSet;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const MAJORITY: usize = 2;
const FETCH_BYTES_MAX: usize = 1 << 20;

struct Controller {
    id: NodeId,
    node: Node,
    log: MetadataLog,
    loader: Loader,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let mut running = Vec::new();
    for id in 1..=3 {
        running.push(start(NodeId(id), &dir.path().join(id.to_string())).await?);
    }
    for (epoch, topic) in [(Epoch(1), "orders"), (Epoch(2), "payments")] {
        let leader = running.remove(0);
        let first_end = win_election(&leader, epoch, &running).await?;
        let mut followers = JoinSet::new();
        for other in &running {
            followers.spawn(follow(
                other.log.clone(),
                Leader { node: leader.id, epoch },
                leader.log.clone(),
                first_end,
            ));
        }
        tokio::select! {
            led = lead(&leader, epoch, first_end, topic, &running) => led?,
            Some(ended) = followers.join_next() => ended??,
        }
        followers.shutdown().await;
        leader.log.close().await?;
        println!("node {} has stopped", leader.id);
    }
    let last = running.remove(0);
    assert_eq!(last.loader.image().topics().len(), 2);
    last.log.close().await?;
    Ok(())
}

async fn start(id: NodeId, dir: &Path) -> Result<Controller> {
    let properties = [
        ("process.roles", "controller"),
        ("node.id", &id.to_string()),
        ("listeners", &format!("CONTROLLER://localhost:909{id}")),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.voters", "1@localhost:9091,2@localhost:9092,3@localhost:9093"),
        ("log.dirs", dir.to_str().ok_or("the path is not UTF-8")?),
    ];
    let config = NodeConfig::from_properties(&properties.into_iter().collect())?;
    format(&FormatRequest::new(config.clone(), "Jk01gj4RQRegVl2GLqYuTg")).await?;
    let node = Node::start(config).await?;
    let (log, _) = node.open_log().await?;
    let loader = Loader::start(&node, &log)?;
    Ok(Controller { id, node, log, loader })
}

/// Returns the end of the first batch of the epoch.
async fn win_election(candidate: &Controller, epoch: Epoch, others: &[Controller]) -> Result<Offset> {
    let voters = candidate.log.voters().ok_or("there are no voters")?.voters;
    let me = voters.iter().find(|voter| voter.id == candidate.id.0).ok_or("this node is no voter")?;
    let mut granting = Vec::new();
    for voter in [candidate].into_iter().chain(others) {
        // A Vote request. The voter compares the logs, and its answer is durable. The candidate asks itself first: only
        // after that can no earlier leader change its position.
        let vote = Vote { id: me.id, directory_id: me.directory_id };
        if voter.log.vote(epoch, vote, candidate.log.position()).await? == VoteOutcome::Granted {
            granting.push(voter.id);
        }
    }
    if granting.len() < MAJORITY {
        return Err("the election is lost".into());
    }
    println!("node {} leads epoch {epoch} with {} votes", candidate.id, granting.len());
    Ok(candidate.log.become_leader(epoch, me, &granting).await?.durable().await?.end())
}

/// Creates a topic, and waits until the other nodes see it.
async fn lead(
    leader: &Controller,
    epoch: Epoch,
    first_end: Offset,
    name: &str,
    others: &[Controller],
) -> Result<()> {
    // The first leader writes the bootstrap records. A later one aborts a transaction that was left open.
    let replayed = leader.loader.replayed(first_end).await?;
    leader.log.activate(epoch, &replayed, leader.node.config().min_insync_replicas()).await?;

    // The leader decides on this state, which also has its own records that are not committed yet.
    let mut latest = Replayer::new(leader.loader.wait_for(leader.log.end_offset()).await?);

    let (topic_id, mut record) = (Uuid::random(|| leader.log.rt().random()), Vec::new());
    MetadataRecord::Topic(TopicRecord { name, topic_id, ..TopicRecord::default() }).encode(0, &mut record)?;
    // A record that does not fit, such as a second topic with this name, is refused here and never reaches the log.
    latest.apply_record(leader.log.end_offset().0, &record)?;
    let end = leader.log.append_records(epoch, [record])?.durable().await?.end();
    for other in others {
        // A node answers clients only from here on.
        other.loader.caught_up().await?;
        other.loader.wait_for(end).await?;
        let LoaderStatus { image, leader, voters, stopped, .. } = other.loader.status();
        if let Some(error) = stopped {
            return Err(error.into());
        }
        assert_eq!(image.topics().len(), latest.image().topics().len());
        let names: Vec<&str> = image.topics().iter_by_name().map(|topic| topic.name()).collect();
        let (leader, voters) = leader.zip(voters).ok_or("the quorum is not known")?;
        println!("node {} sees {names:?}, from {leader}, with {} voters", other.id, voters.voters.len());
    }
    Ok(())
}

/// Copies the log of the leader, until an error or until the task is dropped.
async fn follow(log: MetadataLog, from: Leader, leader: MetadataLog, first_end: Offset) -> Result<()> {
    log.follow(from.epoch, from.node).await?;
    loop {
        let asked = log.durable_position();

        // The leader's side of a Fetch request.
        let answer = leader.answer_fetch(asked, FETCH_BYTES_MAX).await?;
        // Only a log that agrees with the leader's counts, and only with a record of this epoch.
        if matches!(answer, FetchAnswer::Records { .. }) && asked.end_offset >= first_end {
            // The leader and one follower are a majority of three.
            leader.flush().await?;
            leader.update_high_watermark(asked.end_offset);
        }

        match log.apply_fetch(from, asked, answer).await? {
            FetchOutcome::Queued(ticket) => drop(ticket.durable().await?),
            FetchOutcome::Truncated(_) => {}
            FetchOutcome::Snapshot(mut receiver) => {
                while !receiver.is_complete() {
                    let part =
                        leader.snapshot_bytes(receiver.id(), receiver.position(), FETCH_BYTES_MAX).await?;
                    receiver.write(from, part).await?;
                }
                receiver.finish().await?;
            }
            // A real leader delays its answer until it has news.
            FetchOutcome::Nothing => {
                let known = log.high_watermark();
                let has_news = |ends: &Ends| ends.end > asked.end_offset || ends.high_watermark > known;
                leader.watch().wait_for(has_news).await.ok_or("the leader has stopped")?;
            }
        }
    }
}

#[test]
fn runs() -> Result<()> {
    main()
}
