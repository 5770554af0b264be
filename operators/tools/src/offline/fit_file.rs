//! The part of `kraftlog.fit` that the check of a start needs. A restore with surveys writes this file, and `FitSummary` is the whole of it.

use super::report::NodeReport;
use kraftlog_core::Epoch;
use kraftlog_io::{Disk, disk::read_file};
use serde::Deserialize;
use std::collections::HashSet;

/// The summary of a fit, beside the restored log. The names of the instructions for the brokers begin with it.
pub(crate) const FIT: &str = "kraftlog.fit";
/// The limit for the summary, and for each file of instructions.
pub(crate) const FIT_BYTES_MAX: usize = 1 << 30;

/// If this log ends with a fit: the names of the partitions that were empty or missing in all surveys. A file that cannot be read
/// shows no fit.
pub(crate) async fn empty_partitions(disk: &dyn Disk, log: &NodeReport) -> Option<HashSet<String>> {
    #[derive(Deserialize)]
    struct Summary {
        epoch: i32,
        topics: Vec<Topic>,
    }

    #[derive(Deserialize)]
    struct Topic {
        name: String,
        ends: Vec<i64>,
    }

    let bytes = read_file(disk, &log.part_dir.join(FIT), FIT_BYTES_MAX).await.ok()??;
    let summary: Summary = serde_json::from_slice(&bytes).ok()?;

    let names = summary.topics.iter().flat_map(|topic| {
        let empty = topic.ends.iter().enumerate().filter(|(_, end)| **end == 0);
        empty.map(|(number, _)| format!("{}-{number}", topic.name))
    });
    (Epoch(summary.epoch) >= log.history.position().0).then(|| names.collect())
}
