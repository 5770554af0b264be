//! Whether the running cluster has every record that the surveys had.

use super::copy::read_directory;
use super::summary::FitSummary;
use kraftlog_core::Epoch;
use kraftlog_io::Disk;
use serde::Serialize;
use std::collections::HashMap;
use std::path::Path;

/// The result of [`FitSummary::compare_ends`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ComparedEnds {
    /// The number of partitions that the restore has.
    pub partitions: usize,
    /// Those that end before their surveys do, or that the cluster has not answered for.
    pub short: Vec<ShortPartition>,
}

/// A partition that may have lost records.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ShortPartition {
    /// As its directories are named: `orders-3`.
    pub partition: String,
    /// Its end offset in the survey of its leader.
    pub surveyed_end: i64,
    /// Its end offset now. `None` if the cluster has not answered for it.
    pub end: Option<i64>,
}

impl FitSummary {
    /// Compares the surveys with the output of `kafka-get-offsets.sh`, whose lines are `topic:partition:offset`. Other lines are skipped.
    ///
    /// Returns `None` if there is no such line, although the cluster has topics: then the tool has failed.
    pub fn compare_ends(&self, offsets: &str) -> Option<ComparedEnds> {
        let ends: HashMap<(&str, usize), i64> = offsets.split(['\n', '\r']).filter_map(entry).collect();
        if ends.is_empty() && !self.topics.is_empty() {
            return None;
        }

        let mut compared = ComparedEnds { partitions: 0, short: Vec::new() };
        for topic in &self.topics {
            compared.partitions += topic.ends.len();

            for (id, &surveyed_end) in topic.ends.iter().enumerate() {
                let end = ends.get(&(topic.name.as_str(), id)).copied();
                if end.is_none_or(|end| end < surveyed_end) {
                    compared.short.push(ShortPartition {
                        partition: format!("{}-{id}", topic.name),
                        surveyed_end,
                        end,
                    });
                }
            }
        }
        Some(compared)
    }

    /// True if the log in `dir`, which has this summary, shows that no controller has led it. A cluster that runs then comes from another
    /// restore, which may have had newer surveys.
    pub async fn was_never_led(&self, disk: &dyn Disk, dir: &Path) -> bool {
        let Ok(directory) = read_directory(disk, dir).await else { return false };
        let history = &directory.report.history;

        // A log that was restored to an earlier point, or rebuilt, has no older epoch that shows its restore.
        history.ends_with_restore() || Epoch(self.epoch) >= history.position().0
    }
}

fn entry(line: &str) -> Option<((&str, usize), i64)> {
    // Files that were joined have a byte-order mark in the middle.
    let mut parts = line.trim_start_matches('\u{feff}').trim().split(':');
    let topic = parts.next()?;
    let partition = parts.next()?.parse().ok()?;
    let end = parts.next()?.parse().ok()?;

    Some(((topic, partition), end))
}
