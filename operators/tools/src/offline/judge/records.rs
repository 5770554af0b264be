//! Decodes every record of the log and of the snapshots, and notes what the other checks need.

use super::identity::other_cluster;
use super::other_records::{RECORDS_OF_KRAFT, Tally};
use crate::offline::finding::Finding;
use crate::offline::kind::Kind;
use crate::offline::report::NodeReport;
use crate::offline::unknown::Unknown;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::features::{METADATA_VERSION, replaces_metadata_version};
use kraftlog_codecs::metadata::{Framed, MetadataRecord, PartitionRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::bare_log::{ControlFault, OpenError};
use kraftlog_core::internal::{KRAFT_VERSION_MAX, check_kraft_version, refuse_migration};
use kraftlog_core::{NodeId, Offset, VoterSet};
use std::path::{Path, PathBuf};

/// The place of a batch.
#[derive(Clone, Copy)]
pub(super) struct Source<'a> {
    pub(super) path: &'a Path,
    pub(super) position: u64,
    /// The end offset, if the file is a snapshot.
    pub(super) snapshot: Option<Offset>,
}

/// A value with the place of its record.
#[derive(Clone)]
pub(super) struct Located<T> {
    pub(super) path: PathBuf,
    pub(super) position: u64,
    /// For a snapshot, the last offset that it contains.
    pub(super) offset: Offset,
    pub(super) value: T,
}

#[derive(Clone, Default)]
pub(super) struct Records {
    cluster_id: Option<String>,
    node_id: Option<NodeId>,
    /// They belong to a store, so their values are not decoded.
    are_opaque: bool,
    /// The first one of each kind since the caller has taken them.
    pub(super) findings: Vec<Finding>,
    /// Those of the log.
    pub(super) voters: Vec<Located<VoterSet>>,
    pub(super) kraft_version: i16,
    migration: Option<Located<i8>>,
    /// The log directories in the newest registration of this node as a broker.
    pub(super) registered_dirs: Option<Located<Vec<Uuid>>>,
    /// The log has metadata records.
    pub(super) has_data: bool,
    pub(super) has_leader_change: bool,
    /// A metadata.version has taken effect.
    pub(super) is_bootstrapped: bool,
    /// A record sets one, whether it has taken effect or not.
    has_metadata_version: bool,
    /// The first registration of a broker in the version of a Kafka before 3.3.
    old_registration: Option<Located<()>>,
    in_transaction: bool,
    /// The first batch with a record that cannot be decoded.
    pub(super) undecodable: Option<Located<DecodeError>>,
    /// Why recovery refuses the first control record of a newer release.
    newer_quorum: Option<OpenError>,
    tally: Tally,
}

impl Records {
    pub(super) fn new(report: &NodeReport) -> Records {
        Records {
            cluster_id: report.cluster_id.clone(),
            node_id: report.node_id,
            are_opaque: report.store.is_some(),
            ..Records::default()
        }
    }

    /// Returns true if the batch has a leader change.
    pub(super) fn check(&mut self, source: Source<'_>, batch: &Batch<'_>) -> bool {
        let checked = batch.with_decompressed(|batch| {
            if batch.header().is_control() {
                self.check_control(source, batch)
            } else if self.are_opaque {
                batch.records()?.try_for_each(|record| record.map(drop)).map(|()| false)
            } else {
                self.check_data(source, batch).map(|()| false)
            }
        });
        checked.unwrap_or_else(|cause| {
            self.tally.bad_batches += 1;
            self.undecodable.get_or_insert_with(|| source.locate(batch.header().base_offset, cause));
            let kind = if source.snapshot.is_some() { Kind::SnapshotInvalid } else { Kind::BadRecord };
            let expected = if self.are_opaque { "a batch of records" } else { RECORDS_OF_KRAFT };
            self.add(source, batch.header().base_offset, Finding::new(kind, source.path, expected, cause));
            false
        })
    }

    /// Adds what the snapshots have shown to what the log has.
    pub(super) fn add_snapshots(&mut self, other: Records) {
        self.kraft_version = self.kraft_version.max(other.kraft_version);
        self.tally.add(other.tally);
        self.is_bootstrapped |= other.is_bootstrapped;
        self.has_metadata_version |= other.has_metadata_version;
        self.old_registration = self.old_registration.take().or(other.old_registration);
        other.migration.into_iter().for_each(|state| state.replace_older(&mut self.migration));
        other.registered_dirs.into_iter().for_each(|dirs| dirs.replace_older(&mut self.registered_dirs));
    }

