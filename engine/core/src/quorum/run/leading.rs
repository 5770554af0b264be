//! The timers of a leader, its activation, and its hand-over.

use super::context::{Calls, Context, first_of};
use crate::error::EngineError;
use crate::quorum::error::QuorumError;
use crate::quorum::leadership::Leadership;
use crate::quorum::messages::{BeginEpochRequest, EndEpochRequest, Refusal, Request, Response};
use crate::values::error::ErrorKind;
use futures_util::future::{Either, join, join_all, select};
use std::pin::pin;
use std::time::Duration;

/// As in Kafka, a check comes after one and a half fetch timeouts.
const ANNOUNCEMENTS_PER_CHECK: u32 = 3;

/// Ends a leadership with the loop. The program may still have clones, but nobody would check its majority.
pub(super) struct EndOnDrop(pub(super) Leadership);

/// Leads until the leadership ends or `stop` does. Returns the result of the loop, if that must end, too.
pub(super) async fn lead(
    context: &Context<impl Calls>,
    leadership: &Leadership,
    stop: impl Future<Output = Result<(), EngineError>>,
) -> Option<Result<(), EngineError>> {
    let duties = first_of(activate_and_wait_for_end(leadership), keep_followers(context, leadership));

    let reason = match select(pin!(stop), pin!(duties)).await {
        Either::Left((outcome, _)) => {
            // The caller gets the same request from `resign`.
            let _ = leadership.hand_over(context.sleep(context.timers.request_timeout)).await;
            return Some(outcome);
        }
        Either::Right((reason, _)) => reason,
    };

    // A newer epoch or a hand-over is no trouble.
    if matches!(reason.downcast_ref(), Some(QuorumError::Ended { cause: None, .. })) {
        return None;
    }
    context.tolerate_as_leader("lead", reason).err().map(Err)
}

/// A successor that does not hear it has its own timer.
pub(super) async fn tell_successors(context: &Context<impl Calls>, request: Option<EndEpochRequest>) {
    let is_news = |request: &EndEpochRequest| !context.member.log().has_passed(request.leader.epoch);
    let Some(request) = request.filter(is_news) else { return };

    let mut told = Vec::new();
    for successor in &request.successors {
        told.push(context.ask_voter(successor.id, Request::EndEpoch(request.clone()), Duration::MAX));
    }
    join_all(told).await;
}

/// Returns why the leadership has ended.
async fn activate_and_wait_for_end(leadership: &Leadership) -> EngineError {
    match leadership.activate().await {
        Err(error) if error.kind() != ErrorKind::LeadershipEnded => error,
        _ => leadership.ended().await,
    }
}

async fn keep_followers(context: &Context<impl Calls>, leadership: &Leadership) -> EngineError {
    let interval = context.timers.fetch_timeout / 2;
    loop {
        let was_handing_over = leadership.is_handing_over();
        for round in 0..ANNOUNCEMENTS_PER_CHECK {
            let mut requests = leadership.announcements();
            if round == 0 {
                // A wrong address of a voter that fetches would otherwise show only in the next election.
                requests =
                    leadership.other_voters().into_iter().map(|to| leadership.announcement(to)).collect();
            }

            let announcing =
                join_all(requests.into_iter().map(|request| announce(context, request, interval)));
            join(announcing, context.sleep(interval)).await;
        }

        // The program may have dropped its `hand_over`, and cannot get this leadership again.
        if was_handing_over {
            let _ = leadership.resign();
        }
        if let Err(reason) = leadership.check_quorum() {
            return reason;
        }
    }
}

async fn announce(context: &Context<impl Calls>, request: BeginEpochRequest, limit: Duration) {
    let (member, to) = (&context.member, request.voter.id);
    let endpoints = member.endpoints_of_leader(request.leader);
    let response = context.ask_voter(to, Request::BeginEpoch(request, endpoints), limit).await;
    let Some(Response::BeginEpoch(answer)) = response else { return };

    if let Err(Refusal::OtherVoter | Refusal::InvalidRequest) = answer.result {
        member.warn_once(format!(
            "the node at the address of voter {to} has another id, directory, or quorum; check that address, \
             and how that node was formatted"
        ));
    }
    if let Some(Err(error)) = context.timeout(limit, member.learn(&answer)).await {
        member.warn_once(format!("cannot accept the answer of node {to}: {error:#}"));
    }
}

impl Drop for EndOnDrop {
    fn drop(&mut self) {
        self.0.term().end();
    }
}
