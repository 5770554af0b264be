//! The figures for users. `docs/performance.json` selects the rows and has their values. The table in
//! `docs/performance.md`, its picture, and the table of the README are rendered from it.
//!
//! A program updates its own rows only. Higher is better for each stored number of a row, except for the p99. A row without a ratio is not shown.

mod picture;
mod selection;
mod table;

pub use selection::Selection;

use crate::pairs::Pairs;
use crate::place::{self, must};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

const RUNS_FILE: &str = "docs/performance.json";
/// The table is between these two lines of a page.
const MARKERS: [&str; 2] = ["<!-- figures -->\n", "<!-- /figures -->\n"];

/// One result of a program.
#[derive(Debug, Clone)]
pub struct Figure {
    /// The `name` of its row in `docs/performance.json`.
    pub name: String,
    /// The other side. Its first word identifies it; a version may follow.
    pub peer: String,
    /// The work of kraftlog for each second, or for each unit of space.
    pub ours: f64,
    /// The same for the other side.
    pub theirs: f64,
    /// How many times better kraftlog is. A median over pairs is not the quotient of the two values.
    pub ratio: f64,
    /// The seconds within which 99 of 100 operations ended, ours first.
    pub p99: [Option<f64>; 2],
}

impl Figure {
    /// Both sides do the same `work` at these costs in time or space, ours first.
    pub fn of_costs(name: &str, peer: &str, work: f64, [ours, theirs]: [f64; 2]) -> Figure {
        let (name, peer) = (name.to_owned(), peer.to_owned());
        Figure { name, peer, ours: work / ours, theirs: work / theirs, ratio: theirs / ours, p99: [None; 2] }
    }

    /// Each operation of both sides does this `work`.
    pub fn of_pairs(name: &str, peer: &str, work: f64, pairs: &Pairs) -> Figure {
        let sides = [pairs.ours, pairs.theirs];
        let seconds = sides.map(|side| side.wall.as_secs_f64());
        let p99 = sides.map(|side| side.p99.map(|time| time.as_secs_f64()));
        Figure { ratio: 1.0 / pairs.ratio, p99, ..Figure::of_costs(name, peer, work, seconds) }
    }
}

/// Updates the rows of `program`, and writes the files. Figures without a row are ignored.
///
/// # Panics
/// If a row of the program has no figure, and on any I/O error.
pub fn publish(program: &str, figures: &[Figure]) {
    let mut runs = read_runs();
    update(&mut runs, program, &machine(), figures);
    write(&runs);
}

fn update(runs: &mut Value, program: &str, machine: &str, figures: &[Figure]) {
    let run = run_of(runs, program);
    run["machine"] = json!(machine);

    for row in run["rows"].as_array_mut().into_iter().flatten() {
        let is_filled = fill(row, figures);
        assert!(is_filled, "{program} has not measured this row: {row}");
    }
}

fn run_of<'a>(runs: &'a mut Value, program: &str) -> &'a mut Value {
    let run = runs.as_array_mut().into_iter().flatten().find(|run| run["program"] == program);
    run.unwrap_or_else(|| panic!("performance.json has no program {program}"))
}

/// The version of the peer does not matter.
fn is_row_of(row: &Value, name: &str, peer: &str) -> bool {
    text(row, "name") == name && text(row, "peer").split(' ').next() == peer.split(' ').next()
}

/// Replaces the numbers of a row. If it has no figure, this removes them and returns false.
fn fill(row: &mut Value, figures: &[Figure]) -> bool {
    const KEYS: [&str; 5] = ["ours", "theirs", "ratio", "ours_p99", "theirs_p99"];
    row.as_object_mut().expect("a row is an object").retain(|key, _| !KEYS.contains(&key.as_str()));

    let Some(figure) = figures.iter().find(|one| is_row_of(row, &one.name, &one.peer)) else { return false };
    row["peer"] = json!(figure.peer);

    let values = [figure.ours, figure.theirs, figure.ratio].map(Some).into_iter().chain(figure.p99);
    for (key, value) in KEYS.into_iter().zip(values) {
        if let Some(value) = value {
            // With few digits, a number is read again exactly as it was written.
            row[key] = json!(format!("{value:.5e}").parse::<f64>().expect("a number"));
        }
    }
    true
}

/// The rows of a run that have a figure.
fn shown_rows(run: &Value) -> impl Iterator<Item = &Value> {
    list(&run["rows"]).iter().filter(|row| !row["ratio"].is_null())
}

