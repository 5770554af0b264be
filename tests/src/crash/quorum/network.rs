//! A network that loses, delays, and repeats requests and answers. It changes none.
//!
//! `links.rs` has the time that they need.

use super::answers;
use super::node::Node;
use futures_util::task::AtomicWaker;
use kraftlog::quorum::{Answer, FetchReply, Request, Response};
use kraftlog::{FetchAnswer, NodeId};
use std::cell::Cell;
use std::future::{pending, poll_fn};
use std::rc::{Rc, Weak};
use std::task::Poll;
use std::time::Duration;

/// The network reports a loss before or after the timeout of the loop. These times end at the first byte of
/// an answer, so only the loop can give up a slow transfer.
const REQUEST_TIMEOUTS: [Duration; 2] = [Duration::from_millis(30), Duration::from_millis(50)];

/// Each fault meets one of this many messages.
const FAULT_ONE_IN: u64 = 60;
/// The same for the requests on links that fail for ever.
const FAILURE_ONE_IN: u8 = 10;

/// A black hole loses each answer with more bytes of records.
pub(super) const BLACK_HOLE_BYTES: usize = 400;

/// Where the sender of a request waits.
struct Inbox {
    answer: Cell<Option<Response>>,
    waker: AtomicWaker,
}

impl Node {
    /// Sends a request, which a new task of the other node handles. Without an answer in time, that task still continues.
    pub(super) async fn ask(&self, to: NodeId, request: Request) -> Option<Response> {
        let mut rng = self.rng();
        let may_fail = self.world.requests_fail.get() && self.world.behind_black_hole.borrow().is_empty();
        if !may_fail || rng.u8(..FAILURE_ONE_IN) != 0 {
            return self.exchange(to, request).await;
        }

        self.event("request failed", format_args!("to node {to}"));
        if rng.bool() {
            // The connection is reset just before the end of the answer.
            self.exchange(to, request).await;
        } else {
            self.delays.rt.sleep(REQUEST_TIMEOUTS[rng.usize(..2)]).await;
        }
        None
    }

    async fn exchange(&self, to: NodeId, request: Request) -> Option<Response> {
        let inbox = Rc::new(Inbox { answer: Cell::new(None), waker: AtomicWaker::new() });
        if self.suffers("request repeated", FAULT_ONE_IN) {
            self.send(to, request.clone(), Rc::downgrade(&inbox), true);
        }
        if !self.suffers("request lost", FAULT_ONE_IN) {
            self.send(to, request, Rc::downgrade(&inbox), self.suffers("request late", FAULT_ONE_IN));
        }

        let answer = poll_fn(|context| {
            inbox.waker.register(context.waker());
            inbox.answer.take().map_or(Poll::Pending, Poll::Ready)
        });
        let limit = REQUEST_TIMEOUTS[self.rng().usize(..2)] + 2 * self.world.links.delay(self.id, to);
        let answer = self.timeout(limit, answer).await?;

        if let bytes @ 1.. = payload_bytes(&answer) {
            if bytes > BLACK_HOLE_BYTES && self.world.has_black_hole(self.id, to) {
                self.event("large answer lost", format_args!("with {bytes} bytes"));
                return pending().await;
            }
            self.receive(to, bytes as u64).await?;
        }
        Some(answer)
    }

    /// Sometimes gives the answer to an earlier request.
    pub(super) fn stray(&self, fits: fn(&Response) -> bool) -> Option<Response> {
        self.chance(6).then_some(())?;

        let mut strays = self.memory.strays.borrow_mut();
        self.rng().shuffle(&mut strays);
        let at = strays.iter().position(fits)?;

        self.event("old answer used", "");
        Some(strays.swap_remove(at))
    }

    fn send(&self, to: NodeId, request: Request, inbox: Weak<Inbox>, is_late: bool) {
        let (from, strays) = (self.id, Rc::clone(&self.memory.strays));
        let arrives =
            self.world.connects(from, to) && !self.world.lost_requests.borrow().contains(&(from, to));
        let Some(peer) = self.world.node(to).filter(|peer| peer.runs() && arrives) else {
            return;
        };

        peer.spawn(answers::task_for(&request), async move |peer| {
            peer.cross_link(from).await;
            if is_late {
                peer.hold_message().await;
            }
            let Some(answer) = peer.may_drop(answers::answer(peer, request)).await.flatten() else { return };

            peer.cross_link(from).await;
            if peer.suffers("answer late", FAULT_ONE_IN) {
                peer.hold_message().await;
            }
            let returns = peer.world.connects(from, to) && !peer.world.is_one_way(from, to);
            if !returns || peer.suffers("answer lost", FAULT_ONE_IN) {
                return;
            }
            while matches!(answer, Response::BeginEpoch(_)) && peer.world.holds_answers_to.get() == Some(from)
            {
                peer.pause(1).await;
            }
            if peer.suffers("answer repeated", 10) {
                strays.borrow_mut().push(answer.clone());
            }

            match inbox.upgrade() {
                Some(inbox) => {
                    inbox.answer.set(Some(answer));
                    inbox.waker.wake();
                }
                None => strays.borrow_mut().push(answer),
            }
        });
    }

    async fn cross_link(&self, other: NodeId) {
        let delay = self.world.links.delay(self.id, other);
        if !delay.is_zero() {
            self.delays.rt.sleep(delay).await;
        }
    }

    async fn hold_message(&self) {
        self.delays.rt.sleep(self.delays.length(&mut self.rng())).await;
    }
}

fn payload_bytes(response: &Response) -> usize {
    let Response::Fetch(Answer { result: Ok(reply), .. }, _) = response else { return 0 };
    match reply {
        FetchReply::Log(FetchAnswer::Records { bytes, .. }) => bytes.len(),
        FetchReply::Log(_) => 0,
        FetchReply::Snapshot(part) => part.bytes.len(),
    }
}
