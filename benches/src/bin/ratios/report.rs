//! `docs/performance.md` with its plot, and the same numbers as JSON.

use crate::table::{Other, Row, Unit};
use kraftlog_benches::page;
use kraftlog_benches::place::must;
use kraftlog_io::FileSystem;
use serde_json::{Value, json};
use std::fmt::Write as _;
use std::path::Path;

/// The rows in the plot, with a text for newcomers. Those of the back end that is chosen by default.
const PLOTTED: [(&str, &str); 10] = [
    ("append 512 B (plain calls: reserved file)", "Append a small batch (512 bytes)"),
    ("append 4096 B (plain calls: reserved file)", "Append a batch of 4 KiB"),
    ("append 4096 B, and a follower fetches", "The same, while a follower fetches it"),
    ("append 4096 B, one tokio task with a watch", "The same from an async task"),
    ("append 1 MiB (plain calls: reserved file)", "Append a batch of 1 MiB"),
    ("append 8 MiB (plain calls: reserved file)", "Append a batch of 8 MiB"),
    ("replace a file of 122 B", "Replace a small file, such as a vote"),
    ("write and verify a snapshot", "Write and check a snapshot"),
    ("verify a snapshot on the disk", "Check a snapshot on the disk"),
    ("load a snapshot, read ahead by a lane", "Decode a snapshot (plain: only read it)"),
];
const BACKEND: &str = "portable";
/// Many clients that share syncs.
const GROUPS: &str = "append 512 B, 64 tasks (plain calls: 1)";

/// Writes the three files.
///
/// # Panics
/// On any I/O error.
#[expect(clippy::disallowed_methods, reason = "these files need not survive a power cut")]
pub(crate) fn write(docs: &Path, base: &Path, rows: &[Row]) {
    let write = |name: &str, text: String| {
        let path = docs.join(name);
        must(std::fs::write(&path, text), &path);
    };
    let machine = machine(base);
    write("performance.svg", plot(rows));
    let old = std::fs::read_to_string(docs.join("performance.md")).unwrap_or_default();
    write("performance.md", page(rows, &machine, row(rows, GROUPS).speed(), &old));
    let rows: Vec<Value> = rows.iter().map(value).collect();
    write("performance.json", format!("{:#}\n", json!({ "machine": machine, "rows": rows })));
}

/// What the numbers depend on.
fn machine(base: &Path) -> String {
    let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
    let kernel = read("/proc/sys/kernel/osrelease");
    let kernel = kernel.split(['-', '\n']).next().unwrap_or_default().to_owned();
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let processors = read("/proc/cpuinfo");
    let field = |name: &str| {
        let mut fields = processors.lines().filter_map(|line| line.split_once(':'));
        fields.find(|(key, _)| key.trim() == name).map_or("unknown", |(_, value)| value.trim())
    };
    let processor =
        format!("{} (family {}, model {})", field("model name"), field("cpu family"), field("model"));
    format!("{cores} cores of {processor}, Linux {kernel}, {}", must(FileSystem::at(base), base).name)
}

fn value(row: &Row) -> Value {
    let (goal, verdict) = row.verdict();
    let side = |spent: kraftlog_benches::clock::Spent| json!({ "seconds": spent.wall.as_secs_f64(), "cpuSeconds": spent.cpu.as_secs_f64() });
    json!({
        "what": row.what,
        "backend": row.backend,
        "kraftlog": side(row.pairs.ours),
        "bare": side(row.pairs.theirs),
        "comparedWith": row.other.name(),
        "ratio": row.ratio(),
        "higherIsBetter": !matches!(row.unit, Unit::Time),
        "goal": goal,
        "verdict": verdict,
    })
}

/// # Panics
/// If there is no such row.
fn row<'a>(rows: &'a [Row], what: &str) -> &'a Row {
    let found = rows.iter().find(|row| row.what == what && [BACKEND, "-"].contains(&&*row.backend));
    found.unwrap_or_else(|| panic!("no row has the name \"{what}\""))
}

