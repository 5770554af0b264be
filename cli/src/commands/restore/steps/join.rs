//! The steps that bring the restored log to other nodes.

use super::situation::Situation;
use super::step::{Step, step};
use crate::base::quoting::{program, quote_absolute};
use crate::options::plan;
use crate::views::lists::nodes;
use kraftlog_codecs::names::{META_PROPERTIES, METADATA_PARTITION_DIR};
use kraftlog_tools::restore::BROKER_FILE_PREFIX;

/// The first command of a step that is done on several machines.
pub(crate) const SET_CONFIG: &str = "CONFIG=/PATH/OF/ITS/server.properties";
/// The folder that the operator copies to the other machines.
pub(crate) const FOLDER: &str = "restored-log";

impl Situation<'_> {
    pub(crate) fn save_restored_log(&self) -> Option<Step> {
        let [identity, log] = [META_PROPERTIES, METADATA_PARTITION_DIR]
            .map(|name| quote_absolute(&self.config.metadata_dir().join(name)));
        let has_brokers =
            self.fit.is_some_and(|fit| fit.brokers.iter().any(|broker| broker.id != self.config.node_id().0));
        let (content, command) = if !self.joining_voters().is_empty() {
            let secrets = if has_brokers {
                "It contains the secrets of the cluster: give it only to controllers, and delete it when all nodes run."
            } else {
                "It contains the secrets of the cluster. When all controllers run, each of them has this log, and you can delete the folder."
            };
            let brokers = if has_brokers {
                format!(" && cp -pL {log}/{BROKER_FILE_PREFIX}* {FOLDER}/")
            } else {
                String::new()
            };
            (secrets, format!("cp -rpL {identity} {log} {FOLDER}/{brokers}"))
        } else if has_brokers {
            (
                "Brokers need only their own part of it, which has no secrets.",
                format!("cp -pL {log}/{BROKER_FILE_PREFIX}* {FOLDER}/"),
            )
        } else {
            return None;
        };

        Some(step(
            "Save the restored log, before any controller starts.".to_owned(),
            &[
                "Work in a directory outside of log.dirs. If the folder is left from an earlier restore, rename it first, on all machines.",
                content,
            ],
            vec![format!("mkdir -m 700 {FOLDER} && {command}")],
        ))
    }

    pub(crate) fn give_restored_log(&self) -> Option<Step> {
        let others = self.joining_voters();

        (!others.is_empty()).then(|| {
            step(
                format!("Give the restored log to {}.", nodes("controller", &others)),
                &[
                    &format!("Copy the folder {FOLDER} and this program to each machine, for example with scp -rp, and run the commands there."),
                    "Each controller keeps its node.id and its address. If a machine is not ready, do this later, before its controller starts.",
                    "Do not format a controller, and do not let a start script format it: empty controllers can elect each other, and then the cluster has no topics.",
                    "Do not restore there without --join: a second restored log can replace the first one, with all changes since.",
                ],
                self.join_commands(),
            )
        })
    }

    /// For a broker or a controller. Only a controller of a static quorum needs `--accept-loss`.
    pub(super) fn join_commands(&self) -> Vec<String> {
        let accept = if self.args.accepts_older_state() && self.is_static { " --accept-loss" } else { "" };
        let plan =
            self.fit.and_then(|fit| fit.plan).map_or_else(String::new, |id| format!(" {}", plan::words(id)));

        let join =
            format!(r#"{} restore -c "$CONFIG" --from {FOLDER} --join{accept}{plan} --yes"#, program());
        vec![SET_CONFIG.to_owned(), join]
    }
}
