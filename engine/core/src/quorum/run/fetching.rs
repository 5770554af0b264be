//! The fetches of a node that does not lead, and its search for the leader.
//!
//! It stays with the peer that serves it. Otherwise it asks the leader and one of the others in turn, because
//! each node names the leader that it knows.
//!
//! The leader must hear of this node also during a slow write. So the fetches continue meanwhile, and their
//! answers are dropped. The write is never cancelled, because that could discard a snapshot.

use super::context::{Calls, Context, first_of};
use super::peers::Peer;
use crate::error::EngineError;
use crate::quorum::follower::Follower;
use crate::quorum::member::Member;
use crate::quorum::messages::{Answer, FetchReply, FetchRequest, Request, Response};
use crate::sync::turn::let_others_run;
use crate::values::election::Election;
use crate::values::ids::{Endpoint, Leader};
use futures_util::future::{BoxFuture, FutureExt};
use std::time::Duration;

pub(super) struct Fetcher {
    follower: Follower,
    /// It owns the real follower until an answer is stored. A spare one makes the requests meanwhile.
    applying: Option<BoxFuture<'static, (Follower, Result<bool, EngineError>)>>,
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
        Fetcher {
            follower: member.follower(),
            applying: None,
            served: None,
            asked: None,
            told: None,
            searches,
        }
    }

    /// Fetches until the current leader has served one request.
    pub(super) async fn until_served(&mut self, context: &Context<impl Calls>) -> Result<(), EngineError> {
        loop {
            // The calls of the program may always be ready at once.
            let_others_run().await;

            let election = context.member.election();
            match self.fetch(context, election).await {
                Ok(true) => return Ok(()),
                Ok(false) => {}
                Err(error) => context.tolerate("follow", error)?,
            }
            let changed = context.member.election_changed(election);
            context.timeout(context.timers.retry_backoff, changed).await.transpose()?;
        }
    }

    async fn fetch(
        &mut self,
        context: &Context<impl Calls>,
        election: Election,
    ) -> Result<bool, EngineError> {
        // A slow write must advance also if no peer answers.
        self.finish_applying().now_or_never().transpose()?;

        // This fails if the campaign beside it has just won, and after a close, which the caller notices.
        let Ok(request) = self.follower.request() else { return Ok(false) };
        let Some((peer, limit)) = self.choose_peer(context, election) else { return Ok(false) };

        let outdated = async { context.member.election_changed(election).await.ok().and(None) };
        let response = first_of(context.ask(&peer, Request::Fetch(request), limit), outdated).await;
        let Some(Response::Fetch(answer, endpoints)) = response else { return Ok(false) };

        if let Some(node) = answer.leader.filter(|_| !endpoints.is_empty()) {
            context.member.admit_sender(&answer)?;
            self.told = Some((Leader { node, epoch: answer.epoch }, endpoints));
        }
        let is_served = self.apply(context, answer).await?;
        self.served = is_served.then_some((election, peer));
        Ok(is_served)
    }

    async fn apply(
        &mut self,
        context: &Context<impl Calls>,
        answer: Answer<FetchRequest, FetchReply>,
    ) -> Result<bool, EngineError> {
        let (member, epoch, is_accepted) = (&context.member, answer.request.epoch, answer.result.is_ok());

        self.applying.get_or_insert_with(|| {
            let mut follower = std::mem::replace(&mut self.follower, member.follower());
            Box::pin(async move {
                let applied = follower.apply(answer).await;
                (follower, applied)
            })
        });

        let applied = context.timeout(context.timers.fetch_timeout / 2, self.finish_applying()).await;
        applied.unwrap_or(Ok(is_accepted)).map(|is_served| is_served && !member.log().has_passed(epoch))
    }

    async fn finish_applying(&mut self) -> Result<bool, EngineError> {
        let Some(applying) = &mut self.applying else { return Ok(false) };
        let (follower, applied) = applying.await;

        (self.follower, self.applying) = (follower, None);
        applied
    }

    /// The receiver of the next fetch, and how long to wait for it.
    fn choose_peer(&mut self, context: &Context<impl Calls>, election: Election) -> Option<(Peer, Duration)> {
        let Context { member, timers, .. } = context;
        let leader = election.known_leader();
        let asked = std::mem::replace(&mut self.asked, leader);
        if let Some((_, peer)) = self.served.take().filter(|(served_in, _)| *served_in == election) {
            return Some((peer, timers.request_timeout));
        }

        let leader_peer = leader.and_then(|leader| {
            let told = self.told.as_ref().filter(|(named, _)| *named == leader);
            member.leader_peer(leader, told.map_or(&[], |(_, endpoints)| endpoints))
        });
        let mut others = member.other_peers();
        others.retain(|peer| Some(peer) != leader_peer.as_ref());

        if others.is_empty() || (leader_peer.is_some() && asked != leader) {
            return Some((leader_peer?, timers.request_timeout));
        }

        // A leader that is alive needs the next fetch of its voter soon, also if this peer is silent.
        let is_needed = leader_peer.is_some() && member.is_voter();
        let limit = if is_needed { timers.fetch_wait() * 3 / 2 } else { timers.request_timeout };
        (self.asked, self.searches) = (None, self.searches.wrapping_add(1));
        Some((others.swap_remove(self.searches % others.len()), limit))
    }
}
