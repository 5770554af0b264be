//! Between machines, a closed connection occupies its port for a minute. By default, Linux reuses such a port
//! on loopback, so this test needs a network namespace with other settings.

use super::history::config;
use super::nodes::{Nodes, patiently};
use crate::client::ask_leader;
use crate::messages::{Call, Reply};
use crate::tcp::Pool;
use std::time::Instant;

const COMMITS: u32 = 20_000;

/// With one connection for each request, the quorum stops after a few hundred commits.
#[tokio::test]
#[ignore = "needs the network namespace of tests/cluster/run"]
async fn single_commits_need_no_election_with_1000_ports() {
    assert_eq!(setting("tcp_tw_reuse"), [0]);
    assert_eq!(setting("ip_local_port_range"), [40_000, 40_999]);

    let mut nodes = Nodes::new();
    nodes.begin().await;
    let (pool, mut controllers) = (Pool::default(), nodes.controllers());
    let (election, began) = (nodes.election(), Instant::now());

    for number in 0..COMMITS {
        let old = number.checked_sub(1).map(|old| old.to_string());
        let call = Call::SetConfig(config(0), old, number.to_string());
        let reply = patiently("a leader", ask_leader(&pool, &mut controllers, &call)).await;
        assert_eq!(reply, Reply::Done, "after {number} commits");
    }
    println!(
        "{COMMITS} commits in {:.1?}, from epoch {} to {}",
        began.elapsed(),
        election.0,
        nodes.election().0
    );

    assert_eq!(nodes.election(), election);
    nodes.assert_broker_follows().await;
    nodes.assert_none_has_ended();
}

fn setting(name: &str) -> Vec<u32> {
    let text = std::fs::read_to_string(format!("/proc/sys/net/ipv4/{name}")).unwrap();
    text.split_whitespace().map(|number| number.parse().unwrap()).collect()
}
