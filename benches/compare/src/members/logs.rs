//! raft-rs on kraftlog beside raft-rs on raft-engine. Only the logs differ: the Raft, its state, and its threads are the same.

use crate::raft_log::RaftEngine;
use crate::raft_quorum::best_turn;
use crate::store::Store;
use crate::{ROUNDS, raft_restart, valid_figures};
use kraftlog_benches::page::Figure;
use kraftlog_benches::pairs;
use kraftlog_benches::place::in_new_dir;
use kraftlog_benches::quorum::{Length, Row};
use std::path::Path;

/// `Cargo.toml` asks for exactly this version.
pub(crate) const PEER: &str = "raft-engine 0.4.2";
/// Each row with the least size of its entries.
const ROWS: [(&str, usize); 5] = [
    ("3x0x10000x1x1", 0),
    ("3x0x100000x64x1", 0),
    ("1x0x1000000x8x1000", 0),
    ("3x0x100000x64x1", 4096),
    ("1x0x100000x64x1", 4096),
];
const RESTART_ENTRY_BYTES: [usize; 2] = [4096, 256];

/// Runs the rows that are wanted by their names. Returns the valid figures.
pub(crate) fn compare(base: &Path, length: Length, is_wanted: impl Fn(&str) -> bool) -> Vec<Figure> {
    let mut figures = Vec::new();

    for (text, entry_bytes) in ROWS {
        let row = Row::parse(text).expect("a valid row");
        let name =
            if entry_bytes == 0 { text.to_owned() } else { format!("{text}, entries of {entry_bytes} B") };
        if is_wanted(&name) {
            println!("\n{name}");
            let ours = || best_turn::<Store>(base, row, entry_bytes, length);
            let theirs = || best_turn::<RaftEngine>(base, row, entry_bytes, length);
            let measure = || [pairs::without_rests(ROUNDS, ours, theirs)];
            figures.extend(valid_figures(base, [name], PEER, row.records, measure));
        }
    }

    for entry_bytes in RESTART_ENTRY_BYTES {
        let name = format!("restart, entries of {entry_bytes} B");
        let names = [name.clone(), format!("{name}, after a crash")];
        if names.iter().any(|name| is_wanted(name)) {
            println!("\n{name}");
            let measure = || in_new_dir(base, |dir| raft_restart::compare(dir, entry_bytes));
            figures.extend(valid_figures(base, names, PEER, 1, measure));
        }
    }
    figures
}
