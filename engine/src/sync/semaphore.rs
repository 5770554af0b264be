//! Limits the bytes that wait for the disk. Callers take a permit before they queue; the lane gives it back.
//!
//! Waiting callers are served in the order of their calls. A request above the limit is granted when nothing else is taken,
//! so that it does not wait for ever. After the close, each request gets an empty permit at once: a closed queue refuses its append.

use crate::sync::Mutex;
use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

/// A bounded number of bytes.
#[derive(Debug)]
pub(crate) struct Semaphore {
    limit: usize,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    used: usize,
    is_closed: bool,
    next_id: u64,
    waiting: VecDeque<Waiting>,
}

#[derive(Debug)]
struct Waiting {
    id: u64,
    /// `None` if it waits only for its turn.
    bytes: Option<usize>,
    waker: Waker,
}

/// Bytes taken from a semaphore. Dropping it gives them back.
#[derive(Debug)]
pub(crate) struct Permit {
    semaphore: Arc<Semaphore>,
    bytes: usize,
}

impl Semaphore {
    pub(crate) fn new(limit: usize) -> Semaphore {
        Semaphore { limit, state: Mutex::new(State::default()) }
    }

    pub(crate) fn limit(&self) -> usize {
        self.limit
    }

    /// Bytes that are taken.
    pub(crate) fn used(&self) -> usize {
        self.state.lock().used
    }

    /// Ends all waits, whatever permits are left.
    pub(crate) fn close(&self) {
        let waiting = {
            let mut state = self.state.lock();
            state.is_closed = true;
            std::mem::take(&mut state.waiting)
        };
        waiting.into_iter().for_each(|waiting| waiting.waker.wake());
    }

    fn fits(&self, state: &State, bytes: usize) -> bool {
        state.used == 0 || state.used.checked_add(bytes).is_some_and(|used| used <= self.limit)
    }

    /// Takes `bytes` if they are free and no other caller waits.
    pub(crate) fn try_take(self: &Arc<Semaphore>, bytes: usize) -> Option<Permit> {
        self.take_if(bytes, |state| self.fits(state, bytes))
    }

    /// Takes `bytes` if anything is free and no other caller waits. So one permit may exceed the limit.
    pub(crate) fn try_take_beyond(self: &Arc<Semaphore>, bytes: usize) -> Option<Permit> {
        self.take_if(bytes, |state| state.used < self.limit)
    }

    /// For a caller that has its own limit.
    pub(crate) fn take_anyway(self: &Arc<Semaphore>, bytes: usize) -> Permit {
        self.state.lock().used += bytes;
        Permit { semaphore: Arc::clone(self), bytes }
    }

    fn take_if(self: &Arc<Semaphore>, bytes: usize, fits: impl FnOnce(&State) -> bool) -> Option<Permit> {
        let mut state = self.state.lock();
        if state.is_closed {
            return Some(Permit { semaphore: Arc::clone(self), bytes: 0 });
        }
        if !state.waiting.is_empty() || !fits(&state) {
            return None;
        }
        state.used += bytes;
        Some(Permit { semaphore: Arc::clone(self), bytes })
    }

    /// Waits for `bytes`.
    ///
    /// # Cancel safety
    /// Dropping the future takes nothing.
    pub(crate) async fn take(self: &Arc<Semaphore>, bytes: usize) -> Permit {
        Turn { semaphore: self, id: None }.take(bytes).await
    }

    /// For a caller that learns its number of bytes only when it has allocated them. Calls `build` when no earlier caller waits, and
    /// then waits for the bytes of its result. So only the first caller in the line has such memory.
    ///
    /// # Cancel safety
    /// Dropping the future takes nothing.
    #[inline]
    pub(crate) async fn build_and_take<T: AsRef<[u8]>, E>(
        self: &Arc<Semaphore>,
        build: impl FnOnce() -> Result<T, E>,
    ) -> Result<(T, Permit), E> {
        let mut turn = Turn { semaphore: self, id: None };
        poll_fn(|context| turn.poll(None, context)).await;

        let built = build()?;
        let permit = turn.take(built.as_ref().len()).await;
        Ok((built, permit))
    }

