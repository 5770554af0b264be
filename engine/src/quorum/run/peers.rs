//! Where the loop sends its requests.
//!
//! The voter set has the addresses. But the log of a follower may lack the record that has added or moved its
//! leader. So, as in Kafka, an announcement and a refused fetch carry the addresses of the leader.

use crate::quorum::member::Member;
use crate::quorum::messages::{Answer, FetchReply, FetchRequest};
use crate::values::ids::{Endpoint, Leader, NodeId};
use std::fmt;

/// The receiver of a [`Request`](crate::quorum::Request).
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct Peer {
    /// Its `node.id`. A bootstrap server has none.
    pub id: Option<NodeId>,
    /// Its `host:port` for the first controller listener, with brackets around an IPv6 address.
    pub address: String,
}

impl Member {
    pub(super) fn voter_peer(&self, id: NodeId) -> Option<Peer> {
        self.peer(id, &self.endpoints_of_voter(id))
    }

    pub(super) fn leader_peer(&self) -> Option<Peer> {
        let leader = self.election().known_leader()?;

        // Each node of a static quorum may have its own names for the others.
        let stored = self.voter_peer(leader.node);
        if stored.is_some() && self.kraft_version() == 0 {
            return stored;
        }

        let told = self.inner.contact.lock().told.clone().filter(|(named, _)| *named == leader);
        let endpoints = self.announced_endpoints(leader).or(told.map(|(_, endpoints)| endpoints));
        self.peer(leader.node, &endpoints.unwrap_or_default()).or(stored)
    }

    /// The other voters, the bootstrap servers, and the leader.
    pub(super) fn other_peers(&self) -> Vec<Peer> {
        let voters = self.voters();
        let mut peers: Vec<Peer> =
            voters.iter().filter_map(|voter| self.peer(NodeId(voter.id), &voter.endpoints)).collect();

        for address in self.config().bootstrap_servers() {
            if peers.iter().all(|peer| peer.address != *address) {
                peers.push(Peer { id: None, address: address.clone() });
            }
        }
        peers.extend(self.leader_peer().filter(|leader| !peers.contains(leader)));
        peers.retain(|peer| peer.id != Some(self.id()));
        peers
    }

    pub(super) fn note_leader_endpoints<R, T>(&self, answer: &Answer<R, T>, endpoints: Vec<Endpoint>) {
        let Some(node) = answer.leader.filter(|_| !endpoints.is_empty()) else { return };
        if answer.epoch >= self.election().epoch && self.admit_sender(answer).is_ok() {
            self.inner.contact.lock().told = Some((Leader { node, epoch: answer.epoch }, endpoints));
        }
    }

    pub(super) fn endpoints_for_refusal(&self, answer: &Answer<FetchRequest, FetchReply>) -> Vec<Endpoint> {
        let (Err(_), Some(node)) = (&answer.result, answer.leader) else { return Vec::new() };
        self.endpoints_of_leader(Leader { node, epoch: answer.epoch })
    }

    pub(super) fn endpoints_of_leader(&self, leader: Leader) -> Vec<Endpoint> {
        let newer = if leader.node == self.id() && self.kraft_version() > 0 {
            // The record with these may still be queued.
            self.configured_entry().map(|own| own.endpoints)
        } else {
            self.announced_endpoints(leader)
        };
        newer.unwrap_or_else(|| self.endpoints_of_voter(leader.node))
    }

    fn announced_endpoints(&self, leader: Leader) -> Option<Vec<Endpoint>> {
        let contact = self.inner.contact.lock();
        let (sender, endpoints) = contact.announced.as_ref()?;
        (*sender == leader).then(|| endpoints.clone())
    }

    fn endpoints_of_voter(&self, id: NodeId) -> Vec<Endpoint> {
        self.voters().into_iter().find(|voter| voter.id == id.0).unwrap_or_default().endpoints
    }

    fn peer(&self, id: NodeId, endpoints: &[Endpoint]) -> Option<Peer> {
        Some(Peer { id: Some(id), address: self.config().controller_endpoint(endpoints)?.address() })
    }
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let address = self.address.escape_debug();
        match self.id {
            Some(id) => write!(f, "node {id} at {address}"),
            None => write!(f, "the bootstrap server {address}"),
        }
    }
}
