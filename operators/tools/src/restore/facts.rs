//! What the records of a copy say about its cluster and its owner.

use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::features::Feature;
use kraftlog_codecs::metadata::{
    AbortTransactionRecord, BeginTransactionRecord, EndTransactionRecord, MetadataRecord, NoOpRecord,
};
use kraftlog_codecs::quorum::{QuorumState, VersionData};
use kraftlog_core::bootstrap::ReplayedState;
use kraftlog_core::{Endpoint, NodeId, Offset, VoterSet};
use std::collections::{BTreeMap, BTreeSet};

/// The broker in the ProducerIdsRecord of a restore. In a log, Kafka always names the broker that gets the ids.
pub(super) const NO_BROKER: i32 = -1;

/// The id of the fenced broker that a restore with surveys registers, and that never runs. Its registration keeps other brokers out of the
/// cluster until they have joined. Unregister it when all brokers run.
pub const GUARD_BROKER: i32 = 2_000_000_000;

/// What the owner of a copy does in the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CopyRole {
    /// A controller, which may have been a voter.
    Controller,
    /// A broker.
    Broker,
    /// Both in one process.
    Combined,
    /// The copy does not say whose it is.
    Unknown,
}

impl CopyRole {
    /// True if the owner can vote.
    pub fn is_controller(self) -> bool {
        matches!(self, CopyRole::Controller | CopyRole::Combined)
    }

    /// The name in reports: `controller`, `broker`, `combined`, or `unknown`.
    pub fn name(self) -> &'static str {
        match self {
            CopyRole::Controller => "controller",
            CopyRole::Broker => "broker",
            CopyRole::Combined => "combined",
            CopyRole::Unknown => "unknown",
        }
    }
}

/// What the records say.
#[derive(Debug, Default)]
pub(super) struct Facts {
    node_id: Option<NodeId>,
    is_broker: bool,
    is_controller: bool,
    pub(super) newest_ms: Option<i64>,
    pub(super) state: ReplayedState,
    pub(super) brokers: BTreeMap<NodeId, Vec<Endpoint>>,
    pub(super) controllers: BTreeMap<NodeId, Vec<Endpoint>>,
    pub(super) next_producer_id: i64,
    pub(super) open_transaction: Option<Offset>,
    /// A record of the log has taken effect.
    pub(super) has_applied_record: bool,
    /// The offset after the last record that a restore has appended.
    pub(super) restore_end: Option<Offset>,
    /// For each node, whether its newest registration offers kraft.version 1.
    reads_voters: BTreeMap<NodeId, bool>,
}

impl Facts {
    /// Nothing yet, for the copy of this node.
    pub(super) fn new(node_id: Option<NodeId>) -> Facts {
        Facts { node_id, ..Facts::default() }
    }

    /// The registered nodes that do not offer kraft.version 1.
    pub(super) fn static_only_nodes(&self) -> BTreeSet<NodeId> {
        let registered = self.brokers.keys().chain(self.controllers.keys());
        registered.filter(|id| self.reads_voters.get(id) == Some(&false)).copied().collect()
    }

    /// `place` is `None` for a record of the snapshot.
    pub(super) fn add(&mut self, place: Option<(Offset, &Batch<'_>)>, record: MetadataRecord<'_>) {
        let offset = place.map(|(offset, _)| offset);
        self.newest_ms = self.newest_ms.max(place.map(|(_, batch)| batch.header().max_timestamp));
        // A record that contradicts earlier ones changes nothing, and the copy may still be the best one.
        let _ = self.state.apply_record(offset.unwrap_or_default(), &record);
        let api_key = record.api_key();
        let is_without_effect = matches!(api_key, AbortTransactionRecord::API_KEY | NoOpRecord::API_KEY);
        let own = |id: i32| self.node_id == Some(NodeId(id));
        match record {
            MetadataRecord::ProducerIds(ids) => {
                self.next_producer_id = self.next_producer_id.max(ids.next_producer_id);
                if ids.broker_id == NO_BROKER {
                    self.restore_end = offset.map(|offset| Offset(offset.0.saturating_add(1)));
                }
            }
            MetadataRecord::RegisterBroker(broker) if broker.broker_id != GUARD_BROKER => {
                self.is_broker |= own(broker.broker_id);
                let reads =
                    broker.features.iter().any(|one| is_dynamic_quorum(one.name, one.max_supported_version));
                self.reads_voters.insert(NodeId(broker.broker_id), reads);
                let listeners = broker.end_points.iter();
                let listeners = listeners.map(|one| endpoint(one.name, one.host, one.port));
                self.brokers.insert(NodeId(broker.broker_id), listeners.collect());
            }
            MetadataRecord::UnregisterBroker(broker) => {
                self.brokers.remove(&NodeId(broker.broker_id));
            }
            MetadataRecord::RegisterController(controller) => {
                self.is_controller |= own(controller.controller_id);
                let reads = controller
                    .features
                    .iter()
                    .any(|one| is_dynamic_quorum(one.name, one.max_supported_version));
                self.reads_voters.insert(NodeId(controller.controller_id), reads);
                let listeners = controller.end_points.iter();
                let listeners = listeners.map(|one| endpoint(one.name, one.host, one.port));
                self.controllers.insert(NodeId(controller.controller_id), listeners.collect());
            }
            MetadataRecord::UnregisterController(controller) => {
                self.controllers.remove(&NodeId(controller.controller_id));
            }
            _ => {}
        }

        // Also in a version that is not known. Otherwise a restore would abort a transaction that has ended.
        match api_key {
            BeginTransactionRecord::API_KEY => self.open_transaction = offset,
            EndTransactionRecord::API_KEY | AbortTransactionRecord::API_KEY => self.open_transaction = None,
            _ => {}
        }
        self.has_applied_record |= offset.is_some() && self.open_transaction.is_none() && !is_without_effect;
    }

    pub(super) fn role(&self, voters: Option<&VoterSet>, vote: Option<&QuorumState>) -> CopyRole {
        let Some(node_id) = self.node_id else { return CopyRole::Unknown };
        let in_set = voters.is_some_and(|set| set.voters.iter().any(|voter| voter.id == node_id.0));
        // A static quorum is only in the vote file.
        let is_static = recorded_voters(vote).contains(&node_id.0);
        match (self.is_controller || in_set || is_static, self.is_broker) {
            (true, true) => CopyRole::Combined,
            (true, false) => CopyRole::Controller,
            (false, true) => CopyRole::Broker,
            (false, false) => CopyRole::Unknown,
        }
    }
}

fn endpoint(name: &str, host: &str, port: u16) -> Endpoint {
    Endpoint { name: name.to_owned(), host: host.to_owned(), port, ..Endpoint::default() }
}

/// True if this feature of a registration says that the node can read voters from the log.
fn is_dynamic_quorum(feature: &str, level_max: i16) -> bool {
    feature == Feature::KRaftVersion.name() && level_max >= 1
}

/// The static voters in a vote file. Empty if it names none.
pub(super) fn recorded_voters(vote: Option<&QuorumState>) -> &[i32] {
    match vote.map(|vote| &vote.version_data) {
        Some(VersionData::V0 { current_voters, .. }) => current_voters,
        _ => &[],
    }
}
