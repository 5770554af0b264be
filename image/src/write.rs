//! From an image to the records of a snapshot: which ones, and in which order. `records.rs` encodes them.
//!
//! Every config is written, because it is not known which release will read the snapshot. Kafka 4.3.1 and 4.4.0 drop the
//! configs that they do not know, except those of brokers.
//!
//! The state of a migration from ZooKeeper is written, because a controller of Kafka 3.9 with migration settings needs it to
//! start. Image and snapshot drop only "none", and from metadata.version 4.0 on also "finished".

use crate::image::{Image, prefetched_acls};
use crate::incomplete::Incomplete;
use crate::loss::{Loss, Target};
use crate::prefetch::{prefetched, touch_bytes};
use crate::records::{self, Lists, PartitionForm};
use crate::settings::Settings;
use crate::topics::{Partitions, Topics};
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::uuid::Uuid;
use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

/// Enough for a partition with three replicas.
const USUAL_RECORD_BYTES: usize = 128;

/// The encoded records of a snapshot. Each one is created when it is asked for.
///
/// The groups are in Kafka's order. Inside a group, records are sorted by their keys, so equal images have equal records.
/// As an iterator, this allocates each record; [`append_next`](SnapshotRecords::append_next) does not.
pub struct SnapshotRecords<'a> {
    groups: VecDeque<Group<'a>>,
    lists: Box<Lists>,
}

/// Appends the next record of one kind. False if there is none.
type Group<'a> = Box<dyn FnMut(&mut Lists, &mut Vec<u8>) -> bool + Send + 'a>;

/// Why an image cannot be written as a snapshot.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum WriteError {
    /// The snapshot would replace records that are not in the image.
    #[error(transparent)]
    Incomplete(Incomplete),
    /// The bootstrap records were not applied yet.
    #[error("the image has no metadata.version; apply the bootstrap records first")]
    NoMetadataVersion,
    /// This build cannot write records for this version.
    #[error(
        "records for metadata.version {0} cannot be written; choose one from {first} to {last}",
        first = MetadataVersion::MINIMUM,
        last = MetadataVersion::LATEST_TESTING
    )]
    UnsupportedVersion(MetadataVersion),
    /// This version needs a ClusterIdRecord.
    #[error("metadata.version {0} needs a cluster id, but the image has none; apply a ClusterIdRecord first")]
    NoClusterId(MetadataVersion),
    /// The image has state that its own metadata.version cannot contain.
    #[error("a snapshot for metadata.version {version} would lose {loss}; upgrade the metadata.version")]
    WouldLose {
        /// The metadata.version of the image.
        version: MetadataVersion,
        /// The first of the [losses](Image::losses).
        loss: Loss,
    },
}

