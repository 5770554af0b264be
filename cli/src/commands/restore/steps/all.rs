//! What the operator does before and after the restore: numbered steps with complete commands.
//!
//! Each rule was seen on live clusters; the text of a step says why. The numbers stay the same after the restore, so that
//! both outputs can be compared.
//!
//! No step removes or overwrites a file of which it has not kept a copy; `keep` has the commands for that. Each function that returns a
//! step needs a test that follows it.

use super::join::SET_CONFIG;
use super::keep::{ABOUT_SAVE_IN, SET_SAVE_IN, copy_beside, save};
use super::situation::Situation;
use super::step::{Step, step};
use crate::base::quoting::{program, quote, quote_absolute, quote_path};
use crate::commands::restore::copies::KnownCopy;
use crate::commands::restore::owner::Owner;
use crate::views::lists::nodes;
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_core::NodeId;
use kraftlog_core::node::ProcessRole;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

const KEPT_ON_BROKERS: &str = "Each broker keeps the folders that its join has named. Its old metadata log has the secrets of the cluster.";

/// The first metadata.version of Kafka 4.2, whose controllers can join a quorum by themselves.
const JOINS_BY_ITSELF: i16 = 28;

/// Stands for the log directory of a broker whose path is not known.
const ANY_LOG_DIR: &str = "LOG_DIR";

/// The steps that are left for a controller that has joined a static quorum.
pub(crate) fn steps_after_join(about: &Situation<'_>) -> Vec<Step> {
    let mut start = about.start();
    start.text.insert(0, "First give the restored log to the other controllers. Afterwards, continue with the plan of the restore.".to_owned());
    let steps = [start].into_iter().chain(about.discard_old_files());
    steps.zip(1..).map(|(step, number)| Step { number, ..step }).collect()
}

/// All steps, in order.
pub(crate) fn steps(about: &Situation<'_>) -> Vec<Step> {
    let stop_brokers = about.stop_brokers().filter(|_| about.fit.is_none());
    let before = [Some(about.find_leader()), about.stop_controllers(), stop_brokers, Some(about.restore())];

    let mut after = vec![
        (!about.is_static).then(|| about.configure()),
        about.save_restored_log(),
        about.give_restored_log(),
    ];

    let mut later = Vec::new();
    if let Some(fit) = about.fit {
        after.extend([
            about.join_brokers(fit),
            Some(about.start()),
            about.close_topics(fit),
            about.start_joined_brokers(fit),
            Some(about.compare_ends()),
            about.remove_guard(fit),
            about.reset_offsets(fit),
        ]);
        later.extend([
            about.add_combined_nodes(),
            about.add_controllers(),
            Some(about.end_suspension(fit)),
            about.discard_old_files(),
        ]);
    } else {
        after.extend([
            Some(about.start()),
            about.empty_brokers(),
            Some(about.start_brokers()),
            Some(about.find_stray_partitions()),
            Some(copy_stray_partitions()),
            about.add_controllers(),
            Some(about.check()),
            about.discard_old_files(),
        ]);
    }

    let before = before.into_iter().flatten().map(|step| Step { is_done_after_restore: true, ..step });
    let later = later.into_iter().flatten().map(|step| Step { is_later: true, ..step });
    let all = before.chain(after.into_iter().flatten()).chain(later);
    all.zip(1..).map(|(step, number)| Step { number, ..step }).collect()
}

