//! The bytes of a leader's newest appends, which decide about its room. No I/O.

use crate::values::ids::Offset;
use std::collections::VecDeque;

/// Small appends share an entry, so there are about this many.
const ENTRIES: usize = 16;

#[derive(Default)]
pub(crate) struct Backlog {
    /// The appends after this offset are within the limit.
    pub(crate) end_for_room: Offset,
    /// Their ends and bytes.
    entries: VecDeque<(Offset, usize)>,
}

impl Backlog {
    pub(crate) fn push(&mut self, end: Offset, bytes: usize, bytes_max: usize) {
        match self.entries.back_mut().filter(|(_, last)| *last < bytes_max / ENTRIES) {
            Some(last) => *last = (end, last.1 + bytes),
            None => self.entries.push_back((end, bytes)),
        }

        while self.entries.iter().map(|(_, bytes)| bytes).sum::<usize>() > bytes_max {
            (self.end_for_room, _) = self.entries.pop_front().expect("an entry has these bytes");
        }
    }
}
