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
use futures_util::future::{FutureExt, select_all};
use std::future::pending;
use std::time::Duration;

/// Fetches until the loop must end.
pub(super) async fn follow(context: &Context<impl Calls>) -> EngineError {
    let member = &context.member;
    let (mut follower, mut link) = (member.follower(), Link::new(member.is_voter(), context.timers));
    loop {
        // A transfer ends with its leader, so nothing is lost if a new election cancels a write.
        let changed = member.election_changed(member.election()).map(|changed| changed.map(drop));
        if let Err(error) = first_of(changed, fetch_always(context, &mut follower, &mut link)).await {
            return error;
        }
    }
}

async fn fetch_always(
    context: &Context<impl Calls>,
    follower: &mut Follower,
    link: &mut Link,
) -> Result<(), EngineError> {
    let mut source = context.member.leader_peer();
    loop {
        // The calls of the program may always be ready at once.
        let_others_run().await;
        let peer = match source.take() {
            Some(peer) => peer,
            None => find_leader(context).await?.0,
        };

        if first_of(fetch(context, follower, link, &peer), keep_contact(context)).await? {
            context.restart_timer();
            source = Some(peer);
        } else {
            context.sleep(link.pause()).await;
        }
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
    let (member, since) = (&context.member, context.now());
    let (bytes_max, before) = (link.bytes_max(member.fetch_limit(request.wanted)), member.ends().durable_end);
    let bytes_before = if let Wanted::Snapshot { position, .. } = request.wanted { position } else { 0 };

    let answer = ask(context, to, FetchRequest { bytes_max, ..request }, link.limit()).await;
    let reply = answer.as_ref().and_then(|answer| answer.result.as_ref().ok());
    let (time, bytes) = (context.time_since(since), reply.map_or(0, FetchReply::len));
    let attempt = Attempt { bytes_max, time, bytes, bytes_before };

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

/// Runs beside one fetch and its write. An idle leader answers after one wait.
async fn keep_contact<T>(context: &Context<impl Calls>) -> Result<T, EngineError> {
    context.sleep(context.timers.fetch_wait()).await;
    loop {
        context.sleep(context.timers.fetch_wait()).await;
        if find_leader(context).await?.1 {
            context.restart_timer();
        }
        let_others_run().await;
    }
}

/// Probes each peer, with a back-off of its own, until one may serve this node. Also returns true if the leader
/// of this node's epoch has answered.
async fn find_leader(context: &Context<impl Calls>) -> Result<(Peer, bool), EngineError> {
    let member = &context.member;
    let (mut peers, mut backoff) = (member.other_peers(), Backoff::default());
    while peers.is_empty() {
        context.pause(&mut backoff).await;
        peers = member.other_peers();
    }

    let probe_always = async |to: &Peer| {
        let (mut follower, mut backoff) = (member.follower(), Backoff::default());
        while let Ok(request) = follower.request() {
            if let Some(answer) = ask(context, to, probe(request), context.timers.request_timeout).await {
                // The answer of a Kafka at a bootstrap address does not name its sender.
                let leads = answer.leader.is_some_and(|leader| leader == answer.from || answer.from.0 < 0);
                let sender = Leader { node: answer.from, epoch: answer.epoch };
                match follower.apply(answer).await {
                    Ok(_) if leads => {
                        return Ok((to.clone(), member.election().known_leader() == Some(sender)));
                    }
                    Ok(_) => {}
                    Err(error) => context.tolerate("follow", error)?,
                }
            }
            if let Some(moved) = member.leader_peer().filter(|leader| !peers.contains(leader)) {
                return Ok((moved, false));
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

    let member = &context.member;
    if let Some(node) = answer.leader.filter(|_| !endpoints.is_empty())
        && answer.epoch >= member.election().epoch
        && member.admit_sender(&answer).is_ok()
    {
        member.inner.contact.lock().told = Some((Leader { node, epoch: answer.epoch }, endpoints));
    }
    Some(answer)
}