    /// Only the newest sound snapshot counts, also if it has no such state: Kafka 4 leaves out that of a finished migration.
    pub(super) fn forget_migration_before(&mut self, snapshot_end: Offset) {
        self.migration.take_if(|state| state.offset < snapshot_end - 1);
    }

    /// Why this build cannot continue the quorum of these records.
    pub(super) fn newer_quorum(&self) -> Option<OpenError> {
        self.newer_quorum.clone()
    }

    /// True if they are those of a program other than Kafka. `is_of_node` says that the directory has an identity or a vote.
    pub(super) fn are_of_other_program(&self, is_of_node: bool) -> bool {
        let is_of_cluster = self.has_metadata_version || self.old_registration.is_some();
        !is_of_cluster && self.tally.shows_other_records(is_of_node)
    }

    /// True if neither the log nor a snapshot after offset zero has a data record.
    pub(super) fn are_none(&self) -> bool {
        self.tally.is_empty()
    }

    /// For the log of a program. Returns true if its records are its own, and then forgets those that look like Kafka's by chance.
    pub(super) fn take_for_own(&mut self) -> bool {
        let are_own = !self.has_metadata_version && self.tally.has_whole_batches();
        if are_own {
            (self.migration, self.registered_dirs, self.old_registration) = (None, None, None);
        }
        are_own
    }

    /// Why a restore refuses these records.
    pub(super) fn migration_refusal(&self) -> Option<OpenError> {
        refuse_migration(self.migration.as_ref().map(|state| (state.offset, state.value))).err()
    }

    /// The note for a cluster from before Kafka 3.3 whose features were never upgraded.
    pub(super) fn no_metadata_version(&self) -> Option<Finding> {
        let registration = self.old_registration.as_ref().filter(|_| !self.has_metadata_version)?;
        let found = "none, as in a cluster from before Kafka 3.3";
        Some(Finding::new(Kind::NoMetadataVersion, &registration.path, "a metadata.version", found))
    }

    pub(super) fn unfinished_migration(&self) -> Option<Finding> {
        let Located { path, position, offset, value } = self.migration.clone()?;
        refuse_migration(Some((offset, value))).err()?;
        let found = format!("state {value}");
        Some(
            Finding::new(
                Kind::MigrationUnfinished,
                path,
                "a migration from ZooKeeper in state 0 or 3",
                found,
            )
            .at(position, offset),
        )
    }

    fn check_control(&mut self, source: Source<'_>, batch: &Batch<'_>) -> Result<bool, DecodeError> {
        let mut has_leader_change = false;
        for record in batch.records()? {
            let record = record?;
            let (key, value) = (record.key.unwrap_or_default(), record.payload());
            let control = match ControlRecord::decode(key, value) {
                Ok(control) => control,
                Err(cause) => {
                    let unknown = Unknown::of_undecodable_control(key, value).ok_or(cause)?;
                    self.add_unknown(source, record.offset, &unknown);
                    let offset = source.locate(record.offset, ()).offset;
                    self.newer_quorum.get_or_insert(ControlFault::Undecodable { offset, cause }.into());
                    continue;
                }
            };

            if let Some(unknown) = Unknown::of_control(&control) {
                self.add_unknown(source, record.offset, &unknown);
            }
            match control {
                ControlRecord::LeaderChange(_) => (has_leader_change, self.has_leader_change) = (true, true),
                ControlRecord::Voters(voters) if source.snapshot.is_none() => {
                    self.voters.push(source.locate(record.offset, voters))
                }
                ControlRecord::KRaftVersion(version) => {
                    self.kraft_version = self.kraft_version.max(version.kraft_version);
                    let offset = source.locate(record.offset, ()).offset;
                    if let Err(error) = check_kraft_version(offset, version.kraft_version) {
                        self.newer_quorum.get_or_insert(error.into());
                        self.add(
                            source,
                            record.offset,
                            newer_kraft_version(source.path, version.kraft_version),
                        );
                    }
                }
                _ => {}
            }
        }
        Ok(has_leader_change)
    }

