//! The command line of `revert`.

use crate::base::exit::Failure;
use crate::options::connection::ConnectionArgs;
use crate::options::plan::PlanArg;
use crate::options::point::{self, Point};
use crate::options::secrets::SecretArgs;
use crate::options::selection::{About, Kind, Selection};
use crate::options::source::ReadArgs;
use crate::options::threads::Threads;
use crate::options::wildcards::Pattern;
use crate::views::sentences::values::Name;
use clap::{Args, value_parser};
use kraftlog_image::effects::{Origin, topic_config_of};
use kraftlog_image::{ConfigResource, Image};
use kraftlog_replica::revert::{Destination, Risks, Subject};
use std::path::PathBuf;

const RISKS: &str = "Changes that need their own option";
const KINDS: &str = "Only these kinds, separated by commas: topic, config, topic-config, group-config, client-metrics, acl, quota";
pub(super) const TIMEOUT_SECONDS: u32 = 120;
/// A script of 0.1.2 gives this timeout to the one call after which it may try the tools of Kafka. Those files exist, so it never changes.
const TIMEOUT_BEFORE_FALLBACK_SECONDS: u32 = 20;

#[derive(Args)]
#[command(after_help = point::HELP, mut_arg("kind", |arg| arg.hide_possible_values(true).help(KINDS)))]
#[command(after_long_help = super::help::text())]
pub(crate) struct RevertArgs {
    /// What has the earlier state: a log directory, its __cluster_metadata-0, a snapshot, a backup, or a store.
    pub(crate) source: PathBuf,
    /// The earlier state: the offset before the first wrong change in `history`, or a time before it. Default: the end of SOURCE.
    #[arg(long, value_name = "OFFSET|TIME")]
    pub(crate) at: Option<Point>,
    /// Apply the plan.
    #[arg(long)]
    pub(crate) yes: bool,
    #[command(flatten)]
    pub(crate) plan: PlanArg,
    /// SOURCE is the kraftlog.settings.sh of a restore, or an edited copy. Give the topics its settings, also if brokers then delete records.
    #[arg(long, conflicts_with_all = ["at", "other_cluster", "place_anew", "all", "topic", "principal", "group", "kind", "broker_config"])]
    pub(crate) end_suspension: bool,
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    /// The cluster may have another id than SOURCE. Replicas are placed anew.
    #[arg(long, conflicts_with = "broker_config")]
    pub(crate) other_cluster: bool,
    /// Let the controller place the replicas of topics and partitions that return. Default: their old brokers, if these can be used.
    #[arg(long)]
    pub(crate) place_anew: bool,
    /// The expected id of the cluster. Default: that of SOURCE; with --other-cluster, a controller is asked.
    #[arg(long, short = 't', value_name = "ID", allow_hyphen_values = true)]
    pub(crate) cluster_id: Option<String>,
    /// With --yes, a copy of the state before the revert is kept in a new folder of this directory.
    #[arg(long, value_name = "DIR", default_value = ".")]
    pub(crate) keep_in: PathBuf,
    /// Give up after this time without any progress.
    #[arg(long, value_name = "SECONDS", default_value_t = TIMEOUT_SECONDS, value_parser = value_parser!(u32).range(1..))]
    pub(crate) timeout: u32,
    #[command(flatten)]
    pub(crate) secrets: SecretArgs,
    #[command(flatten)]
    pub(crate) threads: Threads,
    #[command(flatten)]
    pub(crate) read: ReadArgs,
    /// Remove configs and quotas that are newer.
    #[arg(long, help_heading = RISKS)]
    remove_configs: bool,
    /// Remove ACLs that are newer.
    #[arg(long, help_heading = RISKS)]
    remove_acls: bool,
    /// Change configs so that brokers may delete records, as with a shorter retention.
    #[arg(long, help_heading = RISKS)]
    allow_record_loss: bool,
    #[command(flatten)]
    pub(super) selection: Selection,
    /// All topics, configs, ACLs, and quotas, but no configs of brokers.
    #[arg(long, conflicts_with_all = ["topic", "principal", "group", "kind"])]
    pub(super) all: bool,
    /// The config of brokers with this name. A controller does not validate it. Can be repeated.
    #[arg(long, value_name = "NAME")]
    pub(super) broker_config: Vec<String>,
}

impl RevertArgs {
    pub(crate) fn check(&self) -> Result<(), Failure> {
        use Kind::{Broker, Controller, Feature, Leader, ProducerId, Token};
        let is_only_history =
            |kind: &&Kind| matches!(kind, Broker | Controller | Feature | Leader | ProducerId | Token);
        let sentence = if let Some(kind) = self.selection.kind.iter().find(is_only_history) {
            format!(
                "changes of the kind {} cannot be reverted; choose from topic, config, acl, and quota",
                kind.name()
            )
        } else if !self.has_selection() && self.broker_config.is_empty() && !self.end_suspension {
            "say what to revert: --topic NAME, --principal NAME, --group NAME, --kind KIND, --broker-config NAME, or --all".to_owned()
        } else {
            return Ok(());
        };
        Err(Failure::usage(sentence))
    }

    /// True for the command line with which `sh SCRIPT --bootstrap-server` calls this program.
    pub(super) fn is_call_before_fallback(&self) -> bool {
        self.yes && self.plan.id.is_none() && self.timeout == TIMEOUT_BEFORE_FALLBACK_SECONDS
    }

