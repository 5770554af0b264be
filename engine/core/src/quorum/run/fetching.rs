//! The fetches of a node that does not lead, and its search for the leader.
//!
//! It stays with the peer that serves it. Otherwise it *probes* all peers. A probe is a fetch in epoch 0. Each
//! node refuses it with a small answer that names the leader, also Kafka. The node also probes during a long
//! transfer or a slow write, so that it and its leader each know that the other is alive.

use super::context::{Calls, Context, first_of};
use super::peers::Peer;
use crate::error::EngineError;
use crate::log::fetch::FetchAnswer;
use crate::node::link::{Attempt, Link};
use crate::quorum::follower::Follower;
use crate::quorum::messages::{Answer, FetchReply, FetchRequest, Request, Response, Wanted};
use crate::sync::backoff::Backoff;
use crate::sync::turn::let_others_run;
use crate::values::ids::{Epoch, Leader, Offset};
use crate::values::position::EpochEnd;
use crate::values::target::target;
use futures_util::future::{FutureExt, select_all};
use std::future::pending;
use std::time::Duration;

const PROBES_BEFORE_GUESS: u32 = 5;

/// Fetches until the loop must end.
pub(super) async fn follow(context: &Context<impl Calls>) -> EngineError {
    let member = &context.member;
    let (mut follower, mut link) = (member.follower(), Link::new(member.is_voter(), context.timers));
    loop {
        let changed = member.election_changed(member.election()).map(|changed| changed.map(drop));
        let mut source = member.leader_peer();
        let fetches = async {
            loop {
                // The calls of the program may always be ready at once.
                let_others_run().await;
                let peer =
                    if let Some(peer) = source.take() { peer } else { find_leader(context).await?.peer };
                keep_silent(context).await;

                if first_of(fetch(context, &mut follower, &mut link, &peer), keep_contact(context)).await? {
                    context.note_leader_heard();
                    source = Some(peer);
                } else {
                    context.sleep(link.next_pause()).await;
                }
            }
        };

        // A transfer ends with its leader, so nothing is lost if a new election cancels a write.
        if let Err(error) = first_of(changed, fetches).await {
            return error;
        }
    }
}

/// A voter that may replace a lost disk lets the messages from before the loss pass. It cannot win an election, so
/// it does not campaign meanwhile.
async fn keep_silent(context: &Context<impl Calls>) {
    let member = &context.member;
    if let Some(left) = member.silence_left() {
        tracing::info!(target: target!(), node = member.id().0, wait_ms = left.as_millis(), "this voter may replace a lost disk, so it waits before its first fetch");
    }

    while let Some(left) = member.silence_left() {
        context.note_leader_heard();
        context.sleep(left.min(context.timers.fetch_wait())).await;
        let_others_run().await;
    }
}

/// True if the leader has served the request.
async fn fetch(
    context: &Context<impl Calls>,
    follower: &mut Follower,
    link: &mut Link,
    to: &Peer,
) -> Result<bool, EngineError> {
    // This fails if the campaign beside it has just won, and after a close. Both end the fetches.
    let Ok(request) = follower.request() else { return pending().await };
    let (member, since, before) = (&context.member, context.now(), context.member.ends().durable_end);
    let part = if let Wanted::Snapshot { position, .. } = request.wanted { Some(position) } else { None };
    let bytes_max = link.bytes_max(member.inner.fetch_limits.of(part.is_some()));

    let answer = ask(context, to, FetchRequest { bytes_max, ..request }, link.timeout()).await;
    let reply = answer.as_ref().and_then(|answer| answer.result.as_ref().ok());
    let (time, bytes) = (context.time_since(since), reply.map_or(0, FetchReply::len));
    let attempt = Attempt { bytes_max, time, bytes, bytes_before: part.unwrap_or(0) };

    // A leader that is busy with other observers can hold its records back. That says nothing about the link.
    let is_held_back = bytes == 0
        && matches!(reply, Some(FetchReply::Log(FetchAnswer::Records { high_watermark, .. })) if *high_watermark > before);
    let Some(answer) = answer else {
        link.note_failure(attempt);
        return Ok(false);
    };

    let applied = follower.apply(answer).await;
    match applied {
        Ok(true) if !is_held_back => link.note_served(attempt, member.ends().durable_end != before),
        Ok(_) => {}
        Err(_) => link.note_discarded(attempt),
    }
    applied.or_else(|error| context.tolerate("follow", error).map(|()| false))
}

/// Runs beside one fetch and its write. An idle leader holds a fetch for one wait, so the first probe comes after two.
async fn keep_contact<T>(context: &Context<impl Calls>) -> Result<T, EngineError> {
    context.sleep(context.timers.fetch_wait()).await;
    loop {
        context.sleep(context.timers.fetch_wait()).await;
        if find_leader(context).await?.is_current_leader {
            context.note_leader_heard();
        }
        let_others_run().await;
    }
}

struct Found {
    peer: Peer,
    /// The leader of this node's epoch has answered there. Otherwise only a fetch can tell.
    is_current_leader: bool,
}

/// Probes each peer, with a back-off of its own, until one may serve this node.
async fn find_leader(context: &Context<impl Calls>) -> Result<Found, EngineError> {
    let member = &context.member;
    let (mut peers, mut backoff) = (member.other_peers(), Backoff::default());
    while peers.is_empty() {
        context.pause(&mut backoff).await;
        peers = member.other_peers();
    }

    // With Kafka's protocol, a bootstrap server does not name itself. If the leader's own address stays silent,
    // each such server gets its chance, and not only the nearest one.
    let guesses = |sender: Leader, backoff: Backoff| {
        sender.node.0 < 0
            && backoff.failures() >= PROBES_BEFORE_GUESS
            && member.log().rt().random().is_multiple_of(2)
    };
    let probe_always = async |to: &Peer| {
        let (mut follower, mut backoff) = (member.follower(), Backoff::default());
        while let Ok(request) = follower.request() {
            if let Some(answer) = ask(context, to, probe(request), context.timers.request_timeout).await {
                let sender = Leader { node: answer.from, epoch: answer.epoch };
                let may_lead =
                    answer.leader.is_some_and(|leader| leader == sender.node || guesses(sender, backoff));
                if let Err(error) = follower.apply(answer).await {
                    context.tolerate("follow", error)?;
                } else if may_lead {
                    let is_current_leader = member.election().known_leader() == Some(sender);
                    return Ok(Found { peer: to.clone(), is_current_leader });
                }
            }
            if let Some(peer) = member.leader_peer().filter(|moved| !peers.contains(moved)) {
                return Ok(Found { peer, is_current_leader: false });
            }
            context.pause(&mut backoff).await;
        }
        pending().await
    };
    select_all(peers.iter().map(|to| Box::pin(probe_always(to)))).await.0
}

fn probe(request: FetchRequest) -> FetchRequest {
    let position = EpochEnd { epoch: Epoch::ZERO, end_offset: Offset::ZERO };
    let wanted = Wanted::Records { position, high_watermark: FetchAnswer::NO_HIGH_WATERMARK };
    FetchRequest { epoch: Epoch::ZERO, wanted, ..request }
}

async fn ask(
    context: &Context<impl Calls>,
    to: &Peer,
    request: FetchRequest,
    limit: Duration,
) -> Option<Answer<FetchRequest, FetchReply>> {
    let Response::Fetch(answer, endpoints) = context.ask(to, Request::Fetch(request), limit).await? else {
        return None;
    };

    context.member.note_leader_endpoints(&answer, endpoints);
    Some(answer)
}
