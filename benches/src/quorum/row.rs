//! What is measured, written as `VOTERSxOBSERVERSxPARTITIONSxTASKSxRECORDS[,mixed][,look][,reader]`.
//!
//! Each task sets the leaders of random partitions, and waits for its commit. An observer fetches, stores
//! nothing, and pauses for 1 ms.
//!
//! - `,mixed`: the cluster has topics of many sizes, configs, and ACLs. Of 20 records, 7 set a config, or
//!   create or remove a topic, its partition, or an ACL.
//! - `,look`: a task reads a partition in `Leadership::image` before each append.
//! - `,reader`: each voter runs [the loop of a broker](super::Reader), as a task beside the clients.
//!
//! Each row runs once for each [`Way`](super::Way). With `default`, the log lanes have threads. With
//! `helper` and `ring`, they are tasks, and only with `ring` do they append through io_uring.

use super::Mix;
use std::fmt;

const DEFAULTS: [&str; 14] = [
    "1x0x10000x1x1",
    "1x0x10000x1x1,reader",
    "1x0x1000000x64x1",
    "1x0x1000000x64x1,look",
    "1x0x1000000x8x1000",
    "1x0x1000000x8x1000,reader",
    "3x0x10000x1x1",
    "3x0x10000x1x1,reader",
    "3x0x100000x64x1",
    "3x0x100000x64x1,reader",
    "3x500x10000x8x1",
    "1x0x1000000x64x1,mixed",
    "1x0x1000000x8x1000,mixed",
    "3x0x100000x64x1,mixed",
];

/// A quorum, its cluster, and its clients.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Row {
    /// Nodes with a log and a loader.
    pub voters: usize,
    /// Nodes that only fetch. They need at least two voters, because they copy the request of a follower.
    pub observers: usize,
    /// The size of the cluster.
    pub partitions: usize,
    /// Clients. Each one waits for its commit, and then appends again.
    pub tasks: usize,
    /// The records in one append.
    pub records: usize,
    /// The types of the records.
    pub mix: Mix,
    /// Whether a client reads a partition in `Leadership::image` before each append, as a controller would.
    pub looks: bool,
    /// Whether each voter runs the loop of a broker.
    pub has_reader: bool,
}

impl Row {
    /// `None` if the text is not a row that can run.
    pub fn parse(text: &str) -> Option<Row> {
        let mut words = text.split(',');
        let numbers: Option<Vec<usize>> = words.next()?.split('x').map(|word| word.parse().ok()).collect();
        let [voters @ (1..), observers, partitions @ (1..), tasks @ (1..), records @ (1..)] = numbers?[..]
        else {
            return None;
        };

        let (mix, looks, has_reader) = (Mix::Plain, false, false);
        let mut row = Row { voters, observers, partitions, tasks, records, mix, looks, has_reader };
        for word in words {
            match word {
                "mixed" => row.mix = Mix::Mixed,
                "look" => row.looks = true,
                "reader" => row.has_reader = true,
                _ => return None,
            }
        }
        (observers == 0 || voters > 1).then_some(row)
    }

    /// The same row without `,reader`.
    pub fn without_reader(self) -> Row {
        Row { has_reader: false, ..self }
    }

    /// The rows of a complete run.
    pub fn defaults() -> Vec<Row> {
        DEFAULTS.map(|text| Row::parse(text).expect("a valid row")).to_vec()
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Row { voters, observers, partitions, tasks, records, .. } = self;
        let mixed = if self.mix == Mix::Mixed { ",mixed" } else { "" };
        let look = if self.looks { ",look" } else { "" };
        let reader = if self.has_reader { ",reader" } else { "" };
        write!(f, "{voters}x{observers}x{partitions}x{tasks}x{records}{mixed}{look}{reader}")
    }
}
