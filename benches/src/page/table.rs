//! The table of the page, and the machine of each run.

use super::{list, ratio, text};
use serde_json::Value;

pub(super) fn markdown(runs: &Value) -> String {
    let mut table =
        "| work | peer | ratio | kraftlog | the peer |\n| --- | --- | ---: | ---: | ---: |\n".to_owned();
    let mut machines = String::new();
    for run in list(runs) {
        let title = text(run, "title");
        table += &format!("| **{title}** |\n");
        machines += &format!("- {title}: {}.\n", text(run, "machine"));
        for row in list(&run["rows"]) {
            let [label, peer, unit] = ["label", "peer", "unit"].map(|key| text(row, key));
            let [ours, theirs] = ["ours", "theirs"]
                .map(|side| row[side].as_f64().map_or("-".to_owned(), |value| rate(value, unit)));
            table += &format!("| {label} | {peer} | {} | {ours} | {theirs} |\n", ratio(row).1);
        }
    }
    format!("{table}\nMeasured on:\n\n{machines}")
}

/// `unit` is, for example, `/s` or `B/s`.
fn rate(value: f64, unit: &str) -> String {
    let (value, prefix) = if value >= 1e5 { (value / 1e6, " M") } else { (value, "") };
    let decimals = usize::from(value < 100.0) + usize::from(value < 10.0);
    let mut number = format!("{value:.decimals$}");
    if decimals == 0 && number.len() > 3 {
        number.insert(number.len() - 3, ',');
    }
    format!("{number}{prefix}{unit}")
}
