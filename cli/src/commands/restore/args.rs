//! The options of `restore`, and the command that repeats them.

use crate::base::exit::Failure;
use crate::base::quoting::{program, quote, quote_absolute};
use crate::options::plan::PlanArg;
use crate::options::point::{self, Point};
use crate::options::source::ReadArgs;
use clap::builder::{PossibleValuesParser, TypedValueParser, ValueParser};
use clap::{ArgGroup, Args};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_tools::offline::TransactionOutcome;
use kraftlog_tools::restore::{
    FitChoices, QuorumKind, Rebuild, ReplicaChoice, RestoreInputs, RestoreSource, TopicPreference,
    TransactionChoice,
};
use std::path::{Path, PathBuf};

const WITH_SURVEYS: &str = "With the surveys of the brokers";
const AFTERWARDS: &str = "After a restore";
const SHORT_HELP: &str = "A plan or a refusal prints the other options when you need them. --help has all.";
/// Each option of a rebuild needs these conflicts itself: clap does not ask for a required option that conflicts with a given one.
const NOT_IN_REBUILD: [&str; 2] = ["at", "older_copy"];

#[derive(Args, Clone)]
#[command(after_help = SHORT_HELP, after_long_help = point::HELP)]
#[command(mut_arg("plan", |plan| plan.hide_short_help(true)))]
#[command(group(ArgGroup::new("joined").args(["from", "undo"]).multiple(true)))]
#[command(group(ArgGroup::new("fit").args(["at", "rebuild", "lost_broker", "lost_directory", "undelete", "choose_topic", "choose_replica", "accept_uncompared", "drop_expired", "leave_out", "commit_transaction", "abort_transaction", "skip_copies"])
    .multiple(true).conflicts_with_all(["join", "undo", "discard_old", "compare_ends"])))]