/// The name and the content of each file.
fn render(runs: &Value) -> [(&'static str, String); 4] {
    let shown = Value::from_iter(list(runs).iter().filter(|run| shown_rows(run).next().is_some()).cloned());
    [
        (RUNS_FILE, format!("{runs:#}\n")),
        with_table("docs/performance.md", &table::markdown(&shown)),
        with_table("README.md", &table::for_readme(&shown)),
        ("docs/performance.svg", picture::svg(&shown)),
    ]
}

fn with_table(name: &'static str, table: &str) -> (&'static str, String) {
    let ([begin, end], page) = (MARKERS, read(name));
    let (before, rest) = page.split_once(begin).unwrap_or_else(|| panic!("{name} lacks {begin}"));
    let (_, after) = rest.split_once(end).unwrap_or_else(|| panic!("{name} lacks {end}"));

    (name, format!("{before}{begin}{table}{end}{after}"))
}

#[expect(clippy::disallowed_methods, reason = "these files need not survive a power cut")]
fn write(runs: &Value) {
    for (name, content) in render(runs) {
        must(std::fs::write(path(name), content), &path(name));
        println!("written: {name}");
    }
}

fn read_runs() -> Value {
    must(read(RUNS_FILE).parse(), &path(RUNS_FILE))
}

fn read(name: &str) -> String {
    must(std::fs::read_to_string(path(name)), &path(name))
}

fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(name)
}

fn machine() -> String {
    crate::machine::describe(place::fresh(place::beside_program()).path())
}

fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap_or_else(|| panic!("performance.json: not a list: {value}"))
}

fn text<'a>(object: &'a Value, key: &str) -> &'a str {
    object[key].as_str().unwrap_or_else(|| panic!("performance.json: no text `{key}` in {object}"))
}

/// The ratio of a row, and its text.
fn ratio(row: &Value) -> (f64, String) {
    let ratio = row["ratio"].as_f64().unwrap_or_else(|| panic!("performance.json: no ratio in {row}"));
    let decimals = usize::from(ratio < 10.0) + usize::from(ratio < 2.0);
    (ratio, format!("{ratio:.decimals$}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_committed_pages_and_picture_show_the_recorded_figures() {
        let runs = read_runs();
        if std::env::var_os("KRAFTLOG_WRITE_PAGE").is_some() {
            write(&runs);
        }
        for (name, content) in render(&runs) {
            assert!(read(name) == content, "{name} differs; run this test with KRAFTLOG_WRITE_PAGE=1");
        }
    }

    /// The text around that table refers to its rows.
    #[test]
    fn each_row_of_the_readme_has_a_figure() {
        let runs = read_runs();

        for row in list(&runs).iter().flat_map(|run| list(&run["rows"])) {
            let Some(headline) = row.get("headline") else { continue };
            assert!(!row["ratio"].is_null(), "{} has no figure; run benches/page again", row["name"]);

            if let Some(ring) = headline.get("ring") {
                assert!(
                    table::ring_row(&runs, headline).is_some(),
                    "{ring} has no figure; run benches/page again"
                );
            }
        }
    }

    #[test]
    fn the_readme_has_at_most_ten_rows_from_one_machine() {
        let runs = read_runs();
        let mut machines = Vec::new();
        for run in list(&runs) {
            let headlines = shown_rows(run).filter(|row| row.get("headline").is_some());
            machines.extend(headlines.map(|_| text(run, "machine")));
        }

        assert!(machines.len() <= 10, "the README has {} rows", machines.len());
        machines.dedup();
        assert_eq!(machines.len(), 1, "measure all rows again, with benches/page: {machines:?}");
    }

    #[test]
    fn a_run_updates_its_own_rows_and_the_version_of_the_peer() {
        let run = |program| json!({ "program": program, "rows": [{ "name": "open", "peer": "redb 1" }] });
        let mut runs = json!([run("one"), run("two")]);
        let figures = [("open", "fjall 2", 1.0), ("read", "redb 2", 1.0), ("open", "redb 2", 3.0)]
            .map(|(name, peer, cost)| Figure::of_costs(name, peer, 1.0, [0.5, cost]));
        update(&mut runs, "two", "here", &figures);
        let row = json!({ "name": "open", "peer": "redb 2", "ours": 2.0, "theirs": 0.333333, "ratio": 6.0 });
        assert_eq!(runs, json!([run("one"), { "program": "two", "machine": "here", "rows": [row] }]));
    }

    #[test]
    #[should_panic(expected = "backup has not measured this row")]
    fn a_row_without_a_figure_is_not_kept_silently() {
        update(&mut read_runs(), "backup", "here", &[]);
    }
}