    fn check_data(&mut self, source: Source<'_>, batch: &Batch<'_>) -> Result<(), DecodeError> {
        self.has_data |= source.snapshot.is_none();
        let count = u64::from(source.snapshot != Some(Offset::ZERO));

        for record in batch.records()? {
            let record = record?;
            // Most records are such partitions, and no check needs their fields.
            if PartitionRecord::decode_in_sync(record.payload()).is_some() {
                self.tally.known += count;
                continue;
            }
            match &MetadataRecord::decode(record.payload()) {
                Ok(framed) => {
                    match framed.record {
                        MetadataRecord::Unknown(_) => self.tally.unknown += count,
                        _ => self.tally.known += count,
                    }
                    self.check_record(source, record.offset, framed);
                }
                Err(cause) => {
                    let Some(unknown) = Unknown::of_value(record.payload()) else {
                        self.tally.undecodable += count;
                        return Err(*cause);
                    };
                    self.tally.unknown += count;
                    self.add_unknown(source, record.offset, &unknown);
                }
            }
        }
        Ok(())
    }

    #[inline]
    fn check_record(&mut self, source: Source<'_>, offset: i64, framed: &Framed<'_>) {
        let record = &framed.record;
        if let Some(unknown) = Unknown::of_record(record) {
            self.add_unknown(source, offset, &unknown);
        }
        if framed.version == 0 && matches!(record, MetadataRecord::RegisterBroker(_)) {
            self.old_registration.get_or_insert_with(|| source.locate(offset, ()));
        }

        match record {
            MetadataRecord::FeatureLevel(feature)
                if feature.name == METADATA_VERSION || replaces_metadata_version(feature.name) =>
            {
                self.has_metadata_version |= source.snapshot != Some(Offset::ZERO);
                self.is_bootstrapped |=
                    source.snapshot.map_or(!self.in_transaction, |end| end > Offset::ZERO);
            }
            MetadataRecord::RegisterBroker(broker) if Some(NodeId(broker.broker_id)) == self.node_id => {
                source
                    .locate(offset, broker.log_dirs.iter().collect())
                    .replace_older(&mut self.registered_dirs);
            }
            MetadataRecord::BeginTransaction(_) => self.in_transaction = true,
            // The first transaction that ends is the bootstrap, or comes after it.
            MetadataRecord::EndTransaction(_) => self.is_bootstrapped = true,
            MetadataRecord::ClusterId(record) => {
                if let Some(expected) =
                    self.cluster_id.as_deref().filter(|expected| *expected != record.cluster_id)
                {
                    self.add(source, offset, other_cluster(source.path, expected, record.cluster_id));
                }
            }
            MetadataRecord::ZkMigrationState(record) => {
                source.locate(offset, record.zk_migration_state).replace_older(&mut self.migration);
            }
            _ => {}
        }
    }

    /// Each record of a log may have the same unknown field, so only the first one gets its texts.
    #[cold]
    fn add_unknown(&mut self, source: Source<'_>, offset: i64, unknown: &Unknown) {
        if self.findings.iter().all(|known| known.kind != unknown.kind()) {
            self.add(source, offset, unknown.finding(source.path));
        }
    }

    fn add(&mut self, source: Source<'_>, offset: i64, finding: Finding) {
        if self.findings.iter().all(|known| known.kind != finding.kind) {
            self.findings
                .push(finding.at(source.position, source.snapshot.is_none().then_some(Offset(offset))));
        }
    }
}

impl<T> Located<T> {
    fn replace_older(self, known: &mut Option<Located<T>>) {
        if known.as_ref().is_none_or(|known| known.offset < self.offset) {
            *known = Some(self);
        }
    }
}

impl Source<'_> {
    fn locate<T>(self, offset: i64, value: T) -> Located<T> {
        let offset = self.snapshot.map_or(Offset(offset), |end| end - 1);
        Located { path: self.path.to_path_buf(), position: self.position, offset, value }
    }
}

fn newer_kraft_version(path: &Path, found: i16) -> Finding {
    let expected = format!("kraft.version 0 to {KRAFT_VERSION_MAX}");
    Finding::new(Kind::UnsupportedKRaftVersion, path, expected, format!("kraft.version {found}"))
}
