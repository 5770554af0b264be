//! Limits the bytes that wait for the disk. Callers take a permit before they queue; the lane gives it back.
//!
//! Waiting callers are served in the order of their calls. A request above the limit is granted when nothing else is taken,
//! so that it does not wait for ever. After the close, each request gets an empty permit at once: a closed queue refuses its append.
//!
//! A blocking call stops the other tasks of its thread, so it must not wait until one of them has taken its turn. Each
//! [depth](blocking_depth) has its own line. The first one of a line waits for an earlier one of another line only while that does not fit.

use crate::sync::Mutex;
use kraftlog_io::rt::blocking_depth;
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
    /// For each depth, sorted by id.
    lines: Vec<VecDeque<Waiting>>,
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
        let lines = {
            let mut state = self.state.lock();
            state.is_closed = true;
            std::mem::take(&mut state.lines)
        };
        lines.into_iter().flatten().for_each(|waiting| waiting.waker.wake());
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
        if state.fronts().next().is_some() || !fits(&state) {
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
        Turn { semaphore: self, place: None }.take(bytes).await
    }

    /// For a caller that learns its number of bytes only when it has allocated them. Calls `build` when no earlier caller waits, and
    /// then waits for the bytes of its result. So only the first caller in a line has such memory.
    ///
    /// # Cancel safety
    /// Dropping the future takes nothing.
    #[inline]
    pub(crate) async fn build_and_take<T: AsRef<[u8]>, E>(
        self: &Arc<Semaphore>,
        build: impl FnOnce() -> Result<T, E>,
    ) -> Result<(T, Permit), E> {
        let mut turn = Turn { semaphore: self, place: None };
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

    /// True if the first caller of a line, with this id, need not wait.
    fn is_due(&self, state: &State, id: u64, bytes: Option<usize>) -> bool {
        let fits = |bytes: Option<usize>| bytes.is_none_or(|bytes| self.fits(state, bytes));
        fits(bytes) && state.fronts().all(|front| front.id >= id || fits(front.bytes))
    }

    fn wake_next(&self, state: &State) {
        let due = state.fronts().filter(|front| self.is_due(state, front.id, front.bytes));
        due.for_each(|front| front.waker.wake_by_ref());
    }
}

/// The place of a caller in its line. Its drop wakes the next one.
struct Turn<'a> {
    semaphore: &'a Arc<Semaphore>,
    /// `None` if it has not waited.
    place: Option<Place>,
}

#[derive(Clone, Copy)]
struct Place {
    depth: usize,
    id: u64,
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

        let place = Place { depth: blocking_depth(), id: self.place.map_or(state.next_id, |place| place.id) };
        if let Some(old) = self.place.filter(|old| old.depth != place.depth) {
            state.leave(old);
            self.semaphore.wake_next(&state);
        }

        let front = state.lines.get(place.depth).and_then(VecDeque::front);
        if front.is_none_or(|front| front.id >= place.id) && self.semaphore.is_due(&state, place.id, bytes) {
            let bytes = bytes.unwrap_or(0);
            state.used += bytes;
            return Poll::Ready(bytes);
        }

        if self.place.replace(place).is_none() {
            state.next_id += 1;
        }
        state.join(place.depth, Waiting { id: place.id, bytes, waker: context.waker().clone() });
        Poll::Pending
    }
}

impl Drop for Turn<'_> {
    #[inline]
    fn drop(&mut self) {
        let Some(place) = self.place else { return };
        let mut state = self.semaphore.state.lock();
        state.leave(place);
        self.semaphore.wake_next(&state);
    }
}

impl State {
    fn fronts(&self) -> impl Iterator<Item = &Waiting> {
        self.lines.iter().filter_map(VecDeque::front)
    }

    fn join(&mut self, depth: usize, waiting: Waiting) {
        self.lines.resize_with(self.lines.len().max(depth + 1), VecDeque::new);
        let line = &mut self.lines[depth];
        match line.binary_search_by_key(&waiting.id, |other| other.id) {
            Ok(at) => line[at] = waiting,
            Err(at) => line.insert(at, waiting),
        }
    }

    fn leave(&mut self, place: Place) {
        if let Some(line) = self.lines.get_mut(place.depth)
            && let Ok(at) = line.binary_search_by_key(&place.id, |waiting| waiting.id)
        {
            line.remove(at);
        }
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
    use futures_util::FutureExt;
    use kraftlog_io::rt::block_on;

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

    #[test]
    fn a_blocking_call_passes_an_earlier_task_only_if_that_could_take_its_bytes() {
        let semaphore = Arc::new(Semaphore::new(100));
        let taken = semaphore.try_take(80).expect("fits");
        let mut of_task = Box::pin(semaphore.take(50));
        assert!(of_task.as_mut().now_or_never().is_none());

        let passes = || block_on(async { semaphore.take(10).now_or_never().is_some() });
        assert!(!passes());
        drop(taken);
        assert!(passes());
        assert!(semaphore.take(10).now_or_never().is_none());
    }
}
