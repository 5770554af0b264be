//! The steps that belong to surveys: the one that asks for them, and those of a restore that has them.

use super::join::{FOLDER, SET_CONFIG};
use super::situation::Situation;
use super::step::{Step, step};
use crate::base::quoting::{program, quote_absolute, quote_path};
use crate::commands::restore::effects::undeleted;
use crate::views::lists::{counted, nodes};
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_tools::restore::{BROKER_FILE_PREFIX, FitSummary, GUARD_BROKER, SETTINGS_SCRIPT};

impl Situation<'_> {
    /// `own` is the command that has printed this plan.
    pub(crate) fn survey(&self, own: &str) -> Step {
        step(
            "Survey the brokers, if the cluster may have changed since this copy was made.".to_owned(),
            &[
                "Only then does the restore keep every record that their disks have. Without surveys, brokers can remove acknowledged records, also those that a stopped broker still has of a deleted topic.",
                "If no controller leads (step 1), stop all brokers, and keep them from restarting. Run the first two commands on each, and bring the files here. The third one, with a --from for each file, prints a new plan.",
            ],
            vec![
                format!("ID=ITS_NODE_ID {SET_CONFIG}"),
                format!(r#"{} info -c "$CONFIG" --partitions --output json > "broker-$ID.json""#, program()),
                format!(r#"{own} --from "broker-$ID.json""#),
            ],
        )
    }

    pub(crate) fn join_brokers(&self, fit: &FitSummary) -> Option<Step> {
        let own = self.config.node_id().0;
        let others: Vec<_> = fit.brokers.iter().map(|broker| broker.id).filter(|id| *id != own).collect();

        (!others.is_empty()).then(|| {
            step(
                format!(
                    "Join {}. Start no broker before it has joined: it could lose records.",
                    nodes("broker", &others)
                ),
                &[
                    if fit.has_guard { "A broker with revived partitions cannot register without its join, and logs INVALID_REGISTRATION. Stop it at once: it removes its own *-delete directories. Then run its join, which says how to go on." } else { "" },
                    &format!("Copy {FOLDER}/{BROKER_FILE_PREFIX}ID to the broker with that id, into a folder {FOLDER}. Run there, as root or as the user of Kafka:"),
                ],
                self.join_commands(),
            )
        })
    }

    pub(crate) fn start_joined_brokers(&self, fit: &FitSummary) -> Option<Step> {
        let runs = |id: &i32| *id == self.config.node_id().0 || self.joining_voters().contains(id);
        let stopped: Vec<_> = fit.brokers.iter().map(|broker| broker.id).filter(|id| !runs(id)).collect();
        let lost = format!(
            "Never start {} on old disks: that would remove records.",
            nodes("the lost broker", &fit.lost_brokers)
        );
        (!stopped.is_empty()).then(|| {
            step(
                format!("Start {}, in any order.", nodes("broker", &stopped)),
                &[
                    if fit.lost_brokers.is_empty() { "" } else { &lost },
                    if undeleted(&fit.topics).is_empty() {
                        ""
                    } else {
                        "If you have saved *-delete directories, keep those copies until all brokers run."
                    },
                ],
                vec![SET_CONFIG.to_owned(), r#"kafka-server-start.sh -daemon "$CONFIG""#.to_owned()],
            )
        })
    }

    pub(crate) fn compare_ends(&self) -> Step {
        step(
            "Compare the ends of all partitions with the surveys, when the brokers have run for a minute."
                .to_owned(),
            &["Run this on this machine. If clients need a password or TLS, add --command-config FILE."],
            vec![format!(
                "kafka-get-offsets.sh {} | {} restore -c {} --compare-ends -",
                self.broker_option(),
                program(),
                quote_path(&self.config_path)
            )],
        )
    }

    pub(crate) fn remove_guard(&self, fit: &FitSummary) -> Option<Step> {
        fit.has_guard.then(|| {
            step(
                "Remove the guard, when all brokers run.".to_owned(),
                &[&format!("The guard is the fenced broker {GUARD_BROKER}, which has no machine. It has kept brokers out that had not joined.")],
                vec![format!("kafka-cluster.sh unregister {} --id {GUARD_BROKER}", self.broker_option())],
            )
        })
    }

    pub(crate) fn end_suspension(&self, fit: &FitSummary) -> Step {
        let script =
            quote_absolute(&self.config.metadata_dir().join(METADATA_PARTITION_DIR).join(SETTINGS_SCRIPT));
        let undeleted = undeleted(&fit.topics);
        let rescued = format!(
            "Wait until the consumers have read {}, and check the retention there: it can be the one from just before the deletion.",
            counted(&undeleted, "topic")
        );

        // The scripts of release 0.1.1 do not name their cluster.
        let by_brokers = format!("sh {script} {}", self.broker_option());
        let (how, command) = if self.can_be_observed() && fit.plan.is_some() {
            (
                format!(
                    "This command prints what each topic gets, and the command that applies it. It connects as this node does. If that principal is not allowed to change configs, use this, with --command-config FILE if needed: {by_brokers}"
                ),
                format!(
                    "{} revert {script} --end-suspension -c {}",
                    program(),
                    quote_path(&self.config_path)
                ),
            )
        } else {
            ("Read the script first.".to_owned(), by_brokers)
        };

        step(
            "End the suspension of retention and compaction. Until then, the disks fill.".to_owned(),
            &[
                &how,
                "The script has one line for each topic, with the settings of the copy. If one was changed later, correct the line: an old retention removes records for good.",
                if undeleted.is_empty() { "" } else { &rescued },
                "A setting that is not known stays suspended until you add it to the line of its topic.",
            ],
            vec![command],
        )
    }

    /// In a dynamic quorum, the other nodes with both roles have joined as brokers.
    pub(crate) fn add_combined_nodes(&self) -> Option<Step> {
        let combined = self.joined_controllers();
        (!self.is_static && !combined.is_empty()).then(|| {
            step(
                format!("Make {} voters again, one after the other.", nodes("node", &combined)),
                &["Run this on the machine of each. Wait until its Status is Follower, and stop no node before all have it."],
                vec![
                    SET_CONFIG.to_owned(),
                    format!(r#"kafka-metadata-quorum.sh --command-config "$CONFIG" {} add-controller"#, self.quorum_option()),
                    format!("{} describe --replication", self.quorum_tool()),
                ],
            )
        })
    }
}