impl Image {
    /// The records of a snapshot for the metadata.version of the image.
    ///
    /// They load to an equal image, with one exception that Kafka has, too: eligible leader replicas are left out while their
    /// feature is off.
    ///
    /// # Errors
    /// [`WriteError`].
    pub fn snapshot_records(&self) -> Result<SnapshotRecords<'_>, WriteError> {
        self.check_complete()?;
        let version = self.metadata_version().ok_or(WriteError::NoMetadataVersion)?;
        let records = self.snapshot_records_for(version)?;
        self.first_loss_in_use(version)
            .map_or(Ok(records), |loss| Err(WriteError::WouldLose { version, loss }))
    }

    /// The records of a snapshot that has this metadata.version. They lack what [`losses`](Image::losses) returns.
    ///
    /// # Errors
    /// [`WriteError::Incomplete`], [`WriteError::UnsupportedVersion`], [`WriteError::NoClusterId`].
    pub fn snapshot_records_for(&self, version: MetadataVersion) -> Result<SnapshotRecords<'_>, WriteError> {
        self.check_complete()?;
        if !version.is_supported() {
            return Err(WriteError::UnsupportedVersion(version));
        }
        if version.has_cluster_id_record() && self.cluster_id().is_none() {
            return Err(WriteError::NoClusterId(version));
        }
        let target = Target::new(self, version);
        let if_kept = |kind, group| if target.keeps(kind) { group } else { each([], |(), _, _| {}) };
        let configs = prefetched(self.configs().iter(), |(resource, _)| touch_bytes(&*resource.name));
        let groups = [
            each([version.0], |level, _, out| records::feature(METADATA_VERSION, level, out)),
            each(self.features().iter(), |(name, level), _, out| records::feature(name, *level, out)),
            if_kept(
                Loss::ZkMigrationState,
                each(self.zk_migration_state(), |state, _, out| records::migration(state, out)),
            ),
            if_kept(Loss::ClusterId, each(self.cluster_id(), |id, _, out| records::cluster_id(id, out))),
            each(self.brokers().values(), move |broker, lists, out| {
                records::broker(broker, target, lists, out)
            }),
            if_kept(Loss::Controllers, each(self.controllers().values(), records::controller)),
            topics(self.topics(), PartitionForm::of(target)),
            each(settings(configs), |(resource, config), _, out| records::config(resource, config, out)),
            each(settings(self.quotas().iter()), |(entity, quota), lists, out| {
                records::quota(entity, quota, lists, out)
            }),
            each(self.next_producer_id(), |id, _, out| records::producer_ids(id, out)),
            each(prefetched_acls(self), |acl, _, out| records::acl(acl, out)),
            if_kept(
                Loss::ScramCredentials,
                each(self.scram_credentials().iter(), |one, _, out| records::credential(one, out)),
            ),
            if_kept(Loss::DelegationTokens, each(self.delegation_tokens().iter(), records::token)),
        ];
        Ok(SnapshotRecords { groups: groups.into(), lists: Box::default() })
    }

    fn check_complete(&self) -> Result<(), WriteError> {
        self.incomplete.map_or(Ok(()), |incomplete| Err(WriteError::Incomplete(incomplete)))
    }
}

impl SnapshotRecords<'_> {
    /// Appends the next record to `out`. False after the last one.
    #[inline]
    pub fn append_next(&mut self, out: &mut Vec<u8>) -> bool {
        while let Some(group) = self.groups.front_mut() {
            if group(&mut self.lists, out) {
                return true;
            }
            self.groups.pop_front();
        }
        false
    }
}

impl Iterator for SnapshotRecords<'_> {
    type Item = Vec<u8>;

    fn next(&mut self) -> Option<Vec<u8>> {
        let mut record = Vec::with_capacity(USUAL_RECORD_BYTES);
        self.append_next(&mut record).then_some(record)
    }
}

impl fmt::Debug for SnapshotRecords<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SnapshotRecords").finish_non_exhaustive()
    }
}

/// One record for each item.
fn each<'a, T>(
    items: impl IntoIterator<Item = T, IntoIter: Send + 'a>,
    write: impl Fn(T, &mut Lists, &mut Vec<u8>) + Send + 'a,
) -> Group<'a> {
    let mut items = items.into_iter();
    Box::new(move |lists, out| items.next().map(|item| write(item, lists, out)).is_some())
}

/// Each topic, then its partitions.
fn topics(topics: &Topics, form: PartitionForm) -> Group<'_> {
    let mut topics = prefetched(topics.iter(), |topic| topic.touch());
    let mut open = None::<(Uuid, Partitions<'_>)>;
    Box::new(move |_, out| {
        if let Some((topic_id, partitions)) = &mut open
            && let Some(page) = partitions.page()
        {
            let written = page.visit_next(
                #[inline(always)]
                |partition| records::partition(*topic_id, &partition, form, out),
            );
            return written.is_some();
        }
        open = topics
            .next()
            .inspect(|topic| records::topic(topic, out))
            .map(|topic| (topic.id(), topic.partition_iter()));
        open.is_some()
    })
}

fn settings<'a, K: 'a, V: 'a>(
    all: impl Iterator<Item = (&'a K, &'a Settings<V>)>,
) -> impl Iterator<Item = (&'a K, (&'a Arc<str>, &'a V))> {
    all.flat_map(|(owner, settings)| settings.iter().map(move |setting| (owner, setting)))
}
