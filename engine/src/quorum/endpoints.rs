//! The addresses of a voter: those that a node has, and those that a leader accepts.

use super::error::QuorumError;
use super::member::Member;
use crate::node::loopback::{is_local, is_wildcard};
use crate::values::ids::{Endpoint, NodeId, Voter};
use std::collections::BTreeSet;

impl Member {
    /// The addresses of this controller, as the others use them, and as
    /// [`add_voter`](super::Leadership::add_voter) takes them. A listener without a host is left out. As in Kafka, the
    /// first one then has this node's address in `controller.quorum.voters`, if there is one.
    pub fn endpoints(&self) -> Vec<Endpoint> {
        self.config().endpoint_from_voters().into_iter().chain(self.config().listener_endpoints()).collect()
    }

    /// The entry of this voter with its configured addresses, which a new leader stores, as in Kafka. A
    /// listener keeps its stored address if other machines could not use the configured one.
    pub(super) fn configured_entry(&self) -> Option<Voter> {
        let stored = self.own_entry(&self.voters())?.clone();
        // Static voters that are left in the configuration must not undo an `update_voter`.
        let mut configured = self.config().listener_endpoints();
        let is_remote = stored.endpoints.iter().any(|endpoint| !is_local(&endpoint.host));
        configured.retain(|endpoint| is_complete(endpoint) && !is_wildcard(&endpoint.host));
        configured.retain(|endpoint| !(is_remote && is_local(&endpoint.host)));

        let names = self.config().controller_listener_names().iter();
        let known = || configured.iter().chain(&stored.endpoints);
        let endpoints: Vec<Endpoint> = names
            .filter_map(|name| known().find(|endpoint| endpoint.name.eq_ignore_ascii_case(name)).cloned())
            .collect();

        // Kafka stores them in any order.
        let is_same = endpoints.len() == stored.endpoints.len()
            && endpoints.iter().all(|endpoint| stored.endpoints.contains(endpoint));
        Some(if is_same || endpoints.is_empty() { stored } else { Voter { endpoints, ..stored } })
    }

    /// A Kafka node stops if a voter has no endpoint for its listener. As in Kafka, the leader
    /// asks only for its own.
    pub(super) fn check_endpoints(&self, node: NodeId, endpoints: &[Endpoint]) -> Result<(), QuorumError> {
        let voters = self.voters();
        let own = self.own_entry(&voters).and_then(|own| self.config().controller_endpoint(&own.endpoints));
        let listener = own.map(|own| &own.name);

        let names: BTreeSet<String> = endpoints.iter().map(|endpoint| endpoint.name.to_uppercase()).collect();
        let has_listener = listener.is_none_or(|listener| names.contains(&listener.to_uppercase()));
        if has_listener && names.len() == endpoints.len() && endpoints.iter().all(is_complete) {
            return Ok(());
        }
        Err(QuorumError::WrongEndpoints { node, listeners: listener.into_iter().cloned().collect() })
    }
}

fn is_complete(endpoint: &Endpoint) -> bool {
    !endpoint.host.is_empty() && endpoint.port != 0
}
