//! The timer and the campaigns of a node that does not lead. Its fetches continue meanwhile.
//!
//! The timer begins again when the leader serves a fetch, and when the election changes. An answer to a probe counts
//! only for a period. A repeated announcement does not, because the node may be unable to fetch from its sender.
//!
//! Unlike in Kafka, a follower waits for up to a quarter of the election timeout after its fetch timeout, before it campaigns.
//! After it has granted a pre-vote, it waits for one election timeout before its own campaign.

use super::context::{Calls, Context, first_of};
use super::fetching;
use crate::quorum::error::QuorumError;
use crate::quorum::leader::leadership::Leadership;
use crate::quorum::messages::{Request, Response};
use crate::values::election::Election;
use crate::values::engine_error::EngineError;
use crate::values::ids::NodeId;
use futures_util::future::{Either, select};
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

/// How long a node waits for a leader after its start.
pub(super) fn first_timeout(context: &Context<impl Calls>) -> Duration {
    let member = &context.member;

    // One that is new may replace the disk of a voter, so the leader of that quorum must get time to say so.
    if member.is_only_voter() && !member.is_new_voter() {
        return Duration::ZERO;
    }
    timeout_in(context, member.election())
}

/// Two candidates that have split the votes try again at different times.
pub(super) fn random_timeout(context: &Context<impl Calls>) -> Duration {
    let fraction = context.member.log().rt().random() as f64 / u64::MAX as f64;
    context.timers.election_timeout.mul_f64(1.0 + fraction)
}

pub(super) async fn until_elected(
    context: &Context<impl Calls>,
    mut timeout: Duration,
) -> Result<Leadership, EngineError> {
    let mut fetches = pin!(fetching::follow(context));
    loop {
        let heard = poll_fn(|task| match fetches.as_mut().poll(task) {
            Poll::Pending => context.next_timeout.lock().take().map(Ok).map_or(Poll::Pending, Poll::Ready),
            Poll::Ready(error) => Poll::Ready(Err(error)),
        });
        timeout = match select(heard, pin!(campaigns(context, timeout))).await {
            Either::Left((heard, _)) => heard?,
            Either::Right((elected, _)) => return elected,
        };
    }
}

async fn campaigns(context: &Context<impl Calls>, mut timeout: Duration) -> Result<Leadership, EngineError> {
    let member = &context.member;
    loop {
        // The program may have begun a leadership itself, as with `lead_alone`.
        let begun = member.wait_for_news(|_| member.lasting_leadership());
        match select(pin!(begun), pin!(wait_for_turn(context, timeout))).await {
            Either::Left((leadership, _)) => return Ok(leadership),
            Either::Right((waited, _)) => waited?,
        }

        // As in Kafka, the timer of the next campaign begins with this one, and also limits its requests.
        let (limit, since) = (random_timeout(context), context.now());
        let (before, turn) = (member.election(), member.inner.news.view().turn);

        // Boxed, because this future is built again after each fetch.
        if let Some(leadership) = Box::pin(campaign(context, limit)).await? {
            return Ok(leadership);
        }

        // A resignation gives only one turn.
        member.inner.news.change_quietly(|news| news.turn.take_if(|newest| Some(*newest) == turn));
        let after = member.election();
        let is_candidate = after.leader.is_none() && after.vote.is_some_and(|vote| vote.id == member.id());
        timeout = if after == before || is_candidate {
            limit.saturating_sub(context.time_since(since))
        } else {
            timeout_in(context, after)
        };
    }
}

/// An observer only notes that it has no leader.
async fn campaign(context: &Context<impl Calls>, limit: Duration) -> Result<Option<Leadership>, EngineError> {
    let member = &context.member;
    if !member.is_voter() {
        member.log().note_leader_missing(member.election());
        member.note_obstacle(member.obstacle().unwrap_or(QuorumError::NoLeader));
        return Ok(None);
    }

    let elected = member.campaign(|request| async move {
        let voter = member.voter_peer(request.voter.id).ok_or(())?;
        let response = context.ask_with_retries(&voter, Request::Vote(request), limit).await;
        if let Some(Response::Vote(answer)) = response { Ok(answer) } else { Err(()) }
    });
    elected.await.or_else(|error| context.tolerate_as_leader("campaign", error).map(|()| None))
}

async fn wait_for_turn(context: &Context<impl Calls>, mut timeout: Duration) -> Result<(), EngineError> {
    let member = &context.member;
    loop {
        let election = member.election();
        let turn = async move {
            first_of(after_silence(context, timeout), after_resignation(context, election)).await;
            after_rival(context, election).await;
        };

        match select(pin!(member.election_changed(election)), pin!(turn)).await {
            Either::Left((changed, _)) => timeout = timeout_in(context, changed?),
            Either::Right(_) => return Ok(()),
        }
    }
}

async fn after_silence(context: &Context<impl Calls>, timeout: Duration) {
    context.sleep(timeout).await;

    // All followers of a busy leader notice its silence at the same moment, and would split the votes. So
    // each grants pre-votes from now on, but they ask one after the other.
    let member = &context.member;
    if std::mem::take(&mut member.inner.contact.lock().heard).strong_count() > 0 {
        let (mut followers, leader) = (member.voters(), member.election().leader);
        followers.retain(|voter| Some(NodeId(voter.id)) != leader);

        let place = followers.iter().filter(|voter| voter.id <= member.id().0).count();
        let fraction = place as f64 / followers.len().max(1) as f64;
        context.sleep((context.timers.election_timeout / 4).mul_f64(fraction)).await;
    }
}

async fn after_resignation(context: &Context<impl Calls>, election: Election) {
    let member = &context.member;
    let (_, pause) =
        member.wait_for_news(|news| news.turn.filter(|(ended, _)| *ended == election.epoch)).await;

    context.sleep(pause).await;
}

/// A node to which this one has granted a pre-vote gets an election timeout to store and send its own vote.
async fn after_rival(context: &Context<impl Calls>, election: Election) {
    let pre_voted = context.member.inner.contact.lock().pre_voted;
    if let Some((_, _, at)) = pre_voted.filter(|(_, epoch, _)| *epoch == election.epoch) {
        context.sleep(context.timers.election_timeout.saturating_sub(context.time_since(at))).await;
    }
}

fn timeout_in(context: &Context<impl Calls>, election: Election) -> Duration {
    if election.leader.is_some() { context.timers.fetch_timeout } else { random_timeout(context) }
}
