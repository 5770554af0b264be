//! The recommended way to write a node. Your program brings timers and the network; the rules of safety are here.
//!
//! | type | use |
//! | --- | --- |
//! | [`Member`] | A started node. It answers each request, in any role, and [campaigns](Member::campaign). |
//! | [`Leadership`] | The result of a campaign that was won. It appends records, and changes the voters. |
//! | [`Follower`] | Gives the next fetch, and takes its answer. |
//! | [`Subscription`] | The committed records, on any node. |
//!
//! Requests and [answers](Answer) are plain values with the fields of Kafka's messages, but without addresses. Your network may lose, delay, and
//! repeat them. It must not forge them: as in Kafka, a node believes what another one says.
//!
//! `docs/embedding.md` in the repository leads from a first program to a voter in a quorum of Kafka controllers.
//!
//! The caller's thread runs this module, and all futures are `Send`. It has no timer, thread, or socket of its own. Epoch, vote, voters,
//! and offsets are those of the log.

// It takes no lock of the log itself: `log/leader_steps.rs` and `log/member_steps.rs` have the steps for that.
// A leadership may call the log while it has locked its phase, its checks, or the setbacks.

mod candidacy;
mod controller_rules;
mod draft;
mod endpoints;
mod error;
mod fetches;
mod follower;
mod leadership;
mod lost_log;
mod member;
mod messages;
mod new_voter;
mod quorum_check;
mod round;
mod setbacks;
mod slow_disks;
mod subscription;
mod term;
mod voter_changes;
mod voting;

pub use error::QuorumError;
pub use follower::Follower;
pub use leadership::{Commit, Leadership, Replica};
pub use member::Member;
pub use messages::{
    Answer, BeginEpochRequest, Cluster, EndEpochRequest, FetchReply, FetchRequest, Refusal, VoteRequest,
    Wanted,
};
pub use subscription::{Event, Records, Subscription};
