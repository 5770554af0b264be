//! Random histories of three logs, each on a machine of its own, that a small Raft node drives.
//!
//! Each vote, fetch, snapshot transfer, replay, and close is a task that can be delayed at every await. The node has no lock
//! around its calls: where the engine promises to refuse a late call, the node makes that call.
//!
//! - `cluster`: the three machines, and what happens to them.
//! - `node`: tasks and messages. `election`, `replication`, and `snapshots` have the tasks.
//! - `ledger`: what the leaders have appended and committed, and the invariants of Raft.
//! - `delay`, `watchdog`: late tasks, and a thread that is blocked.
//!
//! A task can be delayed by up to half a second. For three simulated seconds, nodes close, die, lose power or network, and
//! begin elections; answers arrive twice; snapshots are damaged. The invariants are:
//!
//! - A node votes once in an epoch, and a restart takes no epoch back. After a vote, no leader of an older epoch extends the
//!   voter's log beyond the candidate's log.
//! - An epoch has one leader, which has all committed records and only appends. Two logs always have each committed record.
//! - A fetch continues the follower's log, and never tells it a lower high watermark. All records below a high watermark are
//!   committed.
//! - A replay returns exactly the committed records. Voters and `kraft.version` are those of the log.
//! - Every open and close succeeds, and every call returns after `close`. After the faults, each node replays a new commit.
//!
//! In these histories, a thread that blocks for 30 real seconds counts as a deadlock. They have limits. Tasks switch only at
//! awaits; the loom models of the engine cover threads. No disk call fails, new voter sets change only endpoints, and a
//! snapshot is damaged only if the node can do without it.

mod cluster;
mod delay;
mod election;
mod ledger;
mod node;
mod records;
mod replication;
mod snapshots;
mod watchdog;

use super::exhaustive::hash;
use super::report::{Tally, Violation};
use cluster::Cluster;
use kraftlog_io::sim::{FileSystem, SimDisk};

/// A tick takes less than a millisecond of real time. After this many seconds without one, the thread is blocked.
const BLOCKED_SECONDS: u32 = 30;

/// Explores history `number` of a seed. After a deadlock, the thread of the history stays until the process ends.
pub fn history(seed: u64, number: u64, tally: &mut Tally) -> Option<Violation> {
    let rng = fastrand::Rng::with_seed(seed ^ hash(&format!("quorum {number}")));
    let (ticks, ended) = watchdog::run(BLOCKED_SECONDS, move |ticks| Cluster::new(rng, ticks).run());
    let (what, disk) = match ended {
        Ok((tried, found)) => {
            tally.add(tried);
            found?
        }
        Err(what) => (what, SimDisk::new(FileSystem::Weak, 0)),
    };
    Some(Violation {
        what,
        replay: format!("--seed {seed} --quorum {number}"),
        history: "three logs; --trace prints their events".to_owned(),
        at: format!("{ticks} ms after the start"),
        disk,
    })
}
