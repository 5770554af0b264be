//! From an image to the records of a snapshot: which ones, and in which order. `records.rs` encodes them.

use crate::group::{Group, boxed};
use crate::image::Image;
use crate::incomplete::Incomplete;
use crate::loss::{Loss, Target};
use crate::records;
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use std::fmt;

/// The encoded records of a snapshot. Each one is created when it is asked for.
///
/// The groups are in Kafka's order. Inside a group, records are sorted by their keys, so equal images have equal records.
pub struct SnapshotRecords<'a>(Group<'a, Vec<u8>>);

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
        let if_kept = |kind, group| if target.keeps(kind) { group } else { boxed([]) };
        let groups = [
            boxed([records::feature(METADATA_VERSION, version.0)]),
            boxed(self.features().iter().map(|(name, level)| records::feature(name, *level))),
            if_kept(Loss::ZkMigrationState, boxed(self.zk_migration_state().map(records::migration))),
            if_kept(Loss::ClusterId, boxed(self.cluster_id().map(records::cluster_id))),
            boxed(self.brokers().values().map(move |broker| records::broker(broker, target))),
            if_kept(Loss::Controllers, boxed(self.controllers().values().map(records::controller))),
            boxed(self.topics().iter().flat_map(move |topic| records::topic(topic, target))),
            boxed(self.configs().iter().flat_map(records::configs)),
            boxed(self.quotas().iter().flat_map(records::quotas)),
            boxed(self.next_producer_id().map(records::producer_ids)),
            boxed(self.acls().iter().map(records::acl)),
            if_kept(Loss::ScramCredentials, boxed(self.scram_credentials().iter().map(records::credential))),
            if_kept(Loss::DelegationTokens, boxed(self.delegation_tokens().iter().map(records::token))),
        ];
        Ok(SnapshotRecords(boxed(groups.into_iter().flatten())))
    }

    fn check_complete(&self) -> Result<(), WriteError> {
        self.incomplete.map_or(Ok(()), |incomplete| Err(WriteError::Incomplete(incomplete)))
    }
}

impl Iterator for SnapshotRecords<'_> {
    type Item = Vec<u8>;

    fn next(&mut self) -> Option<Vec<u8>> {
        self.0.next()
    }
}

impl fmt::Debug for SnapshotRecords<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SnapshotRecords").finish_non_exhaustive()
    }
}
