//! One event as one sentence.

use super::values::{self, ConfigChange, Name, ids};
use crate::base::secrets::Secrets;
use crate::views::state::entry;
use crate::views::state::names::{MECHANISMS, word};
use kraftlog_image::{Broker, Change, Difference, Event, Partition};
use std::fmt::{self, Display, Formatter};

pub(super) struct Sentence<'a>(pub(super) &'a Event<'a>, pub(super) Secrets);

impl Display for Sentence<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.0 {
            Event::TopicCreated { topic, configs, .. } | Event::TopicDeleted { topic, configs, .. } => {
                let verb = if matches!(self.0, Event::TopicCreated { .. }) { "created" } else { "deleted" };
                let configs = configs.map_or(0, |configs| configs.len());
                let definition =
                    values::definition(topic.partition_count(), topic.replication_factor(), configs);
                write!(f, "topic {} {verb} ({definition})", Name(topic.name()))
            }
            Event::PartitionsAdded { topic, before, .. } => {
                write!(f, "topic {}: {before} -> {} partitions", Name(topic.name()), topic.partition_count())
            }
            Event::Election { leader_id: leader, epoch, .. } => {
                write!(f, "controller {leader} leads the quorum (epoch {epoch})")
            }
            Event::Voters(voters) => write!(f, "the voters are {}", ids(voters.iter().copied())),
            Event::UnknownRecord(api_key) => {
                write!(
                    f,
                    "a record of type {api_key} is not known, so its change is missing; if Kafka wrote it, use a newer kraftlog"
                )
            }
            Event::Difference(difference) => of_difference(f, difference, self.1),
            other => write!(f, "{other:?}"),
        }
    }
}

/// True if the replicas have changed, or a move of them has begun or ended.
pub(super) fn moves_replicas(before: &Partition<'_>, after: &Partition<'_>) -> bool {
    (before.replicas, before.adding_replicas, before.removing_replicas)
        != (after.replicas, after.adding_replicas, after.removing_replicas)
}

fn of_difference(f: &mut Formatter<'_>, difference: &Difference<'_>, secrets: Secrets) -> fmt::Result {
    use Difference as D;
    match *difference {
        D::Config(resource, name, change) => {
            ConfigChange { resource, name, change, secrets, is_exact: false }.fmt(f)
        }
        D::Quota(entity, name, change) => f.write_str(&values::quota_change(entity, name, change)),
        D::Acl(_, Change { after: Some(acl), .. }) => write!(f, "ACL added: {}", values::acl(acl)),
        D::Acl(_, Change { before: Some(acl), .. }) => write!(f, "ACL removed: {}", values::acl(acl)),
        D::Partition(topic, id, ref change) => {
            write!(f, "topic {}: partition {id}", Name(topic.name()))?;
            match (&change.before, &change.after) {
                (Some(before), Some(after)) => partition(f, before, after),
                _ => f.write_str(verb(**change, [" added", "", " removed"])),
            }
        }
        D::ScramCredential(user, change) => {
            let verb = verb(change, ["created", "has a new password", "deleted"]);
            write!(f, "user {} {verb} ({})", Name(&user.name), word(MECHANISMS, user.mechanism))
        }
        D::DelegationToken(id, change) => {
            let owner = change.after.or(change.before).map_or("", |token| &token.owner);
            let verb = verb(change, ["created", "has a new expiry", "removed"]);
            write!(f, "delegation token {} of {} {verb}", Name(id), Name(owner))
        }
        D::Broker(id, change) => write!(f, "broker {id} {}", broker_verb(change)),
        D::Controller(id, change) => {
            write!(f, "controller {id} {}", verb(change, ["registered", "registered again", "unregistered"]))
        }
        D::MetadataVersion(change) => values(f, "metadata.version", change),
        D::Feature(name, change) => values(f, format_args!("feature {}", Name(name)), change),
        D::ZkMigrationState(change) => {
            values(f, "migration from ZooKeeper:", change.map(|state| entry::migration(state).text))
        }
        D::ClusterId(change) => values(f, "cluster id", change.map(Name)),
        D::NextProducerId(change) => values(f, "next producer id", change),
        ref other => write!(f, "{other:?}"),
    }
}

fn partition(f: &mut Formatter<'_>, before: &Partition<'_>, after: &Partition<'_>) -> fmt::Result {
    if moves_replicas(before, after) {
        let old = ids(before.replicas.iter().filter(|id| !before.adding_replicas.contains(*id)));
        let new = ids(after.settled_replicas());
        return if !after.adding_replicas.is_empty() || !after.removing_replicas.is_empty() {
            write!(f, " begins to move, replicas {old} -> {new}")
        } else if old == new {
            write!(f, " no longer moves, replicas {new}")
        } else {
            write!(f, " has moved, replicas {old} -> {new}")
        };
    }

    if before.leader != after.leader {
        let leader = |partition: &Partition<'_>| ids(Some(partition.leader).filter(|id| *id >= 0));
        let is_unclean = after.leader_recovery_state > before.leader_recovery_state;
        write!(
            f,
            ", leader {} -> {}{}",
            leader(before),
            leader(after),
            if is_unclean { " (unclean)" } else { "" }
        )?;
    }
    if before.isr != after.isr {
        write!(f, ", ISR {} -> {}", ids(before.isr.iter()), ids(after.isr.iter()))?;
    }
    Ok(())
}

pub(super) fn broker_verb(change: Change<&Broker>) -> &'static str {
    let (Some(before), Some(after)) = (change.before, change.after) else {
        return verb(change, ["registered", "", "unregistered"]);
    };
    match (before.fenced, after.fenced) {
        _ if before.incarnation_id != after.incarnation_id => "registered again",
        (false, true) => "fenced",
        (true, false) => "unfenced",
        _ if after.in_controlled_shutdown && !before.in_controlled_shutdown => "begins to shut down",
        _ if after.log_dirs.len() < before.log_dirs.len() => "lost a log directory",
        _ if after.cordoned_log_dirs != before.cordoned_log_dirs => "reported its cordoned directories",
        _ => "changed its registration",
    }
}

pub(super) fn verb<T>(change: Change<T>, [added, changed, removed]: [&'static str; 3]) -> &'static str {
    match change {
        Change { before: None, .. } => added,
        Change { after: None, .. } => removed,
        _ => changed,
    }
}

fn values(f: &mut Formatter<'_>, name: impl Display, change: Change<impl Display>) -> fmt::Result {
    let [before, after] =
        [change.before, change.after].map(|value| value.map_or("none".to_owned(), |value| value.to_string()));
    write!(f, "{name} {before} -> {after}")
}
