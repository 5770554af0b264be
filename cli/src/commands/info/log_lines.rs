//! The report of a metadata log as text.

use crate::base::clock::{now_ms, time_and_age};
use kraftlog_tools::restore::{LogReport, VoterReport};

/// One line for each thing that is on disk.
pub(super) fn lines(report: &LogReport) -> Vec<String> {
    let now_ms = now_ms();
    let time = |time: Option<i64>| time.map_or("none".to_owned(), |time| time_and_age(time, now_ms));
    let metadata_version = match (report.metadata_version, &report.metadata_version_name) {
        (Some(level), Some(name)) => format!("{level} ({name})"),
        (Some(level), None) => level.to_string(),
        (None, _) => "none".to_owned(),
    };
    let snapshot = match &report.snapshot {
        Some(snapshot) if snapshot.end_offset == 0 => "that of format".to_owned(),
        Some(snapshot) => {
            let time = time_and_age(snapshot.last_record_ms, now_ms);
            format!("end offset {}, epoch {}, {time}", snapshot.end_offset, snapshot.epoch)
        }
        None => "none".to_owned(),
    };

    let mut lines = vec![
        format!("role: {}", report.role.name()),
        format!("start offset: {}", report.start_offset),
        format!("end offset: {}, epoch {}", report.end_offset, report.last_epoch),
        format!("newest record: {}", time(report.newest_record_ms)),
        format!("newest snapshot: {snapshot}"),
        format!("metadata.version: {metadata_version}"),
        format!("kraft.version: {}", report.kraft_version),
    ];

    if let Some(voters) = &report.voters {
        let voter = |voter: &VoterReport| format!("{}@{}", voter.id, voter.addresses.join(" and "));
        lines.push(format!("voters: {}", voters.iter().map(voter).collect::<Vec<_>>().join(", ")));
    }
    if let Some(vote) = &report.vote {
        let node = |id: Option<i32>| id.map_or("none".to_owned(), |id| format!("node {id}"));
        let leader = node(vote.leader_id);
        let voted = node(vote.voted_id);
        lines.push(format!("quorum-state: epoch {}, leader {leader}, vote for {voted}", vote.epoch));
    }
    if let Some(offset) = report.open_transaction_offset {
        lines.push(format!("metadata transaction without an end: from offset {offset}"));
    }
    if let Some(torn) = &report.torn_end {
        let who = if report.running { "the running node may still write it" } else { "recovery removes it" };
        lines.push(format!(
            "incomplete write at the end ({who}): {}, position {}: {}",
            torn.path, torn.position, torn.reason
        ));
    }
    lines
}
