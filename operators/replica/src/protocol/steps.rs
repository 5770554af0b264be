//! What the protocol is told, and what it asks for. Each action leads to exactly one event.

use crate::error::{ControllerFault, ObserveError};
use crate::wire::{Address, Api, Replica, Request, Response, code};
use kraftlog_core::codecs::batch::BatchHeader;
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::image::Image;
use kraftlog_core::snapshot::SnapshotBytes;
use kraftlog_core::{Election, EpochEnd, FetchAnswer, Leader, NodeId, Offset, SnapshotId};
use std::time::Duration;

pub(crate) enum Action {
    /// Leads to [`Event::Answered`].
    Ask(Address, Request),
    /// Gives the empty directory its identity. Leads to [`Event::Done`].
    Create {
        cluster_id: String,
        node: NodeId,
    },
    Copy(Operation),
    /// Saves the present state of the copy beside it. Leads to [`Event::Done`] when that is durable.
    Save,
    /// Reports the error and waits. Leads to [`Event::Done`].
    Pause(Duration, ObserveError),
    Stop(ObserveError),
}

/// Work on the copy.
pub(crate) enum Operation {
    /// Leads to [`Event::Batch`], with the batch that contains the offset.
    Read(Offset),
    /// Leads to [`Event::Done`] when the result is durable, or to [`Event::NeedsPart`].
    Apply { leader: Leader, asked: EpochEnd, answer: FetchAnswer },
    /// The same for the next part of a snapshot.
    Write(SnapshotBytes),
}

pub(crate) enum Event {
    /// Also the first event.
    Done,
    Answered(Response),
    Batch(BatchHeader),
    NeedsPart {
        id: SnapshotId,
        position: u64,
    },
    /// The controller did not answer, or the log refused its answer.
    ControllerFailed(ControllerFault),
    StorageFailed(ObserveError),
}

/// The copy at the moment of an event.
pub(crate) struct CopyState {
    pub(crate) cluster_id: String,
    pub(crate) replica: Replica,
    pub(crate) start: Offset,
    pub(crate) position: EpochEnd,
    /// Everything below is known to be committed, also from before a restart.
    pub(crate) committed: Offset,
    pub(crate) snapshot: Option<SnapshotId>,
    pub(crate) election: Election,
    /// The directories of the voters. A static quorum records none.
    pub(crate) voters: Vec<Uuid>,
    /// The committed state, as far as this build can read it.
    pub(crate) image: Image,
}

impl Event {
    /// The error for an event that is not the expected result of an action.
    pub(super) fn into_error(self, address: &Address, cluster_id: Option<&str>) -> ObserveError {
        let address = address.clone();
        let fault = match self {
            Event::StorageFailed(error) => return error,
            Event::ControllerFailed(fault) => fault,
            Event::Answered(Response::Error(api, error)) => match (api, error, cluster_id) {
                (_, code::INCONSISTENT_CLUSTER_ID, Some(id)) => {
                    return ObserveError::OtherCluster { address, cluster_id: id.to_owned() };
                }
                (_, code::CLUSTER_AUTHORIZATION_FAILED, _) => ControllerFault::Acl(match api {
                    Api::DescribeCluster => "Alter",
                    Api::DescribeQuorum => "Describe",
                    _ => "ClusterAction",
                }),
                (Api::DescribeCluster, code::UNSUPPORTED_VERSION, _) => ControllerFault::NoClusterId,
                _ => ControllerFault::Code { request: api.name(), code: error },
            },
            Event::Answered(_) => ControllerFault::NotLeader,
            Event::Done | Event::Batch(_) | Event::NeedsPart { .. } => {
                unreachable!("the result of another action")
            }
        };
        ObserveError::Controller { address, fault }
    }
}