pub(crate) struct RestoreArgs {
    /// The server.properties file of the controller that becomes the first member of the restored quorum. With --join, that of the node
    /// that joins.
    #[arg(long, short, value_name = "FILE", value_parser = ValueParser::path_buf())]
    pub(crate) config: PathBuf,
    /// A copy of the metadata log, a backup, a store, or the survey of a broker. Takes several names, and can be repeated.
    ///
    /// A copy is the log directory of a broker or controller, or a saved __cluster_metadata-0. The output of `kraftlog info DIR --output json`
    /// from another machine is only compared. A survey is the output of `kraftlog info -c FILE --partitions --output json` on a stopped broker;
    /// a folder of surveys works, too. With --join on a broker, name its file kraftlog.fit-ID, or a folder with it.
    #[arg(long, num_args = 1.., value_name = "DIR|FILE", value_parser = ValueParser::path_buf())]
    pub(crate) from: Vec<PathBuf>,
    /// Use this copy, although a newer one is known, it is not complete, or it does not match the partitions of this node.
    /// The plan lists what is missing in it.
    #[arg(long, value_name = "DIR", value_parser = ValueParser::path_buf())]
    pub(crate) older_copy: Option<PathBuf>,
    /// The cluster id, if no copy has a meta.properties.
    #[arg(long, hide_short_help = true, value_name = "ID", allow_hyphen_values = true)]
    pub(crate) cluster_id: Option<String>,
    /// The kind of the restored quorum. Without this option it is dynamic, unless the log shows a Kafka before 3.9.
    #[arg(long, hide_short_help = true, value_name = "KIND", value_parser = quorum_kind())]
    pub(crate) quorum: Option<QuorumKind>,
    /// Restore. Without this option, the plan is printed and nothing is changed. Only --discard-old acts without it, if nothing is lost.
    #[arg(long)]
    pub(crate) yes: bool,
    #[command(flatten)]
    pub(super) plan: PlanArg,
    /// Restore the state at this point of the copy. Newer topics are taken from the disks.
    #[arg(long, value_name = "OFFSET|TIME", help_heading = WITH_SURVEYS)]
    pub(crate) at: Option<Point>,
    /// Restore without a copy. Topics return; configs, ACLs, users, and quotas do not.
    #[arg(long, requires_all = ["from", "release_version"], conflicts_with_all = NOT_IN_REBUILD, help_heading = WITH_SURVEYS)]
    pub(crate) rebuild: bool,
    /// For --rebuild: the release whose features the cluster had, for example 4.0.
    #[arg(long, value_name = "RELEASE", requires = "rebuild", conflicts_with_all = NOT_IN_REBUILD, help_heading = WITH_SURVEYS)]
    release_version: Option<String>,
    /// For --rebuild: the level of a feature, for example group.version=1. Can be repeated.
    #[arg(long, hide_short_help = true, value_name = "FEATURE=LEVEL", requires = "rebuild", conflicts_with_all = NOT_IN_REBUILD, help_heading = WITH_SURVEYS)]
    feature: Vec<String>,
    /// For --rebuild: add a SCRAM user, for example 'SCRAM-SHA-256=[name=alice,password=alice-secret]'. Can be repeated.
    #[arg(long, hide_short_help = true, value_name = "USER", requires = "rebuild", conflicts_with_all = NOT_IN_REBUILD, help_heading = WITH_SURVEYS)]
    pub(crate) add_scram: Vec<String>,
    /// Continue without this broker: its disks are gone for good. Can be repeated.
    #[arg(long, hide_short_help = true, value_name = "ID", value_parser = clap::value_parser!(i32).range(0..), help_heading = WITH_SURVEYS)]
    lost_broker: Vec<i32>,
    /// Continue without the log directory that had this id. Can be repeated.
    #[arg(long, hide_short_help = true, value_name = "ID", value_parser = id, allow_hyphen_values = true, help_heading = WITH_SURVEYS)]
    lost_directory: Vec<Uuid>,
    /// Bring back this deleted topic, with the records that the disks still have. Can be repeated.
    #[arg(long, value_name = "TOPIC", help_heading = WITH_SURVEYS)]
    undelete: Vec<String>,
    /// Of several topics with one name, keep the one with this id. Can be repeated. `set-aside` or `in-use` decides for all other names.
    #[arg(long, hide_short_help = true, value_name = "ID|set-aside|in-use", value_parser = topic, allow_hyphen_values = true, help_heading = WITH_SURVEYS)]
    choose_topic: Vec<TopicChoice>,
    /// Do not bring back this topic, which only the disks have. Its files are kept. Can be repeated.
    #[arg(long, hide_short_help = true, value_name = "TOPIC", help_heading = WITH_SURVEYS)]
    leave_out: Vec<String>,
    /// Commit the open transaction of this producer, if no survey shows how it has ended. Can be repeated.
    #[arg(long, hide_short_help = true, value_name = "PRODUCER[:PARTITION]", value_parser = |text: &str| transaction(text, TransactionOutcome::Commit), help_heading = WITH_SURVEYS)]
    commit_transaction: Vec<TransactionChoice>,
    /// The same for an abort. Can be repeated.
    #[arg(long, hide_short_help = true, value_name = "PRODUCER[:PARTITION]", value_parser = |text: &str| transaction(text, TransactionOutcome::Abort), help_heading = WITH_SURVEYS)]
    abort_transaction: Vec<TransactionChoice>,
    /// Where the replicas of a partition contradict each other, this one leads. A broker alone decides for all such partitions that it
    /// has. Can be repeated.
    #[arg(long, hide_short_help = true, value_name = "BROKER[:DIRECTORY]", value_parser = replica, help_heading = WITH_SURVEYS)]
    choose_replica: Vec<ReplicaChoice>,
    /// Decide by the ends of the replicas, although an earlier restore may have left other records in them.
    #[arg(long, hide_short_help = true, help_heading = WITH_SURVEYS)]
    pub(super) accept_uncompared: bool,
    /// Let no join copy the records that a follower has before the log start of its leader. Kafka removes them.
    #[arg(long, hide_short_help = true, help_heading = WITH_SURVEYS)]
    drop_expired: bool,
    /// Before metadata.version 3.7: let no join copy the replicas that it brings back. A broker that starts without its join can then empty them.
    #[arg(long, hide_short_help = true, help_heading = WITH_SURVEYS)]
    pub(super) skip_copies: bool,
    /// On a broker: do what the restored log in --from says for it. On the other controllers of a static quorum: take that log, unchanged.
    #[arg(long, requires = "joined", conflicts_with_all = ["older_copy", "quorum"], help_heading = AFTERWARDS)]
    join: bool,
    /// Join, although the log or the partitions of this node are newer than the copy that was restored. What is lost is listed.
    #[arg(long, hide_short_help = true, requires = "join", help_heading = AFTERWARDS)]
    pub(crate) accept_loss: bool,
    /// Take back the join of a broker that has not started since.
    #[arg(long, hide_short_help = true, requires = "join", conflicts_with_all = ["discard_old", "compare_ends"], help_heading = AFTERWARDS)]
    undo: bool,
    /// Compare the output of kafka-get-offsets.sh with the surveys of the restore. `-` is standard input.
    #[arg(long, hide_short_help = true, value_name = "FILE", value_parser = ValueParser::path_buf(), help_heading = AFTERWARDS)]
    #[arg(conflicts_with_all = ["from", "older_copy", "cluster_id", "quorum", "join", "yes", "discard_old"])]
    compare_ends: Option<PathBuf>,
    /// Delete the old files that a restore has kept. It needs --yes only if they may be the only good copy: the restored log is
    /// damaged, or may lack some of their records. The node may be running.
    #[arg(long, hide_short_help = true, conflicts_with_all = ["from", "older_copy", "cluster_id", "quorum", "join"], help_heading = AFTERWARDS)]
    discard_old: bool,
    #[command(flatten)]
    pub(super) read: ReadArgs,
}

