//! The loop of a member, and the answers to the requests of other loops.
//!
//! A node follows (`following.rs`) until it has won a campaign, and then leads (`leading.rs`) until that
//! leadership ends. All of it is one future. It waits only with the sleep of the program.

mod confirming;
mod context;
mod fetching;
mod following;
mod leading;
mod peers;
mod probes;

pub use peers::Peer;

use super::error::QuorumError;
use super::member::Member;
use super::messages::{Refusal, Request, Response};
use crate::values::engine_error::EngineError;
use crate::values::target::target;
use context::{Calls, Context, first_of};
use futures_util::future::{Either, FutureExt, maybe_done};
use std::fmt::Display;
use std::future::pending;
use std::pin::{Pin, pin};
use std::time::Duration;
use tracing::Instrument;

impl Member {
    /// Runs this voter or observer until `stop` ends: it finds the leader, follows, campaigns, leads, and
    /// steps down if it cannot commit. Meanwhile, pass each incoming request to [`answer`](Member::answer),
    /// and write with its [`leadership`](Member::leadership).
    ///
    /// - `send` carries a request to a [`Peer`], and returns its response. It needs no timeout and no retry.
    ///   Several of its futures can run at once, also for one peer. **The loop may drop them at any time**,
    ///   so never reuse a connection whose response was not read. None must wait behind a large response.
    ///   **Keep your connections**: with one for each request, a busy follower runs out of ports.
    /// - `sleep` is that of your runtime, such as `tokio::time::sleep`. The times are the
    ///   [`Timers`](crate::node::Timers) of the configuration.
    /// - After `stop`, a leader waits for its last commit, and hands over. Keep answering requests until
    ///   this call returns, and then [`close`](Member::close) the node.
    ///
    /// The future starts no task and no thread. It is `Send` if the arguments and their futures are. After
    /// most errors, it tries again; see [`obstacle`](Member::obstacle). A new quorum elects its first leader only when all its
    /// [new voters](Member::is_new_voter) run.
    ///
    /// # Errors
    /// The node cannot continue: its log is closed or fenced, its loader has stopped, or it is the only voter
    /// and must not lead. Also if a timer is invalid, or the node runs already.
    ///
    /// # Cancel safety
    /// A leadership ends without a hand-over. You can run the node again.
    pub async fn run<Sent, Slept, E>(
        &self,
        send: impl FnMut(Peer, Request) -> Sent,
        sleep: impl FnMut(Duration) -> Slept,
        stop: impl Future,
    ) -> Result<(), EngineError>
    where
        Sent: Future<Output = Result<Response, E>>,
        Slept: Future,
        E: Display,
    {
        let _only_loop = self.inner.running.try_lock().ok_or(QuorumError::Running)?;
        self.config().timers()?;
        let context = Context::new(self, (send, sleep));

        let stopped = async {
            stop.await;
            Ok(())
        };
        let span = tracing::info_span!(target: target!(), "kraftlog.run", node = self.id().0);
        Box::pin(follow_and_lead(&context, pin!(first_of(stopped, watch_loader(&context)))))
            .instrument(span)
            .await
    }

    /// Answers a request of another node, in any role. What the response promises is durable.
    ///
    /// A fetch [waits](Member::answer_fetch) for up to 500 ms, with `sleep`. So answer requests concurrently, for
    /// example with one task for each connection. A response has at most 8 MiB of records, or one larger batch.
    ///
    /// # Errors
    /// The log is closed, or its disk has failed. Send the other node an error then, or close the connection.
    pub async fn answer<Slept: Future>(
        &self,
        request: Request,
        sleep: impl FnOnce(Duration) -> Slept,
    ) -> Result<Response, EngineError> {
        Ok(match request {
            Request::Vote(request) => Response::Vote(self.answer_vote(request).await?),
            Request::Fetch(request) => {
                let timer = async { drop(sleep(self.inner.timers.fetch_wait()).await) };
                let answer = self.answer_fetch(request, timer).await?;

                let endpoints = self.endpoints_for_refusal(&answer);
                Response::Fetch(answer, endpoints)
            }
            Request::BeginEpoch(request, endpoints) => {
                let answer = self.answer_begin_epoch(request).await?;

                // A node with a new disk is not the voter that was meant, but it follows that leader.
                if matches!(answer.result, Ok(()) | Err(Refusal::OtherVoter)) && !endpoints.is_empty() {
                    self.inner.contact.lock().announced = Some((answer.request.leader, endpoints));
                }
                Response::BeginEpoch(answer)
            }
            Request::EndEpoch(request) => Response::EndEpoch(self.answer_end_epoch(request).await?),
        })
    }
}

async fn follow_and_lead(
    context: &Context<impl Calls>,
    mut stop: Pin<&mut impl Future<Output = Result<(), EngineError>>>,
) -> Result<(), EngineError> {
    let mut timeout = following::first_timeout(context);
    let mut resignation = leading::resignation_at_start(&context.member);

    loop {
        // The next leader needs the fetches of this node, so it does not wait for its successors first.
        let leadership = {
            let mut telling = pin!(maybe_done(leading::tell_successors(context, resignation)));
            let following = following::until_elected(context, timeout);
            let following = first_of(telling.as_mut().then(|()| pending()), following);

            match first_of(stop.as_mut().map(Either::Left), following.map(Either::Right)).await {
                Either::Left(outcome) => {
                    telling.await;
                    return outcome;
                }
                Either::Right(elected) => leading::EndOnDrop(elected?),
            }
        };

        if let Some(outcome) = leading::lead(context, &leadership.0, stop.as_mut()).await {
            leading::tell_successors(context, Some(leadership.0.resign())).await;
            return outcome;
        }

        // After a failure, it tells nobody. If each voter failed so, they would elect each other without a
        // pause.
        resignation = leadership.0.state().resignation.get().cloned();
        timeout = following::random_timeout(context);
    }
}

/// A node whose loader has stopped could only follow, and its program must hear of that.
async fn watch_loader(context: &Context<impl Calls>) -> Result<(), EngineError> {
    loop {
        context.member.log().check_writable()?;
        if let Some(error) = context.member.loader().status().stopped {
            return Err(error.into());
        }
        context.sleep(context.timers.fetch_timeout / 2).await;
    }
}
