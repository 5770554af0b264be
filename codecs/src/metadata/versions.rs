//! The version in which Kafka's controller writes a record.

use super::{BrokerRegistrationChangeRecord, MetadataRecord};
use crate::features::MetadataVersion;

impl MetadataRecord<'_> {
    /// The version for [`encode`](MetadataRecord::encode) in a cluster with this metadata.version. `None` if such a cluster does not have the
    /// record, so that its nodes may not be able to read it.
    pub fn version_at(&self, level: MetadataVersion) -> Option<i16> {
        use MetadataRecord as R;
        match self {
            R::RegisterBroker(_) => Some(level.register_broker_version()),
            R::Partition(_) | R::PartitionChange(_) => Some(level.partition_version()),
            R::BrokerRegistrationChange(change) => version_of_change(change, level),
            R::RegisterController(_) => level.register_controller_version(),
            R::UnregisterController(_) => level.has_controller_unregistration().then_some(0),
            R::UserScramCredential(_) | R::RemoveUserScramCredential(_) => level.has_scram().then_some(0),
            R::DelegationToken(_) | R::RemoveDelegationToken(_) => level.has_delegation_tokens().then_some(0),
            R::BeginTransaction(_) | R::EndTransaction(_) | R::AbortTransaction(_) => {
                level.has_transactions().then_some(0)
            }
            R::ClearElr(_) => level.has_elr().then_some(0),
            R::ClusterId(_) => level.has_cluster_id_record().then_some(0),
            R::NoOp(_) => level.has_no_op().then_some(0),
            R::Unknown(_) => None,
            _ => Some(0),
        }
    }
}

/// The lowest version that has the fields which are set.
fn version_of_change(change: &BrokerRegistrationChangeRecord<'_>, level: MetadataVersion) -> Option<i16> {
    if change.cordoned_log_dirs.is_some() {
        level.has_cordoned_log_dirs().then_some(3)
    } else if !change.log_dirs.is_empty() {
        level.has_directory_assignment().then_some(2)
    } else if change.in_controlled_shutdown != 0 {
        level.has_controlled_shutdown().then_some(1)
    } else {
        level.has_broker_registration_change().then_some(0)
    }
}