/// A value of `--choose-topic`.
#[derive(Clone, Copy)]
enum TopicChoice {
    Id(Uuid),
    All(TopicPreference),
}

/// What the flags ask for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Action<'a> {
    /// A new log for this controller. The engine knows its ways to that log.
    Restore,
    /// This node takes its part of the restore of another one.
    Join,
    UndoJoin,
    /// With the output of `kafka-get-offsets.sh`.
    CompareEnds(&'a Path),
    DiscardOld,
}

impl RestoreArgs {
    pub(super) fn action(&self) -> Action<'_> {
        match &self.compare_ends {
            Some(input) => Action::CompareEnds(input),
            None if self.discard_old => Action::DiscardOld,
            None if self.undo => Action::UndoJoin,
            None if self.join => Action::Join,
            None => Action::Restore,
        }
    }

    pub(super) fn inputs(&self) -> RestoreInputs {
        let mut inputs = RestoreInputs::default();
        inputs.from = self.from.clone();
        inputs.older_copy = self.older_copy.clone();
        inputs.source = self.source();
        inputs
    }

    /// Refuses choices that contradict each other.
    pub(super) fn check(&self) -> Result<(), Failure> {
        if let Some(topic) = self.undelete.iter().find(|topic| self.leave_out.contains(topic)) {
            let topic = quote(topic);
            return Err(Failure::usage(format!(
                "--undelete and --leave-out both name {topic}; remove one of them"
            )));
        }

        let has = |kind| {
            self.choose_topic.iter().any(|choice| matches!(choice, TopicChoice::All(all) if *all == kind))
        };
        if has(TopicPreference::SetAside) && has(TopicPreference::InUse) {
            return Err(Failure::usage("--choose-topic has both set-aside and in-use; remove one of them"));
        }
        Ok(())
    }

    pub(crate) fn choices(&self) -> FitChoices {
        let mut choices = FitChoices::default();
        choices.lost_brokers.extend(&self.lost_broker);
        choices.lost_directories.extend(&self.lost_directory);
        choices.undelete.extend(self.undelete.iter().cloned());
        for choice in &self.choose_topic {
            match *choice {
                TopicChoice::Id(id) => drop(choices.topics.insert(id)),
                TopicChoice::All(preference) => choices.preferred_topics = Some(preference),
            }
        }
        choices.left_out.extend(self.leave_out.iter().cloned());
        choices.transactions = [&self.commit_transaction[..], &self.abort_transaction].concat();
        choices.skips_copies = self.skip_copies;
        choices.replicas.clone_from(&self.choose_replica);
        choices.accepts_uncompared = self.accept_uncompared;
        choices.drops_expired = self.drop_expired;
        choices
    }

    fn source(&self) -> RestoreSource {
        let Some(release) = &self.release_version else {
            return self.at.map_or(RestoreSource::Copy, |at| RestoreSource::At(at.into()));
        };
        let mut rebuild = Rebuild::new(release);
        rebuild.features = self.feature.clone();
        rebuild.scram = self.add_scram.clone();
        RestoreSource::Rebuild(rebuild)
    }

    /// True if the operator knows that the restored state may be older than the logs of other nodes.
    pub(crate) fn accepts_older_state(&self) -> bool {
        self.older_copy.is_some() || self.at.is_some() || self.rebuild
    }

    /// This command without `--plan` and `--yes`, and with `more`. All paths are complete, so that it works in every directory. A variable stands for
    /// each user with a password.
    pub(crate) fn command(&self, is_json: bool, more: &[&str]) -> String {
        let mut words = vec![program(), "restore".to_owned(), "-c".to_owned(), quote_absolute(&self.config)];
        let mut add = |option: &str, values: Vec<String>| {
            let separator = |value: &str| if value.starts_with('-') { '=' } else { ' ' };
            words.extend(values.iter().map(|value| format!("{option}{}{value}", separator(value))));
        };
        let quoted = |texts: &[String]| texts.iter().map(|text| quote(text)).collect();

        add("--from", self.from.iter().map(|path| quote_absolute(path)).collect());
        add("--older-copy", self.older_copy.iter().map(|path| quote_absolute(path)).collect());
        add("--cluster-id", quoted(self.cluster_id.as_slice()));
        add("--quorum", self.quorum.iter().map(|kind| kind.name().to_owned()).collect());
        add("--at", self.at.iter().map(|at| quote(&at.argument())).collect());
        add("--rebuild --release-version", quoted(self.release_version.as_slice()));
        add("--feature", quoted(&self.feature));
        add(
            "--add-scram",
            (1..=self.add_scram.len()).map(|number| format!(r#""${{SCRAM_{number}:?}}""#)).collect(),
        );

        add("--lost-broker", self.lost_broker.iter().map(i32::to_string).collect());
        add("--lost-directory", self.lost_directory.iter().map(Uuid::to_string).collect());
        add("--undelete", quoted(&self.undelete));
        add("--choose-topic", self.choose_topic.iter().map(TopicChoice::text).collect());
        add("--leave-out", quoted(&self.leave_out));
        for (option, choices) in [
            ("--commit-transaction", &self.commit_transaction),
            ("--abort-transaction", &self.abort_transaction),
        ] {
            add(
                option,
                choices
                    .iter()
                    .map(|one| quote(&choice_text(one.producer_id, one.partition.as_deref())))
                    .collect(),
            );
        }
        add(
            "--choose-replica",
            self.choose_replica
                .iter()
                .map(|one| quote(&choice_text(one.broker, one.name.as_deref())))
                .collect(),
        );
        words.extend(self.read.words());

        let flags = [
            (self.accept_uncompared, "--accept-uncompared"),
            (self.drop_expired, "--drop-expired"),
            (self.skip_copies, "--skip-copies"),
            (self.join, "--join"),
            (self.accept_loss, "--accept-loss"),
            (self.undo, "--undo"),
            (is_json, "--output json"),
        ];

        let flags = flags.into_iter().filter_map(|(is_set, flag)| is_set.then_some(flag));
        words.extend(flags.chain(more.iter().copied()).map(str::to_owned));
        words.join(" ")
    }
}

/// The value of `--choose-replica`, `--commit-transaction`, and `--abort-transaction`: `ID` or `ID:NAME`.
pub(super) fn choice_text(id: impl std::fmt::Display, name: Option<&str>) -> String {
    name.map_or(id.to_string(), |name| format!("{id}:{name}"))
}

fn replica(text: &str) -> Result<ReplicaChoice, &'static str> {
    let (broker, name) =
        text.split_once(':').map_or((text, None), |(broker, name)| (broker, Some(name.to_owned())));
    Ok(ReplicaChoice::new(
        broker.parse().map_err(|_| "write a broker id, or one with a directory, such as 11:orders-3")?,
        name,
    ))
}

