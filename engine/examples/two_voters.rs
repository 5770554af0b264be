//! A leader and a follower in one process: votes, replication, a subscriber, a snapshot, and a restart.
//!
//! `cargo run --example two_voters`

use kraftlog::codecs::metadata::TopicRecord;
use kraftlog::prelude::*;
use std::future::pending;
use std::path::Path;
use tokio::task::JoinSet;
use tokio::time::sleep;

type Res<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

async fn start(root: &Path, id: i32, is_new: bool) -> Res<Member> {
    let config = NodeConfig::builder(NodeId(id), root.join(id.to_string()))
        .voter(NodeId(1), "localhost", 9091)
        .voter(NodeId(2), "localhost", 9092)
        .build()?;
    if is_new {
        format(&FormatRequest::new(config.clone(), "Jk01gj4RQRegVl2GLqYuTg")).await?;
    }
    Ok(Member::start(config).await?)
}

/// Runs a node until it is closed. A real node sends each request over its network.
async fn run(node: Member, other: Member) -> Res {
    let send = |_peer, request| other.answer(request, sleep);
    Ok(node.run(send, sleep, pending::<()>()).await?)
}

/// Is told of each committed record, and ends at the topic `last`.
async fn count_topics(mut subscription: Subscription, last: String) -> Res<usize> {
    let mut count = 0;
    loop {
        let Event::Records(records) = subscription.next().await? else { continue };
        for record in records.iter() {
            if let MetadataRecord::Topic(topic) = record {
                count += 1;
                if topic.name == last {
                    return Ok(count);
                }
            }
        }
    }
}

/// Waits until `node` leads. The example `quorum` shows how to continue after a change of the leader.
async fn create_topics(node: &Member, other: &Member, round: i32) -> Res {
    let leadership = node.wait_for_leadership().await?;
    let subscriber = tokio::spawn(count_topics(other.subscribe(Offset::ZERO), format!("{round}-9")));

    for number in 0..10 {
        let name = format!("{round}-{number}");
        let topic = TopicRecord { name: &name, topic_id: node.random_id(), ..Default::default() };
        let end = leadership.append([topic])?.committed().await?;
        node.loader().wait_for(end).await?;
    }

    println!("round {round}: the follower was told of {} topics", subscriber.await??);
    println!("snapshot {:?}", node.loader().write_snapshot().await?);
    Ok(())
}

async fn run_round(root: &Path, round: i32) -> Res {
    let one = start(root, 1, round == 1).await?;
    let two = start(root, 2, round == 1).await?;

    let mut loops = JoinSet::new();
    loops.spawn(run(one.clone(), two.clone()));
    loops.spawn(run(two.clone(), one.clone()));

    // Either node can win the election.
    tokio::select! {
        Some(failed) = loops.join_next() => failed??,
        done = create_topics(&one, &two, round) => done?,
        done = create_topics(&two, &one, round) => done?,
    }

    one.close().await?;
    two.close().await?;
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Res {
    let root = tempfile::tempdir()?;
    run_round(root.path(), 1).await?;
    run_round(root.path(), 2).await
}

#[test]
fn runs() -> Res {
    main()
}
