//! A leader and a follower in one process: votes, replication, a subscriber, a snapshot, and a restart.
//!
//! `cargo run -p kraftlog --example two_voters`

use kraftlog::codecs::metadata::TopicRecord;
use kraftlog::prelude::*;
use std::{path::Path, time::Duration};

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

/// Ends when one of the nodes is closed.
async fn replicate(leader: Member, mut follower: Follower) -> Res {
    loop {
        let timer = tokio::time::sleep(Duration::from_millis(500));
        let answer = leader.answer_fetch(follower.request()?, timer).await?;
        follower.apply(answer).await?;
    }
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

async fn run(root: &Path, round: i32) -> Res {
    let one = start(root, 1, round == 1).await?;
    let two = start(root, 2, round == 1).await?;
    let leadership = one.campaign(|request| two.answer_vote(request)).await?.ok_or("not elected")?;

    let fetcher = tokio::spawn(replicate(one.clone(), two.follower()));
    let subscriber = tokio::spawn(count_topics(two.subscribe(Offset::ZERO), format!("{round}-9")));
    leadership.activate().await?;

    for number in 0..10 {
        let name = format!("{round}-{number}");
        let topic = TopicRecord { name: &name, topic_id: one.random_id(), ..Default::default() };
        let end = leadership.append([topic])?.committed().await?;
        one.loader().wait_for(end).await?;
    }
    println!("round {round}: the follower was told of {} topics", subscriber.await??);
    println!("snapshot {:?}", one.loader().write_snapshot().await?);

    one.close().await?;
    two.close().await?;
    println!("the fetcher ended with {:?}", fetcher.await?);
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Res {
    let root = tempfile::tempdir()?;
    run(root.path(), 1).await?;
    run(root.path(), 2).await
}

#[test]
fn runs() -> Res {
    main()
}
