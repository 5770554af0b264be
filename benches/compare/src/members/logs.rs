//! raft-rs on kraftlog beside raft-rs on raft-engine. Only the logs differ: the Raft, its state, and its threads are the same.

use crate::raft_log::RaftEngine;
use crate::raft_quorum::best_turn;
use crate::store::Store;
use crate::{ROUNDS, raft_restart};
use kraftlog_benches::clock::shown;
use kraftlog_benches::pairs::{self, Pairs};
use kraftlog_benches::place::in_new_dir;
use kraftlog_benches::quorum::{Length, Row};
use std::path::Path;

/// Each row with the least size of its entries.
const ROWS: [(&str, usize); 5] = [
    ("3x0x10000x1x1", 0),
    ("3x0x100000x64x1", 0),
    ("1x0x1000000x8x1000", 0),
    ("3x0x100000x64x1", 4096),
    ("1x0x100000x64x1", 4096),
];
const RESTART_ENTRY_BYTES: [usize; 2] = [4096, 256];

/// Runs the rows whose names contain `part`.
pub(crate) fn compare(base: &Path, length: Length, part: &str) {
    for (text, entry_bytes) in ROWS {
        let row = Row::parse(text).expect("a valid row");
        let name =
            if entry_bytes == 0 { text.to_owned() } else { format!("{text}, entries of {entry_bytes} B") };
        if name.contains(part) {
            println!("\n{name}");
            let ours = || best_turn::<Store>(base, row, entry_bytes, length);
            let theirs = || best_turn::<RaftEngine>(base, row, entry_bytes, length);
            print(&name, &pairs::without_rests(ROUNDS, ours, theirs));
        }
    }

    for entry_bytes in RESTART_ENTRY_BYTES {
        let name = format!("restart, entries of {entry_bytes} B");
        if name.contains(part) {
            println!("\n{name}");
            let [closed, died] = in_new_dir(base, |dir| raft_restart::compare(dir, entry_bytes));
            print(&name, &closed);
            print(&format!("{name}, after a crash"), &died);
        }
    }
}

fn print(name: &str, pairs: &Pairs) {
    let [ours, theirs] = [pairs.ours.wall, pairs.theirs.wall].map(shown);
    println!("{name}: {:.2} times as fast as on raft-engine; {ours} and {theirs}", 1.0 / pairs.ratio);
}
