//! The search for the leader, and the contact with it during a long transfer or a slow write.
//!
//! A *probe* is a fetch in epoch 0. Each node refuses it with a small answer that names the leader, also Kafka.
//!
//! A leader of Kafka or of kraftlog 0.1.4 does not count a probe as a sign of life.

use super::context::{Calls, Context};
use super::peers::Peer;
use crate::log::fetch::FetchAnswer;
use crate::node::link::Attempt;
use crate::quorum::messages::{BYTES_OF_STORING_PROBE, FetchRequest, Wanted};
use crate::sync::backoff::Backoff;
use crate::sync::turn::let_others_run;
use crate::values::engine_error::EngineError;
use crate::values::ids::{Epoch, Leader, Offset};
use crate::values::position::EpochEnd;
use crate::values::target::target;
use futures_util::future::select_all;
use std::future::pending;
use std::time::Duration;

const PROBES_BEFORE_GUESS: u32 = 5;

/// The time for which a leader has answered probes, but has served no fetch.
pub(super) struct Unserved {
    since: Duration,
    heard_at: Duration,
    is_over: bool,
    /// The slowest transfer that has ended such a wait, until the node has caught up.
    slowest: Option<Duration>,
}

/// Runs beside a fetch, or without `unserved` beside the write of its answer. An idle leader holds a fetch for one
/// wait, so the first probe comes after two.
pub(super) async fn keep_contact<T>(
    context: &Context<impl Calls>,
    mut unserved: Option<&mut Unserved>,
) -> Result<T, EngineError> {
    context.sleep(context.timers.fetch_wait()).await;
    loop {
        context.sleep(context.timers.fetch_wait()).await;
        if find_leader(context, unserved.is_none()).await?.is_current_leader {
            match &mut unserved {
                Some(unserved) => unserved.note_probe(context),
                // A slow write of this node is no reason to replace the leader.
                None => context.restart_timer(context.timers.fetch_timeout),
            }
        }
        let_others_run().await;
    }
}

impl Unserved {
    /// It counts from the time at which an idle leader must answer.
    pub(super) fn begin(context: &Context<impl Calls>) -> Unserved {
        let since = context.now() + context.timers.fetch_wait();
        Unserved { since, heard_at: since, is_over: false, slowest: None }
    }

    /// Delays the campaign of this node until the end of a period.
    fn note_probe(&mut self, context: &Context<impl Calls>) {
        let (now, fetch_timeout) = (context.now(), context.timers.fetch_timeout);
        // The time of a partition says nothing about the speed of the link.
        if now > std::mem::replace(&mut self.heard_at, now) + fetch_timeout {
            self.since = now;
        }

        if self.is_over {
            return;
        }

        let waited = now.saturating_sub(self.since);
        self.is_over = context.member.inner.periods.lock().others.note_wait(waited, now);
        context.restart_timer(if self.is_over { Duration::ZERO } else { fetch_timeout });
        if self.is_over {
            tracing::warn!(target: target!(), node = context.member.id().0, waited_ms = waited.as_millis(), "the leader answers probes, but serves no fetch; check the bandwidth and the MTU of that link, or raise controller.quorum.fetch.timeout.ms");
        }
    }

    /// The leader has served a fetch. If all records of a long wait have arrived quickly, they were lost and not slow.
    pub(super) fn end(&mut self, context: &Context<impl Calls>, served: Attempt) {
        if context.time_since(self.since) > context.timers.check_period() {
            self.slowest = self.slowest.max(Some(served.time));
        } else if let Some(slowest) = self.slowest.take_if(|_| served.bytes == 0) {
            context.member.inner.periods.lock().others.cut(slowest * 2);
        }

        *self = Unserved { slowest: self.slowest, ..Unserved::begin(context) };
        context.restart_timer(context.timers.fetch_timeout);
    }
}

pub(super) struct Found {
    pub(super) peer: Peer,
    /// The leader of this node's epoch has answered there. Otherwise only a fetch can tell.
    is_current_leader: bool,
}

/// Probes each peer, with a back-off of its own, until one may serve this node.
pub(super) async fn find_leader(
    context: &Context<impl Calls>,
    is_storing: bool,
) -> Result<Found, EngineError> {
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
            if let Some(answer) =
                context.fetch(to, probe(request, is_storing), context.timers.request_timeout).await
            {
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

fn probe(request: FetchRequest, is_storing: bool) -> FetchRequest {
    let bytes_max = if is_storing { BYTES_OF_STORING_PROBE } else { request.bytes_max };
    let position = EpochEnd { epoch: Epoch::ZERO, end_offset: Offset::ZERO };
    let wanted = Wanted::Records { position, high_watermark: FetchAnswer::NO_HIGH_WATERMARK };
    FetchRequest { epoch: Epoch::ZERO, wanted, bytes_max, ..request }
}
