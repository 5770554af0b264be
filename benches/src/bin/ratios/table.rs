//! The rows with their goals. Each one is printed after its measurement.
//!
//! The ratio is the value of kraftlog divided by that of the other side. So lower is better in a row of
//! durations, and higher is better in a row of rates. The two columns before it are separate medians, so the
//! ratio is not their quotient. *CPU* is the CPU time of kraftlog, relative to that of the other side.

use kraftlog_benches::clock::{self, Spent};
use kraftlog_benches::guard::{Guard, MOVED};
use kraftlog_benches::page::{Figure, Selection};
use kraftlog_benches::pairs::Pairs;
use std::path::Path;

/// The goal for a ratio.
#[derive(Clone, Copy)]
pub(crate) enum Goal {
    AtMost(f64),
    AtLeast(f64),
    None,
}

/// How a row shows the two sides.
#[derive(Clone, Copy)]
pub(crate) enum Unit {
    /// Duration of one operation. The ratio is our duration to theirs.
    Time,
    /// Operations per second. The ratio is our rate to theirs.
    Rate,
    /// MB per second, with this many bytes per operation. The ratio is our rate to theirs.
    Bytes(u64),
}

/// The other side of a row.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Other {
    PlainCalls,
    /// kraftlog with the portable back end.
    Portable,
}

impl Other {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Other::PlainCalls => "plain calls",
            Other::Portable => "portable",
        }
    }
}

pub(crate) struct Row {
    pub(crate) other: Other,
    pub(crate) what: String,
    pub(crate) backend: String,
    pub(crate) unit: Unit,
    pub(crate) goal: Goal,
    pub(crate) pairs: Pairs,
    /// The factor by which the speed of the disk changed meanwhile.
    pub(crate) moved: f64,
}

impl Row {
    pub(crate) fn is_valid(&self) -> bool {
        self.moved <= MOVED
    }

    pub(crate) fn figure(&self) -> Figure {
        let name = name_on_page(&self.backend, &self.what);
        let work = if let Unit::Bytes(bytes) = self.unit { bytes as f64 } else { 1.0 };
        Figure::of_pairs(&name, self.other.name(), work, &self.pairs)
    }

    fn ratio(&self) -> f64 {
        if let Unit::Time = self.unit { self.pairs.ratio } else { self.speed() }
    }

    /// Our speed relative to that of the bare calls.
    fn speed(&self) -> f64 {
        1.0 / self.pairs.ratio
    }

    fn shown(&self, side: Spent) -> String {
        let seconds = side.wall.as_secs_f64();
        match self.unit {
            Unit::Time => clock::shown(side.wall),
            Unit::Rate => format!("{:.0} /s", 1.0 / seconds),
            Unit::Bytes(bytes) => format!("{:.0} MB/s", bytes as f64 / seconds / 1e6),
        }
    }

    /// Our CPU time relative to that of the bare calls.
    fn cpu(&self) -> String {
        let (ours, bare) = (self.pairs.ours.cpu, self.pairs.theirs.cpu);
        if bare.is_zero() { "-".to_owned() } else { format!("{:.2}", ours.div_duration_f64(bare)) }
    }

    /// The goal, and whether it is met.
    fn verdict(&self) -> (String, &'static str) {
        let (goal, is_met) = match self.goal {
            Goal::AtMost(goal) => (format!("<= {goal}"), self.ratio() <= goal),
            Goal::AtLeast(goal) => (format!(">= {goal}"), self.ratio() >= goal),
            Goal::None => return ("-".to_owned(), ""),
        };
        (goal, if is_met { "met" } else { "missed" })
    }
}

pub(crate) struct Table {
    guard: Guard,
    rows: Vec<Row>,
    is_quick: bool,
    /// If this is set, only these rows are measured.
    page: Option<Selection>,
    other: Other,
}

impl Table {
    pub(crate) fn new(base: &Path, is_quick: bool, page: Option<Selection>) -> Table {
        let mut guard = Guard::new(base);
        if page.is_some() {
            guard.limit_repeats(Selection::REPEAT_TIME);
        }

        println!("{}", kraftlog_benches::machine::describe(base));
        println!("files in {}; one bare 4 KiB sync takes {}", base.display(), clock::shown(guard.last()));
        Table { guard, rows: Vec::new(), is_quick, page, other: Other::PlainCalls }
    }

    /// Sets the other side of the next rows, and prints their heading.
    pub(crate) fn compare_with(&mut self, other: Other) {
        self.other = other;
        println!(
            "{:<52} {:<9} {:>12} {:>12} {:>7} {:>8} {:>7} {:>9} {:>9}",
            "what",
            "back end",
            "kraftlog",
            other.name(),
            "ratio",
            "goal",
            "CPU",
            "p99",
            "their p99"
        );
    }

    /// Writes the valid rows to the page, if this run is for it.
    pub(crate) fn publish(&self) {
        let figures = Vec::from_iter(self.rows.iter().filter(|row| row.is_valid()).map(Row::figure));
        match &self.page {
            Some(page) => page.publish(&figures),
            None => println!("docs/performance.md is not updated: that needs --page"),
        }
    }

    /// The number of pairs for a row that has `rounds` in a complete run.
    pub(crate) fn rounds(&self, rounds: usize) -> usize {
        if self.is_quick { rounds.div_ceil(5) } else { rounds }
    }

    /// Bytes of the records in a snapshot.
    pub(crate) fn snapshot_bytes(&self) -> u64 {
        let bytes = kraftlog_benches::input::checkpoint_bytes();
        if self.is_quick { bytes / 4 } else { bytes }
    }

    /// Measures a row and prints it.
    pub(crate) fn add(
        &mut self,
        what: impl Into<String>,
        backend: &str,
        unit: Unit,
        goal: Goal,
        measure: impl FnMut() -> Pairs,
    ) {
        let what = what.into();
        if self
            .page
            .as_ref()
            .is_some_and(|page| !page.contains(&name_on_page(backend, &what), self.other.name()))
        {
            return;
        }

        let (pairs, moved) = self.guard.watch_until_valid(measure);
        // The goals of io_uring are relative to the portable back end.
        let goal = if self.other == Other::PlainCalls && backend == "uring" { Goal::None } else { goal };
        let row = Row { other: self.other, what, backend: backend.to_owned(), unit, goal, pairs, moved };

        let [p99, their_p99] =
            [pairs.ours, pairs.theirs].map(|side| side.p99.map_or("-".to_owned(), clock::shown));
        let (goal, verdict) = row.verdict();
        let note = if row.is_valid() {
            String::new()
        } else {
            format!(" (not valid: the disk changed {moved:.1}x)")
        };
        println!(
            "{:<52} {:<9} {:>12} {:>12} {:>7.2} {goal:>8} {:>7} {p99:>9} {their_p99:>9} {verdict}{note}",
            row.what,
            row.backend,
            row.shown(pairs.ours),
            row.shown(pairs.theirs),
            row.ratio(),
            row.cpu()
        );
        self.rows.push(row);
    }
}

fn name_on_page(backend: &str, what: &str) -> String {
    format!("{backend}: {what}")
}
