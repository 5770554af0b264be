//! The timers of a leader, its activation, and its hand-over.
//!
//! Unlike Kafka's, a leader announces itself also to the voters that fetch, to test their addresses. It retries no EndQuorumEpoch.
//! After it has resigned, it does not name itself as the leader, and raises its epoch only after it has won the pre-votes.

use super::confirming::confirm_reads;
use super::context::{Calls, Context, first_of};
use crate::log_state::replicas::Replicas;
use crate::quorum::error::QuorumError;
use crate::quorum::leader::leadership::Leadership;
use crate::quorum::member::Member;
use crate::quorum::messages::{EndEpochRequest, Refusal, Request, Response};
use crate::values::election::ReplicaKey;
use crate::values::engine_error::EngineError;
use crate::values::error::ErrorKind;
use crate::values::ids::Offset;
use futures_util::future::{Either, join, join_all, select};
use std::future::pending;
use std::pin::pin;

/// A leader announces itself and checks its progress so many times in its first period.
const STEPS_PER_PERIOD: u32 = 3;

/// Ends a leadership with the loop. The program may still have clones, but nobody would check its majority.
pub(super) struct EndOnDrop(pub(super) Leadership);

/// Leads until the leadership ends or `stop` does. Returns the result of the loop, if that must end, too.
pub(super) async fn lead(
    context: &Context<impl Calls>,
    leadership: &Leadership,
    stop: impl Future<Output = Result<(), EngineError>>,
) -> Option<Result<(), EngineError>> {
    let timers = first_of(keep_followers(context, leadership), watch_progress(context, leadership));
    let life = first_of(activate_and_wait_for_end(leadership), append_no_ops(context, leadership));
    let duties = first_of(first_of(life, confirm_reads(context, leadership)), timers);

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

    // A node that stops must not wait for a voter that is down, so it repeats nothing.
    let tell =
        async |to| context.ask(&to, Request::EndEpoch(request.clone()), context.timers.request_timeout).await;
    let peers = request.successors.iter().filter_map(|successor| context.member.voter_peer(successor.id));
    join_all(peers.map(tell)).await;
}

/// The followers of a leader that has restarted would otherwise wait for their timers.
pub(super) fn resignation_at_start(member: &Member) -> Option<EndEpochRequest> {
    let leader = member.log().recorded_leader().filter(|leader| leader.node == member.id())?;
    let request = EndEpochRequest { cluster: member.cluster(), leader, successors: member.other_voters() };
    member.election().leader.is_none().then_some(request)
}

/// Returns why the leadership has ended.
async fn activate_and_wait_for_end(leadership: &Leadership) -> EngineError {
    match leadership.activate().await {
        Err(error) if error.kind() != ErrorKind::LeadershipEnded => error,
        _ => {
            // This shows whether the voters confirm reads, so that the first one needs no record.
            leadership.state().reads.begin();
            leadership.ended().await
        }
    }
}

/// With these records, a broker can tell an idle leader from one that it does not reach. It never returns.
async fn append_no_ops(context: &Context<impl Calls>, leadership: &Leadership) -> EngineError {
    let Some(interval) = context.member.inner.no_op_interval else { return pending().await };

    let mut end = Offset::ZERO;
    loop {
        context.sleep(interval).await;
        // A leader without room is not idle. The other duties notice all other errors.
        end = leadership.append_no_op_if_idle(end).await.unwrap_or(end);
    }
}

async fn keep_followers(context: &Context<impl Calls>, leadership: &Leadership) -> EngineError {
    let interval = context.timers.check_period() / STEPS_PER_PERIOD;
    loop {
        let was_handing_over = leadership.state().leader_image.is_handing_over();
        for _ in 0..STEPS_PER_PERIOD {
            // Also to a voter that fetches: its wrong address would otherwise show only in the next election.
            let voters = context.member.other_voters().into_iter();
            join(join_all(voters.map(|to| announce(context, leadership, to))), context.sleep(interval)).await;
        }

        // The program may have dropped its `hand_over`, and cannot get this leadership again.
        if was_handing_over {
            let _ = leadership.resign();
        }
        if let Err(ended) = leadership.tenure().with_replicas(Replicas::forget_silent) {
            return ended;
        }
    }
}

async fn watch_progress(context: &Context<impl Calls>, leadership: &Leadership) -> EngineError {
    loop {
        context.sleep(context.timers.check_period() / STEPS_PER_PERIOD).await;
        if let Err(reason) = leadership.check_progress() {
            return reason;
        }
    }
}

async fn announce(context: &Context<impl Calls>, leadership: &Leadership, voter: ReplicaKey) {
    let (member, to, limit) = (&context.member, voter.id, context.timers.fetch_timeout / 2);
    let Some(peer) = member.voter_peer(to) else { return };
    let request = leadership.announcement(voter);
    let endpoints = member.endpoints_of_leader(request.leader);
    let answer = match context.ask_with_retries(&peer, Request::BeginEpoch(request, endpoints), limit).await {
        Some(Response::BeginEpoch(answer)) => Some(answer),
        _ => None,
    };

    let is_answered = answer.as_ref().is_some_and(|answer| answer.result.is_ok());
    let is_wrong = leadership.tenure().with_replicas(|all, _| all.note_announcement(voter, is_answered));
    if let Ok(true) = is_wrong {
        member.warn_once(format!(
            "{peer} fetches, but does not answer at that address, so the next election can fail; check its \
             listener and the network, or correct the address with `update_voter` or in the static voters"
        ));
    }

    let Some(answer) = answer else { return };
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
        self.0.tenure().end_because("the future of `run` was dropped");
    }
}
