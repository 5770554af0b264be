//! The recommended way to write a node. Your program brings the network; the rules and timers are here.
//!
//! | type | use |
//! | --- | --- |
//! | [`Member`] | A started node. Let it [`run`](Member::run), and [`answer`](Member::answer) each request. |
//! | [`Leadership`] | While the node leads: linearizable [writes](Leadership::write) and reads, and changes of the voters. |
//! | [`Subscription`] | The committed records, on any node. |
//!
//! The calls `answer_*` are for a server that has one handler for each of Kafka's requests. Unlike `answer`, they do not add the
//! addresses of the leader, which a dynamic quorum needs.
//!
//! A [`Request`] and its [`Response`] are plain values with the fields of Kafka's messages. With the feature
//! `serde`, they have `Serialize` and `Deserialize`. Your network may lose, delay, and
//! repeat them. It must not forge them: as in Kafka, a node believes what another one says.
//!
//! `docs/embedding.md` in the repository leads from a first program to a voter in a quorum of Kafka controllers.
//!
//! The caller's thread runs this module. Its futures are `Send` if their arguments are. It has no thread or
//! socket of its own. Epoch, vote, voters, and offsets are those of the log.

// It takes no lock of the log itself: the files `log/*_steps.rs` have the steps for that.
// A leadership may call the log while it has locked its image, its checks, or its timeouts.

// Rustdoc lists the methods of `Member` in the order of the modules.
mod builder;
mod run;

mod cluster_id;
mod contact;
mod election;
mod endpoints;
mod error;
pub(crate) mod follower;
mod leader;
mod member;
mod messages;
mod progress;
#[cfg(feature = "metrics")]
mod publish_metrics;
mod suspicions;

pub use crate::log_state::replicas::Replica;
pub use builder::MemberBuilder;
pub use error::QuorumError;
pub use follower::subscription::{Event, Records, Subscription};
pub use leader::leadership::Commit;
#[doc(alias("leader handle"))]
pub use leader::leadership::Leadership;
pub use leader::writes::NewRecords;
#[doc(alias("Raft node", "RawNode"))]
pub use member::Member;
pub use messages::{
    Answer, BeginEpochRequest, Cluster, EndEpochRequest, FetchReply, FetchRequest, Refusal, Request,
    Response, VoteRequest, Wanted,
};
pub use run::Peer;
