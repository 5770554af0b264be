//! Three voters under tokio. They elect a leader, which commits a topic. Then the leader stops and hands
//! over, and the other two continue.
//!
//! `cargo run --example quorum`

use kraftlog::codecs::metadata::TopicRecord;
use kraftlog::prelude::*;
use kraftlog::quorum::Peer;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use tokio::time::sleep;

type Result<T = (), E = EngineError> = std::result::Result<T, E>;
/// The nodes by their addresses.
type Network = BTreeMap<String, Member>;

const VOTERS: [(NodeId, u16); 3] = [(NodeId(1), 9091), (NodeId(2), 9092), (NodeId(3), 9093)];

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let folder = tempfile::tempdir()?;
    let mut network = Network::new();
    for (id, port) in VOTERS {
        let node = format_and_start(id, &folder.path().join(id.to_string())).await?;
        network.insert(format!("localhost:{port}"), node);
    }

    let network = Arc::new(network);
    let tasks: Vec<_> =
        network.values().map(|node| tokio::spawn(run(node.clone(), network.clone()))).collect();
    for task in tasks {
        task.await??;
    }
    Ok(())
}

/// A real node formats its directory only once.
async fn format_and_start(id: NodeId, dir: &Path) -> Result<Member> {
    let mut config = NodeConfig::builder(id, dir);
    for (voter, port) in VOTERS {
        config = config.voter(voter, "localhost", port);
    }
    let config = config.build()?;

    format(&FormatRequest::new(config.clone(), "Jk01gj4RQRegVl2GLqYuTg")).await?;
    Member::start(config).await
}

async fn run(node: Member, network: Arc<Network>) -> Result {
    // A real node sends the request to this address, where the receiver calls `answer`.
    let send = |to: Peer, request| network[&to.address].answer(request, sleep);
    node.run(send, sleep, work(&node, &network)).await?;

    println!("node {} stops", node.id());
    node.close().await
}

/// The first leader stops after its topic, and the others when they both have a second one.
async fn work(node: &Member, network: &Network) {
    let leads_first = async {
        while let Ok(leadership) = node.wait_for_leadership().await {
            match create_topic(node, &leadership).await {
                Ok(1) => return,
                Ok(_) => {}
                Err(error) => eprintln!("node {}: {error:#}", node.id()),
            }
            leadership.ended().await;
        }
    };
    tokio::select! {
        () = leads_first => {}
        () = all_have_two_topics(network) => {}
    }
}

/// Returns the number of topics.
async fn create_topic(node: &Member, leadership: &Leadership) -> Result<usize> {
    let name = format!("epoch-{}", leadership.epoch());
    let topic = TopicRecord { name: &name, topic_id: node.random_id(), ..Default::default() };
    leadership.append([topic])?.committed().await?;
    println!("node {} leads, and has committed the topic {name}", node.id());

    Ok(leadership.read().await?.topics().len())
}

/// The loader of a node that has stopped gives no more images.
async fn all_have_two_topics(network: &Network) {
    for node in network.values() {
        let mut loader = node.loader().clone();
        while matches!(loader.next().await, Ok(Some(image)) if image.topics().len() < 2) {}
    }
}

#[test]
fn runs() -> Result<(), Box<dyn std::error::Error>> {
    main()
}
