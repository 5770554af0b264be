//! The verdict on a disk. It depends on the time within which 99 of 100 appends end: while one waits for the disk, all changes of
//! the cluster's metadata wait.

use crate::base::clock::latency;
use crate::base::exit::Exit;
use std::time::Duration;

/// Up to this latency, the disk is not what a change of the metadata waits for: a change also needs the network, and a follower
/// that appends it.
const GOOD_MAX: Duration = Duration::from_millis(10);
/// Above this latency, a controller that writes a vote and an epoch has used a good part of the second (by default) in which it
/// must win its election.
const SLOW_MAX: Duration = Duration::from_millis(100);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    Good,
    Slow,
    TooSlow,
}

impl Verdict {
    /// The verdict on a disk on which 99 of 100 appends ended within `p99`.
    pub(crate) fn of(p99: Duration) -> Verdict {
        match p99 {
            _ if p99 <= GOOD_MAX => Verdict::Good,
            _ if p99 <= SLOW_MAX => Verdict::Slow,
            _ => Verdict::TooSlow,
        }
    }

    /// The name in JSON.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Verdict::Good => "good",
            Verdict::Slow => "slow",
            Verdict::TooSlow => "tooSlow",
        }
    }

    pub(crate) fn exit(self) -> Exit {
        match self {
            Verdict::Good => Exit::SOUND,
            Verdict::Slow | Verdict::TooSlow => Exit::FINDINGS,
        }
    }

    /// The sentences for an operator.
    pub(crate) fn text(self, p99: Duration) -> String {
        let shown = latency(p99);
        match self {
            Verdict::Good => {
                format!("This disk is good for a controller: 99 of 100 appends took at most {shown}.")
            }
            Verdict::Slow => format!(
                "This disk is slow for a controller: one of 100 appends took more than {shown}. Small clusters work.\n\
                 Run it again when nothing else uses the disk. If it is still slow, use a disk that no other program writes to."
            ),
            Verdict::TooSlow => format!(
                "This disk is too slow for a controller: one of 100 appends took more than {shown}. Changes of the cluster will \
                 wait, and leaders can lose their elections.\n\
                 Run it again when nothing else uses the disk. If it is still too slow, use a local SSD that no other program \
                 writes to."
            ),
        }
    }
}

/// The limits and exit statuses.
pub(super) fn help() -> String {
    let good = GOOD_MAX.as_millis();
    let slow = SLOW_MAX.as_millis();
    format!(
        "Verdict, by the time within which 99 of 100 appends are durable:\n  \
         good      at most {good} ms\n  \
         slow      at most {slow} ms\n  \
         too slow  more"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_verdict_depends_on_the_slowest_of_most_appends() {
        let cases = [
            (10_000, Verdict::Good, "good", Exit::SOUND),
            (10_001, Verdict::Slow, "slow", Exit::FINDINGS),
            (100_000, Verdict::Slow, "slow", Exit::FINDINGS),
            (100_001, Verdict::TooSlow, "tooSlow", Exit::FINDINGS),
        ];
        for (micros, verdict, name, exit) in cases {
            let found = Verdict::of(Duration::from_micros(micros));
            assert_eq!((found, found.name(), found.exit()), (verdict, name, exit), "{micros} µs");
        }
    }
}
