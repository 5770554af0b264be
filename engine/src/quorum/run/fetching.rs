//! The fetches of a node that does not lead. It stays with the peer that serves it, and otherwise probes all peers.
//!
//! A slow answer looks like a lost one. So the node keeps a late fetch, and sends short ones beside it.

use super::context::{Calls, Context, FetchResult, first_of};
use super::peers::Peer;
use super::probes::{Unserved, find_leader, keep_contact};
use crate::log::fetch::FetchAnswer;
use crate::node::link::{Attempt, Link};
use crate::quorum::follower::Follower;
use crate::quorum::messages::{FetchReply, FetchRequest, Wanted};
use crate::sync::turn::let_others_run;
use crate::values::engine_error::EngineError;
use crate::values::target::target;
use futures_util::future::FutureExt;
use std::future::pending;

/// Fetches until the loop must end.
pub(super) async fn follow(context: &Context<impl Calls>) -> EngineError {
    let member = &context.member;
    let (mut follower, mut link) = (member.follower(), Link::new(member.is_voter(), context.timers));
    loop {
        let changed = member.election_changed(member.election()).map(|changed| changed.map(drop));
        let mut source = member.leader_peer();
        let fetches = async {
            let mut unserved = Unserved::begin(context);
            loop {
                // The calls of the program may always be ready at once.
                let_others_run().await;
                let peer = if let Some(peer) = source.take() {
                    peer
                } else {
                    find_leader(context, false).await?.peer
                };
                keep_silent(context).await;

                source = fetch(context, &mut follower, &mut link, peer, &mut unserved).await?;
                if source.is_none() {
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
        context.restart_timer(context.timers.fetch_timeout);
        context.sleep(left.min(context.timers.fetch_wait())).await;
        let_others_run().await;
    }
}

/// Returns the peer that has served the request, if the leader has.
async fn fetch(
    context: &Context<impl Calls>,
    follower: &mut Follower,
    link: &mut Link,
    to: Peer,
    unserved: &mut Unserved,
) -> Result<Option<Peer>, EngineError> {
    let (member, before) = (&context.member, context.member.ends().durable_end);
    let answered = first_of(download(context, follower, link, to), keep_contact(context, Some(unserved)));
    let Some((from, answer, attempt)) = answered.await? else { return Ok(None) };

    let applied = first_of(follower.apply(answer).map(Ok), keep_contact(context, None)).await?;
    match applied {
        Ok(true) => {
            link.note_served(attempt, member.ends().durable_end != before);
            unserved.end(context, attempt);
        }
        Ok(false) => {}
        Err(_) => link.note_discarded(attempt),
    }
    let is_served = applied.or_else(|error| context.tolerate("follow", error).map(|()| false))?;
    Ok(is_served.then_some(from))
}

/// Ends with the first answer, or with the failure of the long fetch.
async fn download(
    context: &Context<impl Calls>,
    follower: &Follower,
    link: &mut Link,
    to: Peer,
) -> Result<Option<(Peer, FetchResult, Attempt)>, EngineError> {
    let (member, timeout, since) = (&context.member, context.timers.request_timeout, context.now());
    let attempt = async |to: Peer, bytes: usize, limit| {
        // This fails if the campaign beside it has just won, and after a close. Both end the fetches.
        let Ok(request) = follower.request() else { return pending().await };
        let part = if let Wanted::Snapshot { position, .. } = request.wanted { Some(position) } else { None };
        let bytes_max = bytes.min(member.inner.fetch_limits.of(part.is_some()).unwrap_or(usize::MAX));

        let since = context.now();
        let answer = context.fetch(&to, FetchRequest { bytes_max, ..request }, limit).await?;
        let (time, bytes) = (context.time_since(since), answer.result.as_ref().map_or(0, FetchReply::len));
        Some((to, answer, Attempt { bytes_max, time, bytes, bytes_before: part.unwrap_or(0) }))
    };

    // Elections end the transfers on a slow link, before the limit of the link could grow.
    let limit = link.timeout().max(member.inner.periods.lock().others.length(since));
    let long = attempt(to, link.bytes_max(), limit);
    let short_ones = async {
        context.sleep(timeout).await;
        loop {
            let leader = find_leader(context, false).await?.peer;
            link.note_late();

            let answered = Box::pin(attempt(leader, link.bytes_max(), timeout)).await;
            if answered.as_ref().is_some_and(|(_, answer, _)| !is_held_back(answer)) {
                return Ok(answered);
            }
            // Each one takes bandwidth from the long fetch.
            context.sleep(timeout * 2).await;
        }
    };

    let answered = first_of(long.map(Ok), short_ones).await;
    if matches!(answered, Ok(None)) {
        link.note_failure(context.time_since(since));
    }
    answered
}

/// A leader that is busy with other observers can hold its records back.
fn is_held_back(answer: &FetchResult) -> bool {
    match (answer.request.wanted, &answer.result) {
        (
            Wanted::Records { position, .. },
            Ok(FetchReply::Log(FetchAnswer::Records { bytes, high_watermark })),
        ) => bytes.is_empty() && *high_watermark > position.end_offset,
        _ => false,
    }
}
