//! What the steps of a plan depend on: the restored node, its cluster, and the copies.

use crate::base::quoting::quote;
use crate::commands::restore::args::RestoreArgs;
use crate::commands::restore::copies::KnownCopy;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_core::node::{NodeConfig, StaticVoter};
use kraftlog_core::{Endpoint, Epoch, Offset};
use kraftlog_tools::restore::{FitSummary, LogCopy};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// What the steps depend on.
pub(crate) struct Situation<'a> {
    pub(crate) args: &'a RestoreArgs,
    pub(crate) config: &'a NodeConfig,
    /// The server.properties of this node.
    pub(crate) config_path: PathBuf,
    pub(crate) cluster_id: &'a str,
    /// Where other nodes reach this controller, as `host:port`.
    pub(crate) address: String,
    /// The restored copy, or what it has become.
    pub(crate) copy: &'a LogCopy,
    /// What the surveys have added.
    pub(crate) fit: Option<&'a FitSummary>,
    /// Where the copy ended before it was restored.
    pub(crate) end: Offset,
    /// The epoch of its last record then.
    pub(crate) epoch: Epoch,
    /// All known copies that do not follow the restored controller yet.
    pub(crate) copies: &'a [KnownCopy],
    /// True if the old files of this node are kept.
    pub(crate) has_old_files: bool,
    /// True if the restored quorum keeps the voters of `controller.quorum.voters`.
    pub(crate) is_static: bool,
    /// The command that restores.
    pub(crate) command: String,
}

impl Situation<'_> {
    /// The other controllers of the old quorum, with their addresses if these are known.
    pub(crate) fn old_controllers(&self) -> BTreeMap<i32, Option<String>> {
        let of_controllers = self.copies.iter().filter(|copy| copy.report.role.is_controller());
        self.copy.other_controllers(
            self.config,
            self.fit,
            of_controllers.filter_map(|copy| copy.report.node_id),
        )
    }

    /// The other nodes with both roles that have a survey.
    pub(crate) fn joined_controllers(&self) -> Vec<i32> {
        let brokers = self.fit.iter().flat_map(|fit| &fit.brokers);
        brokers
            .filter(|broker| broker.is_controller && broker.id != self.config.node_id().0)
            .map(|broker| broker.id)
            .collect()
    }

    /// The other voters of a restored static quorum, which need the restored log, too.
    pub(crate) fn joining_voters(&self) -> Vec<i32> {
        let ids = self.config.static_voters().iter().map(|voter| voter.id.0);
        ids.filter(|id| self.is_static && *id != self.config.node_id().0).collect()
    }

    /// Kafka's tools can ask a controller only since the metadata.version with which controllers register.
    pub(crate) fn tools_need_broker(&self) -> bool {
        self.copy.metadata_version.is_some_and(|level| !MetadataVersion(level).has_controller_registration())
    }

    /// True if `revert` can read this cluster. That needs Kafka 3.9, which a dynamic quorum has.
    pub(crate) fn can_be_observed(&self) -> bool {
        cfg!(feature = "observe") && (!self.is_static || self.copy.supports_dynamic_quorum() == Some(true))
    }

    /// The option with which a tool reaches a broker.
    pub(crate) fn broker_option(&self) -> String {
        let surveyed = self.fit.iter().flat_map(|fit| &fit.brokers).find_map(|broker| broker.address.clone());
        let mut alive = self
            .copy
            .brokers
            .iter()
            .filter(|(id, _)| self.fit.is_none_or(|fit| !fit.lost_brokers.contains(&id.0)));
        let registered = alive.find_map(|(_, listeners)| listeners.first()).map(Endpoint::address);
        format!("--bootstrap-server {}", quote(&surveyed.or(registered).unwrap_or("BROKER:9092".to_owned())))
    }

    /// The option with which a tool reaches the quorum.
    pub(crate) fn quorum_option(&self) -> String {
        if self.tools_need_broker() {
            self.broker_option()
        } else {
            format!("--bootstrap-controller {}", quote(&self.address))
        }
    }

    /// The command that shows a leader of the old quorum. It asks at every address at which a controller was or is expected.
    pub(crate) fn leader_command(&self) -> String {
        if self.tools_need_broker() {
            return format!("{} describe --status", self.quorum_tool());
        }
        let voters = self.copy.voters.iter().flat_map(|set| &set.voters).map(|voter| &voter.endpoints);
        let in_log = self.copy.controllers.values().chain(voters);
        let in_log =
            in_log.filter_map(|endpoints| self.config.controller_endpoint(endpoints)).map(Endpoint::address);
        let addresses: BTreeSet<String> = in_log
            .chain(self.config.static_voters().iter().map(StaticVoter::address))
            .chain(self.config.bootstrap_servers().iter().cloned())
            .chain([self.address.clone()])
            .collect();
        let addresses = quote(&Vec::from_iter(addresses).join(","));
        format!("kafka-metadata-quorum.sh --bootstrap-controller {addresses} describe --status")
    }

    pub(crate) fn quorum_tool(&self) -> String {
        format!("kafka-metadata-quorum.sh {}", self.quorum_option())
    }
}

/// Where other nodes reach this controller: at its endpoint in the log, or else at that in `controller.quorum.voters`.
pub(crate) fn own_address(config: &NodeConfig, in_log: Option<&Endpoint>) -> String {
    let configured = config.static_voters().iter().find(|voter| voter.id == config.node_id());
    in_log.map(Endpoint::address).or(configured.map(StaticVoter::address)).unwrap_or_default()
}
