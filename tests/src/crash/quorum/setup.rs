//! The kind of quorum in a history, and the format and the configuration of its nodes.

use super::records::Voters;
use crate::crash::identity::{self, CLUSTER_ID};
use crate::crash::{NODE_DIR, configs};
use kraftlog::format::{FormatRequest, InitialController, QuorumArgument};
use kraftlog::node::{NodeConfig, Timers};
use kraftlog::{Endpoint, LogConfig, NodeId};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::sim::{Latency, Machine, SimDisk};
use std::num::NonZeroUsize;
use std::time::Duration;

/// Addresses are only stored. The simulated network goes by the ids of the nodes.
const HOST: &str = "node";
const FIRST_PORT: u16 = 9093;

/// The fetch timeout is so many times shorter than Kafka's.
pub(super) const TIME_DIVISOR: u64 = 20;
/// The election timeout.
pub(super) const TIMEOUT_MS: u64 = 60;
pub(super) const REQUEST_TIMEOUT_MS: u64 = 40;

/// An append with more records becomes a transaction.
pub(super) const BATCH_RECORDS_MAX: i32 = 3;

#[derive(Debug, Clone, Copy)]
pub(super) struct Setup {
    /// The controllers, whose ids come first.
    pub(super) nodes: i32,
    brokers: i32,
    /// The links have delay and bandwidth, and the syncs are slow.
    pub(super) is_distant: bool,
    /// At its begin.
    pub(super) is_dynamic: bool,
    /// For that, a static quorum is upgraded first.
    pub(super) changes_voters: bool,
    /// The other controllers begin as observers.
    first_voters: i32,
}

impl Setup {
    pub(super) fn any(rng: &mut fastrand::Rng) -> Setup {
        let nodes = if rng.u8(..3) == 0 { 5 } else { 3 };
        let is_dynamic = rng.bool();
        let first_voters = if is_dynamic && rng.bool() { rng.i32(1..nodes) } else { nodes };
        let changes_voters = is_dynamic || rng.bool();

        let is_distant = rng.u8(..3) == 0;
        let brokers = if is_distant { rng.i32(1..=2) } else { 0 };
        Setup { nodes, brokers, is_distant, is_dynamic, changes_voters, first_voters }
    }

    /// The name under which such histories are counted.
    pub(super) fn name(self) -> &'static str {
        match (self.is_dynamic, self.nodes) {
            (false, 3) => "static quorum of three",
            (false, _) => "static quorum of five",
            (true, 3) => "dynamic quorum of three",
            (true, _) => "dynamic quorum of five",
        }
    }

    pub(super) fn ids(self) -> impl Iterator<Item = NodeId> {
        (0..self.nodes + self.brokers).map(NodeId)
    }

    pub(super) fn is_broker(self, id: NodeId) -> bool {
        id.0 >= self.nodes
    }

    /// Another controller.
    pub(super) fn any_other(self, id: NodeId, rng: &mut fastrand::Rng) -> NodeId {
        let distance_min = i32::from(!self.is_broker(id));
        NodeId((id.0 + rng.i32(distance_min..self.nodes)) % self.nodes)
    }

    pub(super) fn first_voters(self) -> Voters {
        (0..self.first_voters).map(|id| (NodeId(id), FIRST_PORT)).collect()
    }

    pub(super) fn node_config(self, id: NodeId) -> NodeConfig {
        let builder = NodeConfig::builder(id, NODE_DIR).timers(shorten);
        let builder = match (self.is_broker(id), self.is_dynamic) {
            (true, _) => builder.broker(),
            (false, true) => builder.listener(HOST, FIRST_PORT),
            (false, false) => builder,
        };
        let builder = if self.is_dynamic {
            builder.bootstrap_server(HOST, FIRST_PORT)
        } else {
            self.first_voters().ids().fold(builder, |builder, voter| builder.voter(voter, HOST, FIRST_PORT))
        };
        builder.build().expect("the configuration is valid")
    }

    /// The times of the calls of a disk, for one run of its node. A sync takes ten times as long.
    pub(super) fn latency(self, rng: &mut fastrand::Rng) -> Latency {
        let micros = rng.u64(20..300);
        if self.is_distant { Latency::Between(micros, 2 * micros) } else { Latency::Between(1, micros) }
    }

    pub(super) fn formatted_disk(self, id: NodeId, seed: u64) -> SimDisk {
        let mut request = FormatRequest::new(self.node_config(id), CLUSTER_ID);
        request.quorum = self.quorum_argument(id);

        let machine = Machine::new(seed);
        machine.block_on(identity::format(&machine, request)).expect("the disk is empty");
        machine.disk().fork(seed)
    }

    fn quorum_argument(self, id: NodeId) -> QuorumArgument {
        if !self.is_dynamic || self.is_broker(id) {
            return QuorumArgument::None;
        }
        if !self.first_voters().contains(id) {
            return QuorumArgument::NoInitialControllers;
        }

        let controller = |id: NodeId| InitialController {
            id,
            host: HOST.to_owned(),
            port: FIRST_PORT,
            directory_id: Uuid::from_halves(1, id.0.unsigned_abs().into()),
        };
        let controllers: Vec<_> = self.first_voters().ids().map(controller).collect();
        QuorumArgument::initial_controllers(&controllers)
    }
}

fn shorten(timers: &mut Timers) {
    timers.fetch_timeout = Duration::from_millis(2000 / TIME_DIVISOR);
    timers.election_timeout = Duration::from_millis(TIMEOUT_MS);
    timers.election_backoff_max = Duration::from_millis(30);
    timers.request_timeout = Duration::from_millis(REQUEST_TIMEOUT_MS);
    timers.retry_backoff = Duration::from_millis(6);
}

pub(super) fn endpoint(port: u16) -> Endpoint {
    Endpoint { name: "CONTROLLER".into(), host: HOST.into(), port, ..Endpoint::default() }
}

/// The options for one run of a node.
pub(super) fn log_config(rng: &mut fastrand::Rng, has_large_segments: bool) -> LogConfig {
    let mut config = rng.choice(configs()).expect("there are configurations");
    config.batch_records_max = BATCH_RECORDS_MAX;
    config.retention_bytes = Some(rng.u64(..10_000));
    config.snapshot_every_bytes = rng.u64(2000..20_000);
    if has_large_segments {
        config.segment_bytes_max = 32 << 10;
    }

    // A seed must give the same history with any number of processors.
    config.load_threads = NonZeroUsize::new(rng.usize(1..3));
    // Only a read from disk has an await.
    config.tail_cache_bytes_max = if rng.u8(..4) == 0 { 2000 } else { 0 };
    // With small groups, a leader can stop in the middle of a transaction.
    if rng.bool() {
        config.group_batches_max = 2;
    }
    config
}
