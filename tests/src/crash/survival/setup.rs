//! The program of a history, and the configuration and the format of its nodes.

use crate::crash::identity::{self, CLUSTER_ID};
use kraftlog::format::{FormatRequest, InitialController, QuorumArgument};
use kraftlog::node::NodeConfig;
use kraftlog::{LogConfig, NodeId, Preallocation};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::sim::{Machine, SimDisk};
use std::path::PathBuf;

const PORT: u16 = 9093;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Program {
    Wal,
    RaftStore,
    OnlyVoter,
    ThreeVoters,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Setup {
    pub(super) program: Program,
    pub(super) segment_bytes: usize,
    pub(super) preallocation: Preallocation,
    /// The voters are in the log, and not in the configuration.
    is_dynamic: bool,
    /// A snapshot of a voter makes it remove its older records.
    pub(super) has_short_retention: bool,
    /// A store writes a snapshot before each purge.
    pub(super) keeps_state: bool,
}

impl Program {
    pub(super) fn is_store(self) -> bool {
        matches!(self, Program::Wal | Program::RaftStore)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Program::Wal => "a WAL",
            Program::RaftStore => "a Raft store",
            Program::OnlyVoter => "an only voter",
            Program::ThreeVoters => "three voters",
        }
    }
}

impl Setup {
    /// The seeds take the programs in turn.
    pub(super) fn any(seed: u64, rng: &mut fastrand::Rng) -> Setup {
        let program = match seed % 4 {
            0 => Program::Wal,
            1 => Program::RaftStore,
            2 => Program::OnlyVoter,
            _ => Program::ThreeVoters,
        };
        let preallocation = match rng.u8(..6) {
            0 => Preallocation::None,
            1 => Preallocation::KeepSize(4096),
            2 => Preallocation::Extend(4096),
            _ => Preallocation::Zeroed(16 << 10),
        };

        Setup {
            program,
            segment_bytes: 4096 << (2 * rng.u8(..3)),
            preallocation,
            is_dynamic: rng.bool(),
            has_short_retention: rng.bool(),
            keeps_state: rng.bool(),
        }
    }

    pub(super) fn nodes(self) -> Vec<NodeId> {
        let count = if self.program == Program::ThreeVoters { 3 } else { 1 };
        (1..=count).map(NodeId).collect()
    }

    pub(super) fn change_options(self, options: &mut LogConfig) {
        options.segment_bytes_max = self.segment_bytes as u64;
        options.preallocation = self.preallocation;
        if self.has_short_retention {
            options.retention_bytes = Some(0);
        }

        // A seed must give the same history with any number of processors.
        options.load_threads = Some(std::num::NonZeroUsize::MIN);
    }

    pub(super) fn node_config(self, node: NodeId) -> NodeConfig {
        let mut builder = NodeConfig::builder(node, dir(node));
        if self.is_dynamic {
            builder = builder.listener(host(node), PORT);
        }

        for voter in self.nodes() {
            builder = if self.is_dynamic {
                builder.bootstrap_server(host(voter), PORT)
            } else {
                builder.voter(voter, host(voter), PORT)
            };
        }
        builder.build().expect("the configuration is valid")
    }

    /// All nodes share this disk, so a power cut hits them together.
    pub(super) fn formatted_disk(self, seed: u64) -> SimDisk {
        let machine = Machine::new(seed);
        for node in self.nodes() {
            if self.program.is_store() {
                machine.disk().make_dir(&dir(node)).expect("the disk is empty");
                continue;
            }

            let mut request = FormatRequest::new(self.node_config(node), CLUSTER_ID);
            if self.is_dynamic {
                let controllers = Vec::from_iter(self.nodes().into_iter().map(initial_controller));
                request.quorum = QuorumArgument::initial_controllers(&controllers);
            }
            machine.block_on(identity::format(&machine, request)).expect("the disk is empty");
        }
        machine.disk().fork(seed)
    }
}

pub(super) fn dir(node: NodeId) -> PathBuf {
    PathBuf::from(format!("/{}", host(node)))
}

/// The folder with the log of this node.
pub(super) fn log_dir(node: NodeId) -> PathBuf {
    dir(node).join(kraftlog_codecs::names::METADATA_PARTITION_DIR)
}

pub(super) fn address(node: NodeId) -> String {
    format!("{}:{PORT}", host(node))
}

fn host(node: NodeId) -> String {
    format!("node-{node}")
}

fn initial_controller(id: NodeId) -> InitialController {
    let directory_id = Uuid::from_halves(1, id.0.unsigned_abs().into());
    InitialController { id, host: host(id), port: PORT, directory_id }
}
