//! An only voter that runs on an older copy of its directory.
//!
//! Its files agree with each other, so only a replica can show the loss. No other voter can take over. If it
//! went on, it would give the same epochs and offsets to other records, and its replicas would not notice.
//!
//! A fetch that names this cluster is proof if the log of its sender has one of these:
//! - Records of the current epoch beyond the leader's end. No epoch is led twice, not even after a crash.
//! - Records of a later epoch. No other node can be elected without this voter.
//! - Committed records of an earlier epoch that the leader lacks. Others may be from a write that was not durable.
//!
//! A restore gives up records on purpose, and skips epochs. So a replica from before a restore proves nothing.
//!
//! After the proof, the voter serves no fetch, so the replica keeps its log. The file of a new voter keeps it
//! from leading after a restart. Nothing is noticed if the leader's log has already passed the end of the
//! replica in the same epoch.

use crate::log_state::vote::{Forgotten, NEW_VOTER_FILE, NewVoterMark};
use crate::node::mismatch::{RESTORE_EPOCH_DISTANCE, Standing};
use crate::quorum::error::QuorumError;
use crate::quorum::member::Member;
use crate::quorum::messages::{FetchRequest, Wanted};
use crate::values::engine_error::EngineError;
use crate::values::ids::{Epoch, NodeId, Offset};
use crate::values::position::{EpochEnd, Validity};
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use std::cmp::Ordering;

/// Two restores of one copy begin in random epochs, up to 100,000 apart. So in a restored log, a replica that
/// is further ahead than this may be left over from the other restore.
const RESTORED_EPOCHS_AHEAD_MAX: i32 = 100;

impl Member {
    /// Ends the leadership of an only voter for good, if this fetch proves that its log has lost records. The
    /// caller has compared the clusters.
    pub(in crate::quorum) async fn stop_if_older_copy(&self, request: &FetchRequest, epoch: Epoch) {
        let Wanted::Records { position, high_watermark } = request.wanted else { return };
        let is_same_cluster = request.cluster.id.is_some() && self.cluster_id().get().is_some();

        // The leadership is checked last. After its end, another leader may have changed the log and the voters.
        let is_proven = is_same_cluster
            && self.lacks_records_of(position, high_watermark, epoch)
            && self.is_only_voter()
            && self.log().leads(epoch);
        if !is_proven {
            return;
        }

        let replica = request.replica.id;
        self.inner.contact.lock().newer_replica = Some(replica);
        self.step_down(epoch, self.older_copy_error(Some(replica)));
        self.mark_older_copy().await;
    }

    /// To be called before a node elects itself alone.
    pub(super) async fn check_is_no_older_copy(&self) -> Result<(), EngineError> {
        if !self.is_older_copy() {
            return Ok(());
        }

        // The program ends after this error, and the first write of the mark may have failed.
        self.mark_older_copy().await;
        let replica = self.inner.contact.lock().newer_replica;
        Err(self.older_copy_error(replica).into())
    }

    pub(in crate::quorum) fn is_older_copy(&self) -> bool {
        let has_seen_proof = self.inner.contact.lock().newer_replica.is_some();
        has_seen_proof || self.log().new_voter_mark() == Some(Forgotten::OlderCopy)
    }

    /// True if the log of a replica has records that the only voter and leader of `epoch` must have, too.
    fn lacks_records_of(&self, position: EpochEnd, high_watermark: Offset, epoch: Epoch) -> bool {
        let is_longer = position.end_offset > self.ends().end;
        // A request without a high watermark has `i64::MAX`.
        let has_commit_above = |offset| offset < high_watermark && high_watermark <= position.end_offset;

        match position.epoch.cmp(&epoch) {
            Ordering::Equal => is_longer,
            Ordering::Greater => {
                let may_be_of_other_restore = Standing::of_leader(epoch) == Standing::Restored
                    && position.epoch.0 - epoch.0 > RESTORED_EPOCHS_AHEAD_MAX;
                // One wrong bit can raise the last epoch of a replica. No leader has served it since then.
                (is_longer || has_commit_above(Offset::ZERO)) && !may_be_of_other_restore
            }
            Ordering::Less => {
                let validity = self.log().validate(position.end_offset, position.epoch);
                let Validity::Diverging(common) = validity else { return false };

                // A restore without a copy counts from epoch 0, and not from that of the replica.
                let has_restore_since = epoch.0 - common.epoch.0 >= RESTORE_EPOCH_DISTANCE / 2;
                has_commit_above(common.end_offset) && !has_restore_since
            }
        }
    }

    async fn mark_older_copy(&self) {
        if let Err(error) = self.log().mark_new_voter(NewVoterMark::Set(Forgotten::OlderCopy)).await {
            self.warn_once(format!(
                "cannot store that this node is an older copy, so it would lead again after a restart: {:#}",
                EngineError::from(error)
            ));
        }
    }

    fn older_copy_error(&self, replica: Option<NodeId>) -> QuorumError {
        let mark = self.log().path().join(METADATA_PARTITION_DIR).join(NEW_VOTER_FILE);
        QuorumError::OlderCopy { replica, mark }
    }
}
