//! The metadata log of a node must explain the partitions on its disks. A proof that it does not is refused, and a suspicion is a warning.

mod lost_moves;
#[cfg(feature = "observe")]
mod node_states;
mod older_log;
mod partitions_of_kafka;

use crate::support::{Place, Ran};

fn run(place: &Place, line: &str) -> Ran {
    place.run(&Vec::from_iter(line.split(' ').chain(["-c", "c"])))
}
