//! The records that a restore or a join loses, as text and as JSON.

use crate::exit::chain;
use kraftlog::restore::{Missing, RestorePlan, RestoreRequest};
use serde_json::{Value, json};

/// Longest list in the text. JSON has everything.
const NAMES_MAX: usize = 10;

/// A warning if the joining node has records that the restored log lacks, or may have some.
pub(crate) fn lost_by_join(request: &RestoreRequest, plan: &RestorePlan) -> Option<String> {
    let (is, details) = match plan.missing() {
        Some(missing) => ("is", missing_lines(missing).join("\n  ")),
        None => ("cannot be read, and may be", chain(request.own_damage()?)),
    };
    Some(format!(
        "The old log of this node {is} newer than the copy that was restored. Its files are kept, but the cluster does not get its changes.\n  {details}"
    ))
}

pub(crate) fn missing_json(missing: &Missing) -> Value {
    json!({
        "newerCopy": missing.newer.display().to_string(),
        "fromOffset": missing.from.0,
        "toOffset": missing.to.0,
        "epoch": missing.epoch.0,
        "topics": missing.topics,
        "deletedTopics": missing.deleted_topics,
        "changedPartitions": missing.changed_partitions,
        "settings": missing.settings,
    })
}

pub(super) fn missing_lines(missing: &Missing) -> Vec<String> {
    let mut lines = vec![format!(
        "The records from offset {} to {} in {}, which ends in epoch {}. They contain:",
        missing.from,
        missing.to.0 - 1,
        missing.newer.display(),
        missing.epoch
    )];
    let mut add = |what: &str, names: &[String]| {
        if !names.is_empty() {
            let more = names.len().saturating_sub(NAMES_MAX);
            let rest =
                if more > 0 { format!(", and {more} more (see --output json)") } else { String::new() };
            let shown: Vec<String> =
                names.iter().take(NAMES_MAX).map(|name| name.escape_debug().to_string()).collect();
            lines.push(format!("{what}: {}{rest}", shown.join(", ")));
        }
    };
    add("New topics", &missing.topics);
    add("Deleted topics, which come back without records", &missing.deleted_topics);
    add("Settings", &missing.settings);
    if missing.changed_partitions > 0 {
        lines.push(format!(
            "Changes of the replicas or leaders of {} partitions.",
            missing.changed_partitions
        ));
    }
    lines
}
