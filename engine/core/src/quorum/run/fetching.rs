//! The fetches of a node that does not lead, and its search for the leader.
//!
//! It stays with the peer that serves it. Otherwise it asks the leader and one of the others in turn, because
//! each node names the leader that it knows.

use super::network::{Calls, Network, first_of};
use super::peers::Peer;
use crate::error::EngineError;
use crate::quorum::follower::Follower;
use crate::quorum::member::Member;
use crate::quorum::messages::{Answer, FetchReply, FetchRequest, Request, Response};
use crate::values::election::Election;
use crate::values::ids::{Endpoint, Leader};
use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

pub(super) struct Fetcher {
    follower: Follower,
    /// The last fetch was served, in this election and by this peer.
    served: Option<(Election, Peer)>,
    /// The last fetch went to this leader.
    asked: Option<Leader>,
    /// The last addresses of a leader that a refusal has named.
    told: Option<(Leader, Vec<Endpoint>)>,
    /// Counts the requests to the others.
    searches: usize,
}

impl Fetcher {
    pub(super) fn new(member: &Member) -> Fetcher {
        // Not all observers begin with the same peer.
        let searches = member.log().rt().random() as usize;
        Fetcher { follower: member.follower(), served: None, asked: None, told: None, searches }
    }

    /// Fetches until the current leader has served one request.
    pub(super) async fn until_served(&mut self, network: &Network<impl Calls>) -> Result<(), EngineError> {
        loop {
            // The calls of the program may always be ready at once.
            let_others_run().await;

            let election = network.member.election();
            match self.fetch(network, election).await {
                Ok(true) => return Ok(()),
                Ok(false) => {}
                Err(error) => network.tolerate("follow", error)?,
            }
            let changed = network.member.election_changed(election);
            network.timeout(network.timers.retry_backoff, changed).await.transpose()?;
        }
    }

    async fn fetch(
        &mut self,
        network: &Network<impl Calls>,
        election: Election,
    ) -> Result<bool, EngineError> {
        // This fails if the campaign beside it has just won, and after a close, which the caller notices.
        let Ok(request) = self.follower.request() else { return Ok(false) };
        let Some((peer, limit)) = self.choose_peer(network, election) else { return Ok(false) };

        let outdated = async { network.member.election_changed(election).await.ok().and(None) };
        let response = first_of(network.ask(&peer, Request::Fetch(request), limit), outdated).await;
        let Some(Response::Fetch(answer, endpoints)) = response else { return Ok(false) };

        if let Some(node) = answer.leader.filter(|_| !endpoints.is_empty()) {
            network.member.admit_sender(&answer)?;
            self.told = Some((Leader { node, epoch: answer.epoch }, endpoints));
        }
        let is_served = self.apply(network, answer).await?;
        self.served = is_served.then_some((election, peer));
        Ok(is_served)
    }

    /// The leader must hear of this node also during a slow write. The log continues that without the future.
    async fn apply(
        &mut self,
        network: &Network<impl Calls>,
        answer: Answer<FetchRequest, FetchReply>,
    ) -> Result<bool, EngineError> {
        let (member, epoch, is_accepted) = (&network.member, answer.request.epoch, answer.result.is_ok());

        let applied = network.timeout(network.timers.fetch_timeout / 2, self.follower.apply(answer)).await;
        let is_served = applied.unwrap_or_else(|| Ok(is_accepted && !member.log().has_passed(epoch)))?;
        Ok(is_served && member.inner.contact.lock().resigned != Some(epoch))
    }

    /// The receiver of the next fetch, and how long to wait for it.
    fn choose_peer(&mut self, network: &Network<impl Calls>, election: Election) -> Option<(Peer, Duration)> {
        let Network { member, timers, .. } = network;
        let asked = self.asked.take();
        if let Some((_, peer)) = self.served.take().filter(|(served_in, _)| *served_in == election) {
            return Some((peer, timers.request_timeout));
        }

        let leader = election.known_leader();
        let leader_peer = leader.and_then(|leader| {
            let told = self.told.as_ref().filter(|(named, _)| *named == leader);
            member.leader_peer(leader, told.map_or(&[], |(_, endpoints)| endpoints))
        });
        let mut others = member.other_peers();
        others.retain(|peer| Some(peer) != leader_peer.as_ref());

        if others.is_empty() || (leader_peer.is_some() && asked != leader) {
            self.asked = leader;
            return Some((leader_peer?, timers.request_timeout));
        }

        // A leader that is alive needs the next fetch of its voter soon, also if this peer is silent.
        let is_needed = leader_peer.is_some() && member.is_voter();
        let limit = if is_needed { timers.fetch_wait() } else { timers.request_timeout };
        self.searches = self.searches.wrapping_add(1);
        Some((others.swap_remove(self.searches % others.len()), limit))
    }
}

async fn let_others_run() {
    let mut has_yielded = false;
    poll_fn(|context| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}
