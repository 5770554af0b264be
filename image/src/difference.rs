//! What differs between two images.

use crate::boxed_iter::boxed;
use crate::image::Image;
use crate::map::{Change, Map};
use crate::nodes::{Broker, Controller};
use crate::partition::Partition;
use crate::prefetch::prefetched;
use crate::security::{Acl, DelegationToken, ScramCredential, ScramUser};
use crate::settings::{ConfigResource, ConfigValue, Quota, QuotaEntity};
use crate::topic_difference::DifferentPartitions;
use crate::topics::{Topic, Topics};
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::uuid::Uuid;

/// One thing that was added, changed, or removed: its key, and its value in both images.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum Difference<'a> {
    /// The metadata.version.
    MetadataVersion(Change<MetadataVersion>),
    /// The level of the feature with this name.
    Feature(&'a str, Change<i16>),
    /// The cluster id.
    ClusterId(Change<&'a str>),
    /// The broker with this id.
    Broker(i32, Change<&'a Broker>),
    /// The controller with this id.
    Controller(i32, Change<&'a Controller>),
    /// The topic with this id was added or removed, or has another name. Its partitions follow as differences of their own.
    Topic(Uuid, Change<&'a Topic>),
    /// The partition with this number. The topic is that of the second image, unless it was removed.
    Partition(&'a Topic, i32, Box<Change<Partition<'a>>>),
    /// The config with this name.
    Config(&'a ConfigResource, &'a str, Change<&'a ConfigValue>),
    /// The quota with this name.
    Quota(&'a QuotaEntity, &'a str, Change<Quota>),
    /// The next producer id.
    NextProducerId(Change<i64>),
    /// The ACL with this id.
    Acl(Uuid, Change<&'a Acl>),
    /// A SCRAM credential.
    ScramCredential(&'a ScramUser, Change<&'a ScramCredential>),
    /// The delegation token with this id.
    DelegationToken(&'a str, Change<&'a DelegationToken>),
    /// The [state of a migration from ZooKeeper](Image::zk_migration_state).
    ZkMigrationState(Change<i8>),
}

impl Image {
    /// What differs between this image and `after`. The order is that of snapshot records, not that of the log, with two exceptions:
    ///
    /// - A topic and its partitions are removed before another topic gets its name. If the second image has the id of that topic
    ///   under another name, it is then added again.
    /// - The new ACLs that deny come first, then the new ones that allow, the removed ones that allow, and the removed ones that deny.
    ///   So an authorizer that keeps ACLs by their ids can apply them one by one. No state in between allows what both images deny,
    ///   also with `allow.everyone.if.no.acl.found`. That holds because no controller gives the id of an ACL to another one.
    ///
    /// For the partitions of one broker, use [`changes_for_broker`](Image::changes_for_broker).
    ///
    /// If one image was replayed from the other, the parts that they share are not visited.
    pub fn differences<'a>(&'a self, after: &'a Image) -> impl Iterator<Item = Difference<'a>> + Send {
        use Difference as D;
        let both = Change { before: Some(self), after: Some(after) };
        [
            boxed(both.and_then(Image::metadata_version).if_different().map(D::MetadataVersion)),
            boxed(
                both.map(Image::features)
                    .entries()
                    .map(|(name, change)| D::Feature(name, change.map(|level| *level))),
            ),
            boxed(both.and_then(Image::zk_migration_state).if_different().map(D::ZkMigrationState)),
            boxed(both.and_then(Image::cluster_id).if_different().map(D::ClusterId)),
            boxed(both.map(Image::brokers).entries().map(|(id, change)| D::Broker(*id, change))),
            boxed(both.map(Image::controllers).entries().map(|(id, change)| D::Controller(*id, change))),
            boxed(of_topics(different_topics(self.topics(), after.topics()))),
            boxed(self.differences_after_topics(after)),
        ]
        .into_iter()
        .flatten()
    }

    /// The last part of the [differences](Image::differences): configs, quotas, producer ids, ACLs, users, and tokens.
    pub fn differences_after_topics<'a>(
        &'a self,
        after: &'a Image,
    ) -> impl Iterator<Item = Difference<'a>> + Send {
        use Difference as D;
        let both = Change { before: Some(self), after: Some(after) };
        [
            boxed(both.map(Image::configs).entries().flat_map(|(resource, configs)| {
                configs.entries().map(move |(name, change)| D::Config(resource, name, change))
            })),
            boxed(both.map(Image::quotas).entries().flat_map(|(entity, quotas)| {
                quotas.entries().map(move |(name, change)| D::Quota(entity, name, change.map(|quota| *quota)))
            })),
            boxed(both.and_then(Image::next_producer_id).if_different().map(D::NextProducerId)),
            boxed(of_acls(both.map(Image::acls))),
            boxed(
                both.map(Image::scram_credentials)
                    .entries()
                    .map(|(user, change)| D::ScramCredential(user, change)),
            ),
            boxed(
                both.map(Image::delegation_tokens)
                    .entries()
                    .map(|(id, change)| D::DelegationToken(id, change)),
            ),
        ]
        .into_iter()
        .flatten()
    }
}

/// All additions come before all removals, so a resource that has an ACL in both images always has one. While permissions of both images
/// exist, so do all denials of both.
fn of_acls(acls: Change<&Map<Uuid, Acl>>) -> impl Iterator<Item = Difference<'_>> {
    let step_of = |change: Change<&Acl>| match change.map(|acl| acl.permission_type) {
        Change { after: Some(Acl::DENY), .. } => 0,
        Change { after: Some(_), .. } => 1,
        Change { before: Some(Acl::DENY), .. } => 3,
        Change { .. } => 2,
    };

    // One pass finds all steps. Nothing is done before the caller gets this far.
    std::iter::once(acls).flat_map(move |acls| {
        let mut steps = [const { Vec::new() }; 4];
        for (id, change) in prefetched(acls.entries(), move |(_, change)| step_of(*change)) {
            steps[step_of(change)].push((id, change));
        }
        steps.into_iter().flatten().map(|(id, change)| Difference::Acl(*id, change))
    })
}

/// The topics that may differ, in the order of their ids. But if a name passes to a lower id, its old topic is removed just before that id.
fn different_topics<'a>(before: &'a Topics, after: &'a Topics) -> impl Iterator<Item = Change<&'a Topic>> {
    before.unshared(after).flat_map(|topic| {
        if topic.keeps_name() {
            return [None, Some(topic)].into_iter().flatten();
        }
        let id = topic.iter().next().expect("one image has the topic").id();

        let replaced =
            topic.after.and_then(|new| before.by_name_bytes(new.name_bytes())).filter(|old| old.id() > id);
        let early_removal = replaced.map(|old| Change { before: Some(old), after: None });

        let successor = topic.before.and_then(|old| after.by_name_bytes(old.name_bytes()));
        let rest = if successor.is_some_and(|new| new.id() < id) {
            // Its removal came before its successor.
            topic.after.map(|new| Change { before: None, after: Some(new) })
        } else {
            Some(topic)
        };

        [early_removal, rest].into_iter().flatten()
    })
}

/// Each topic that is new, removed, or renamed, and the partitions of each topic.
fn of_topics<'a>(
    mut topics: impl Iterator<Item = Change<&'a Topic>>,
) -> impl Iterator<Item = Difference<'a>> {
    let mut open = None::<(&Topic, DifferentPartitions<'_>)>;
    std::iter::from_fn(move || {
        loop {
            if let Some((topic, partitions)) = &mut open
                && let Some((id, change)) = partitions.next()
            {
                return Some(Difference::Partition(topic, id, change));
            }

            let both = topics.next()?;
            let topic = both.after.or(both.before).expect("one image has the topic");
            open = Some((topic, both.partitions()));
            if !both.keeps_name() {
                return Some(Difference::Topic(topic.id(), both));
            }
        }
    })
}
