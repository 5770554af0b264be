//! The table of the page, the notes of its rows, and the machine of each run. Also the table of the README.

use super::{list, ratio, shown_rows, text};
use serde_json::Value;

const HEADING: &str = "| work | peer | ratio | kraftlog | the peer | p99 | p99 of the peer |\n\
                       | --- | --- | ---: | ---: | ---: | ---: | ---: |\n";

pub(super) fn markdown(runs: &Value) -> String {
    let mut table = HEADING.to_owned();
    let mut notes = String::new();

    for run in list(runs) {
        table += &format!("| **{}** |\n", text(run, "title"));

        for row in shown_rows(run) {
            table += &line(row);
            if let Some(note) = row["note"].as_str() {
                notes += &format!("- {note}\n");
            }
        }
    }

    if !notes.is_empty() {
        table += &format!("\n{notes}");
    }
    format!("{table}\n{}", machines(list(runs)))
}

/// The rows that have a `headline`, in the order of its `place`. It says the `work` in plain words, and can have another name for the
/// `peer`. Its `ring` is the name of the row that does the same work through io_uring.
pub(super) fn for_readme(runs: &Value) -> String {
    let rows = list(runs).iter().flat_map(shown_rows);
    let mut headlines = Vec::from_iter(rows.filter_map(|row| Some((row, row.get("headline")?))));
    headlines.sort_by_key(|(_, headline)| headline["place"].as_u64());

    let mut table = "| work | kraftlog | compared with | ratio | through io_uring |\n\
                     | --- | ---: | --- | ---: | ---: |\n"
        .to_owned();
    for (row, headline) in headlines {
        let (work, ours) = (text(headline, "work"), rate_of(row, "ours"));
        let peer = headline["peer"].as_str().unwrap_or(text(row, "peer"));
        let ring = ring_row(runs, headline).map(|row| ratio(row).1).unwrap_or_default();

        table += &format!("| {work} | {ours} | {peer} | {} | {ring} |\n", ratio(row).1);
    }
    table
}

/// The row that a headline names as its `ring`, if it has a figure.
pub(super) fn ring_row<'a>(runs: &'a Value, headline: &Value) -> Option<&'a Value> {
    list(runs).iter().flat_map(shown_rows).find(|row| row["name"] == headline["ring"])
}

/// One sentence if all runs had the same machine. Otherwise, neighbours with one machine share a line.
fn machines(runs: &[Value]) -> String {
    let groups = Vec::from_iter(runs.chunk_by(|one, next| one["machine"] == next["machine"]));
    if let [all] = groups[..] {
        return format!("Measured on {}.\n", text(&all[0], "machine"));
    }

    let lines = groups.iter().map(|group| {
        let titles = Vec::from_iter(group.iter().map(|run| text(run, "title")));
        format!("- {}: {}.\n", titles.join(", "), text(&group[0], "machine"))
    });
    format!("Measured on:\n\n{}", String::from_iter(lines))
}

fn line(row: &Value) -> String {
    let [label, peer] = ["label", "peer"].map(|key| text(row, key));
    let [ours, theirs] = ["ours", "theirs"].map(|side| rate_of(row, side));
    let p99 = ["ours_p99", "theirs_p99"].into_iter().filter_map(|side| row[side].as_f64());
    let p99 = String::from_iter(p99.map(|seconds| format!(" {:.2} ms |", seconds * 1e3)));

    format!("| {label} | {peer} | {} | {ours} | {theirs} |{p99}\n", ratio(row).1)
}

fn rate_of(row: &Value, side: &str) -> String {
    row[side].as_f64().map_or("-".to_owned(), |value| rate(value, text(row, "unit")))
}

/// `unit` is, for example, `/s` or `B/s`. With ` ms`, this is the time of one operation instead.
fn rate(value: f64, unit: &str) -> String {
    let value = if unit == " ms" { 1e3 / value } else { value };
    let (value, prefix) = if value.round() >= 1e6 { (value / 1e6, " M") } else { (value, "") };
    let decimals = usize::from(value < 100.0) + usize::from(value < 10.0);
    let mut number = format!("{value:.decimals$}");
    if decimals == 0 && number.len() > 3 {
        number.insert(number.len() - 3, ',');
    }
    format!("{number}{prefix}{unit}")
}
