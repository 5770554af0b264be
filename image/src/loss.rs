//! What the records of a metadata.version cannot contain.

use crate::image::Image;
use crate::topics::Topic;
use kraftlog_codecs::features::{Feature, MetadataVersion};
use std::fmt;

/// A kind of state that snapshot records can lack.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Loss {
    /// The cluster id.
    ClusterId,
    /// Which brokers are in ZooKeeper mode.
    MigratingZkBrokers,
    /// The online directories of brokers.
    LogDirs,
    /// The cordoned directories of brokers.
    CordonedLogDirs,
    /// The registrations of controllers.
    Controllers,
    /// The directories of replicas.
    ReplicaDirectories,
    /// Eligible leader replicas. As in Kafka, they are also left out at any version while their feature is off.
    EligibleLeaderReplicas,
    /// SCRAM credentials.
    ScramCredentials,
    /// Delegation tokens.
    DelegationTokens,
    /// The state of a migration from ZooKeeper.
    ZkMigrationState,
}

/// What snapshot records are written for.
#[derive(Clone, Copy)]
pub(crate) struct Target {
    pub(crate) version: MetadataVersion,
    is_elr_on: bool,
}

const ALL: [Loss; 10] = [
    Loss::ClusterId,
    Loss::MigratingZkBrokers,
    Loss::LogDirs,
    Loss::CordonedLogDirs,
    Loss::Controllers,
    Loss::ReplicaDirectories,
    Loss::EligibleLeaderReplicas,
    Loss::ScramCredentials,
    Loss::DelegationTokens,
    Loss::ZkMigrationState,
];

impl Image {
    /// What this image has, and its [records for this version](Image::snapshot_records_for) do not.
    pub fn losses(&self, version: MetadataVersion) -> Vec<Loss> {
        let target = Target::new(self, version);
        ALL.into_iter().filter(|loss| !target.keeps(*loss) && self.has(*loss)).collect()
    }

    /// The first loss of state that is in use. Eligible leader replicas are not in use while their feature is off.
    pub(crate) fn first_loss_in_use(&self, version: MetadataVersion) -> Option<Loss> {
        let target = Target::new(self, version);
        let mut in_use =
            ALL.into_iter().filter(|loss| target.is_elr_on || *loss != Loss::EligibleLeaderReplicas);
        in_use.find(|loss| !target.keeps(*loss) && self.has(*loss))
    }

    fn has(&self, kind: Loss) -> bool {
        let mut brokers = self.brokers().values();
        let mut partitions = self.topics().iter().flat_map(Topic::partitions);
        match kind {
            Loss::ClusterId => self.cluster_id().is_some(),
            Loss::MigratingZkBrokers => brokers.any(|broker| broker.is_migrating_zk_broker),
            Loss::LogDirs => brokers.any(|broker| !broker.log_dirs.is_empty()),
            Loss::CordonedLogDirs => brokers.any(|broker| broker.cordoned_log_dirs.is_some()),
            Loss::Controllers => !self.controllers().is_empty(),
            Loss::ReplicaDirectories => partitions.any(|partition| partition.has_directories()),
            Loss::EligibleLeaderReplicas => partitions.any(|partition| partition.has_elr()),
            Loss::ScramCredentials => !self.scram_credentials().is_empty(),
            Loss::DelegationTokens => !self.delegation_tokens().is_empty(),
            Loss::ZkMigrationState => self.zk_migration_state().is_some(),
        }
    }
}

impl Target {
    pub(crate) fn new(image: &Image, version: MetadataVersion) -> Target {
        let elr = image.features().get(Feature::EligibleLeaderReplicasVersion.name());
        Target { version, is_elr_on: elr.is_some_and(|level| *level >= 1) }
    }

    pub(crate) fn keeps(self, kind: Loss) -> bool {
        let version = self.version;
        match kind {
            Loss::ClusterId => version.has_cluster_id_record(),
            Loss::MigratingZkBrokers | Loss::ZkMigrationState => version.register_broker_version() >= 2,
            Loss::LogDirs | Loss::ReplicaDirectories => version.has_directory_assignment(),
            Loss::CordonedLogDirs => version.has_cordoned_log_dirs(),
            Loss::Controllers => version.has_controller_registration(),
            Loss::EligibleLeaderReplicas => version.has_elr() && self.is_elr_on,
            Loss::ScramCredentials => version.has_scram(),
            Loss::DelegationTokens => version.has_delegation_tokens(),
        }
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Loss::ClusterId => "the cluster id",
            Loss::MigratingZkBrokers => "the ZooKeeper mode of brokers",
            Loss::LogDirs => "the online directories of brokers",
            Loss::CordonedLogDirs => "the cordoned directories of brokers",
            Loss::Controllers => "the registrations of controllers",
            Loss::ReplicaDirectories => "the directories of replicas",
            Loss::EligibleLeaderReplicas => "the eligible leader replicas",
            Loss::ScramCredentials => "the SCRAM credentials",
            Loss::DelegationTokens => "the delegation tokens",
            Loss::ZkMigrationState => "the state of the migration from ZooKeeper",
        })
    }
}
