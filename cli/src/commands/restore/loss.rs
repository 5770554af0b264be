//! The records that a restore or a join loses, as text and as JSON.

use crate::base::exit::chain;
use crate::views::lists::list;
use kraftlog_tools::restore::{Missing, RestorePlan, RestoreRequest};
use serde::Serialize;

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

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct MissingView<'a> {
    newer_copy: String,
    from_offset: i64,
    to_offset: i64,
    epoch: i32,
    topics: &'a [String],
    deleted_topics: &'a [String],
    changed_partitions: usize,
    settings: &'a [String],
    other_history: bool,
}

impl MissingView<'_> {
    pub(super) fn of(missing: &Missing) -> MissingView<'_> {
        MissingView {
            newer_copy: missing.newer.display().to_string(),
            from_offset: missing.from.0,
            to_offset: missing.to.0,
            epoch: missing.epoch.0,
            topics: &missing.topics,
            deleted_topics: &missing.deleted_topics,
            changed_partitions: missing.changed_partitions,
            settings: &missing.settings,
            other_history: missing.is_other_history,
        }
    }
}

pub(super) fn missing_lines(missing: &Missing) -> Vec<String> {
    let newer = missing.newer.display();
    let from = missing.from;
    let last = missing.to.0 - 1;
    let mut lines = vec![if missing.is_other_history {
        format!("{newer} has another history from offset {from} on, which is given up. What only it has:")
    } else {
        format!(
            "The records from offset {from} to {last} in {newer}, which ends in epoch {}. They contain:",
            missing.epoch
        )
    }];

    let mut add = |what: &str, names: &[String]| {
        lines.extend((!names.is_empty()).then(|| format!("{what}: {}", list(names))))
    };
    add(if missing.is_other_history { "Topics" } else { "New topics" }, &missing.topics);
    add("Deleted topics, which come back without records", &missing.deleted_topics);
    add("Settings", &missing.settings);

    if missing.changed_partitions > 0 {
        lines.push(format!(
            "Changes of the replicas or leaders of {} partitions.",
            missing.changed_partitions
        ));
    }
    if missing.is_other_history && lines.len() == 1 {
        lines.push("No topic and no setting.".to_owned());
    }
    lines
}
