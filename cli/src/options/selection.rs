//! The filters of `history`, which are the selection of `revert`.

use crate::options::wildcards::Pattern;
use clap::{Args, ValueEnum};
use kraftlog_image::effects::topic_config_of;
use kraftlog_image::{Acl, ConfigResource, Difference, Event, QuotaEntity};
use std::convert::Infallible;

/// A change must pass each option that is given, with one of its values.
#[derive(Args, Clone, Default)]
#[command(next_help_heading = "Selection")]
pub(crate) struct Selection {
    /// Only this topic, its configs, and its ACLs; history also has the defaults of brokers for topics. The wildcards are *, ?, and {a,b}. Can be repeated.
    #[arg(long, value_name = "NAME", value_parser = |text: &str| Ok::<_, Infallible>(Pattern::list(text)))]
    pub(crate) topic: Vec<Pattern>,
    /// Only the ACLs, quotas, and credentials of this principal, as User:alice or alice. With wildcards; can be repeated.
    #[arg(long, value_name = "NAME", value_parser = pattern)]
    pub(crate) principal: Vec<Pattern>,
    /// Only the configs and ACLs of this group. With wildcards; can be repeated.
    #[arg(long, value_name = "NAME", value_parser = pattern, conflicts_with = "topic")]
    pub(crate) group: Vec<Pattern>,
    /// Only these kinds of changes, separated by commas.
    #[arg(long, value_enum, value_delimiter = ',', value_name = "KIND")]
    pub(crate) kind: Vec<Kind>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Kind {
    /// Topics, their partitions, and the places of replicas.
    Topic,
    /// The next four kinds.
    Config,
    TopicConfig,
    GroupConfig,
    BrokerConfig,
    ClientMetrics,
    Acl,
    Quota,
    /// SCRAM credentials.
    #[value(alias = "scram")]
    User,
    /// Delegation tokens.
    Token,
    /// Registration and fencing, with the sums of changes of leaders and ISRs.
    Broker,
    /// Registration, elections, and voters.
    Controller,
    Feature,
    /// Each change of a leader or an ISR. Only if it is asked for.
    #[value(alias = "isr")]
    Leader,
    /// Blocks of producer ids. Only if it is asked for.
    ProducerId,
}

/// What a change is about.
#[derive(Clone, Copy)]
pub(crate) enum About<'a> {
    Cluster,
    Topic(&'a str),
    /// Each topic, because it may inherit this default of brokers.
    AnyTopic,
    Group(&'a str),
    /// Without `User:`.
    User(&'a str),
    Principal(&'a str),
    /// It has the names in the ACL.
    #[cfg_attr(not(feature = "observe"), expect(dead_code, reason = "only a revert selects like this"))]
    Acl(&'a Acl),
    /// Also each name to which the ACL applies, by a prefix or by `*`.
    ReachOf(&'a Acl),
}

impl Selection {
    pub(crate) fn has(&self, kind: Kind, about: About<'_>) -> bool {
        let any = |patterns: &[Pattern], test: &dyn Fn(&Pattern) -> bool| {
            patterns.is_empty() || patterns.iter().any(test)
        };
        self.has_kind(kind)
            && any(&self.topic, &|pattern| about.has_resource(Acl::TOPIC, pattern))
            && any(&self.group, &|pattern| about.has_resource(Acl::GROUP, pattern))
            && any(&self.principal, &|pattern| about.has_principal(pattern))
    }

    pub(crate) fn has_kind(&self, kind: Kind) -> bool {
        let is_config =
            matches!(kind, Kind::TopicConfig | Kind::GroupConfig | Kind::BrokerConfig | Kind::ClientMetrics);
        if self.kind.is_empty() {
            return !matches!(kind, Kind::Leader | Kind::ProducerId);
        }
        self.kind.contains(&kind) || (is_config && self.kind.contains(&Kind::Config))
    }
}

impl Kind {
    pub(crate) fn name(self) -> String {
        self.to_possible_value().map_or_else(String::new, |value| value.get_name().to_owned())
    }
}

impl<'a> About<'a> {
    pub(crate) fn config(resource: &'a ConfigResource) -> (Kind, About<'a>) {
        match resource.resource_type {
            ConfigResource::TOPIC => (Kind::TopicConfig, About::Topic(&resource.name)),
            ConfigResource::GROUP => (Kind::GroupConfig, About::Group(&resource.name)),
            ConfigResource::CLIENT_METRICS => (Kind::ClientMetrics, About::Cluster),
            _ => (Kind::BrokerConfig, About::Cluster),
        }
    }

    pub(crate) fn quota(entity: &'a QuotaEntity) -> About<'a> {
        entity
            .parts()
            .find_map(|(kind, name)| name.filter(|_| kind == "user"))
            .map_or(About::Cluster, About::User)
    }

    /// `None` for an event that only says that something is not known. A partition counts as one of its topic.
    pub(crate) fn event(event: &Event<'a>) -> Option<(Kind, About<'a>)> {
        use Difference as D;
        let difference = match event {
            Event::TopicCreated { topic, .. }
            | Event::TopicDeleted { topic, .. }
            | Event::PartitionsAdded { topic, .. } => {
                return Some((Kind::Topic, About::Topic(topic.name())));
            }
            Event::Election { .. } | Event::Voters(_) => return Some((Kind::Controller, About::Cluster)),
            Event::Difference(difference) => difference,
            _ => return None,
        };
        Some(match difference {
            D::Partition(topic, ..) => (Kind::Topic, About::Topic(topic.name())),
            D::Config(resource, name, _)
                if resource.resource_type == ConfigResource::BROKER && topic_config_of(name).is_some() =>
            {
                (Kind::BrokerConfig, About::AnyTopic)
            }
            D::Config(resource, ..) => About::config(resource),
            D::Quota(entity, ..) => (Kind::Quota, About::quota(entity)),
            D::Acl(_, change) => (Kind::Acl, About::ReachOf(change.after.or(change.before)?)),
            D::ScramCredential(user, _) => (Kind::User, About::User(&user.name)),
            D::DelegationToken(_, change) => {
                (Kind::Token, About::Principal(&change.after.or(change.before)?.owner))
            }
            D::Broker(..) => (Kind::Broker, About::Cluster),
            D::Controller(..) => (Kind::Controller, About::Cluster),
            D::NextProducerId(_) => (Kind::ProducerId, About::Cluster),
            _ => (Kind::Feature, About::Cluster),
        })
    }

    fn has_resource(self, resource_type: i8, pattern: &Pattern) -> bool {
        match (self, resource_type) {
            (About::Topic(name), Acl::TOPIC) | (About::Group(name), Acl::GROUP) => pattern.matches(name),
            (About::AnyTopic, Acl::TOPIC) => true,
            (About::Acl(acl), _) => acl.resource_type == resource_type && pattern.matches(&acl.resource_name),
            (About::ReachOf(acl), _) if acl.resource_type == resource_type => {
                let name = &acl.resource_name;
                pattern.matches(name)
                    || if acl.pattern_type == Acl::PREFIXED {
                        pattern.may_begin_with(name)
                    } else {
                        name == "*"
                    }
            }
            _ => false,
        }
    }

    fn has_principal(self, pattern: &Pattern) -> bool {
        match self {
            About::User(name) => pattern.matches(name) || pattern.matches(&format!("User:{name}")),
            About::Principal(name) => {
                pattern.matches(name) || name.strip_prefix("User:").is_some_and(|name| pattern.matches(name))
            }
            About::ReachOf(acl) if &*acl.principal == "User:*" => true,
            About::Acl(acl) | About::ReachOf(acl) => About::Principal(&acl.principal).has_principal(pattern),
            About::Cluster | About::Topic(_) | About::AnyTopic | About::Group(_) => false,
        }
    }
}

fn pattern(text: &str) -> Result<Pattern, Infallible> {
    Ok(Pattern::new(text))
}
