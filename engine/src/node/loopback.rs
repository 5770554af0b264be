//! Voters whose stored address only their own machine can reach. No name is looked up.

use super::config::NodeConfig;
use crate::values::ids::{NodeId, VoterSet};
use std::fmt;
use std::net::IpAddr;

/// A voter with an address such as `localhost`, in a quorum that also has other addresses. `Display` has the next step.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct LoopbackVoter {
    /// The voter.
    pub id: NodeId,
    /// The name of its listener.
    pub listener: String,
    /// The host in the voter set.
    pub host: String,
    /// The port in the voter set.
    pub port: u16,
}

impl LoopbackVoter {
    /// Finds them on the first controller listener. There are none if all voters and bootstrap servers are on one machine.
    pub fn find(config: &NodeConfig, set: &VoterSet) -> Vec<LoopbackVoter> {
        let Some(listener) = config.controller_listener_names().first() else { return Vec::new() };
        let all = set.voters.iter().flat_map(|voter| voter.endpoints.iter().map(move |at| (voter.id, at)));
        let (local, remote): (Vec<_>, Vec<_>) = all
            .filter(|(_, at)| at.name.eq_ignore_ascii_case(listener))
            .partition(|(_, at)| is_local(&at.host));
        let mut servers = config.bootstrap_servers().iter().filter_map(|server| server.rsplit_once(':'));
        if remote.is_empty() && servers.all(|(host, _)| is_local(host)) {
            return Vec::new();
        }
        let found = local.into_iter().map(|(id, at)| LoopbackVoter {
            id: NodeId(id),
            listener: at.name.clone(),
            host: at.host.clone(),
            port: at.port,
        });
        found.collect()
    }

    /// True if this is the configured node, and it advertises another host now. Kafka stores that one after its start.
    pub fn is_corrected(&self, config: &NodeConfig) -> bool {
        let advertised = config.controller_listeners().first().and_then(|at| at.host.as_deref());
        self.id == config.node_id() && advertised.is_some_and(|host| !is_local(host))
    }
}

impl fmt::Display for LoopbackVoter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LoopbackVoter { id, listener, host, port } = self;
        let (listener, host) = (listener.escape_debug(), host.escape_debug().to_string());
        let host = if host.contains(':') { format!("[{host}]") } else { host };
        write!(
            f,
            "the voter set has node {id} at {host}:{port}, where other machines cannot reach it; before that node starts, \
             put {listener}://HOST:{port} into its advertised.listeners, with the name of its machine as HOST"
        )
    }
}

pub(crate) fn is_local(host: &str) -> bool {
    let name = host.trim_end_matches('.').to_ascii_lowercase();
    ip_of(host).is_some_and(|ip| ip.is_loopback())
        || is_wildcard(host)
        || matches!(name.as_str(), "localhost" | "localhost.localdomain")
        || name.ends_with(".localhost")
}

/// True for `0.0.0.0` and `::`, which name no machine.
pub(crate) fn is_wildcard(host: &str) -> bool {
    ip_of(host).is_some_and(|ip| ip.is_unspecified())
}

fn ip_of(host: &str) -> Option<IpAddr> {
    Some(host.trim_matches(['[', ']']).parse::<IpAddr>().ok()?.to_canonical())
}
