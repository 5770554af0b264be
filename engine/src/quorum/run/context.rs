//! What the parts of the loop share: the calls of the program, their timeouts, and the handling of errors.

use super::peers::Peer;
use crate::node::Timers;
use crate::quorum::error::QuorumError;
use crate::quorum::member::Member;
use crate::quorum::messages::{Answer, FetchReply, FetchRequest, Request, Response};
use crate::sync::Mutex;
use crate::sync::backoff::Backoff;
use crate::sync::turn::let_others_run;
use crate::values::engine_error::EngineError;
use crate::values::error::ErrorKind;
use crate::values::target::target;
use futures_util::future::{FutureExt, try_join};
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

pub(super) type FetchResult = Answer<FetchRequest, FetchReply>;

/// One name for the types of `send` and `sleep`.
pub(super) trait Calls {
    type Error: Display;
    type Sent: Future<Output = Result<Response, Self::Error>>;
    type Slept: Future;

    fn send(&mut self, to: Peer, request: Request) -> Self::Sent;
    fn sleep(&mut self, time: Duration) -> Self::Slept;
}

pub(super) struct Context<C> {
    pub(super) member: Member,
    pub(super) timers: Timers,
    /// With this lock, the calls need not be `Sync`.
    calls: Mutex<C>,
    /// The peers whose last request has failed.
    silent: Mutex<BTreeSet<Peer>>,
    /// The fetches set it, and the timer takes it after each of their steps.
    pub(super) next_timeout: Mutex<Option<Duration>>,
}

impl<SendFn, SleepFn, Sent, Slept, E> Calls for (SendFn, SleepFn)
where
    SendFn: FnMut(Peer, Request) -> Sent,
    SleepFn: FnMut(Duration) -> Slept,
    Sent: Future<Output = Result<Response, E>>,
    Slept: Future,
    E: Display,
{
    type Error = E;
    type Sent = Sent;
    type Slept = Slept;

    fn send(&mut self, to: Peer, request: Request) -> Sent {
        self.0(to, request)
    }

    fn sleep(&mut self, time: Duration) -> Slept {
        self.1(time)
    }
}

impl<C: Calls> Context<C> {
    pub(super) fn new(member: &Member, calls: C) -> Context<C> {
        Context {
            member: member.clone(),
            timers: member.inner.timers,
            calls: Mutex::new(calls),
            silent: Mutex::default(),
            next_timeout: Mutex::default(),
        }
    }

    pub(super) async fn sleep(&self, time: Duration) {
        let slept = self.calls.lock().sleep(time);
        slept.await;
    }

    pub(super) fn restart_timer(&self, timeout: Duration) {
        *self.next_timeout.lock() = Some(timeout);
    }

    /// The pause after a failure.
    pub(super) async fn pause(&self, backoff: &mut Backoff) {
        // The calls of the program may always be ready at once.
        let_others_run().await;
        self.sleep(backoff.next_pause(self.timers.retry_backoff, self.timers.fetch_wait())).await;
    }

    pub(super) fn now(&self) -> Duration {
        self.member.log().rt().monotonic()
    }

    pub(super) fn time_since(&self, earlier: Duration) -> Duration {
        self.now().saturating_sub(earlier)
    }

    pub(super) fn timeout<T>(
        &self,
        limit: Duration,
        work: impl Future<Output = T>,
    ) -> impl Future<Output = Option<T>> {
        let timer = async move {
            self.sleep(limit).await;
            None
        };
        first_of(work.map(Some), timer)
    }

    /// `None` after a failure. The first one in a row is a warning.
    pub(super) async fn ask(&self, to: &Peer, request: Request, limit: Duration) -> Option<Response> {
        let sent = self.calls.lock().send(to.clone(), request);
        let answered = async { sent.await.map_err(|error| format!("{error:#}")) };

        let reason = match self.timeout(limit, answered).await {
            Some(Ok(response)) => {
                if self.silent.lock().remove(to) {
                    tracing::info!(target: target!(), node = self.member.id().0, "{to} answers again");
                }
                return Some(response);
            }
            Some(Err(reason)) => reason,
            None => format!("timeout after {} ms; it is down, or the link is slow", limit.as_millis()),
        };
        if self.silent.lock().insert(to.clone()) {
            tracing::warn!(target: target!(), node = self.member.id().0, "no answer from {to}: {reason}");
        }
        None
    }

    pub(super) async fn fetch(
        &self,
        to: &Peer,
        request: FetchRequest,
        limit: Duration,
    ) -> Option<FetchResult> {
        let Response::Fetch(answer, endpoints) = self.ask(to, Request::Fetch(request), limit).await? else {
            return None;
        };
        self.member.note_leader_endpoints(&answer, endpoints);
        Some(answer)
    }

    /// Repeats the request after each failure, for at most `limit`.
    pub(super) async fn ask_with_retries(
        &self,
        to: &Peer,
        request: Request,
        limit: Duration,
    ) -> Option<Response> {
        let mut backoff = Backoff::default();
        let attempts = async {
            loop {
                match self.ask(to, request.clone(), limit.min(self.timers.request_timeout)).await {
                    Some(response) => return response,
                    None => self.pause(&mut backoff).await,
                }
            }
        };
        self.timeout(limit, attempts).await
    }

    /// Notes the error as the obstacle of the node, unless it ends the loop.
    pub(super) fn tolerate(&self, step: &'static str, error: EngineError) -> Result<(), EngineError> {
        if error.kind() == ErrorKind::Fenced {
            return Err(error);
        }

        let own = error.downcast_ref::<QuorumError>().cloned();
        self.member
            .note_obstacle(own.unwrap_or_else(|| QuorumError::Failed { step, error: Arc::new(error) }));
        Ok(())
    }

    /// As [`tolerate`](Context::tolerate). But if an only voter must not lead, its clients would wait for
    /// ever.
    pub(super) fn tolerate_as_leader(
        &self,
        step: &'static str,
        error: EngineError,
    ) -> Result<(), EngineError> {
        let is_temporary = matches!(error.kind(), ErrorKind::Retry | ErrorKind::LeadershipEnded);
        if self.member.is_only_voter() && !is_temporary {
            return Err(error);
        }
        self.tolerate(step, error)
    }
}

/// The result of the future that ends first. `one` is polled first.
///
/// An `async fn` would have space for each argument twice, and so double the size of the loop with each
/// level.
pub(super) fn first_of<T>(
    one: impl Future<Output = T>,
    other: impl Future<Output = T>,
) -> impl Future<Output = T> {
    try_join(one.map(Err::<Infallible, T>), other.map(Err::<Infallible, T>)).map(|Err(first)| first)
}
