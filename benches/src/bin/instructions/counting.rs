//! The part of a work that callgrind counts.

use std::hint::black_box;

/// Runs the work twice, each time with a new input, and counts the second run. The first one fills caches and detects the CPU.
pub(crate) fn count<I>(mut prepare: impl FnMut() -> I, mut work: impl FnMut(I)) {
    work(prepare());
    let mut input = Some(prepare());
    counted(&mut || input.take().into_iter().for_each(&mut work));
}

/// The name of this function is an argument of callgrind. It must stay a function of its own, and return after the work.
#[inline(never)]
pub(crate) fn counted(work: &mut dyn FnMut()) {
    work();
    black_box(());
}

pub(crate) fn nothing() {}
