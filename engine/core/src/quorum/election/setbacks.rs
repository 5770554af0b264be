//! The back-off of a node whose leaderships do not commit. No I/O.
//!
//! If the disks or links of all voters are slow, the next leader is no better. So each such leadership in a
//! row has twice the time of the one before. But the fault may also be in this node, such as a link that works
//! one way. So it also skips more and more campaigns.

use crate::sync::backoff::Backoff;
use crate::values::ids::Offset;

/// With Kafka's timers, that is about three minutes.
const TIME_FACTOR_MAX: u32 = 64;
/// The node campaigns at least once in this many turns.
const TURNS_MAX: u32 = 8;

#[derive(Default)]
pub(crate) struct Setbacks {
    /// It counts a leadership from its start.
    leaderships: Backoff,
    /// At the last campaign or check. Between two leaderships, each commit is progress.
    high_watermark: Offset,
    turns: u32,
}

impl Setbacks {
    /// True if the node skips this campaign.
    pub(super) fn skips_campaign(&mut self, high_watermark: Offset) -> bool {
        if std::mem::replace(&mut self.high_watermark, high_watermark) != high_watermark {
            self.leaderships.reset();
        }
        self.turns += 1;
        self.turns < TURNS_MAX.min(self.time_factor() / 2)
    }

    /// `periods` is the duration of the election, in periods of a check. The first commit needs about as many
    /// slow writes, and each further election would cost that time again. So the back-off starts there.
    pub(crate) fn begin_leadership(&mut self, periods: u32) {
        self.turns = 0;
        self.leaderships.fail();
        while self.time_factor() < TIME_FACTOR_MAX.min(periods.saturating_mul(2)) {
            self.leaderships.fail();
        }
    }

    /// A slow commit is no progress, because the next one needs as much time. After a quick one, only this
    /// leadership counts.
    pub(crate) fn note_check(&mut self, high_watermark: Offset, has_quick_commit: bool) {
        self.high_watermark = high_watermark;
        if has_quick_commit {
            self.leaderships.reset();
            self.leaderships.fail();
        }
    }

    /// The factor for the time that the newest leadership gets.
    pub(crate) fn time_factor(&self) -> u32 {
        self.leaderships.factor(2 * TIME_FACTOR_MAX).div_ceil(2)
    }
}
