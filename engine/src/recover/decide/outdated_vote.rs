//! Whether `quorum-state` is older than the log. Without I/O.
//!
//! Each node stores an epoch before it writes a batch or a snapshot of that epoch, so no crash leaves such a
//! file. But a copy of the directory that was made during an election can have one. The node has then
//! forgotten whom it voted for, and which leaders are deposed.

use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::open_report::OutdatedVote;
use kraftlog_codecs::quorum::QuorumState;

/// Compares the vote with records that end at `end` in `epoch`. They may be in the log or in its newest snapshot.
pub fn outdated_vote(vote: Option<&QuorumState>, epoch: Epoch, end: Offset) -> Option<OutdatedVote> {
    let stored = vote.map(|vote| Epoch(vote.leader_epoch));
    let is_outdated = end > Offset::ZERO && stored.is_none_or(|stored| stored < epoch);
    is_outdated.then_some(OutdatedVote { stored, of_log: epoch })
}
