//! Describes the lines of a store.

use crate::output::time::time_and_age;
use crate::restore::shell::quote;
use kraftlog_backup::{Line, Store};

/// What a line has, in one sentence. It reads the newest manifest.
pub(crate) fn summary(store: &Store, line: &Line, now_ms: i64) -> String {
    let (Some(start), Some(newest)) = (line.backups.iter().map(|one| one.start).min(), line.backups.last())
    else {
        return "no finished backup".to_owned();
    };
    let topics =
        store.manifest(line, newest).map_or("unknown".to_owned(), |manifest| manifest.topics.to_string());
    format!(
        "cluster {}, topics: {topics}, {} backup(s) from offset {start} to {}, epoch {}, newest record {}",
        newest.cluster,
        line.backups.len(),
        newest.end,
        newest.epoch,
        time_and_age(newest.time_s * 1000, now_ms)
    )
}

/// Two rows for each line: the word that names it in a command, and its summary.
pub(crate) fn choices(store: &Store, lines: &[Line], now_ms: i64) -> Vec<String> {
    let rows = |line: &Line| {
        [quote(&store.location().name_of(&line.name)), format!("  {}", summary(store, line, now_ms))]
    };
    lines.iter().flat_map(rows).collect()
}
