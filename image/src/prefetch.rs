//! Reads memory before it is needed. The parts of a large image are in no cache, and the processor waits for each of them in turn. In a
//! short loop that does nothing else, it waits for many at the same time.

use std::collections::VecDeque;
use std::hint::black_box;

/// The number of items that are read at once.
pub(crate) const WINDOW: usize = 32;

/// The same items. `touch` gets each one earlier, and returns something that depends on the memory that the item will need.
pub(crate) fn prefetched<T>(
    mut items: impl Iterator<Item = T>,
    touch: impl Fn(&T) -> usize,
) -> impl Iterator<Item = T> {
    let mut window = VecDeque::new();
    std::iter::from_fn(move || {
        if window.is_empty() {
            window.extend(items.by_ref().take(WINDOW));
            touch_all(&window, &touch);
        }
        window.pop_front()
    })
}

#[inline(always)]
pub(crate) fn touch_all<T>(items: impl IntoIterator<Item = T>, touch: impl Fn(T) -> usize) {
    black_box(items.into_iter().fold(0, |all, item| all ^ touch(item)));
}

/// Depends on the first and the last byte.
#[inline(always)]
pub(crate) fn touch_bytes(bytes: impl AsRef<[u8]>) -> usize {
    bytes.as_ref().first().zip(bytes.as_ref().last()).map_or(0, |(first, last)| usize::from(first ^ last))
}

/// Depends on each cache line.
#[inline(always)]
pub(crate) fn touch_each_line(bytes: &[u8]) -> usize {
    const LINE_BYTES: usize = 64;
    let (lines, _) = bytes.as_chunks::<LINE_BYTES>();
    lines.iter().fold(touch_bytes(bytes), |all, line| all ^ usize::from(line[LINE_BYTES - 1]))
}
