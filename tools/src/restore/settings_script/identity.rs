//! Whether a script is of the last restore of a cluster.
//!
//! Each restore ends with a random next producer id, which every snapshot keeps. Kafka adds only whole blocks to it. So the next producer
//! id of the cluster is that of the script, plus a limited number of blocks. Another restore passes this test in about one of a million cases.
//!
//! A script of 0.1.2 has only the epoch of its restore, and two restores of one cluster can have epochs that are close. So such a script
//! counts only for a few elections. The same holds where the tools of Kafka make the check, because none of them shows the producer id.

use super::script::{Header, ScriptError, SettingsScript};
use crate::offline::history::EPOCH_DISTANCE;
use kraftlog_image::Image;

/// The epoch of a restore has 100,000 possible values, so another restore is this close in one of a thousand cases.
pub(super) const ELECTIONS_MAX: i32 = 100;
/// `ProducerIdsBlock.PRODUCER_ID_BLOCK_SIZE` of Kafka.
const PRODUCER_ID_BLOCK: i64 = 1000;
/// More producers than a cluster starts during a suspension.
const PRODUCERS_MAX: i64 = 1_000_000_000;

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

    /// A script of 0.1.1 passes, because it tells nothing.
    pub(super) fn refuse_other_restore(&self, live: &Image) -> Result<(), ScriptError> {
        let Some(epoch) = self.epoch else { return Ok(()) };
        let cluster_epoch = live.provenance().epoch;
        let elections = cluster_epoch.saturating_sub(epoch);

        let has_other_id = |first: i64| !live.next_producer_id().is_some_and(|next| follows(next, first));
        if !(0..EPOCH_DISTANCE).contains(&elections) || self.next_producer_id.is_some_and(has_other_id) {
            return Err(ScriptError::OtherRestore { epoch, cluster_epoch });
        }

        if self.next_producer_id.is_none() && elections >= ELECTIONS_MAX {
            return Err(ScriptError::UncertainRestore { epoch, cluster_epoch });
        }
        Ok(())
    }
}

/// True if a controller can have come from the next producer id `first` to `next`.
fn follows(next: i64, first: i64) -> bool {
    let given_out = next.saturating_sub(first);
    (0..PRODUCERS_MAX).contains(&given_out) && given_out % PRODUCER_ID_BLOCK == 0
}
