//! The addresses that a controller has in its configuration.

use super::config::{NodeConfig, StaticVoter};
use super::listeners::Listener;
use super::loopback::is_wildcard;
use crate::values::ids::Endpoint;

impl NodeConfig {
    /// The controller listeners that have a host and a valid port.
    pub(crate) fn listener_endpoints(&self) -> Vec<Endpoint> {
        let endpoint = |Listener { name, host, port }| {
            Some(Endpoint { name, host: host?, port: port.try_into().ok()?, ..Endpoint::default() })
        };
        self.controller_listeners().iter().cloned().filter_map(endpoint).collect()
    }

    /// This node's entry of the static voters, if its first controller listener has no host.
    pub(crate) fn endpoint_from_voters(&self) -> Option<Endpoint> {
        let name = self.controller_listeners().first().filter(|first| first.host.is_none())?.name.clone();
        let StaticVoter { host, port, .. } =
            self.static_voters().iter().find(|voter| voter.id == self.node_id())?.clone();

        let has_host = !host.is_empty() && !is_wildcard(&host);
        has_host.then(|| Endpoint { name, host, port, ..Endpoint::default() })
    }
}
