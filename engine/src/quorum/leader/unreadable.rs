//! A leader that cannot read what a replica needs.
//!
//! The log offers a snapshot in the place of a damaged batch, and the loader writes one if none reaches beyond
//! that batch. Until then, the fetches of that replica fail. If the loader cannot write it, as on a full disk,
//! the leader steps down for a voter that has the records.
//!
//! It does so once for each failed snapshot, which the loader repeats after a minute. So two such voters do not
//! hand over to each other all the time. An only voter keeps leading for its other replicas.

use crate::quorum::error::QuorumError;
use crate::quorum::member::Member;
use crate::quorum::messages::{FetchRequest, Wanted};
use crate::values::ids::Epoch;
use std::sync::Arc;

impl Member {
    /// To be called after this fetch has failed.
    pub(super) fn step_down_if_snapshot_failed(&self, request: &FetchRequest, epoch: Epoch) {
        let Wanted::Records { position, .. } = request.wanted else { return };
        let Some((failed_at, cause)) = self.loader().failure_of_lacking_snapshot() else { return };

        let replicas = self.log().with_replicas(epoch, |all, voters| all.describe(voters));
        let has_successor =
            replicas.iter().flatten().any(|other| other.is_voter && other.end > position.end_offset);
        if !has_successor {
            return;
        }

        let failed_before = self.inner.contact.lock().snapshot_failed_at.replace(failed_at);
        if failed_before != Some(failed_at) {
            let (node, offset, cause) = (request.replica.id, position.end_offset, Arc::new(cause.into()));
            self.step_down(epoch, QuorumError::LeaderCannotServe { epoch, node, offset, cause });
        }
    }
}
