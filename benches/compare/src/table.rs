//! The rows of the table. Each one is printed after its measurement.

use crate::logs::version;
use crate::options::Options;
use kraftlog_benches::clock::{self, Spent};
use kraftlog_benches::guard::{Guard, MOVED};
use kraftlog_benches::page::{Figure, Selection};
use kraftlog_benches::pairs::Pairs;
use std::path::Path;
use std::time::Duration;

/// How a row shows the two sides.
#[derive(Clone, Copy)]
pub(crate) enum Unit {
    /// The duration of one operation.
    Time,
    /// Appends or records per second, with this many in each operation.
    Rate(usize),
    /// MB per second, with this many bytes in each operation.
    Bytes(u64),
}

impl Unit {
    fn work(self) -> f64 {
        match self {
            Unit::Time => 1.0,
            Unit::Rate(items) => items as f64,
            Unit::Bytes(bytes) => bytes as f64,
        }
    }

    fn shown(self, each: Spent) -> String {
        let rate = self.work() / each.wall.as_secs_f64();
        match self {
            Unit::Time => clock::shown(each.wall),
            Unit::Rate(_) => format!("{rate:.0} /s"),
            Unit::Bytes(_) => format!("{:.0} MB/s", rate / 1e6),
        }
    }
}

pub(crate) struct Table<'a> {
    options: &'a Options,
    guard: Guard,
    /// The results of the valid rows.
    figures: Vec<Figure>,
}

impl<'a> Table<'a> {
    pub(crate) fn new(base: &Path, options: &'a Options) -> Table<'a> {
        let mut guard = Guard::new(base);
        if options.page.is_some() {
            guard.limit_repeats(Selection::REPEAT_TIME);
        }

        println!("{}", kraftlog_benches::machine::describe(base));
        println!("files in {}; a ratio of 2.00 means that kraftlog is twice as fast", base.display());
        println!(
            "{}",
            line([
                "what",
                "other log",
                "ratio",
                "kraftlog",
                "other log",
                "p99",
                "their p99",
                "CPU",
                "their CPU"
            ])
        );
        Table { options, guard, figures: Vec::new() }
    }

    /// The number of rounds for a row that has `rounds` in a complete run.
    pub(crate) fn rounds(&self, rounds: usize) -> usize {
        if self.options.is_quick { rounds.div_ceil(5) } else { rounds }
    }

    /// Measures a row and prints it, if the command line selects it.
    pub(crate) fn add(&mut self, what: &str, rival: &str, unit: Unit, mut measure: impl FnMut() -> Pairs) {
        self.add_sides(vec![(what.to_owned(), ())], rival, unit, |_| vec![measure()]);
    }

    /// As [`add`](Table::add), for several sides of ours with the names of their rows. All are measured if one is selected.
    pub(crate) fn add_sides<S>(
        &mut self,
        sides: Vec<(String, S)>,
        rival: &str,
        unit: Unit,
        mut measure: impl FnMut(&[S]) -> Vec<Pairs>,
    ) {
        let (whats, sides): (Vec<_>, Vec<_>) = sides.into_iter().unzip();
        if !whats.iter().any(|what| self.options.has_row(what, rival)) {
            return;
        }

        let (results, moved) = self.guard.watch_until_valid(|| measure(&sides));
        let rival = format!("{rival} {}", version(rival));

        for (what, pairs) in whats.iter().zip(&results) {
            let figure = Figure::of_pairs(what, rival.trim_end(), unit.work(), pairs);
            let row = row(&figure, pairs, unit);
            if moved <= MOVED {
                println!("{row}");
                self.figures.push(figure);
            } else {
                println!("{row} (not valid: the disk changed {moved:.1}x)");
            }
        }
    }

    /// Writes the valid rows to the page, if this run is for it.
    pub(crate) fn publish(&self) {
        match &self.options.page {
            Some(page) => page.publish(&self.figures),
            None => println!("docs/performance.md is not updated: that needs --page"),
        }
    }
}

fn row(figure: &Figure, pairs: &Pairs, unit: Unit) -> String {
    let time = |time: Duration| if time.is_zero() { "-".to_owned() } else { clock::shown(time) };
    let sides = [pairs.ours, pairs.theirs];

    let ratio = format!("{:.2}", figure.ratio);
    let [ours, theirs] = sides.map(|side| unit.shown(side));
    let [p99, their_p99] = sides.map(|side| time(side.p99.unwrap_or_default()));
    let [cpu, their_cpu] = sides.map(|side| time(side.cpu));
    line([&figure.name, &figure.peer, &ratio, &ours, &theirs, &p99, &their_p99, &cpu, &their_cpu])
}

fn line([what, rival, ratio, ours, theirs, times @ ..]: [&str; 9]) -> String {
    let times = times.map(|time| format!("{time:>10}")).concat();
    format!("{what:<33} {rival:<17} {ratio:>6} {ours:>12} {theirs:>12}{times}")
}
