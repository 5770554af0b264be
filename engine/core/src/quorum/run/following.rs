//! The timer and the campaigns of a node that does not lead. Its fetches continue meanwhile.
//!
//! The timer begins again when the leader serves a fetch, and when the node stores a vote or a new leader. A
//! repeated announcement does not count, because the node may be unable to fetch from its sender.

use super::fetching::Fetcher;
use super::network::{Calls, Network, first_of};
use crate::error::EngineError;
use crate::quorum::error::QuorumError;
use crate::quorum::leadership::Leadership;
use crate::quorum::member::Member;
use crate::quorum::messages::{Answer, Request, Response, VoteRequest};
use crate::values::election::Election;
use futures_util::future::{Either, select};
use std::pin::pin;
use std::sync::Weak;
use std::time::Duration;

/// How long a node waits for a leader after its start.
pub(super) fn first_patience(network: &Network<impl Calls>) -> Duration {
    let member = &network.member;

    // One that is new may replace the disk of a voter, so the leader of that quorum must get time to say so.
    if member.is_only_voter() && !member.is_new_voter() {
        return Duration::ZERO;
    }
    patience_in(network, member.election())
}

/// Two candidates that have split the votes try again at different times.
pub(super) fn election_patience(network: &Network<impl Calls>) -> Duration {
    network.timers.election_timeout + network.random_time(network.timers.election_timeout)
}

pub(super) async fn until_elected(
    network: &Network<impl Calls>,
    mut fetcher: Fetcher,
    mut patience: Duration,
) -> Result<Leadership, EngineError> {
    loop {
        match select(pin!(fetcher.until_served(network)), pin!(campaigns(network, patience))).await {
            Either::Left((served, _)) => served?,
            Either::Right((elected, _)) => return elected,
        }
        patience = network.timers.fetch_timeout;
    }
}

async fn campaigns(network: &Network<impl Calls>, mut patience: Duration) -> Result<Leadership, EngineError> {
    let member = &network.member;
    loop {
        // The program may have begun a leadership itself, as with `lead_alone`.
        let begun = member.wait_for_news(|_| member.lasting_leadership());
        match select(pin!(begun), pin!(wait_for_turn(network, patience))).await {
            Either::Left((leadership, _)) => return Ok(leadership),
            Either::Right((waited, _)) => waited?,
        }

        if member.is_voter() {
            // Each served fetch begins this function again, so its rare and large part has a box.
            match Box::pin(member.campaign(|request| ask_for_vote(network, request))).await {
                Ok(Some(leadership)) => return Ok(leadership),
                Ok(None) => {}
                Err(error) => network.tolerate_as_leader("campaign", error)?,
            }
        } else if member.obstacle().is_none() {
            member.note_obstacle(QuorumError::NoLeader);
        }
        patience = election_patience(network);
    }
}

async fn wait_for_turn(network: &Network<impl Calls>, mut patience: Duration) -> Result<(), EngineError> {
    let member = &network.member;
    loop {
        let election = member.election();
        let turn = first_of(after_silence(network, patience), after_resignation(network, election));

        match select(pin!(new_vote_or_leader(member, election)), pin!(turn)).await {
            Either::Left((changed, _)) => patience = patience_in(network, changed?),
            Either::Right(_) => return Ok(()),
        }
    }
}

async fn after_silence(network: &Network<impl Calls>, patience: Duration) {
    network.sleep(patience).await;

    // All followers of a busy leader notice its silence at the same moment, and would split the votes. So
    // each grants pre-votes from now on, but asks for them a little later.
    let heard = std::mem::replace(&mut network.member.inner.contact.lock().heard, Weak::new());
    if heard.strong_count() > 0 {
        network.sleep(network.random_time(network.timers.election_timeout / 4)).await;
    }
}

/// Each resignation gives one turn. If that campaign is lost, the next one comes after the usual time.
async fn after_resignation(network: &Network<impl Calls>, election: Election) {
    let member = &network.member;
    let (_, pause) =
        member.wait_for_news(|news| news.turn.filter(|(ended, _)| *ended == election.epoch)).await;

    network.sleep(pause).await;
    member.inner.news.change_quietly(|news| news.turn = None);
}

/// An epoch alone does not count, because a candidate that cannot win may raise it again and again.
async fn new_vote_or_leader(member: &Member, mut seen: Election) -> Result<Election, EngineError> {
    loop {
        seen = member.election_changed(seen).await?;
        if seen.vote.is_some() || seen.leader.is_some() {
            return Ok(seen);
        }
    }
}

fn patience_in(network: &Network<impl Calls>, election: Election) -> Duration {
    if election.leader.is_some() { network.timers.fetch_timeout } else { election_patience(network) }
}

async fn ask_for_vote(
    network: &Network<impl Calls>,
    request: VoteRequest,
) -> Result<Answer<VoteRequest, bool>, ()> {
    match network.ask_voter(request.voter.id, Request::Vote(request)).await {
        Some(Response::Vote(answer)) => Ok(answer),
        _ => Err(()),
    }
}
