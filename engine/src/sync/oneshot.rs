//! One answer from a lane to a caller, on any runtime.
//!
//! The receiver can be awaited several times: the answer stays. If the sender is dropped without an answer, the receiver
//! gets `None`, so that no caller waits for a lane that has ended.

use crate::sync::Mutex;
use crate::sync::wakers::Wakers;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

struct Slot<T> {
    answer: Option<T>,
    gone: bool,
    wakers: Wakers,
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
    let slot = Arc::new(Mutex::new(Slot { answer: None, gone: false, wakers: Wakers::default() }));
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
    let wakers = {
        let mut slot = slot.lock();
        slot.gone = true;
        slot.answer = answer;
        std::mem::take(&mut slot.wakers)
    };
    wakers.wake();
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
            slot.wakers.add(context.waker());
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
            slot.wakers.add(context.waker());
            Poll::Pending
        })
        .await
    }
}
