//! How long the groups of one leadership wait for their commit. Each group is one sample: its oldest append.
//!
//! Both calls run in steps that have the lock of the log's state anyway, and neither allocates.

use crate::metrics::latency::Latencies;
use crate::metrics::recent::RecentLatencies;
use crate::values::ids::Offset;
use kraftlog_io::Rt;
use std::collections::VecDeque;
use std::time::Duration;

/// Further groups give no sample until the next commit, so a leader without a majority needs no more memory.
const WAITING_MAX: usize = 1024;

#[derive(Debug)]
pub(crate) struct CommitTimes {
    /// The end of each group, and the time of its first call. The oldest comes first.
    waiting: VecDeque<(Offset, Duration)>,
    pub(crate) recent: RecentLatencies,
}

impl CommitTimes {
    pub(crate) fn new() -> CommitTimes {
        CommitTimes { waiting: VecDeque::with_capacity(WAITING_MAX), recent: RecentLatencies::default() }
    }

    pub(crate) fn add_group(&mut self, end: Offset, called: Duration) {
        if self.waiting.len() < WAITING_MAX {
            self.waiting.push_back((end, called));
        }
    }

    /// Records the groups that are committed now. It reads the clock only if there is one.
    pub(crate) fn record_up_to(&mut self, high_watermark: Offset, rt: &dyn Rt, all: &Latencies) {
        let committed = self.waiting.partition_point(|(end, _)| *end <= high_watermark);
        if committed == 0 {
            return;
        }

        let now = rt.monotonic();
        for (_, called) in self.waiting.drain(..committed) {
            let latency = now.saturating_sub(called);
            all.record(latency);
            self.recent.record(latency, now);
        }
    }
}
