//! The rows of the table: printed after each measurement, and together as Markdown.

use crate::logs::version;
use kraftlog_benches::clock::Spent;
use kraftlog_benches::guard::{Guard, MOVED};
use kraftlog_benches::page::Figure;
use kraftlog_benches::pairs::Pairs;
use std::fmt::Write as _;
use std::path::Path;

/// What one operation of a row is.
#[derive(Clone, Copy)]
pub(crate) enum Unit {
    Append,
    MiB,
    Records,
    Open,
}

struct Row {
    figure: Figure,
    is_valid: bool,
}

pub(crate) struct Table {
    guard: Guard,
    rows: Vec<Row>,
    is_quick: bool,
}

impl Table {
    pub(crate) fn new(base: &Path, is_quick: bool) -> Table {
        println!("files in {}", base.display());
        println!("{:<28} {:<18} {:>14} {:>14} {:>7}", "what", "other log", "kraftlog", "other log", "ratio");
        Table { guard: Guard::new(base), rows: Vec::new(), is_quick }
    }

    /// The number of pairs for a row that has `rounds` in a complete run.
    pub(crate) fn rounds(&self, rounds: usize) -> usize {
        if self.is_quick { rounds.div_ceil(4) } else { rounds }
    }

    /// Measures a row and prints it.
    pub(crate) fn add(&mut self, what: &str, rival: &str, unit: Unit, measure: impl FnMut() -> Pairs) {
        let (pairs, moved) = self.guard.watch_until_valid(measure);
        let rival = format!("{rival} {}", version(rival)).trim_end().to_owned();
        let work = if let Unit::MiB = unit { f64::from(1 << 20) } else { 1.0 };
        let seconds = [pairs.ours, pairs.theirs].map(|side| side.wall.as_secs_f64());
        let figure = Figure { ratio: 1.0 / pairs.ratio, ..Figure::of_costs(what, &rival, work, seconds) };
        let row = Row { figure, is_valid: moved <= MOVED };
        let note =
            if row.is_valid { String::new() } else { format!(" (not valid: the disk changed {moved:.1}x)") };
        println!(
            "{:<28} {:<18} {:>14} {:>14} {:>7.2}{note}",
            what,
            rival,
            shown(pairs.ours, unit),
            shown(pairs.theirs, unit),
            row.figure.ratio
        );
        self.rows.push(row);
    }

    /// The number of rows during which the speed of the disk changed.
    pub(crate) fn invalid(&self) -> usize {
        self.rows.iter().filter(|row| !row.is_valid).count()
    }

    pub(crate) fn figures(&self) -> Vec<Figure> {
        self.rows.iter().map(|row| row.figure.clone()).collect()
    }

    /// The ratios, with one line for each measurement and one column for each log.
    pub(crate) fn markdown(&self) -> String {
        let (mut whats, mut rivals) = (Vec::new(), Vec::new());
        let figures = self.figures();
        for Figure { name, peer, .. } in &figures {
            if !whats.contains(&name) {
                whats.push(name);
            }
            if !rivals.contains(&peer) {
                rivals.push(peer);
            }
        }
        let mut text = "2.00 means that kraftlog is twice as fast; `-`: not measured.\n\n\
                        | speed of kraftlog relative to |"
            .to_owned();
        rivals.iter().for_each(|rival| text += &format!(" {rival} |"));
        text += &format!("\n| --- |{}\n", " ---: |".repeat(rivals.len()));
        for what in whats {
            let _ = write!(text, "| {what} |");
            for rival in &rivals {
                let row = figures.iter().find(|row| row.name == *what && row.peer == **rival);
                text += &row.map_or(" - |".to_owned(), |row| format!(" {:.2} |", row.ratio));
            }
            text.push('\n');
        }
        text
    }
}

fn shown(each: Spent, unit: Unit) -> String {
    let seconds = each.wall.as_secs_f64();
    match unit {
        Unit::Append => format!("{:.0} /s", 1.0 / seconds),
        Unit::MiB => format!("{:.0} MiB/s", 1.0 / seconds),
        Unit::Records => format!("{:.2} M/s", 1e-6 / seconds),
        Unit::Open => format!("{:.1} ms", 1e3 * seconds),
    }
}
