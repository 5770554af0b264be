//! A key-value store on openraft, whose log is in kraftlog. Begin with [`log_store`]; the rest is what each program on openraft has.

pub mod log_store;
pub mod network;
pub mod state_machine;

use kraftlog::raft_store::RaftStoreOptions;
use log_store::LogStore;
use openraft::impls::{EmptyNode, leader_id_std};
use state_machine::{Set, StateMachine};
use std::collections::BTreeMap;
use std::error::Error;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use tokio::net::TcpListener;

openraft::declare_raft_types!(
    /// With the standard leader id, a term has one leader. So a term and an index identify an entry, as in kraftlog.
    pub Types:
        D = Set,
        R = Option<String>,
        Node = EmptyNode,
        LeaderId = leader_id_std::LeaderId<u64, u64>,
);

/// A running node.
pub type Raft = openraft::Raft<Types, StateMachine>;

/// An entry of the log.
pub type Entry = openraft::type_config::alias::EntryOf<Types>;

/// The term and the index of an entry.
pub type LogId = openraft::type_config::alias::LogIdOf<Types>;

/// The term of a node, and whom it has voted for.
pub type Vote = openraft::type_config::alias::VoteOf<Types>;

/// Starts the node `id` on its files in `dir`. The id of a node is its position in `addresses`.
pub async fn start_node(
    id: u64,
    dir: &Path,
    listener: TcpListener,
    addresses: &[SocketAddr],
    raft_config: openraft::Config,
    store_options: &RaftStoreOptions,
) -> Result<Raft, Box<dyn Error>> {
    // The log comes first, because it creates and locks the directory.
    let log = LogStore::open(dir, store_options).await?;
    let state = StateMachine::open(dir.join("snapshot")).await?;
    let network = network::Network(addresses.to_vec());
    let raft = Raft::new(id, Arc::new(raft_config.validate()?), network, log, state.clone()).await?;

    if id == 0 && !raft.is_initialized().await? {
        let members: BTreeMap<_, _> = (0..addresses.len() as u64).map(|id| (id, EmptyNode {})).collect();
        raft.initialize(members).await?;
    }
    tokio::spawn(network::serve(listener, raft.clone(), state));
    Ok(raft)
}
