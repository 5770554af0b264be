//! Whether a script is of the last restore of a cluster. Two restores of one cluster can have epochs that are close, so the epoch of a script
//! can only prove that it is of another restore. There are two proofs that it is of the last one:
//!
//! - Each restore ends with a random next producer id, which every snapshot keeps. Kafka adds only whole blocks to it. So the next producer
//!   id of the cluster is that of the script, plus a limited number of blocks. Another restore has such an id in one of 50 million cases.
//! - The script is beside the log of its restore, and that node is in the present epoch of the cluster. This is for a script of 0.1.2, which
//!   has no producer id. The script makes the same check where it needs the tools of Kafka, because none of them shows that id.
//!
//! Without a proof, a script counts with a warning. But if its epoch is far from that of the cluster, an operator must check the lines
//! first, because a warning would come after a short retention has deleted records.

use super::super::copy::voted_epoch;
use super::super::summary::FitSummary;
use super::script::{Header, ScriptError, SettingsScript};
use crate::offline::history::EPOCH_DISTANCE;
use kraftlog_image::Image;
use kraftlog_io::Disk;
use std::path::Path;

/// `ProducerIdsBlock.PRODUCER_ID_BLOCK_SIZE` of Kafka.
const PRODUCER_ID_BLOCK: i64 = 1000;
/// More producers than a cluster starts during a suspension.
const PRODUCERS_MAX: i64 = 1_000_000_000;
/// With more new producers, their number proves too little.
const PRODUCERS_OF_PROOF_MAX: i64 = 10_000_000;
/// The epochs of two restores of one copy are this close in one of a thousand cases.
pub(super) const CLOSE_EPOCHS: i32 = 100;

impl SettingsScript {
    /// The header with which a script counts for the cluster with the state `live`, whichever restore has written it. It is for an
    /// operator who has checked each line.
    pub fn header_for(&self, live: &Image) -> String {
        let header = Header {
            cluster_id: self.cluster_id.clone(),
            epoch: live.provenance().epoch,
            next_producer_id: live.next_producer_id(),
        };
        header.line()
    }

    /// True if this script is proven to be of the last restore of the cluster with the state `live`. It was read from `path`.
    /// Otherwise its retentions may be too short, so let an operator read the plan before it is applied.
    pub async fn is_proven_of_last_restore(&self, disk: &dyn Disk, path: &Path, live: &Image) -> bool {
        let Some(epoch) = self.epoch.filter(|_| self.refuse_other_restore(live).is_ok()) else {
            return false;
        };
        if self.producers_since(live).is_some_and(|count| count < PRODUCERS_OF_PROOF_MAX) {
            return true;
        }

        let Ok(path) = std::path::absolute(path) else { return false };
        let Some(dir) = path.parent() else { return false };
        let is_beside_its_log =
            matches!(FitSummary::read(disk, dir).await, Ok(Some(fit)) if fit.epoch == epoch);
        is_beside_its_log
            && voted_epoch(disk, dir).await.is_ok_and(|voted| voted.0 == live.provenance().epoch)
    }

    /// True if the cluster with the state `live` has had only a few elections since the epoch of this script, or if the script is of 0.1.1
    /// and has none. That is no proof, so warn.
    pub fn is_likely_of_last_restore(&self, live: &Image) -> bool {
        self.epoch
            .is_none_or(|epoch| (0..CLOSE_EPOCHS).contains(&live.provenance().epoch.saturating_sub(epoch)))
    }

    /// A script of 0.1.1 passes, because it tells nothing.
    pub(super) fn refuse_other_restore(&self, live: &Image) -> Result<(), ScriptError> {
        let Some(epoch) = self.epoch else { return Ok(()) };
        let cluster_epoch = live.provenance().epoch;

        let has_other_epoch = !(0..EPOCH_DISTANCE).contains(&cluster_epoch.saturating_sub(epoch));
        let has_other_id = self.next_producer_id.is_some() && self.producers_since(live).is_none();
        if has_other_epoch || has_other_id {
            return Err(ScriptError::OtherRestore { epoch, cluster_epoch });
        }
        Ok(())
    }

    /// The ids that the controllers have given out since the restore. `None` if they cannot have come from the id of this script.
    fn producers_since(&self, live: &Image) -> Option<i64> {
        let given_out = live.next_producer_id()?.checked_sub(self.next_producer_id?)?;
        ((0..PRODUCERS_MAX).contains(&given_out) && given_out % PRODUCER_ID_BLOCK == 0).then_some(given_out)
    }
}
