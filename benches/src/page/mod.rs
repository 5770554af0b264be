//! The figures for users. `docs/performance.json` selects the rows and has their values; the table in `docs/performance.md` and
//! `docs/performance.svg` are rendered from it.
//!
//! A complete run of a program updates its own rows only. Higher is better for each number of a row.

mod picture;
mod table;

use crate::place::{self, must};
use kraftlog_io::FileSystem;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// The table is between these two lines of the page.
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
}

impl Figure {
    /// Both sides do the same `work` at these costs in time or space, ours first.
    pub fn of_costs(name: &str, peer: &str, work: f64, [ours, theirs]: [f64; 2]) -> Figure {
        let (name, peer) = (name.to_owned(), peer.to_owned());
        Figure { name, peer, ours: work / ours, theirs: work / theirs, ratio: theirs / ours }
    }
}

/// Updates the rows of `program`, and writes the three files. Figures without a row are ignored.
///
/// # Panics
/// If a row of the program has no figure, and on any I/O error.
pub fn publish(program: &str, figures: &[Figure]) {
    let mut runs = read_runs();
    update(&mut runs, program, &machine(), figures);
    write(&runs);
}

fn update(runs: &mut Value, program: &str, machine: &str, figures: &[Figure]) {
    let run = runs.as_array_mut().into_iter().flatten().find(|run| run["program"] == program);
    let run = run.unwrap_or_else(|| panic!("performance.json has no program {program}"));
    run["machine"] = json!(machine);
    for row in run["rows"].as_array_mut().into_iter().flatten() {
        let (name, peer) = (text(row, "name"), text(row, "peer").split(' ').next());
        let figure = figures.iter().find(|one| one.name == name && one.peer.split(' ').next() == peer);
        let figure = figure.unwrap_or_else(|| panic!("{program} has not measured this row: {row}"));
        row["peer"] = json!(figure.peer);
        for (key, value) in [("ours", figure.ours), ("theirs", figure.theirs), ("ratio", figure.ratio)] {
            // With few digits, a number is read again exactly as it was written.
            row[key] = json!(format!("{value:.5e}").parse::<f64>().expect("a number"));
        }
    }
}

/// The name and the content of each file.
fn render(runs: &Value) -> [(&'static str, String); 3] {
    let ([begin, end], page) = (MARKERS, read("performance.md"));
    let (before, rest) = page.split_once(begin).expect("performance.md has the first marker");
    let (_, after) = rest.split_once(end).expect("performance.md has the second marker");
    [
        ("performance.json", format!("{runs:#}\n")),
        ("performance.md", format!("{before}{begin}{}{end}{after}", table::markdown(runs))),
        ("performance.svg", picture::svg(runs)),
    ]
}

#[expect(clippy::disallowed_methods, reason = "these files need not survive a power cut")]
fn write(runs: &Value) {
    for (name, content) in render(runs) {
        must(std::fs::write(path(name), content), &path(name));
        println!("written: docs/{name}");
    }
}

fn read_runs() -> Value {
    must(read("performance.json").parse(), &path("performance.json"))
}

fn read(name: &str) -> String {
    must(std::fs::read_to_string(path(name)), &path(name))
}

fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs").join(name)
}

/// What the numbers depend on.
fn machine() -> String {
    let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
    let kernel = read("/proc/sys/kernel/osrelease");
    let kernel = kernel.split(['-', '\n']).next().unwrap_or_default();
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let processors = read("/proc/cpuinfo");
    let [name, family, model] = ["model name", "cpu family", "model"].map(|name| {
        let mut fields = processors.lines().filter_map(|line| line.split_once(':'));
        fields.find(|(key, _)| key.trim() == name).map_or("unknown", |(_, value)| value.trim())
    });
    let dir = place::fresh(place::beside_program());
    let file_system = must(FileSystem::at(dir.path()), dir.path()).name;
    format!("{cores} cores of {name} (family {family}, model {model}), Linux {kernel}, {file_system}")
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
    fn the_committed_page_and_picture_show_the_recorded_figures() {
        let runs = read_runs();
        if std::env::var_os("KRAFTLOG_WRITE_PAGE").is_some() {
            write(&runs);
        }
        for (name, content) in render(&runs) {
            assert!(read(name) == content, "docs/{name} differs; run this test with KRAFTLOG_WRITE_PAGE=1");
        }
    }

    #[test]
    fn the_readme_repeats_only_ratios_that_are_recorded_for_their_peers() {
        let (runs, readme) = (read_runs(), read("../README.md"));
        let rows = Vec::from_iter(list(&runs).iter().flat_map(|run| list(&run["rows"])));
        let claims = readme.replace('*', "");
        let parts = Vec::from_iter(claims.split(" times as fast as "));
        assert!(parts.len() > 3, "the README has no figures");
        for pair in parts.windows(2) {
            let (figure, peer) = (pair[0].rsplit(' ').next(), pair[1].split([',', '\n']).next().unwrap());
            let is_recorded = |row: &&Value| {
                peer.contains(text(row, "peer").split(' ').next().unwrap()) && figure == Some(&ratio(row).1)
            };
            assert!(rows.iter().any(is_recorded), "README.md: {figure:?} times as fast as {peer}");
        }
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
