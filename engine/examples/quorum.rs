//! Three voters under tokio. They elect a leader, which commits a topic. Then the leader stops, and the other two continue.
//!
//! `cargo run -p kraftlog --example quorum`
//!
//! Where one node calls a method of another, a real node sends a request, with a timeout.

use kraftlog::Leader;
use kraftlog::codecs::metadata::TopicRecord;
use kraftlog::prelude::*;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use tokio::time::{sleep, timeout};

type Result<T = (), E = EngineError> = std::result::Result<T, E>;
type Network = BTreeMap<NodeId, Member>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let dir = tempfile::tempdir()?;
    let mut network = Network::new();
    for id in [1, 2, 3].map(NodeId) {
        network.insert(id, start(id, &dir.path().join(id.to_string())).await?);
    }
    for node in network.values() {
        let (node, network) = (node.clone(), network.clone());
        tokio::spawn(
            async move { println!("node {} has ended: {:?}", node.id(), run(&node, &network).await) },
        );
    }

    let first = wait_for_topic_of_leader(&network[&NodeId(1)], Epoch::ZERO).await?;
    network[&first.node].close().await?;
    network.remove(&first.node);

    for node in network.values() {
        wait_for_topic_of_leader(node, first.epoch).await?;
        assert!(node.loader().image().topics().len() >= 2, "the topic of the first leader is lost");
    }
    for node in network.values() {
        node.close().await?;
    }
    Ok(())
}

async fn start(id: NodeId, dir: &Path) -> Result<Member> {
    let config = NodeConfig::builder(id, dir)
        .voter(NodeId(1), "localhost", 9091)
        .voter(NodeId(2), "localhost", 9092)
        .voter(NodeId(3), "localhost", 9093)
        .build()?;

    format(&FormatRequest::new(config.clone(), "Jk01gj4RQRegVl2GLqYuTg")).await?;
    Member::start(config).await
}

/// Waits until `node` has the topic of a leader with an epoch above `after`. Returns that leader.
async fn wait_for_topic_of_leader(node: &Member, after: Epoch) -> Result<Leader> {
    let mut subscription = node.subscribe(Offset::ZERO);
    loop {
        let Event::Complete(end) = subscription.next().await? else { continue };
        let image = node.loader().wait_for(end).await?;
        let names: Vec<&str> = image.topics().iter_by_name().map(|topic| topic.name()).collect();

        if let Some(leader) = node.election().known_leader().filter(|leader| leader.epoch > after)
            && names.contains(&format!("epoch-{}", leader.epoch).as_str())
        {
            println!("node {} has {names:?} from {leader}", node.id());
            return Ok(leader);
        }
    }
}

/// The life of a node, until its log is closed or fenced.
async fn run(node: &Member, network: &Network) -> Result {
    loop {
        match follow_then_lead(node, network).await {
            Err(error) if error.kind() == ErrorKind::Fenced => return Err(error),
            Err(error) => eprintln!("node {}: {error:#}", node.id()),
            Ok(()) => {}
        }
    }
}

async fn follow_then_lead(node: &Member, network: &Network) -> Result {
    // With a random time, two nodes rarely campaign at once.
    let patience = Duration::from_millis(fastrand::u64(1000..2000));
    let mut follower = node.follower();
    while let Ok(heard) = timeout(patience, hear_from_leader(node, &mut follower, network)).await {
        heard?;
    }

    let elected = node.campaign(|request| network[&request.voter.id].answer_vote(request)).await?;
    let Some(leadership) = elected else { return Ok(()) };
    tokio::select! {
        ended = keep_followers(node, &leadership, network) => ended,
        ended = serve_clients(node, &leadership) => ended,
    }
}

/// Fetches until a leader has served one request.
async fn hear_from_leader(node: &Member, follower: &mut Follower, network: &Network) -> Result {
    let mut any_voter = network.keys().copied().cycle();
    let mut request = follower.request()?;
    let mut receiver = request.leader;
    loop {
        if let Some(receiver) = receiver
            && let Ok(answer) =
                network[&receiver].answer_fetch(request, sleep(Duration::from_millis(500))).await
        {
            match follower.apply(answer).await {
                Ok(true) => return Ok(()),
                Ok(false) => {}
                Err(error) => eprintln!("node {}: {error:#}", node.id()),
            }
        }

        // Each voter names the leader that it knows.
        sleep(Duration::from_millis(20)).await;
        (request, receiver) = (follower.request()?, any_voter.next());
    }
}

/// Tells the voters who leads, and ends the leadership if it cannot commit.
async fn keep_followers(node: &Member, leadership: &Leadership, network: &Network) -> Result {
    loop {
        for _ in 0..3 {
            for request in leadership.announcements() {
                if let Ok(answer) = network[&request.voter.id].answer_begin_epoch(request).await {
                    node.learn(&answer).await?;
                }
            }
            sleep(Duration::from_secs(1)).await;
        }
        leadership.check_quorum()?;
    }
}

/// A real node gives clones of the leadership to the tasks of its clients, and calls `resign` at the end.
async fn serve_clients(node: &Member, leadership: &Leadership) -> Result {
    leadership.activate().await?;

    let name = format!("epoch-{}", leadership.epoch());
    let topic = TopicRecord { name: &name, topic_id: node.random_id(), ..Default::default() };
    leadership.append([topic])?.committed().await?;

    Err(leadership.ended().await)
}

#[test]
fn runs() -> Result<(), Box<dyn std::error::Error>> {
    main()
}
