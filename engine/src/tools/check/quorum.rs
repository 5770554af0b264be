//! Whether the node can take its place in the quorum.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use super::log::LogFacts;
use crate::node::{Ensemble, LoopbackVoter, NodeConfig, ProcessRole};
use crate::offline::NodeReport;
use crate::values::ids::Offset;
use kraftlog_codecs::names;
use kraftlog_codecs::uuid::Uuid;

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
    true
}

/// For a log that cannot be replayed: true if the voters that are left in its files have this directory.
pub(super) fn has_vote(report: &NodeReport) -> bool {
    let own = report.node_id.and_then(|id| report.voters.get(&id));
    own.is_some_and(|expected| expected.is_none() || *expected == report.directory_id)
}

/// True if all bootstrap servers are addresses of this node.
fn asks_only_itself(config: &NodeConfig) -> bool {
    config.bootstrap_servers().iter().all(|server| {
        let mut own = config.controller_listeners().iter();
        own.any(|at| {
            server.replace(['[', ']'], "")
                == format!("{}:{}", at.host.as_deref().unwrap_or("localhost"), at.port)
        })
    })
}