/// `groups` is the speed of many clients. `old` is the page before. The sections that other programs write stay.
fn page(rows: &[Row], machine: &str, groups: f64, old: &str) -> String {
    let mut page = format!(
        "# Performance\n\n\
         ![Speed of kraftlog relative to the plain system calls](performance.svg)\n\n\
         Each bar compares kraftlog with a program that only makes the system calls for the same work: no queue, no checks, no \
         recovery.\nA longer bar is better. At 100 %, kraftlog is as fast as the plain calls; it can be faster, because it prepares \
         the blocks of a file before it needs them.\n\
         With {} clients at the same time, appends are {:.0} times as fast as one client with the plain calls, because they share \
         the work of the disk.\n\n\
         ## Compared with plain calls\n\n\
         Measured with {machine}. **Ratio** compares durations (lower is better) or speeds (higher is better). **CPU** is the CPU \
         time of kraftlog relative to that of the plain calls. Compare ratios, not the times of different tables: each table has its own \
         run, and the speed of the disk changes. Goals are for kraftlog, not for the disk.\n\
         For this work, `auto` makes the same calls as `portable`. An async node gets the rows with tasks; the other appends block \
         their thread.\nLoads and checks of snapshots depend on the processor more than on the disk.\n\n",
        64, groups
    );
    page += &table(rows, Other::PlainCalls);
    page += "\n## Compared with the portable back end\n\n\
             Durations in the same run; lower is better. *Cold* files are not in the page cache. [back-ends.md](back-ends.md) says what \
             runs where.\n\n";
    page += &table(rows, Other::Portable);
    for (title, names) in page::KEPT {
        let _ = writeln!(page, "\n## {title}");
        for name in names {
            let _ = writeln!(page, "\n{}", page::section(old, name));
        }
    }
    page + "\n## Measure your own disk\n\n\
            `kraftlog bench DIR` tells whether the disk of a directory is good enough for a controller.\n\n\
            `cargo run --release -p kraftlog-benches --bin ratios` writes this page again. [benches/README.md](../benches/README.md) \
            explains each row, and how a busy disk is noticed. Nothing else should run meanwhile.\n"
}

fn table(rows: &[Row], other: Other) -> String {
    let mut table = format!(
        "| what | back end | kraftlog | {} | ratio | goal | | CPU |\n| --- | --- | ---: | ---: | ---: | ---: | --- | ---: |\n",
        other.name()
    );
    for row in rows.iter().filter(|row| row.other == other) {
        let (goal, verdict) = row.verdict();
        let (ours, bare) = (row.shown(row.pairs.ours), row.shown(row.pairs.theirs));
        let _ = writeln!(
            table,
            "| {} | {} | {ours} | {bare} | {:.2} | {goal} | {verdict} | {} |",
            row.what,
            row.backend,
            row.ratio(),
            row.cpu()
        );
    }
    table
}

/// Horizontal bars of our speed in percent of the bare one.
fn plot(rows: &[Row]) -> String {
    const LEFT: f64 = 300.0;
    const PER_PERCENT: f64 = 2.4;
    const LINE: usize = 30;
    let bars = PLOTTED.map(|(what, text)| (text, 100.0 * row(rows, what).speed()));
    let longest = bars.iter().map(|(_, percent)| *percent).fold(110.0, f64::max);
    let (width, height) = (LEFT + longest * PER_PERCENT + 70.0, 50 + bars.len() * LINE);
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width:.0} {height}\" font-family=\"sans-serif\" \
         font-size=\"14\">\n<rect width=\"100%\" height=\"100%\" fill=\"#ffffff\"/>\n"
    );
    for (at, (text, percent)) in bars.iter().enumerate() {
        let (top, length) = (20 + at * LINE, percent * PER_PERCENT);
        let (middle, end) = (top + 15, LEFT + length + 8.0);
        let _ = writeln!(
            svg,
            "<text x=\"{:.0}\" y=\"{middle}\" text-anchor=\"end\">{text}</text>\n\
             <rect x=\"{LEFT}\" y=\"{top}\" width=\"{length:.0}\" height=\"20\" fill=\"#2f6f9f\"/>\n\
             <text x=\"{end:.0}\" y=\"{middle}\">{percent:.0} %</text>",
            LEFT - 10.0
        );
    }
    let (bare, bottom) = (LEFT + 100.0 * PER_PERCENT, height - 30);
    let _ = writeln!(
        svg,
        "<line x1=\"{bare}\" y1=\"10\" x2=\"{bare}\" y2=\"{bottom}\" stroke=\"#c0392b\" stroke-width=\"2\"/>\n\
         <text x=\"{bare}\" y=\"{}\" text-anchor=\"middle\" fill=\"#c0392b\">plain system calls: 100 %</text>\n</svg>",
        height - 10
    );
    svg
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sections_of_other_programs_stay_when_the_page_is_written_again() {
        let old =
            "<!-- compare -->\na\n<!-- /compare -->\n<!-- file systems -->\nb\n<!-- /file systems -->\n";
        let new = page(&[], "a machine", 1.0, old);
        assert!(new.contains("## Other logs\n\n<!-- compare -->\na\n<!-- /compare -->\n"), "{new}");
        assert!(
            new.contains("## File systems\n\n<!-- file systems -->\nb\n<!-- /file systems -->\n"),
            "{new}"
        );
        assert_eq!(page(&[], "a machine", 1.0, &new), new);
    }
}
