//! Whether the node can take its place in the quorum.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use super::log::LogFacts;
use crate::offline::NodeReport;
use crate::offline::judge::no_log::asks_only_itself;
use kraftlog_codecs::names;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::internal::{Ensemble, LoopbackVoter};
use kraftlog_core::node::{NodeConfig, ProcessRole};
use kraftlog_core::{Offset, Voter, VoterSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// Returns true if the node is a voter.
pub(super) fn check(
    config: &NodeConfig,
    ensemble: &Ensemble,
    log: &LogFacts,
    findings: &mut Vec<Finding>,
) -> bool {
    let dir = config.metadata_dir();
    let Some(props) = ensemble.dir(dir).and_then(|dir| dir.props()) else { return false };
    let part_dir = dir.join(names::METADATA_PARTITION_DIR);
    let path = part_dir.join(names::QUORUM_STATE);
    let Some(set) = &log.voters else {
        if asks_only_itself(config) {
            findings.push(Finding::both(Effect::Unsafe, Cause::NoVoters { dir: part_dir }));
        } else if log.end == Offset::ZERO && log.vote.as_ref().is_some_and(|vote| vote.leader_id.is_some()) {
            findings.push(Finding::kafka(Effect::Warning, Cause::LeaderWithoutVoters { path }));
        } else if config.has_role(ProcessRole::Controller) {
            findings.push(Finding::both(Effect::Warning, Cause::NoVoters { dir: part_dir }));
        }
        return false;
    };
    let name = config.controller_listener_names().first().map(|name| name.to_uppercase());
    if !set.voters.iter().all(|voter| voter.endpoints.iter().any(|at| Some(at.name.to_uppercase()) == name)) {
        let rule = "must begin with a listener that each voter in the metadata log has";
        findings
            .push(Finding::kafka(Effect::Warning, Cause::setting(config, "controller.listener.names", rule)));
    }
    // Each node has its own list of static voters, which may name the node itself as localhost.
    if set.voters.iter().any(|voter| voter.directory_id != Uuid::ZERO) {
        let found = LoopbackVoter::find(config, set).into_iter().filter(|voter| !voter.is_corrected(config));
        findings.extend(found.map(|voter| Finding::both(Effect::Warning, Cause::LoopbackVoter(voter))));
    }
    let Some(own) = set.voters.iter().find(|voter| voter.id == config.node_id().0) else { return false };
    let is_alone = log.is_only_voter(config.node_id());
    let without_vote = if is_alone { Effect::Unsafe } else { Effect::Warning };
    if !config.has_role(ProcessRole::Controller) {
        let rule = "must contain controller, because the metadata log has this node as a voter";
        findings.push(Finding::both(without_vote, Cause::setting(config, "process.roles", rule)));
        return false;
    }
    let expected = own.directory_id;
    if let Some(found) = props.directory_id.filter(|found| expected != Uuid::ZERO && *found != expected) {
        let path = dir.join(names::META_PROPERTIES);
        findings.push(Finding::both(without_vote, Cause::OtherDirectoryId { path, found, expected }));
        return false;
    }
    if log.vote.is_none() && log.end > Offset::ZERO && !is_alone {
        findings.push(Finding::both(Effect::Warning, Cause::VoteMissing { path }));
    }
    if let Some(path) = log.new_voter_mark.clone() {
        findings.push(Finding::kafka(Effect::Warning, Cause::NewVoter { path }));
    }
    // An only voter elects itself at any address.
    if expected != Uuid::ZERO && !is_alone {
        findings.extend(other_address(config, set, own).map(|cause| Finding::both(Effect::Warning, cause)));
    }
    true
}

/// Compares the first controller listener with the address of `own` in a dynamic voter set. No name is looked up, so
/// another name for the same host counts as another address.
fn other_address(config: &NodeConfig, set: &VoterSet, own: &Voter) -> Option<Cause> {
    let listener = config.controller_listeners().first()?;
    let stored = config.controller_endpoint(&own.endpoints)?;

    // The operator has followed the advice for a loopback address.
    let loopback = LoopbackVoter::find(config, set);
    let is_corrected = matches!(&loopback[..], [voter] if voter.is_corrected(config));
    let has_host = listener.host.as_ref().is_none_or(|host| is_same_host(host, &stored.host));
    if (has_host || is_corrected) && listener.port == i32::from(stored.port) {
        return None;
    }

    let configured = match &listener.host {
        Some(host) if host.contains(':') => format!("[{host}]:{}", listener.port),
        Some(host) => format!("{host}:{}", listener.port),
        None => format!("port {}", listener.port),
    };
    let name = |voter: &Voter| {
        Some(format!("{}@{}", voter.id, config.controller_endpoint(&voter.endpoints)?.address()))
    };
    Some(Cause::OtherVoterAddress { configured, voters: set.voters.iter().filter_map(name).collect() })
}

fn is_same_host(one: &str, other: &str) -> bool {
    let plain = |host: &str| {
        let name = host.trim_matches(['[', ']', '.']).to_ascii_lowercase();
        match name.parse::<IpAddr>() {
            Ok(ip) if ip == Ipv4Addr::LOCALHOST || ip == Ipv6Addr::LOCALHOST => "localhost".to_owned(),
            Ok(ip) => ip.to_string(),
            Err(_) => name,
        }
    };
    plain(one) == plain(other)
}

/// For a log that cannot be replayed: true if the voters that are left in its files have this directory.
pub(super) fn has_vote(report: &NodeReport) -> bool {
    let own = report.node_id.and_then(|id| report.voters.get(&id));
    own.is_some_and(|expected| expected.is_none() || *expected == report.directory_id)
}
