//! The way from any controller to the leader, and the identity with which the observer may fetch there.

use super::steps::{Action, CopyState, Event};
use crate::error::ObserveError;
use crate::wire::{Address, Api, Member, Quorum, Request, Response, Sender, code};
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::{Epoch, EpochEnd, FetchAnswer, NodeId, Offset};

/// Chosen ids are between this and twice this, far from those that people give to their nodes.
const CHOSEN_ID_MIN: i32 = 1_000_000_000;

/// A leader lists an observer for five minutes after its last Fetch. One that runs fetches twice a second.
const SILENCE_MAX_MS: i64 = 3000;

pub(super) const EMPTY_LOG: EpochEnd = EpochEnd { epoch: Epoch::ZERO, end_offset: Offset::ZERO };

/// The identity of a new copy.
pub(crate) struct Wishes {
    pub(crate) cluster_id: Option<String>,
    pub(crate) node: Option<NodeId>,
    /// Decides the node id if none is given.
    pub(crate) seed: u64,
}

pub(super) struct Search {
    /// The controller that is asked.
    pub(super) address: Address,
    /// Where the first controller believes the leader to be.
    pub(super) named: Option<Address>,
    /// A controller has accepted the connection and the cluster id.
    pub(super) was_accepted: bool,
    has_asked_again: bool,
    cluster_id: Option<String>,
    waits_for: WaitsFor,
}

enum WaitsFor {
    Start,
    Leader,
    ClusterId,
    Quorum,
    Copy(Quorum),
}

pub(super) enum Searched {
    Next(Action),
    /// The copy exists, and `address` leads this quorum.
    Found(Quorum),
}

impl Search {
    pub(super) fn new(address: Address) -> Search {
        Search {
            address,
            named: None,
            was_accepted: false,
            has_asked_again: false,
            cluster_id: None,
            waits_for: WaitsFor::Start,
        }
    }

    pub(super) fn next(
        &mut self,
        event: Event,
        copy: Option<&CopyState>,
        wishes: &Wishes,
    ) -> Result<Searched, ObserveError> {
        let (waits_for, request) = match (&self.waits_for, event) {
            (WaitsFor::Start, _) => {
                self.cluster_id = copy.map(|copy| &copy.cluster_id).or(wishes.cluster_id.as_ref()).cloned();
                (WaitsFor::Leader, self.request_for_leader())
            }
            // This controller is asked first anyway: it may lead, and advertise an address that cannot be reached from here.
            (WaitsFor::Leader, Event::Answered(Response::NotLeader(named))) => {
                (self.named, self.was_accepted) = (named, true);
                if self.cluster_id.is_some() {
                    (WaitsFor::Quorum, Request::DescribeQuorum)
                } else {
                    (WaitsFor::ClusterId, Request::DescribeCluster)
                }
            }
            (WaitsFor::ClusterId, Event::Answered(Response::ClusterId(id))) => {
                self.cluster_id = Some(id);
                (WaitsFor::Quorum, Request::DescribeQuorum)
            }
            // A controller without a leader has not loaded the metadata, so it does not know the metadata.version.
            (_, Event::Answered(Response::Error(Api::DescribeCluster, code::UNSUPPORTED_VERSION)))
                if self.named.is_none() =>
            {
                return Err(Event::Answered(Response::NotLeader(None)).into_error(&self.address, None));
            }
            (WaitsFor::Quorum, event @ Event::Answered(Response::NotLeader(_))) => {
                let other = self.named.clone().filter(|named| *named != self.address);
                self.address = other.ok_or_else(|| event.into_error(&self.address, None))?;
                (WaitsFor::Quorum, Request::DescribeQuorum)
            }
            // It may have won since its first answer. Only the address that it names shows which listener is ours.
            (WaitsFor::Quorum, Event::Answered(Response::Quorum(_)))
                if self.named.is_none() && !self.has_asked_again =>
            {
                self.has_asked_again = true;
                (WaitsFor::Leader, self.request_for_leader())
            }
            (WaitsFor::Quorum, Event::Answered(Response::Quorum(quorum))) => {
                return self.join(quorum, copy, wishes);
            }
            (WaitsFor::Copy(quorum), Event::Done) => return Ok(Searched::Found(quorum.clone())),
            (_, event) => return Err(event.into_error(&self.address, self.cluster_id.as_deref())),
        };
        self.waits_for = waits_for;
        Ok(Searched::Next(Action::Ask(self.address.clone(), request)))
    }

    /// Nobody leads epoch 0, so every controller answers with the leader that it knows.
    fn request_for_leader(&self) -> Request {
        let sender = Sender { cluster_id: self.cluster_id.clone(), replica: None, epoch: Epoch::ZERO };
        let high_watermark = FetchAnswer::NO_HIGH_WATERMARK;
        Request::Fetch { sender, position: EMPTY_LOG, high_watermark, bytes_max: 1 }
    }

    fn join(
        &mut self,
        quorum: Quorum,
        copy: Option<&CopyState>,
        wishes: &Wishes,
    ) -> Result<Searched, ObserveError> {
        let directory = copy.map(|copy| copy.replica.directory);
        let node = copy
            .map(|copy| copy.replica.node)
            .or(wishes.node)
            .unwrap_or_else(|| free_id(&quorum, wishes.seed));
        if is_used(&quorum, node, directory) {
            return Err(ObserveError::NodeIdInUse(node));
        }
        if copy.is_some() {
            return Ok(Searched::Found(quorum));
        }
        let Some(cluster_id) = self.cluster_id.clone() else {
            unreachable!("the id is asked for before the quorum")
        };
        self.waits_for = WaitsFor::Copy(quorum);
        Ok(Searched::Next(Action::Create { cluster_id, node }))
    }
}

/// A Fetch with the id of a voter could commit records that the voter does not have.
fn is_used(quorum: &Quorum, node: NodeId, own_directory: Option<Uuid>) -> bool {
    let now_ms = quorum.voters.iter().map(|voter| voter.last_fetch_ms).max().unwrap_or(-1);
    let has_stopped =
        |observer: &Member| (0..now_ms.saturating_sub(SILENCE_MAX_MS)).contains(&observer.last_fetch_ms);
    let others = quorum
        .observers
        .iter()
        .filter(|observer| Some(observer.replica.directory) != own_directory && !has_stopped(observer));
    quorum.leader.node == node || quorum.voters.iter().chain(others).any(|member| member.replica.node == node)
}

fn free_id(quorum: &Quorum, seed: u64) -> NodeId {
    let mut node = NodeId(CHOSEN_ID_MIN + (seed % CHOSEN_ID_MIN as u64) as i32);
    while is_used(quorum, node, None) {
        node.0 += 1;
    }
    node
}
