//! A network that loses, delays, and repeats requests and answers. It changes none.

use super::node::{Node, Task};
use futures_util::task::AtomicWaker;
use kraftlog::NodeId;
use kraftlog::quorum::Answer;
use std::any::Any;
use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::rc::{Rc, Weak};
use std::task::Poll;
use std::time::Duration;

/// The network reports a loss before or after the timeout of the loop.
const REQUEST_TIMEOUTS: [Duration; 2] = [Duration::from_millis(30), Duration::from_millis(50)];

/// Each fault meets one of this many messages.
const FAULT_ONE_IN: u64 = 60;

/// A message, with what its receiver does.
pub(super) trait Request: Clone + 'static {
    type Reply: Clone + 'static;
    const TASK: Task;

    async fn answer(self, node: &Rc<Node>) -> Option<AnswerTo<Self>>;
}

pub(super) type AnswerTo<R> = Answer<R, <R as Request>::Reply>;

/// Answers that have reached a node after its timeout, or for the second time.
#[derive(Default)]
pub(super) struct Strays(RefCell<Vec<Box<dyn Any>>>);

/// Where the sender of a request waits.
struct Inbox<R: Request> {
    answer: Cell<Option<AnswerTo<R>>>,
    waker: AtomicWaker,
}

impl Node {
    /// Sends a request, which a new task of the other node handles. Without an answer in time, that task still continues.
    pub(super) async fn ask<R: Request>(&self, to: NodeId, request: R) -> Option<AnswerTo<R>> {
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
    pub(super) fn stray<R: Request>(&self) -> Option<AnswerTo<R>> {
        self.chance(6).then_some(())?;

        let mut strays = self.memory.strays.0.borrow_mut();
        self.rng().shuffle(&mut strays);
        let at = strays.iter().position(|stray| stray.is::<AnswerTo<R>>())?;

        self.event("old answer used", "");
        strays.swap_remove(at).downcast().ok().map(|answer| *answer)
    }

    fn send<R: Request>(&self, to: NodeId, request: R, inbox: Weak<Inbox<R>>, is_late: bool) {
        let (from, strays) = (self.id, Rc::clone(&self.memory.strays));
        let arrives =
            self.world.connects(from, to) && !self.world.lost_requests.borrow().contains(&(from, to));
        let Some(peer) = self.world.node(to).filter(|peer| peer.runs() && arrives) else {
            return;
        };

        peer.spawn(R::TASK, async move |peer| {
            if is_late {
                peer.hold_message().await;
            }
            let Some(answer) = peer.may_drop(request.answer(peer)).await.flatten() else { return };
            peer.check(|ledger| ledger.answers(&answer));

            if peer.suffers("answer late", FAULT_ONE_IN) {
                peer.hold_message().await;
            }
            let returns = peer.world.connects(from, to) && !peer.world.is_one_way(from, to);
            if !returns || peer.suffers("answer lost", FAULT_ONE_IN) {
                return;
            }
            if peer.suffers("answer repeated", 10) {
                strays.0.borrow_mut().push(Box::new(answer.clone()));
            }

            match inbox.upgrade() {
                Some(inbox) => {
                    inbox.answer.set(Some(answer));
                    inbox.waker.wake();
                }
                None => strays.0.borrow_mut().push(Box::new(answer)),
            }
        });
    }

    async fn hold_message(&self) {
        self.delays.rt.sleep(self.delays.length(&mut self.rng())).await;
    }
}
