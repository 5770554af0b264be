//! The ways out of damage that a repair must not touch.

use crate::base::quoting::{program, quote, quote_absolute};
use kraftlog_codecs::names::{META_PROPERTIES, METADATA_PARTITION_DIR, checkpoint_name};
use kraftlog_core::Epoch;
use kraftlog_tools::restore::OBSERVER_MARKER;
use kraftlog_tools::verify::{Finding, Kind, NodeReport, Remedy};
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
    if is_of_another(node) {
        return Vec::new();
    }

    let has = |remedy| node.findings.iter().any(|finding| finding.remedy == remedy);
    let needs_copy = has(Remedy::Copy) || has(Remedy::CopyOrSnapshot);
    let lacks_records = needs_copy || has(Remedy::Restore);
    let config = config.map_or("/PATH/OF/server.properties".to_owned(), quote_absolute);
    let mut ways = Vec::new();

    if (needs_copy || has(Remedy::CopyOrLoss)) && !has(Remedy::Replace) {
        let mut text = vec![
            "Take what is damaged from another controller, a broker, or the copy of `observe`.",
            "The copy must have these offsets with the same epochs, or a snapshot that this log continues.",
        ];
        if node.findings.iter().any(is_zero_checkpoint) {
            text.push("The zero checkpoint itself comes only from a backup of this directory.");
        }
        ways.push(Way { name: "copy", text, commands: vec![format!("{repair} --from /PATH/OF/COPY")] });
        if !needs_copy {
            let text = vec![
                "If the machine lost power, the missing records were never acknowledged. Then, or if there is no copy, continue without them.",
            ];
            ways.push(Way { name: "accept-loss", text, commands: vec![format!("{repair} --accept-loss")] });
        } else if !has(Remedy::Copy) {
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

    if node.path.join(OBSERVER_MARKER).exists() && (lacks_records || has(Remedy::Replace)) {
        let text = vec![
            "This is the copy of `kraftlog observe`. If the quorum works, move it away and start the observer again.",
            "Set OLD to a new directory.",
        ];
        ways.push(Way { name: "observe", text, commands: vec![move_away(&quote_absolute(&node.path))] });
    } else if is_only_the_vote_of_no_election(node) {
        let text = vec![
            "No election depends on the vote of this node: it is the only voter, or no voter. Move the file away, and start the node.",
            "Set OLD to a new directory outside of the log directories.",
        ];
        ways.extend(damaged_vote(node).map(|vote| Way {
            name: "forget-vote",
            text,
            commands: vec![move_away(&quote_absolute(&vote.path))],
        }));
    } else if lacks_records || has(Remedy::Replace) {
        ways.extend(replace(node, &config));
        if node.is_voter() != Some(false) {
            ways.push(restore(node, &config, !has(Remedy::Replace)));
        }
    }
    ways
}

/// True if the wrong disk may be mounted. No repair changes such a directory, and no advice may.
pub(super) fn is_of_another(node: &NodeReport) -> bool {
    node.findings.iter().any(|one| matches!(one.kind, Kind::NodeIdMismatch | Kind::ClusterIdMismatch))
}

pub(crate) fn is_zero_checkpoint(finding: &Finding) -> bool {
    finding.path.ends_with(checkpoint_name(0, 0))
}

/// `is_rest_usable` says that the damage is not in records with a right checksum, or in the vote.
fn restore(node: &NodeReport, config: &str, is_rest_usable: bool) -> Way {
    let mut text = vec![
        "If no majority of the voters is left, restore the quorum from the newest copy of the log. The command prints a plan.",
    ];
    let mut commands = Vec::new();

    // Otherwise the restore could not use this log, and would offer a copy that may lack some of its committed records.
    if let Some(vote) = damaged_vote(node) {
        text.extend([
            "The log of this node may be the newest one. So first move its damaged vote away, which a restore does not need.",
            "Set OLD to a new directory outside of the log directories. Do not start the node before the restore.",
        ]);
        commands.push(move_away(&quote_absolute(&vote.path)));
    }

    commands.push(format!("{} restore -c {config} --from /PATH/OF/COPY", program()));
    if is_rest_usable && node.voters.len() <= 1 && node.history.position().0 > Epoch::ZERO {
        text.push("Only if there is no copy at all, use the second command. It goes back to what is left, and its plan shows the loss.");
        commands.push(format!(
            "{} restore -c {config} --older-copy {}",
            program(),
            quote_absolute(&node.path)
        ));
    }
    Way { name: "restore", text, commands }
}

/// Not a file whose form an editor has changed: that one still has the vote.
fn damaged_vote(node: &NodeReport) -> Option<&Finding> {
    node.findings
        .iter()
        .find(|finding| finding.kind == Kind::QuorumStateInvalid && finding.remedy == Remedy::Replace)
}

fn is_only_the_vote_of_no_election(node: &NodeReport) -> bool {
    let is_alone = node.is_voter().is_some_and(|is_voter| !is_voter || node.voters.len() == 1);
    is_alone
        && node
            .findings
            .iter()
            .all(|finding| finding.kind == Kind::QuorumStateInvalid && finding.remedy == Remedy::Replace)
}

fn move_away(files: &str) -> String {
    format!(
        r#"mkdir -m 700 "${{OLD:?name a new directory outside of the log directories}}" && mv {files} "$OLD""#
    )
}

/// `None` if the others are no majority, or if the directory has no identity.
fn replace(node: &NodeReport, config: &str) -> Option<Way> {
    let id = node.node_id?;
    let cluster_id = quote(node.cluster_id.as_deref()?);
    if node.is_voter() == Some(true) && node.voters.len() < 3 {
        return None;
    }

    let file = |name| quote_absolute(&node.path.join(name));
    let mut text = vec![
        "If the other voters have a leader, replace the log of this node. It fetches everything again.",
        "Set OTHER to the address of a running controller, and OLD to a new directory outside of the log directories.",
        "Run the commands one by one, as the user of the node. With TLS or SASL, add --command-config.",
        "Go on only if `describe` shows a leader, and a lag of 0 for every other voter.",
    ];

    let describe = format!("{QUORUM_TOOL} describe --replication");
    let mut commands = vec![describe.clone()];
    let start = format!("kafka-server-start.sh -daemon {config}");

    if let Some(Some(directory_id)) = node.voters.get(&id) {
        text.extend([
            "The node stops being a voter before it forgets its vote. add-controller fails until it has caught up; repeat it.",
            "You are done when the node is a Follower. The row of its old directory id disappears later.",
        ]);
        commands.extend([
            format!("{QUORUM_TOOL} remove-controller --controller-id {id} --controller-directory-id={directory_id}"),
            move_away(&format!("{} {}", file(METADATA_PARTITION_DIR), file(META_PROPERTIES))),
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
        if node.path.join(METADATA_PARTITION_DIR).exists() {
            commands.push(move_away(&file(METADATA_PARTITION_DIR)));
        }
        commands.push(start);
    }

    commands.push(describe);
    Some(Way { name: "replace", text, commands })
}
