//! The requests with which a leader lets the voters confirm its reads. `leader/reads.rs` says what they prove.
//!
//! A voter has at most one such request at a time, and its next one is for all reads that have begun meanwhile.
//! So a slow voter only gets fewer requests, and no read waits for it if the others are a majority.

use super::context::{Calls, Context, first_of};
use crate::quorum::leader::leadership::Leadership;
use crate::quorum::messages::{READ_CONFIRMED, Request, Response, receiver_for_read};
use crate::values::election::ReplicaKey;
use crate::values::engine_error::EngineError;
use crate::values::ids::NodeId;
use futures_util::future::FutureExt;
use futures_util::stream::{FuturesUnordered, StreamExt};
use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;

/// Returns why the leadership has ended, if a read shows that.
pub(super) async fn confirm_reads(context: &Context<impl Calls>, leadership: &Leadership) -> EngineError {
    let reads = &leadership.state().reads;
    let mut requests = FuturesUnordered::new();
    let mut busy_voters = BTreeSet::new();
    let mut last_asked = BTreeMap::new();

    loop {
        let read = reads.newest();
        if !reads.is_confirmed(read) {
            let voters = match leadership.tenure().with_replicas(|all, voters| all.fetching_voters(voters)) {
                Ok(voters) => voters,
                Err(ended) => return ended,
            };
            for voter in voters {
                if last_asked.get(&voter.id) != Some(&read) && busy_voters.insert(voter.id) {
                    last_asked.insert(voter.id, read);
                    requests.push(take_turn(context, leadership, voter, read));
                }
            }
        }

        let next_free = async { if requests.is_empty() { pending().await } else { requests.next().await } };
        if let Some(voter) = first_of(next_free, reads.begun_after(read).map(|()| None)).await {
            busy_voters.remove(&voter);
        }
    }
}

/// Ends when this voter may be asked again.
async fn take_turn(
    context: &Context<impl Calls>,
    leadership: &Leadership,
    voter: ReplicaKey,
    read: u64,
) -> NodeId {
    let is_confirmed = ask(context, leadership, voter, read).await;
    if !is_confirmed || leadership.note_confirmation(voter, read).is_err() {
        // Some voters never confirm, and must not get a request for each read.
        context.sleep(context.timers.fetch_wait()).await;
    }
    voter.id
}

/// True if the voter has confirmed this very request. The announcements deal with all other answers.
async fn ask(context: &Context<impl Calls>, leadership: &Leadership, voter: ReplicaKey, read: u64) -> bool {
    let member = &context.member;
    let Some(peer) = member.voter_peer(voter.id) else { return false };

    let request = leadership.announcement(receiver_for_read(voter, read));
    // A Kafka node ends if it hears of a leader whose address it does not know.
    let message = Request::BeginEpoch(request.clone(), member.endpoints_of_leader(request.leader));

    match context.ask_with_retries(&peer, message, context.timers.request_timeout).await {
        Some(Response::BeginEpoch(answer)) => {
            answer.result == Err(READ_CONFIRMED) && answer.from == voter.id && answer.request == request
        }
        _ => false,
    }
}
