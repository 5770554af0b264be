//! The timers of a leader, its activation, and its hand-over.

use super::network::{Calls, Network, and_stay, first_of};
use crate::error::EngineError;
use crate::quorum::error::QuorumError;
use crate::quorum::leadership::Leadership;
use crate::quorum::messages::{BeginEpochRequest, EndEpochRequest, Request, Response};
use crate::values::error::ErrorKind;
use futures_util::future::{Either, join_all, select};
use std::pin::pin;

/// As in Kafka, a check comes after one and a half fetch timeouts.
const ANNOUNCEMENTS_PER_CHECK: u32 = 3;

/// Ends a leadership with the loop. The program may still have clones, but nobody would check its majority.
pub(super) struct Held(pub(super) Leadership);

/// Leads until the leadership ends or `stop` does. Returns the result of the loop, if that must end, too.
pub(super) async fn lead(
    network: &Network<impl Calls>,
    leadership: &Leadership,
    stop: impl Future<Output = Result<(), EngineError>>,
) -> Option<Result<(), EngineError>> {
    let duties = first_of(stay_active(leadership), keep_followers(network, leadership));

    let reason = match select(pin!(stop), pin!(duties)).await {
        Either::Left((outcome, _)) => {
            // The caller gets the same request from `resign`.
            let _ = leadership.hand_over(network.sleep(network.timers.request_timeout)).await;
            return Some(outcome);
        }
        Either::Right((reason, _)) => reason,
    };

    // A newer epoch or a hand-over is no trouble.
    if matches!(reason.downcast_ref(), Some(QuorumError::Ended { cause: None, .. })) {
        return None;
    }
    network.tolerate_as_leader("lead", reason).err().map(Err)
}

/// A successor that does not hear it has its own timer.
pub(super) async fn tell_successors(network: &Network<impl Calls>, request: Option<EndEpochRequest>) {
    let is_news = |request: &EndEpochRequest| !network.member.log().has_passed(request.leader.epoch);
    let Some(request) = request.filter(is_news) else { return };

    let mut told = Vec::new();
    for successor in &request.successors {
        told.push(network.ask_voter(successor.id, Request::EndEpoch(request.clone())));
    }
    join_all(told).await;
}

/// Returns why the leadership has ended.
async fn stay_active(leadership: &Leadership) -> EngineError {
    match leadership.activate().await {
        Err(error) if error.kind() != ErrorKind::LeadershipEnded => error,
        _ => leadership.ended().await,
    }
}

async fn keep_followers(network: &Network<impl Calls>, leadership: &Leadership) -> EngineError {
    loop {
        for _ in 0..ANNOUNCEMENTS_PER_CHECK {
            let requests = leadership.announcements().into_iter();
            let announcing = join_all(requests.map(|request| announce(network, request)));
            first_of(and_stay(announcing), network.sleep(network.timers.fetch_timeout / 2)).await;
        }
        if let Err(reason) = leadership.check_quorum() {
            return reason;
        }
    }
}

async fn announce(network: &Network<impl Calls>, request: BeginEpochRequest) {
    let (member, to) = (&network.member, request.voter.id);
    let endpoints = member.endpoints_of_leader(request.leader);

    let response = network.ask_voter(to, Request::BeginEpoch(request, endpoints)).await;
    if let Some(Response::BeginEpoch(answer)) = response
        && let Err(error) = member.learn(&answer).await
    {
        member.warn_once(format!("cannot store the answer of node {to}: {error:#}"));
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        self.0.term().end();
    }
}
