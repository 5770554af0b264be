//! What the operator must expect of the restored cluster: its kind of quorum, and the cost of an old copy.

use crate::views::lists::nodes;
use kraftlog_tools::restore::{QuorumKind, RestorePlan};

/// What happens if the cluster changed after the newest record of the copy.
pub(super) const COSTS_OF_AGE: [&str; 4] = [
    "Newer topics and partitions are unknown. Brokers rename them to *-stray or delete them, so copy their directories first. Deleted topics come back, without records.",
    "Leaders and replicas of partitions go back, too. If a replica that is behind becomes leader, or if a partition was moved, acknowledged records can be lost.",
    "Configs, users, and ACLs go back: an old password or a removed permission is valid again, and an old retention time deletes records again.",
    "A broker with a longer metadata log stops when it meets the restored one, and its next start cuts that log. Name every broker with --from: its log is the better copy, and the plan gets the steps for it.",
];

/// Which kind of quorum is restored, and which releases can read it.
pub(super) fn quorum(plan: &RestorePlan) -> String {
    let copy = plan.chosen();
    let old = (copy.supports_dynamic_quorum() == Some(false))
        .then(|| nodes("node", copy.static_only_nodes.iter().map(|id| &id.0)));
    let old = old.map(|old| format!(" The log shows an older release on {old}.")).unwrap_or_default();
    if plan.quorum() == QuorumKind::Static {
        return format!(
            "static, with the voters and the configuration that it had. A dynamic one needs Kafka 3.9 or later.{old}"
        );
    }
    let upgrade = if old.is_empty() { "" } else { " Stop and upgrade every such node first." };
    format!("dynamic, which needs Kafka 3.9 or later on every node.{old}{upgrade}")
}