    fn give_back(&self, bytes: usize) {
        let mut state = self.state.lock();
        assert!(state.used >= bytes, "{bytes} bytes given back, {} are taken", state.used);
        state.used -= bytes;
        self.wake_next(&state);
    }

    fn wake_next(&self, state: &State) {
        if let Some(front) = state.waiting.front()
            && front.bytes.is_none_or(|bytes| self.fits(state, bytes))
        {
            front.waker.wake_by_ref();
        }
    }
}

/// The place of a caller in the line. Its drop wakes the next one.
struct Turn<'a> {
    semaphore: &'a Arc<Semaphore>,
    /// `None` if it has not waited.
    id: Option<u64>,
}

impl Turn<'_> {
    #[inline]
    fn take(mut self, bytes: usize) -> impl Future<Output = Permit> {
        poll_fn(move |context| {
            self.poll(Some(bytes), context)
                .map(|bytes| Permit { semaphore: Arc::clone(self.semaphore), bytes })
        })
    }

    /// If this caller is the first one, takes the bytes, and returns their number.
    fn poll(&mut self, bytes: Option<usize>, context: &Context<'_>) -> Poll<usize> {
        let mut state = self.semaphore.state.lock();
        if state.is_closed {
            return Poll::Ready(0);
        }

        let is_first = state.waiting.front().is_none_or(|front| Some(front.id) == self.id);
        if is_first && bytes.is_none_or(|bytes| self.semaphore.fits(&state, bytes)) {
            let bytes = bytes.unwrap_or(0);
            state.used += bytes;
            return Poll::Ready(bytes);
        }

        let id = *self.id.get_or_insert_with(|| {
            state.next_id += 1;
            state.next_id
        });
        let waiting = Waiting { id, bytes, waker: context.waker().clone() };
        match state.position_of(id) {
            Ok(at) => state.waiting[at] = waiting,
            Err(_) => state.waiting.push_back(waiting),
        }
        Poll::Pending
    }
}

impl Drop for Turn<'_> {
    #[inline]
    fn drop(&mut self) {
        let Some(id) = self.id else { return };
        let mut state = self.semaphore.state.lock();
        if let Ok(at) = state.position_of(id) {
            state.waiting.remove(at);
        }
        self.semaphore.wake_next(&state);
    }
}

impl State {
    fn position_of(&self, id: u64) -> Result<usize, usize> {
        self.waiting.binary_search_by_key(&id, |waiting| waiting.id)
    }
}

impl Permit {
    /// Moves up to `bytes` into a permit of their own.
    pub(crate) fn split(&mut self, bytes: usize) -> Permit {
        let bytes = bytes.min(self.bytes);
        self.bytes -= bytes;
        Permit { semaphore: Arc::clone(&self.semaphore), bytes }
    }

    /// Moves all bytes into a permit of their own.
    pub(crate) fn take(&mut self) -> Permit {
        self.split(self.bytes)
    }

    /// Takes over the bytes of another permit of this semaphore.
    pub(crate) fn absorb(&mut self, other: &mut Permit) {
        self.bytes += std::mem::take(&mut other.bytes);
    }

    /// Keeps only `bytes`, and gives back the rest.
    pub(crate) fn shrink_to(&mut self, bytes: usize) {
        if bytes < self.bytes {
            self.semaphore.give_back(self.bytes - bytes);
            self.bytes = bytes;
        }
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        if self.bytes > 0 {
            self.semaphore.give_back(self.bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_that_does_not_fit_waits_until_bytes_are_given_back() {
        let semaphore = Arc::new(Semaphore::new(100));
        let first = semaphore.try_take(80).expect("fits");
        assert!(semaphore.try_take(30).is_none());
        drop(first);
        let whole = semaphore.try_take(500).expect("an oversized request is granted alone");
        assert!(semaphore.try_take(1).is_none());
        drop(whole);
        assert_eq!(semaphore.used(), 0);
    }
}