    /// With `--end-suspension`, this is the selection of the undo.
    pub(crate) fn selects(&self, subject: Subject<'_>) -> bool {
        match (subject, about(subject)) {
            (_, about) if self.end_suspension => matches!(about, Some((Kind::TopicConfig, _))),
            (Subject::Config(_, name), Some((Kind::BrokerConfig, _))) => {
                self.broker_config.iter().any(|named| named == name)
            }
            (_, about) => {
                self.has_selection() && about.is_some_and(|(kind, about)| self.selection.has(kind, about))
            }
        }
    }

    /// True for what `history` shows with this selection, and a revert leaves alone: configs of brokers, and ACLs that reach further.
    pub(crate) fn comes_near(&self, subject: Subject<'_>, earlier: &Image, live: &Image) -> bool {
        let about = match subject {
            Subject::Acl(acl) => Some((Kind::Acl, About::ReachOf(acl))),
            Subject::Config(resource, name)
                if resource.resource_type == ConfigResource::BROKER && !self.selection.topic.is_empty() =>
            {
                return !self.selects(subject) && self.is_inherited(resource, name, [earlier, live]);
            }
            _ => about(subject),
        };
        self.has_selection()
            && !self.selects(subject)
            && about.is_some_and(|(kind, about)| self.selection.has(kind, about))
    }

    /// One sentence for each selected name that the state does not have. It may be mistyped.
    pub(crate) fn unknown_names(&self, earlier: &Image) -> Vec<String> {
        let is_unknown =
            |pattern: &&Pattern| !earlier.topics().iter().any(|topic| pattern.matches(topic.name()));
        let topics = self.selection.topic.iter().filter(is_unknown).map(|pattern| {
        format!("That state has no topic {}. Check the name; if it was deleted by then, name an earlier point.", Name(pattern.as_str()))
    });
        let of_brokers: Vec<_> = earlier
            .configs()
            .iter()
            .filter(|(resource, _)| resource.resource_type == ConfigResource::BROKER)
            .collect();
        let configs = self
            .broker_config
            .iter()
            .filter(|name| of_brokers.iter().all(|(_, configs)| configs.get(name.as_str()).is_none()));
        topics
            .chain(configs.map(|name| format!("That state has no config {} of brokers.", Name(name))))
            .collect()
    }

    pub(crate) fn accepted(&self) -> Risks {
        Risks {
            removes_config: self.remove_configs || self.end_suspension,
            removes_acl: self.remove_acls,
            deletes_records: self.allow_record_loss || self.end_suspension,
        }
    }

    pub(crate) fn destination(&self) -> Destination<'_> {
        match self.cluster_id.as_deref() {
            id if self.other_cluster => Destination::OtherCluster(id),
            Some(id) => Destination::SameClusterWithId(id),
            None => Destination::SameCluster,
        }
    }

    /// True if a selected topic takes its value from this config of brokers, in one of the states.
    fn is_inherited(&self, resource: &ConfigResource, name: &str, states: [&Image; 2]) -> bool {
        let Some(key) = topic_config_of(name) else { return false };
        if resource.name.parse().is_ok_and(|id| states.iter().all(|state| !state.node_can_decide(id, key))) {
            return false;
        }
        let inherits = |topic: &str, state: &Image| {
            let setting = state.topic_setting(topic, resource.name.parse().ok(), key);
            setting.is_none_or(|setting| setting.origin != Origin::Topic)
        };
        let is_selected = |topic: &str| {
            [Kind::Topic, Kind::TopicConfig, Kind::BrokerConfig]
                .iter()
                .any(|kind| self.selection.has(*kind, About::Topic(topic)))
        };

        states.iter().any(|state| {
            state.topics().iter().any(|topic| is_selected(topic.name()) && inherits(topic.name(), state))
        })
    }

    fn has_selection(&self) -> bool {
        let Selection { topic, principal, group, kind } = &self.selection;
        self.all || topic.len() + principal.len() + group.len() + kind.len() > 0
    }
}

/// The options that accept these risks.
pub(super) fn options(risks: Risks) -> impl Iterator<Item = &'static str> {
    marks(risks).map(|(_, option)| option)
}

/// Those of them that were not given.
pub(super) fn missing_options(risks: Risks, accepted: Risks) -> impl Iterator<Item = &'static str> {
    options(risks).filter(move |option| options(accepted).all(|given| given != *option))
}

/// What each of these risks is, and its option.
pub(super) fn marks(risks: Risks) -> impl Iterator<Item = (&'static str, &'static str)> {
    let all = [
        (risks.removes_config, ("removes a newer value", "--remove-configs")),
        (risks.removes_acl, ("removes a newer ACL", "--remove-acls")),
        (risks.deletes_records, ("MAY DELETE RECORDS", "--allow-record-loss")),
    ];
    all.into_iter().filter_map(|(is_there, mark)| is_there.then_some(mark))
}

fn about(subject: Subject<'_>) -> Option<(Kind, About<'_>)> {
    Some(match subject {
        Subject::Topic(name) => (Kind::Topic, About::Topic(name)),
        Subject::Config(resource, _) => About::config(resource),
        Subject::Quota(entity) => (Kind::Quota, About::quota(entity)),
        Subject::Acl(acl) => (Kind::Acl, About::Acl(acl)),
        Subject::ScramUser(user) => (Kind::User, About::User(&user.name)),
        _ => return None,
    })
}
