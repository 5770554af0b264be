//! The ways out of damage that a repair must not touch.

use crate::restore::shell::{program, quote, quote_absolute};
use kraftlog::verify::{NodeReport, Remedy};
use kraftlog_codecs::names::{META_PROPERTIES, METADATA_PARTITION_DIR};
use serde::Serialize;
use std::path::Path;

const QUORUM_TOOL: &str = r#"kafka-metadata-quorum.sh --bootstrap-controller "$OTHER""#;

/// One way. The operator chooses one of them.
#[derive(Serialize)]
pub(crate) struct Way {
    pub(crate) name: &'static str,
    pub(crate) text: Vec<&'static str>,
    pub(crate) commands: Vec<String>,
}

/// `repair` is the command line that was used.
pub(crate) fn ways(node: &NodeReport, config: Option<&Path>, repair: &str) -> Vec<Way> {
    let has = |remedy| node.findings.iter().any(|finding| finding.remedy == remedy);
    let needs_copy = has(Remedy::Copy) || has(Remedy::CopyOrSnapshot);
    let config = config.map_or("/PATH/OF/server.properties".to_owned(), quote_absolute);
    let mut ways = Vec::new();
    if needs_copy && !has(Remedy::Replace) {
        let text = vec![
            "Take what is damaged from another controller, a broker, or the copy of `observe`.",
            "The copy must have these offsets with the same epochs, or a snapshot that this log continues.",
        ];
        ways.push(Way { name: "copy", text, commands: vec![format!("{repair} --from /PATH/OF/COPY")] });
        if !has(Remedy::Copy) {
            let text = vec![
                "Start the log at its newest snapshot. The state of the cluster stays; the history before it is set aside.",
            ];
            ways.push(Way {
                name: "snapshot",
                text,
                commands: vec![format!("{repair} --start-at-snapshot")],
            });
        }
    }
    if needs_copy || has(Remedy::Replace) {
        ways.extend(replace(node, &config));
        if node.is_voter() != Some(false) {
            let text = vec![
                "If no majority of the voters is left, restore the quorum from the newest copy of the log. This prints a plan:",
            ];
            ways.push(Way {
                name: "restore",
                text,
                commands: vec![format!("{} restore -c {config} --from /PATH/OF/COPY", program())],
            });
        }
    }
    ways
}

/// `None` if the others are no majority, or if the directory has no identity.
fn replace(node: &NodeReport, config: &str) -> Option<Way> {
    let (id, cluster_id) = (node.node_id?, quote(node.cluster_id.as_deref()?));
    if node.is_voter() == Some(true) && node.voters.len() < 3 {
        return None;
    }
    let file = |name| quote_absolute(&node.path.join(name));
    let mut text = vec![
        "If the other voters have a leader, replace the log of this node. It fetches everything again.",
        "OTHER is the address of a running controller. OLD is a new directory outside of the log directories.",
        "Go on only if the second command shows a leader, and no lag for all other voters.",
    ];
    let describe = format!("{QUORUM_TOOL} describe --replication");
    let mut commands = vec!["OTHER=HOST:PORT OLD=/PATH/FOR/OLD/FILES".to_owned(), describe.clone()];
    let move_away = |files: String| format!(r#"mkdir -m 700 "$OLD" && mv {files} "$OLD""#);
    let start = format!("kafka-server-start.sh -daemon {config}");
    if let Some(Some(directory_id)) = node.voters.get(&id) {
        text.push("The node stops being a voter before it forgets its vote. Repeat add-controller until it has caught up.");
        commands.extend([
            format!("{QUORUM_TOOL} remove-controller --controller-id {id} --controller-directory-id={directory_id}"),
            move_away(format!("{} {}", file(METADATA_PARTITION_DIR), file(META_PROPERTIES))),
            format!("kafka-storage.sh format -c {config} --cluster-id={cluster_id} --no-initial-controllers --ignore-formatted"),
            start,
            format!("{QUORUM_TOOL} --command-config {config} add-controller"),
        ]);
    } else {
        if node.is_voter() != Some(false) {
            text.push(
                "A static voter forgets its vote by this. Stop no other voter before this one has caught up.",
            );
        }
        commands.extend([move_away(file(METADATA_PARTITION_DIR)), start]);
    }
    commands.push(describe);
    Some(Way { name: "replace", text, commands })
}
