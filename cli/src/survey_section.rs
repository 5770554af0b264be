//! What `info --partitions` says about the replicas of a broker.

use crate::output::table::table;
use crate::restore::names::count;
use kraftlog::offline::{Replica, Survey};

/// A table for each log directory.
pub(crate) fn lines(survey: &Survey) -> Vec<String> {
    let mut lines = Vec::new();
    for dir in &survey.directories {
        let stop = match (survey.running, dir.clean_stop) {
            (true, _) => "in use",
            (false, true) => "clean stop",
            (false, false) => "no clean stop: checked from the recovery points on",
        };
        lines.push(format!(
            "{}: {}, directory id {}, {stop}",
            dir.path,
            count(dir.replicas.len(), "replica"),
            dir.directory_id
        ));
        let head =
            ["START", "COMMITTED", "END", "EPOCH", "PRODUCER ID", "TOPIC ID", "DIRECTORY"].map(str::to_owned);
        let rows = Vec::from_iter([head].into_iter().chain(dir.replicas.iter().map(row)));
        lines.extend(
            table(&rows).into_iter().filter(|_| !dir.replicas.is_empty()).map(|line| format!("  {line}")),
        );
    }
    lines
}

fn row(replica: &Replica) -> [String; 7] {
    let known = |number: i64| if number < 0 { "-".to_owned() } else { number.to_string() };
    let cut = match replica.invalid_bytes {
        0 => String::new(),
        bytes => format!(" (Kafka will cut {bytes} bytes)"),
    };
    [
        replica.log_start.to_string(),
        known(replica.high_watermark),
        replica.end.to_string(),
        known(replica.epochs.last().map_or(-1, |last| last.epoch.into())),
        known(replica.producer_id_max),
        replica.topic_id.to_string(),
        format!("{}{cut}", replica.name),
    ]
}
