//! Raises the metadata.version of a running cluster.

use super::cluster_id::{ClusterIdFault, cluster_id_record, same_cluster};
use super::error::BootstrapError;
use super::replayed::ReplayedState;
use super::writes::value;
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::FeatureLevelRecord;

/// Returns the records that raise the metadata.version to `to`. The leader must append them as one batch, for example with
/// [`append_records`](crate::MetadataLog::append_records).
///
/// `cluster_id` is the id of this node. From [`MetadataVersion::WITH_CLUSTER_ID`], the log must have it, so the first
/// upgrade to such a level adds it.
///
/// # Errors
/// [`BootstrapError`].
pub fn metadata_version_upgrade(
    replayed: &ReplayedState,
    to: MetadataVersion,
    cluster_id: Option<&str>,
) -> Result<Vec<Vec<u8>>, BootstrapError> {
    let from = replayed.metadata_version().ok_or(BootstrapError::NotBootstrapped)?;
    if to <= from {
        return Err(BootstrapError::NotAnUpgrade { from, to });
    }
    if !to.is_supported() {
        return Err(BootstrapError::Unsupported { to });
    }
    let version =
        FeatureLevelRecord { name: METADATA_VERSION, feature_level: to.0, ..FeatureLevelRecord::default() };
    let mut records = vec![value(version.into())];
    let in_log = replayed.cluster_id_in_any_record();
    if let (Some(id), Some(in_log)) = (cluster_id, in_log) {
        same_cluster(id, in_log).map_err(BootstrapError::UpgradeClusterId)?;
    }
    if to.has_cluster_id_record() && replayed.cluster_id().is_none() {
        let id = cluster_id.or(in_log).ok_or(ClusterIdFault::Missing { version: to });
        records.push(id.and_then(cluster_id_record).map_err(BootstrapError::UpgradeClusterId)?);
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
        let refused = metadata_version_upgrade(&state, GATED, None).unwrap_err();
        assert!(
            matches!(refused, BootstrapError::UpgradeClusterId(ClusterIdFault::Missing { version: GATED })),
            "{refused}"
        );
        // Released levels do not need it.
        let state = replayed(&[vec![version(30)]]);
        assert_eq!(metadata_version_upgrade(&state, MetadataVersion(33), None).unwrap(), [version(33)]);
        let too_long = "x".repeat(40_000);
        let refused = metadata_version_upgrade(&state, GATED, Some(&too_long)).unwrap_err();
        assert!(matches!(refused, BootstrapError::UpgradeClusterId(ClusterIdFault::Invalid(_))), "{refused}");
    }

    #[test]
    fn only_a_higher_known_level_is_an_upgrade() {
        let state = replayed(&[vec![version(33)]]);
        for (to, error) in [
            (30, BootstrapError::NotAnUpgrade { from: MetadataVersion(33), to: MetadataVersion(30) }),
            (33, BootstrapError::NotAnUpgrade { from: MetadataVersion(33), to: MetadataVersion(33) }),
            (35, BootstrapError::Unsupported { to: MetadataVersion(35) }),
        ] {
            assert_eq!(
                metadata_version_upgrade(&state, MetadataVersion(to), Some(ID)).unwrap_err().to_string(),
                error.to_string()
            );
        }
        let empty = ReplayedState::new();
        let refused = metadata_version_upgrade(&empty, GATED, Some(ID));
        assert!(matches!(refused, Err(BootstrapError::NotBootstrapped)));
    }
}
