//! One answer from a lane to a caller, on any runtime.
//!
//! The receiver can be awaited several times: the answer stays. If the sender is dropped without an answer, the receiver
//! gets `None`, so that no caller waits for a lane that has ended.

use crate::sync::Mutex;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Poll, Waker};

struct Slot<T> {
    answer: Option<T>,
    gone: bool,
    waker: Option<Waker>,
    /// For several futures that wait for one receiver.
    more: Vec<Waker>,
}

/// The lane's side.
pub(crate) struct Sender<T> {
    slot: Option<Arc<Mutex<Slot<T>>>>,
}

/// The caller's side.
pub(crate) struct Receiver<T> {
    slot: Arc<Mutex<Slot<T>>>,
}

/// A pair for one answer.
pub(crate) fn oneshot<T>() -> (Sender<T>, Receiver<T>) {
    let slot = Arc::new(Mutex::new(Slot { answer: None, gone: false, waker: None, more: Vec::new() }));
    (Sender { slot: Some(Arc::clone(&slot)) }, Receiver { slot })
}

impl<T> Sender<T> {
    /// Gives the answer. The caller may have stopped waiting.
    pub(crate) fn send(mut self, answer: T) {
        if let Some(slot) = self.slot.take() {
            settle(&slot, Some(answer));
        }
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        if let Some(slot) = self.slot.take() {
            settle(&slot, None);
        }
    }
}

fn settle<T>(slot: &Mutex<Slot<T>>, answer: Option<T>) {
    let (waker, more) = {
        let mut slot = slot.lock();
        slot.gone = true;
        slot.answer = answer;
        (slot.waker.take(), std::mem::take(&mut slot.more))
    };
    if let Some(waker) = waker {
        waker.wake();
    }
    more.into_iter().for_each(Waker::wake);
}

impl<T: Clone> Receiver<T> {
    /// The answer; `None` if the lane ended without one.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing; call again.
    pub(crate) async fn get(&self) -> Option<T> {
        poll_fn(|context| {
            let mut slot = self.slot.lock();
            if slot.gone {
                return Poll::Ready(slot.answer.clone());
            }
            let waker = context.waker();
            match &slot.waker {
                None => slot.waker = Some(waker.clone()),
                Some(old) if old.will_wake(waker) => {}
                // Several futures wait. Waking one that has finished does no harm.
                Some(_) if slot.more.iter().any(|old| old.will_wake(waker)) => {}
                Some(_) => slot.more.push(waker.clone()),
            }
            Poll::Pending
        })
        .await
    }
}

impl<T> Receiver<T> {
    /// The answer, moved out of the receiver; `None` if the lane ended without one.
    pub(crate) async fn into_answer(self) -> Option<T> {
        poll_fn(|context| {
            let mut slot = self.slot.lock();
            if slot.gone {
                return Poll::Ready(slot.answer.take());
            }
            slot.waker = Some(context.waker().clone());
            Poll::Pending
        })
        .await
    }
}
