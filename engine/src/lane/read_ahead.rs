//! The next answer for a reader that goes through the log in large steps, such as a replay. The read lane prepares it while the
//! reader works on the last one.
//!
//! There is at most one such answer, of at most 8 MiB or one batch. It is used only in the generation in which it was asked for, so it never has removed records.

use crate::values::ids::Offset;
use crate::values::outcome::read::{Fetched, Wanted};
use std::cell::Cell;

#[derive(Default)]
pub(super) struct ReadAhead {
    /// Where the last answer ended.
    end: Cell<Option<Offset>>,
    prepared: Cell<Option<(Wanted, Fetched)>>,
}

impl ReadAhead {
    /// Notes an answer. If it continues the last one, returns what its reader will probably ask for next.
    pub(super) fn after(&self, wanted: Wanted, answer: &Fetched) -> Option<Wanted> {
        let continues = self.end.replace(Some(answer.next)) == Some(wanted.from);
        let has_more = wanted.from < answer.next && answer.next < wanted.limit;
        (continues && has_more && !wanted.is_small()).then_some(Wanted { from: answer.next, ..wanted })
    }

    pub(super) fn keep(&self, wanted: Wanted, answer: Fetched) {
        self.prepared.set(Some((wanted, answer)).filter(|(_, answer)| !answer.bytes.is_empty()));
    }

    /// The prepared answer, if it is right for this read. Otherwise it is dropped.
    pub(super) fn take(&self, wanted: Wanted) -> Option<Fetched> {
        let key = |wanted: Wanted| (wanted.from, wanted.bytes_max, wanted.generation);
        let (expected, answer) = self.prepared.take()?;
        (key(expected) == key(wanted) && answer.next <= wanted.limit).then_some(answer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_next_read_of_a_scan_in_the_same_history_gets_the_prepared_answer() {
        let wanted =
            |from| Wanted { from: Offset(from), limit: Offset(40), bytes_max: 1 << 20, generation: 7 };
        let answer = |from| Fetched { start: Offset(from), next: Offset(from + 10), bytes: "batches".into() };
        let ahead = ReadAhead::default();
        let next =
            [0, 10, 20, 30].map(|from| ahead.after(wanted(from), &answer(from)).map(|next| next.from.0));
        assert_eq!(next, [None, Some(20), Some(30), None]);
        for (asked, is_used) in [
            (wanted(20), true),
            (Wanted { limit: Offset(50), ..wanted(20) }, true),
            (Wanted { limit: Offset(29), ..wanted(20) }, false),
            (Wanted { generation: 8, ..wanted(20) }, false),
            (Wanted { bytes_max: 1, ..wanted(20) }, false),
            (wanted(10), false),
        ] {
            ahead.keep(wanted(20), answer(20));
            assert_eq!(ahead.take(asked).is_some(), is_used, "{asked:?}");
        }
    }
}
