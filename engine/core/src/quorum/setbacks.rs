//! What a node remembers of its leaderships that could not commit. No I/O.
//!
//! A node whose links work one way can win elections, but too few voters can fetch from it. Two such nodes
//! would lead in turn for ever, and keep the timers of the sound ones from ending. So such a node leaves out
//! a few campaigns, unless it hears of a commit.

use crate::values::ids::Offset;
use std::time::Duration;

/// Fewer leaderships in a row without a commit can be bad luck.
const LEADERSHIPS_WITHOUT_COMMIT: u32 = 3;
/// Meanwhile, a rival fails its check, and the timers of its followers end.
const CAMPAIGNS_LEFT_OUT: u32 = 5;

#[derive(Default)]
pub(super) struct Setbacks {
    /// How long this node had waited when it stepped down because of a disk; see `quorum_check.rs`.
    pub(super) waited_for_disk: Option<Duration>,
    /// The two counts hold while the high watermark stays here.
    high_watermark: Offset,
    leaderships: u32,
    campaigns_to_leave_out: u32,
}

impl Setbacks {
    pub(super) fn begin_leadership(&mut self, high_watermark: Offset) {
        self.forget_after_commit(high_watermark);
        self.leaderships += 1;
        if self.leaderships >= LEADERSHIPS_WITHOUT_COMMIT {
            self.let_others_campaign(high_watermark);
        }
    }

    pub(super) fn let_others_campaign(&mut self, high_watermark: Offset) {
        self.forget_after_commit(high_watermark);
        self.campaigns_to_leave_out = CAMPAIGNS_LEFT_OUT;
    }

    /// True if the node leaves this campaign out.
    pub(super) fn leave_out_campaign(&mut self, high_watermark: Offset) -> bool {
        self.forget_after_commit(high_watermark);
        let leaves_out = self.campaigns_to_leave_out > 0;
        self.campaigns_to_leave_out -= u32::from(leaves_out);
        leaves_out
    }

    fn forget_after_commit(&mut self, high_watermark: Offset) {
        if std::mem::replace(&mut self.high_watermark, high_watermark) != high_watermark {
            (self.leaderships, self.campaigns_to_leave_out) = (0, 0);
        }
    }
}
