//! Raises the metadata.version of a running cluster.

use super::cluster_id::{ClusterIdError, cluster_id_record, same_cluster};
use super::replayed::ReplayedState;
use super::writes::value;
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::FeatureLevelRecord;

/// Why the metadata.version cannot be raised. There is nothing to append.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum UpgradeError {
    /// The log has no metadata.version yet.
    #[error("the log has no metadata.version; the first leader writes it with the bootstrap records")]
    NotBootstrapped,
    /// The new level is not above the current one.
    #[error("metadata.version {to} is not above the current {from}")]
    NotAnUpgrade {
        /// The current level.
        from: MetadataVersion,
        /// The new level.
        to: MetadataVersion,
    },
    /// This build cannot read the records of the new level.
    #[error("metadata.version {to} is not supported; use a newer build")]
    Unsupported {
        /// The new level.
        to: MetadataVersion,
    },
    /// The cluster id, which must be in the same batch, cannot be written.
    #[error(transparent)]
    ClusterId(#[from] ClusterIdError),
}

/// Returns the records that raise the metadata.version to `to`. The leader must append them as one batch, for example with
/// [`append_records`](crate::MetadataLog::append_records).
///
/// `cluster_id` is the id of this node. From [`MetadataVersion::WITH_CLUSTER_ID`], the log must have it, so the first
/// upgrade to such a level adds it.
///
/// ```
/// use kraftlog::bare_log::{MetadataLog, Ticket};
/// use kraftlog::bootstrap::{ReplayedState, metadata_version_upgrade};
/// use kraftlog::codecs::features::MetadataVersion;
/// use kraftlog::node::Node;
/// use kraftlog::Epoch;
///
/// fn upgrade(
///     node: &Node,
///     log: &MetadataLog,
///     epoch: Epoch,
///     state: &ReplayedState,
/// ) -> Result<Ticket, Box<dyn std::error::Error>> {
///     let id = node.cluster_id().get();
///     let records = metadata_version_upgrade(state, MetadataVersion::WITH_CLUSTER_ID, id.as_deref())?;
///     Ok(log.append_records(epoch, records)?)
/// }
/// ```
///
/// # Errors
/// [`UpgradeError`].
pub fn metadata_version_upgrade(
    replayed: &ReplayedState,
    to: MetadataVersion,
    cluster_id: Option<&str>,
) -> Result<Vec<Vec<u8>>, UpgradeError> {
    let from = replayed.metadata_version().ok_or(UpgradeError::NotBootstrapped)?;
    if to <= from {
        return Err(UpgradeError::NotAnUpgrade { from, to });
    }
    if !to.is_supported() {
        return Err(UpgradeError::Unsupported { to });
    }
    let version =
        FeatureLevelRecord { name: METADATA_VERSION, feature_level: to.0, ..FeatureLevelRecord::default() };
    let mut records = vec![value(version.into())];
    let in_log = replayed.cluster_id_in_any_record();
    if let (Some(id), Some(in_log)) = (cluster_id, in_log) {
        same_cluster(id, in_log)?;
    }
    if to.has_cluster_id_record() && replayed.cluster_id().is_none() {
        let id = cluster_id.or(in_log).ok_or(ClusterIdError::Missing { version: to })?;
        records.push(cluster_id_record(id)?);
    }
    Ok(records)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::values::ids::Offset;
    use kraftlog_codecs::metadata::MetadataRecord;

    const ID: &str = "Jk01gj4RQRegVl2GLqYuTg";
    const GATED: MetadataVersion = MetadataVersion::WITH_CLUSTER_ID;

    /// Applies each batch as one step.
    fn replayed(batches: &[Vec<Vec<u8>>]) -> ReplayedState {
        let mut state = ReplayedState::new();
        for batch in batches {
            for record in batch {
                state.apply_record(Offset(0), &MetadataRecord::decode(record).unwrap().record).unwrap();
            }
            state.check(Offset(0)).unwrap();
        }
        state
    }

    fn version(level: i16) -> Vec<u8> {
        let record = FeatureLevelRecord {
            name: METADATA_VERSION,
            feature_level: level,
            ..FeatureLevelRecord::default()
        };
        value(record.into())
    }

    #[test]
    fn the_upgrade_to_a_level_with_the_cluster_id_has_the_id_in_the_same_batch() {
        let before = replayed(&[vec![version(33)]]);
        let upgrade = metadata_version_upgrade(&before, GATED, Some(ID)).unwrap();
        assert_eq!(upgrade, [version(GATED.0), cluster_id_record(ID).unwrap()]);
        // The rules of the replay accept the batch, but not its first record alone.
        let after = replayed(&[vec![version(33)], upgrade.clone()]);
        assert_eq!((after.metadata_version(), after.cluster_id()), (Some(GATED), Some(ID)));
        let mut half = before.clone();
        half.apply_record(Offset(1), &MetadataRecord::decode(&upgrade[0]).unwrap().record).unwrap();
        assert!(half.check(Offset(1)).is_err());
    }

    #[test]
    fn an_upgrade_without_the_cluster_id_is_refused() {
        let state = replayed(&[vec![version(33)]]);
        assert_eq!(
            metadata_version_upgrade(&state, GATED, None),
            Err(UpgradeError::ClusterId(ClusterIdError::Missing { version: GATED }))
        );
        // Released levels do not need it.
        let state = replayed(&[vec![version(30)]]);
        assert_eq!(metadata_version_upgrade(&state, MetadataVersion(33), None), Ok(vec![version(33)]));
        let too_long = "x".repeat(40_000);
        let refused = metadata_version_upgrade(&state, GATED, Some(&too_long)).unwrap_err();
        assert!(matches!(refused, UpgradeError::ClusterId(ClusterIdError::Invalid(_))), "{refused}");
    }

    #[test]
    fn only_a_higher_known_level_is_an_upgrade() {
        let state = replayed(&[vec![version(33)]]);
        for (to, error) in [
            (30, UpgradeError::NotAnUpgrade { from: MetadataVersion(33), to: MetadataVersion(30) }),
            (33, UpgradeError::NotAnUpgrade { from: MetadataVersion(33), to: MetadataVersion(33) }),
            (35, UpgradeError::Unsupported { to: MetadataVersion(35) }),
        ] {
            assert_eq!(metadata_version_upgrade(&state, MetadataVersion(to), Some(ID)), Err(error));
        }
        let empty = ReplayedState::new();
        let refused = metadata_version_upgrade(&empty, GATED, Some(ID));
        assert_eq!(refused, Err(UpgradeError::NotBootstrapped));
    }
}
