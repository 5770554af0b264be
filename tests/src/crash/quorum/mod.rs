//! Random histories of three or five controllers, each on a machine of its own, in a static or a dynamic quorum.
//! In a third of them, the nodes are *distant*: their links have delay and bandwidth, their syncs are slow,
//! and one or two brokers follow the quorum.
//!
//! A node has only a network, and runs the loop of `kraftlog::quorum`. Beside that, it sometimes campaigns or
//! applies an answer itself. Each call runs in a task that can be delayed at
//! every await, by up to half a second, and the node has no lock around its calls.
//!
//! - `parts`: the course of a history. `progress`: the part in which only a majority is healed.
//!   `catch_up`: the part in which a node is behind, on a link that is slow or fails.
//!   `deposed`: the part in which a leader with a successor gets reads.
//! - `setup`, `cluster`, `faults`, and `disk_fault`: the machines, and what happens to them.
//! - `world`, `node`, `network`, and `links`: tasks and messages. `running`, `election`, `leader`, `register`,
//!   `replication`, `answers`, `subscriber`, and `snapshots` have the tasks.
//! - `ledger`: the judge, with the list of the invariants. `view`, `writes`, and `records` bring its observations.
//! - `delay`, `watchdog`: late tasks, and a thread that is blocked.
//!
//! For three simulated seconds, nodes close, die, lose power, have a full disk or a wrong clock, and begin elections. The network splits, and it loses,
//! delays, and repeats requests and answers. Futures are dropped, and snapshots are damaged. Leaders read, compare and set,
//! upgrade a static quorum, change voters and addresses, resign, and leave transactions open.
//!
//! In these histories, a thread that blocks for 30 real seconds counts as a deadlock. They have limits. Tasks switch only at awaits; the
//! loom models of the engine cover threads. A disk call fails only for lack of space, and never during a
//! start. Messages go by ids, not by addresses. A node loses its log only in `deposed`. One that has lost
//! its last snapshot does not start again.

mod answers;
mod catch_up;
mod cluster;
mod delay;
mod deposed;
mod disk_fault;
mod election;
mod faults;
mod leader;
mod ledger;
mod links;
mod network;
mod node;
mod parts;
mod progress;
mod records;
mod register;
mod replication;
mod running;
mod setup;
mod snapshots;
mod subscriber;
mod view;
mod watchdog;
mod world;
mod writes;

use super::exhaustive::hash;
use super::report::{Tally, Violation};
use cluster::Cluster;
use kraftlog_io::sim::{FileSystem, SimDisk};

/// A tick takes less than a millisecond of real time. After this many seconds without one, the thread is blocked.
const BLOCKED_SECONDS: u32 = 30;

/// Explores history `number` of a seed. After a deadlock, the thread of the history stays until the process ends.
pub fn history(seed: u64, number: u64, tally: &mut Tally) -> Option<Violation> {
    let rng = fastrand::Rng::with_seed(seed ^ hash(&format!("quorum {number}")));
    let (ticks, ended) =
        watchdog::run(BLOCKED_SECONDS, move |ticks| Cluster::new(rng, ticks).run(number % 5 < 3));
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
        history: "a quorum; --trace prints its events".to_owned(),
        at: format!("{ticks} ms after the start"),
        disk,
    })
}
