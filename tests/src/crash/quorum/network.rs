//! A network that loses, delays, and repeats requests and answers. It changes none.

use super::answers;
use super::node::Node;
use futures_util::task::AtomicWaker;
use kraftlog::NodeId;
use kraftlog::quorum::{Request, Response};
use std::cell::Cell;
use std::future::poll_fn;
use std::rc::{Rc, Weak};
use std::task::Poll;
use std::time::Duration;

/// The network reports a loss before or after the timeout of the loop.
const REQUEST_TIMEOUTS: [Duration; 2] = [Duration::from_millis(30), Duration::from_millis(50)];

/// Each fault meets one of this many messages.
const FAULT_ONE_IN: u64 = 60;

/// Where the sender of a request waits.
struct Inbox {
    answer: Cell<Option<Response>>,
    waker: AtomicWaker,
}

impl Node {
    /// Sends a request, which a new task of the other node handles. Without an answer in time, that task still continues.
    pub(super) async fn ask(&self, to: NodeId, request: Request) -> Option<Response> {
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
        self.timeout(REQUEST_TIMEOUTS[self.rng().usize(..2)], answer).await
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
            if is_late {
                peer.hold_message().await;
            }
            let Some(answer) = peer.may_drop(answers::answer(peer, request)).await.flatten() else { return };

            if peer.suffers("answer late", FAULT_ONE_IN) {
                peer.hold_message().await;
            }
            let returns = peer.world.connects(from, to) && !peer.world.is_one_way(from, to);
            if !returns || peer.suffers("answer lost", FAULT_ONE_IN) {
                return;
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

    async fn hold_message(&self) {
        self.delays.rt.sleep(self.delays.length(&mut self.rng())).await;
    }
}
