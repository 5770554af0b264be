//! Checks bootstrap records one by one, and keeps what a leader must know before it appends the first one.

use super::cluster_id::{ClusterIdFault, cluster_id_record, same_cluster};
use super::error::FileFault;
use super::writes::{Sizes, VersionRecord};
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{MetadataRecord, NotKnown, examine};

pub(super) const ELIGIBLE_LEADER_REPLICAS: &str = "eligible.leader.replicas.version";

/// The facts about a valid list of bootstrap records.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Summary {
    pub(super) metadata_version: MetadataVersion,
    pub(super) version_record: VersionRecord,
    pub(super) cluster_id: Option<String>,
    pub(super) has_eligible_leaders: bool,
    pub(super) sizes: Sizes,
    /// The first record that a leader's append would refuse, with its index. A newer build may have written it.
    pub(super) not_known: Option<(usize, NotKnown)>,
}

impl Summary {
    /// Returns the ClusterIdRecord that the caller must add, if the metadata.version needs one and the records do not have it.
    pub(super) fn add_cluster_id(&mut self, id: &str) -> Result<Option<Vec<u8>>, ClusterIdFault> {
        if let Some(found) = &self.cluster_id {
            return same_cluster(id, found).map(|()| None);
        }
        if !self.metadata_version.has_cluster_id_record() {
            return Ok(None);
        }

        let record = cluster_id_record(id)?;
        self.sizes.add(&record);
        self.cluster_id = Some(id.to_owned());
        Ok(Some(record))
    }
}

/// Collects a [`Summary`].
#[derive(Default)]
pub(super) struct Tally {
    version: Option<(MetadataVersion, VersionRecord)>,
    cluster_id: Option<String>,
    has_eligible_leaders: bool,
    sizes: Sizes,
    not_known: Option<(usize, NotKnown)>,
    /// The first fault. It is reported at the end, because damage of the file is the more important finding.
    fault: Option<FileFault>,
}

impl Tally {
    pub(super) fn add(&mut self, record: &[u8]) {
        if self.fault.is_none() {
            self.fault = self.check(record).err();
        }
        if self.not_known.is_none() {
            self.not_known = examine(record).err().map(|cause| (self.sizes.records(), cause));
        }
        self.sizes.add(record);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.sizes.records() == 0
    }

    pub(super) fn finish(self) -> Result<Summary, FileFault> {
        let Tally { version, cluster_id, has_eligible_leaders, sizes, not_known, fault } = self;
        if let Some(fault) = fault {
            return Err(fault);
        }

        let (metadata_version, version_record) = version.ok_or(FileFault::NoMetadataVersion)?;
        if cluster_id.is_some() && !metadata_version.has_cluster_id_record() {
            return Err(FileFault::ClusterIdNotSupported { version: metadata_version });
        }
        Ok(Summary { metadata_version, version_record, cluster_id, has_eligible_leaders, sizes, not_known })
    }

    fn check(&mut self, value: &[u8]) -> Result<(), FileFault> {
        let number = self.sizes.records();
        let framed =
            MetadataRecord::decode(value).map_err(|cause| FileFault::BadRecord { record: number, cause })?;

        match framed.record {
            // If a feature has several records, the last one counts, as in Kafka.
            MetadataRecord::FeatureLevel(feature) if feature.name == METADATA_VERSION => {
                let record = VersionRecord { index: number, len: value.len() };
                self.version = Some((MetadataVersion(feature.feature_level), record));
            }
            MetadataRecord::FeatureLevel(feature) if feature.name == ELIGIBLE_LEADER_REPLICAS => {
                self.has_eligible_leaders = feature.feature_level > 0;
            }
            MetadataRecord::ClusterId(record) => match &self.cluster_id {
                Some(id) if id != record.cluster_id => {
                    return Err(FileFault::ClusterIdChanged { record: number });
                }
                _ => self.cluster_id = Some(record.cluster_id.to_owned()),
            },
            MetadataRecord::BeginTransaction(_)
            | MetadataRecord::EndTransaction(_)
            | MetadataRecord::AbortTransaction(_) => {
                return Err(FileFault::TransactionMarker { record: number });
            }
            _ => {}
        }
        Ok(())
    }
}
