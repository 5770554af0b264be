//! Three nodes in one process, on 127.0.0.1. Each run writes 100 keys, and finds those of the earlier runs.

use kraftlog::raft_store::RaftStoreOptions;
use kraftlog_openraft::network::Client;
use kraftlog_openraft::start_node;
use kraftlog_openraft::state_machine::Set;
use openraft::{Config, SnapshotPolicy};
use std::error::Error;
use std::path::PathBuf;
use std::time::Duration;
use tokio::net::TcpListener;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let dir = PathBuf::from(std::env::args_os().nth(1).ok_or("usage: cargo run -- DIRECTORY")?);
    let config = Config {
        heartbeat_interval: 200,
        election_timeout_min: 600,
        election_timeout_max: 1200,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(40),
        max_in_snapshot_log_to_keep: 10,
        ..Config::default()
    };

    let (mut listeners, mut addresses) = (Vec::new(), Vec::new());
    for _ in 0..3 {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        addresses.push(listener.local_addr()?);
        listeners.push(listener);
    }
    let mut nodes = Vec::new();
    for (id, listener) in (0..).zip(listeners) {
        let dir = dir.join(format!("node-{id}"));
        nodes.push(
            start_node(id, &dir, listener, &addresses, config.clone(), &RaftStoreOptions::default()).await?,
        );
    }

    // Only the leader accepts a write. So a client asks one node after the other.
    let mut clients: Vec<_> = addresses.iter().copied().map(Client::new).collect();
    let run = std::process::id();
    let mut leader = 0;
    for number in 0..100 {
        let set = Set { key: format!("{run}/{number}"), value: number.to_string() };
        while clients[leader].set(set.clone()).await.is_err() {
            nodes[leader].is_initialized().await?; // fails if the node has stopped
            leader = (leader + 1) % clients.len();
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
    println!("node {leader} leads, and has committed 100 writes");

    let committed = nodes[leader].with_raft_state(|state| state.local_committed().map(|id| id.index)).await?;
    for (id, (node, client)) in nodes.iter().zip(&mut clients).enumerate() {
        let metrics = node.wait(None).applied_index_at_least(committed, "all writes").await?;
        let keys = client.pairs().await?.len();
        let (first, last) =
            (metrics.purged.map_or(0, |id| id.index + 1), metrics.last_log_index.unwrap_or(0));
        println!("node {id} has {keys} keys; its log has the entries {first} to {last}");
    }
    for node in nodes {
        node.shutdown().await?;
    }
    Ok(())
}
