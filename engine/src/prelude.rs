//! What a node needs: `use kraftlog::prelude::*`. The types of single records are in [`codecs::metadata`](kraftlog_codecs::metadata).

pub use crate::format::{FormatRequest, format};
pub use crate::node::NodeConfig;
pub use crate::quorum::{
    Answer, BeginEpochRequest, Cluster, Commit, EndEpochRequest, Event, FetchReply, FetchRequest, Leadership,
    Member, NewRecords, Refusal, Subscription, VoteRequest, Wanted,
};
pub use crate::values::election::{Election, ReplicaKey};
pub use crate::values::engine_error::EngineError;
pub use crate::values::error::ErrorKind;
pub use crate::values::ids::{Epoch, NodeId, Offset};
pub use kraftlog_codecs::metadata::MetadataRecord;
