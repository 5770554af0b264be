//! A bounded queue between one sender and one receiver, for any executor.
//!
//! The lane that reads a snapshot sends batches and waits when the queue is full. The consumer waits when it
//! is empty. Dropping either end wakes the other.

use crate::sync::Mutex;
use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

struct Shared<T> {
    items: VecDeque<T>,
    capacity: usize,
    sender_dropped: bool,
    receiver_dropped: bool,
    /// The end that waits. Only one can wait, because a queue is not full and empty at the same time.
    waiting: Option<Waker>,
}

/// The end that adds items.
pub(crate) struct Sender<T> {
    shared: Arc<Mutex<Shared<T>>>,
}

/// The end that takes items.
pub(crate) struct Receiver<T> {
    shared: Arc<Mutex<Shared<T>>>,
}

/// The receiver was dropped. No more items are needed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Dropped;

/// A queue of at most `capacity` items.
pub(crate) fn channel<T>(capacity: usize) -> (Sender<T>, Receiver<T>) {
    assert!(capacity > 0, "a queue needs a capacity above {capacity}");
    let shared = Arc::new(Mutex::new(Shared {
        items: VecDeque::with_capacity(capacity),
        capacity,
        sender_dropped: false,
        receiver_dropped: false,
        waiting: None,
    }));
    (Sender { shared: Arc::clone(&shared) }, Receiver { shared })
}

impl<T> Shared<T> {
    fn wait(&mut self, context: &Context<'_>) {
        self.waiting = Some(context.waker().clone());
    }
}

/// Changes the shared state, then wakes the other end without holding the lock.
fn step<T, R>(shared: &Mutex<Shared<T>>, change: impl FnOnce(&mut Shared<T>) -> (R, bool)) -> R {
    let (answer, waker) = {
        let mut shared = shared.lock();
        let (answer, wake) = change(&mut shared);
        (answer, if wake { shared.waiting.take() } else { None })
    };
    if let Some(waker) = waker {
        waker.wake();
    }
    answer
}

impl<T> Sender<T> {
    /// Adds an item. Waits while the queue is full.
    pub(crate) async fn send(&self, item: T) -> Result<(), Dropped> {
        let mut item = Some(item);
        poll_fn(|context| {
            step(&self.shared, |shared| {
                if shared.receiver_dropped {
                    return (Poll::Ready(Err(Dropped)), false);
                }
                if shared.items.len() == shared.capacity {
                    shared.wait(context);
                    return (Poll::Pending, false);
                }
                shared.items.extend(item.take());
                (Poll::Ready(Ok(())), true)
            })
        })
        .await
    }
}

impl<T> Receiver<T> {
    /// Takes the next item; `None` if the queue is empty and the sender was dropped.
    ///
    /// # Cancel safety
    /// Dropping the future takes nothing.
    pub(crate) async fn recv(&mut self) -> Option<T> {
        poll_fn(|context| {
            step(&self.shared, |shared| match shared.items.pop_front() {
                Some(item) => (Poll::Ready(Some(item)), true),
                None if shared.sender_dropped => (Poll::Ready(None), false),
                None => {
                    shared.wait(context);
                    (Poll::Pending, false)
                }
            })
        })
        .await
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        step(&self.shared, |shared| {
            shared.sender_dropped = true;
            ((), true)
        });
    }
}

impl<T> Drop for Receiver<T> {
    fn drop(&mut self) {
        let items = step(&self.shared, |shared| {
            shared.receiver_dropped = true;
            (std::mem::take(&mut shared.items), true)
        });
        drop(items);
    }
}
