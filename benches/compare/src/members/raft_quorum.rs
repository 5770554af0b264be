//! A quorum of raft-rs with a thread for each node. Its clients are the same tasks as ours, with the same
//! records.

use crate::raft_log::Log;
use crate::raft_network::{Input, Network};
use crate::raft_node::{LEADER, Node, State};
use crate::raft_writer::{self, Writes};
use kraftlog_benches::clock::Spent;
use kraftlog_benches::place::in_new_dir;
use kraftlog_benches::quorum::{Length, Load, Row, Turn};
use kraftlog_benches::runtime::Runtime;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::sleep;

/// Enough for a change of a leader, with its length.
const RECORD_BYTES: usize = 40;
pub(crate) const FILLING: u8 = 0x6b;

/// raft-rs documents two ways to write. The faster one counts. Other bytes fill each entry up to `entry_bytes`.
pub(crate) fn best_turn<L: Log>(base: &Path, row: Row, entry_bytes: usize, length: Length) -> Spent {
    let [first, second] = [("", Writes::InNode), (", async", Writes::OnThread)].map(|(name, writes)| {
        let turn = in_new_dir(base, |dir| turn::<L>(dir, row, entry_bytes, writes, length));
        println!("  {:<19} {turn}", format!("{}{name}", L::NAME));
        turn.each()
    });
    std::cmp::min_by_key(first, second, |spent| spent.wall)
}

/// Starts a quorum in the empty directory `dir`, and measures until each node has applied all records.
fn turn<L: Log>(dir: &Path, row: Row, entry_bytes: usize, writes: Writes, length: Length) -> Turn {
    let load = Load::plain(row.partitions);
    let state: State = load.partitions().map(|key| (key, Default::default())).collect();
    let (network, inboxes) = Network::new(row.voters);
    let runtime = Runtime::tokio_with_timers();

    std::thread::scope(|scope| {
        let mut nodes = Vec::new();
        for (id, inbox) in network.ids().zip(inboxes) {
            let log = L::open(&dir.join(id.to_string()));
            let write = raft_writer::start(scope, log, id, &network, writes);
            let node = Node::new(id, &network, state.clone());
            nodes.push(scope.spawn(move || node.run(&inbox, write)));
        }
        runtime.block_on(all_have_applied(&network));

        let for_clients = Arc::clone(&network);
        let append = async move || {
            let (answer, applied) = oneshot::channel();
            for_clients.send(LEADER, Input::Proposal(encode(&load, row.records, entry_bytes), answer));
            applied.await.expect("the leader stays");
        };
        let turn = Turn::measure(&runtime, row, length, append, all_have_applied(&network));

        network.ids().for_each(|id| network.send(id, Input::Stop));
        for node in nodes {
            let state = node.join().expect("the node has not failed");
            let changes: usize = state.values().map(|partition| partition.epoch as usize).sum();
            assert_eq!(changes, turn.records, "each node applies each record once");
        }
        turn
    })
}

/// The first entry is the one with which the leader begins its term.
async fn all_have_applied(network: &Network) {
    while network.applied().min() < network.applied().max().max(Some(1)) {
        network.send(LEADER, Input::Heartbeat);
        sleep(Duration::from_millis(1)).await;
    }
}

/// One entry. Each record follows one byte with its length. The length 0 comes before the filling.
fn encode(load: &Load, records: usize, entry_bytes: usize) -> Vec<u8> {
    let mut data = Vec::with_capacity(entry_bytes.max(records * RECORD_BYTES));
    for record in load.records(records) {
        let at = data.len();
        data.push(0);
        record.encode(2, &mut data).expect("a change of a partition");
        data[at] = u8::try_from(data.len() - at - 1).expect("a short record");
    }
    if data.len() < entry_bytes {
        data.push(0);
        data.resize(entry_bytes, FILLING);
    }
    data
}
