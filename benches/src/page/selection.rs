//! The rows that a program measures for the page, if a single row may fail.
//!
//! A row without a valid figure becomes empty, and the page leaves it out. A later run on the same machine can fill it. So the rows of a
//! program never mix two machines.
//!
//! A run spends at most one minute on repeating rows that are not valid; `members` repeats none.

use super::{Figure, fill, is_row_of, list, machine, read_runs, run_of, text, write};
use crate::input::CHECKPOINT_MIB_ENV;
use serde_json::{Value, json};
use std::time::Duration;

/// Some rows of one program in `docs/performance.json`.
#[derive(Debug)]
pub struct Selection {
    program: &'static str,
    machine: String,
    rows: Vec<Value>,
}

impl Selection {
    /// The time that such a run may take to repeat rows that are not valid.
    pub const REPEAT_TIME: Duration = Duration::from_secs(60);

    /// All rows of `program`, or only those that have no figure from this machine.
    ///
    /// # Panics
    /// If an environment variable changes what the rows measure.
    pub fn new(program: &'static str, is_missing_only: bool) -> Selection {
        for name in ["KRAFTLOG_IO", CHECKPOINT_MIB_ENV] {
            assert!(std::env::var_os(name).is_none(), "the page needs the default settings; unset {name}");
        }
        Selection::of(&mut read_runs(), program, machine(), is_missing_only)
    }

    /// True if the row with this name and this peer is to be measured.
    pub fn contains(&self, name: &str, peer: &str) -> bool {
        self.rows.iter().any(|row| is_row_of(row, name, peer))
    }

    /// Updates the selected rows, and writes the files.
    ///
    /// # Panics
    /// On any I/O error.
    pub fn publish(&self, figures: &[Figure]) {
        let mut runs = read_runs();
        self.update(&mut runs, figures);
        write(&runs);
    }

    fn of(runs: &mut Value, program: &'static str, machine: String, is_missing_only: bool) -> Selection {
        let run = run_of(runs, program);
        let mut rows = list(&run["rows"]).to_vec();

        if is_missing_only && run["machine"] == machine {
            rows.retain(|row| row["ratio"].is_null());
        }
        Selection { program, machine, rows }
    }

    fn update(&self, runs: &mut Value, figures: &[Figure]) {
        let run = run_of(runs, self.program);
        run["machine"] = json!(self.machine);

        let rows = run["rows"].as_array_mut().into_iter().flatten();
        for row in rows.filter(|row| self.contains(text(row, "name"), text(row, "peer"))) {
            if !fill(row, figures) {
                println!(
                    "no valid figure for {} beside {}; run again with --missing",
                    row["name"], row["peer"]
                );
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_without_a_figure_is_empty_until_the_same_machine_fills_it() {
        let row = |name| json!({ "name": name, "peer": "redb", "ratio": 9.0 });
        let mut runs = json!([{ "program": "one", "machine": "there", "rows": [row("open"), row("read")] }]);
        let mut measure = |name, cost| {
            let missing = Selection::of(&mut runs, "one", "here".to_owned(), true);
            missing.update(&mut runs, &[Figure::of_costs(name, "redb", 1.0, [1.0, cost])]);
            [0, 1].map(|row| runs[0]["rows"][row]["ratio"].as_f64())
        };

        assert_eq!(measure("open", 2.0), [Some(2.0), None]);
        assert_eq!(measure("read", 3.0), [Some(2.0), Some(3.0)]);
    }
}