fn transaction(text: &str, outcome: TransactionOutcome) -> Result<TransactionChoice, &'static str> {
    let (producer, partition) =
        text.split_once(':').map_or((text, None), |(id, name)| (id, Some(name.to_owned())));
    let producer_id =
        producer.parse().map_err(|_| "write a producer id, or one with a partition, such as 7:orders-3")?;

    Ok(TransactionChoice::new(producer_id, partition, outcome))
}

impl TopicChoice {
    fn text(&self) -> String {
        match self {
            TopicChoice::Id(id) => id.to_string(),
            TopicChoice::All(TopicPreference::InUse) => "in-use".to_owned(),
            TopicChoice::All(_) => "set-aside".to_owned(),
        }
    }
}

fn topic(text: &str) -> Result<TopicChoice, &'static str> {
    let all = [TopicPreference::SetAside, TopicPreference::InUse].map(TopicChoice::All);
    all.into_iter().find(|one| one.text() == text).map_or_else(|| id(text).map(TopicChoice::Id), Ok)
}

fn id(text: &str) -> Result<Uuid, &'static str> {
    text.parse().map_err(|_| "an id has 22 characters; take it from the message that asks for this option")
}

fn quorum_kind() -> impl TypedValueParser<Value = QuorumKind> {
    PossibleValuesParser::new([QuorumKind::Dynamic, QuorumKind::Static].map(QuorumKind::name))
        .map(|name| if name == QuorumKind::Static.name() { QuorumKind::Static } else { QuorumKind::Dynamic })
}
