//! The controllers of a lost quorum, from all that names them. It does no I/O.

use super::copy::LogCopy;
use super::summary::FitSummary;
use kraftlog_core::node::NodeConfig;
use kraftlog_core::{Endpoint, NodeId};
use std::collections::BTreeMap;

impl LogCopy {
    /// The controllers of the old quorum except the node of `config`, each with its `host:port` if that is known.
    ///
    /// This copy, the static voters, and the surveys of `fit` name them. `seen` adds the controllers whose own logs were found.
    pub fn other_controllers(
        &self,
        config: &NodeConfig,
        fit: Option<&FitSummary>,
        seen: impl IntoIterator<Item = i32>,
    ) -> BTreeMap<i32, Option<String>> {
        let surveyed = fit.iter().flat_map(|fit| &fit.brokers).filter(|broker| broker.is_controller);
        let without_address = surveyed.map(|broker| broker.id).chain(seen).map(|id| (id, None));

        let mut all = BTreeMap::from_iter(without_address);
        all.extend(self.named_controllers(config));
        all.remove(&config.node_id().0);
        all
    }

    /// Those in this copy and in `config`. A later source has the better address.
    pub(super) fn named_controllers(&self, config: &NodeConfig) -> BTreeMap<i32, Option<String>> {
        let mut all = BTreeMap::new();
        for (NodeId(id), endpoints) in &self.controllers {
            all.insert(*id, config.controller_endpoint(endpoints).map(Endpoint::address));
        }
        for voter in self.voters.iter().flat_map(|set| &set.voters) {
            all.insert(voter.id, config.controller_endpoint(&voter.endpoints).map(Endpoint::address));
        }
        for voter in config.static_voters() {
            all.insert(voter.id.0, Some(voter.address()));
        }
        all
    }
}