impl Situation<'_> {
    /// Brokers with records that the chosen copy does not have, each with its newest copy.
    fn longer_brokers(&self) -> BTreeMap<i32, &KnownCopy> {
        let is_longer = |copy: &&KnownCopy| {
            let (epoch, end) = copy.report.position();
            copy.may_be_plain_broker() && (end > self.end || epoch > self.epoch)
        };
        let mut longer = BTreeMap::new();
        for copy in self.copies.iter().filter(is_longer) {
            if let Some(id) = copy.report.node_id {
                longer.entry(id).or_insert(copy);
            }
        }
        longer
    }

    fn find_leader(&self) -> Step {
        step(
            "Make sure that no controller leads. If this command prints a LeaderId, stop here.".to_owned(),
            &[
                "Then the quorum is not lost, and the next steps would damage a cluster that works.",
                "Without a leader, it fails with a TimeoutException after about a minute. It also fails if the listener needs a password or TLS: then add --command-config FILE.",
            ],
            vec![self.leader_command()],
        )
    }

    /// Not tried: Kafka's jars do not have this script, and the tests kill the old controllers before they make the plan.
    fn stop_controllers(&self) -> Option<Step> {
        let old = self.old_controllers();
        if old.is_empty() {
            return None;
        }

        // Without a controller, a normal stop of a broker takes 5 minutes.
        let is_broker = |id: &i32| self.copy.brokers.contains_key(&NodeId(*id));
        let command = |(id, address): (&i32, &Option<String>)| {
            let signal = if is_broker(id) { "SIGNAL=KILL " } else { "" };
            let place = address.as_ref().map_or_else(String::new, |address| format!("   # {address}"));
            format!("{signal}kafka-server-stop.sh --node-id={id}{place}")
        };

        Some(step(
            format!(
                "Stop {}, and keep {} stopped.",
                nodes("the old controller", old.keys()),
                if old.len() == 1 { "it" } else { "them" }
            ),
            &[
                "Skip those whose disk is gone. With its old files, an old controller can become a second leader.",
                "On a machine with nodes of several clusters, --node-id stops every node that has this id.",
                if self.is_static {
                    "Before Kafka 3.7, the script does not know --node-id, and stops every node of its machine."
                } else {
                    ""
                },
                if old.keys().any(is_broker) {
                    "One that is also a broker would need 5 minutes to stop, so it is killed. Its data survive that."
                } else {
                    ""
                },
            ],
            old.iter().map(command).collect(),
        ))
    }

    fn stop_brokers(&self) -> Option<Step> {
        let longer = self.longer_brokers();
        if longer.is_empty() {
            return None;
        }
        let command = |(id, copy): (&i32, &&KnownCopy)| {
            format!("SIGNAL=KILL kafka-server-stop.sh --node-id={id}{}", machine_of(copy))
        };
        Some(step(
            format!("Stop {}: the log there is longer than the chosen copy.", nodes("broker", longer.keys())),
            &[
                "A running broker would end with a fatal fault when it meets the shorter log.",
                "Without a controller, a normal stop takes 5 minutes, so this kills it. Its data survive that.",
            ],
            longer.iter().map(command).collect(),
        ))
    }

    fn restore(&self) -> Step {
        step(
            format!("Restore node {} on this machine.", self.config.node_id()),
            &[
                "This is the command that you have run, with --yes.",
                if !self.args.add_scram.is_empty() {
                    "Passwords are not printed: first set each SCRAM_N to the value of its --add-scram."
                } else {
                    ""
                },
            ],
            vec![self.command.clone()],
        )
    }

    fn start(&self) -> Step {
        let id = self.config.node_id();
        let others = self.joining_voters();

        let (title, mut commands) = if others.is_empty() {
            (
                format!("Start node {id}. After some seconds, LeaderId must be {id}."),
                vec![format!("kafka-server-start.sh -daemon {}", quote_path(&self.config_path))],
            )
        } else {
            let all = nodes("controller", others.iter().chain([&id.0]).collect::<BTreeSet<_>>());
            (
                format!("Start {all}, in any order. When more than half of them run, one must lead."),
                vec![SET_CONFIG.to_owned(), r#"kafka-server-start.sh -daemon "$CONFIG""#.to_owned()],
            )
        };
        commands.push(format!("{} describe --status", self.quorum_tool()));

        step(
            title,
            &[
                &if Owner::new_files_belong_to_root(self.config.metadata_dir()) {
                    format!(
                        "The files in {} belong to root: if Kafka runs as another user, change that first.",
                        self.config.metadata_dir().display()
                    )
                } else {
                    String::new()
                },
                if self.config.has_role(ProcessRole::Broker) {
                    "First run `kraftlog check-start -c CONFIG --for kafka` as Kafka's user on each restored node. If it finds missing or unknown partitions, follow its advice: a start can lose their records, also on other brokers."
                } else {
                    ""
                },
                "If the controller listener needs a password or TLS, add --command-config FILE here and below.",
                if self.tools_need_broker() {
                    "At this metadata.version, the tool must ask a broker. If none runs, continue with the next step."
                } else {
                    ""
                },
            ],
            commands,
        )
    }

    fn empty_brokers(&self) -> Option<Step> {
        let longer = self.longer_brokers();
        if longer.is_empty() {
            return None;
        }

        let command = |(id, copy): (&i32, &&KnownCopy)| {
            let dir = self.dir_of(*id).unwrap_or_else(|| PathBuf::from(ANY_LOG_DIR));
            format!("{}{}", self.set_log_aside(&id.to_string(), &quote_path(&dir)), machine_of(copy))
        };

        Some(step(
            format!(
                "Empty __cluster_metadata-0 of {} before the start, with this command.",
                nodes("broker", longer.keys())
            ),
            &[
                "The log there is longer than the restored one. A start would cut it; with a newer snapshot, the broker could not register.",
                &self.about_log_aside(),
                "Skip a broker that follows the restored controller already.",
            ],
            longer.iter().map(command).collect(),
        ))
    }

    fn start_brokers(&self) -> Step {
        let is_broker = |id: &i32| self.copy.brokers.contains_key(&NodeId(*id));
        step(
            "Start the brokers that are stopped. Soon, each broker must be in this list, with a small Lag."
                .to_owned(),
            &[
                "Start or restart a broker only if it is in the list, or if its log was named with --from. A start cuts a metadata log that is longer than the restored one, and then records of topics can be lost.",
                "Running brokers follow by themselves within a minute. One that stops with \"requested truncation to offset ... below the current high watermark\" has such a longer log.",
                "To name a broker now: leave it as it is, stop the restored controller, and run the restore again with another --from for its log.",
                if !self.is_static && self.old_controllers().keys().any(is_broker) {
                    "A broker that is also an old controller stays stopped until it is added again, below."
                } else {
                    ""
                },
                if self.is_static || self.config.static_voters().is_empty() {
                    ""
                } else {
                    "Then restart the running brokers, too, one after the other: they have the old configuration."
                },
            ],
            vec![format!("{} describe --replication", self.quorum_tool())],
        )
    }

    fn find_stray_partitions(&self) -> Step {
        // If this node is a broker, a copy with its id is a backup, in which nothing is renamed.
        let own_id = self.config.has_role(ProcessRole::Broker).then(|| self.config.node_id());
        let others = self.copy.brokers.keys().filter(|broker| Some(**broker) != own_id);

        let mut dirs = BTreeSet::from_iter(
            others.filter_map(|broker| self.dir_of(broker.0)).map(|dir| quote_path(&dir)),
        );
        if own_id.is_some() {
            dirs.extend(self.config.log_dirs().iter().map(|dir| quote_absolute(dir)));
        }
        if dirs.is_empty() {
            dirs.insert(ANY_LOG_DIR.to_owned());
        }
        step(
            "Look for lost topics: on each broker, in each directory of log.dirs. No output is good."
                .to_owned(),
            &[
                "A broker renames the partitions that the restored log does not expect there to *-stray. It does so within a minute after it follows the restored controller.",
                "If a path here is that of a copy, use the directories of its broker instead.",
            ],
            dirs.iter().map(|dir| format!("find {dir} -maxdepth 1 -name '*-stray'")).collect(),
        )
    }

    fn add_controllers(&self) -> Option<Step> {
        let mut old = self.old_controllers();
        let combined = self.joined_controllers();
        old.retain(|id, _| !combined.contains(id));
        if self.is_static || (old.is_empty() && !combined.is_empty()) {
            return None;
        }

        let title = if old.is_empty() {
            "Add more controllers: with three, the cluster survives the loss of one.".to_owned()
        } else {
            let order = if old.len() == 1 { "" } else { ", one after the other" };
            format!("Add {} again{order}.", nodes("controller", old.keys()))
        };

        let id = old.keys().next().map_or("NODE_ID".to_owned(), i32::to_string);
        // Directories that survived keep their identity. Seen with 4.4.0 and 4.0.2, also for a node that is a broker, too.
        let mut commands = vec![
            format!("ID={id} CONFIG=/PATH/OF/ITS/server.properties LOG_DIR=/PATH/OF/ITS/METADATA"),
            self.set_log_aside(r#""$ID""#, r#""$LOG_DIR""#),
            format!(
                r#"kafka-storage.sh format -c "$CONFIG" --cluster-id={} --no-initial-controllers --ignore-formatted"#,
                quote(self.cluster_id)
            ),
        ];

        let joins = self.copy.metadata_version.is_some_and(|level| level >= JOINS_BY_ITSELF);
        if joins {
            let line = "controller.quorum.auto.join.enable=true";
            // The file may end without a line end.
            let keep = copy_beside(r#""${CONFIG:?}""#);
            commands.push(format!(
                r#"grep -qsx {line} "${{CONFIG:?}}" || {{ {keep} && printf '\n{line}\n' >> "$CONFIG"; }}"#
            ));
        }

        commands.push(r#"kafka-server-start.sh -daemon "$CONFIG""#.to_owned());
        if !joins {
            commands.push(format!(
                r#"kafka-metadata-quorum.sh --command-config "$CONFIG" {} add-controller"#,
                self.quorum_option()
            ));
        }
        commands.push(format!("{} describe --replication", self.quorum_tool()));

        Some(step(
            title,
            &[
                "Do this on the machine of the new controller, with its own Kafka release and server.properties.",
                "Set the variables in the first line; LOG_DIR is its metadata.log.dir, or else the first of its log.dirs.",
                "The second command moves the old log of that controller away, if there is one. Never run it for a controller that has joined.",
                &self.about_log_aside(),
                "The third command prints a long line about bootstrap metadata. This does not change the restored cluster.",
                "Wait until the Status of the controller is Follower. This takes up to a minute, and at first it is not in the list. Then add the next one.",
                "Stop no controller before all have joined: each one counts at once.",
                if old.is_empty() {
                    ""
                } else {
                    "Keep the old node ids: otherwise the old registrations stay, and can block an upgrade."
                },
            ],
            commands,
        ))
    }

    fn check(&self) -> Step {
        let servers = self.broker_option();
        // The last command deletes the topic, so it must not be one that the cluster has.
        let topic = format!("--topic kraftlog-restore-test-{}-{}", self.epoch, self.end);
        step(
            "Check that the cluster works: your topics are there, and a new record arrives.".to_owned(),
            &["If clients need a password or TLS, add the options for it."],
            vec![
                format!("kafka-topics.sh {servers} --list"),
                format!("kafka-topics.sh {servers} --create {topic}"),
                format!("echo it works | kafka-console-producer.sh {servers} {topic}"),
                format!("kafka-console-consumer.sh {servers} {topic} --from-beginning --max-messages 1"),
                format!("kafka-topics.sh {servers} --delete {topic}"),
            ],
        )
    }

    fn discard_old_files(&self) -> Option<Step> {
        self.has_old_files.then(|| {
            let file = quote_path(&self.config_path);
            let log = quote_absolute(&self.config.metadata_dir().join(METADATA_PARTITION_DIR));
            let keep = save(&format!("{log}/kraftlog.old-*"), "old-log");
            step(
                "When everything works, take the old files of this node out of its log directory.".to_owned(),
                &[
                    "They may have records that no other log has, so they are copied first.",
                    ABOUT_SAVE_IN,
                    if self.fit.is_some() { KEPT_ON_BROKERS } else { "" },
                ],
                vec![
                    SET_SAVE_IN.to_owned(),
                    format!("{keep} && {} restore -c {file} --discard-old --yes", program()),
                ],
            )
        })
    }

    /// The log directory that a node uses, if it is known.
    fn dir_of(&self, id: i32) -> Option<PathBuf> {
        let is_used = |copy: &&KnownCopy| copy.is_used && copy.report.node_id == Some(id);
        self.copies.iter().find(is_used).map(|copy| log_dir(&copy.report.path))
    }
}

fn copy_stray_partitions() -> Step {
    step(
        "If there was output: stop these brokers, and copy their *-stray directories.".to_owned(),
        &[
            "They may have the only records of these partitions. Do not move or delete them, and do not put them in the place of other partitions: a broker can then remove all their records.",
            "Run the commands for each directory of log.dirs that has some. Then start the broker again.",
            "To bring their records back, stop all nodes, and restore again with surveys: see `kraftlog info --help` for --partitions.",
            ABOUT_SAVE_IN,
        ],
        vec![
            format!("LOG_DIR=/PATH/OF/THE/DIRECTORY {SET_SAVE_IN}"),
            save(r#""${LOG_DIR:?}"/*-stray"#, "stray"),
        ],
    )
}

/// A comment with the name of the machine, if it is another one.
fn machine_of(copy: &KnownCopy) -> String {
    if copy.is_here { String::new() } else { format!("   # on {}", copy.report.host) }
}

/// The log directory of a copy.
fn log_dir(path: &str) -> PathBuf {
    let path = Path::new(path);
    let dir = if path.ends_with(METADATA_PARTITION_DIR) { path.parent() } else { None };
    dir.unwrap_or(path).to_path_buf()
}
