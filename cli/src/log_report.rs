//! What a copy of the metadata log contains, in the form of `info --output json`.
//!
//! `restore --from FILE` reads it again, so the names of the fields do not change. Such a file may come from anywhere: its
//! numbers are checked.

use crate::output::time::time_and_age;
use crate::restore::role::Role;
use crate::restore::shell::absolute;
use kraftlog::offline::{EpochStart, History};
use kraftlog::restore::LogCopy;
use kraftlog::{Endpoint, Epoch, Offset, SnapshotId};
use kraftlog_codecs::features::MetadataVersion;
use serde::{Deserialize, Serialize};

/// One copy of the metadata log.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct LogReport {
    /// The directory, from the root.
    pub(crate) path: String,
    /// The machine on which it is.
    pub(crate) host: String,
    pub(crate) cluster_id: Option<String>,
    pub(crate) node_id: Option<i32>,
    pub(crate) directory_id: Option<String>,
    pub(crate) role: Role,
    /// True if a process uses the directory.
    pub(crate) running: bool,
    pub(crate) start_offset: i64,
    /// The offset after the last record.
    pub(crate) end_offset: i64,
    /// Epoch of the last record.
    pub(crate) last_epoch: i32,
    /// The newest epoch in the log and in `quorum-state`.
    pub(crate) known_epoch: i32,
    pub(crate) newest_record_ms: Option<i64>,
    pub(crate) snapshot: Option<SnapshotReport>,
    pub(crate) vote: Option<VoteReport>,
    /// `None` for a static quorum.
    pub(crate) voters: Option<Vec<VoterReport>>,
    pub(crate) kraft_version: i16,
    pub(crate) metadata_version: Option<i16>,
    pub(crate) metadata_version_name: Option<String>,
    pub(crate) next_producer_id: i64,
    /// Where a metadata transaction begins that does not end.
    pub(crate) open_transaction_offset: Option<i64>,
    /// An incomplete write at the end, which recovery removes.
    pub(crate) torn_end: Option<TornReport>,
    /// If the log has lost its end: the offset that its other files name.
    #[serde(default)]
    pub(crate) lost_end_offset: Option<i64>,
    /// The first batch of each epoch. Older reports do not have them.
    #[serde(default)]
    pub(crate) epochs: Option<Vec<EpochReport>>,
}

/// See [`EpochStart`].
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct EpochReport {
    epoch: i32,
    offset: i64,
    crc: u32,
    is_first: bool,
}

/// The newest snapshot.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SnapshotReport {
    pub(crate) end_offset: i64,
    pub(crate) epoch: i32,
    /// Time of the last record in it.
    pub(crate) last_record_ms: i64,
}

/// The file `quorum-state`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct VoteReport {
    pub(crate) epoch: i32,
    pub(crate) leader_id: Option<i32>,
    pub(crate) voted_id: Option<i32>,
}

/// One voter.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct VoterReport {
    pub(crate) id: i32,
    pub(crate) directory_id: String,
    /// Each as `host:port`.
    pub(crate) addresses: Vec<String>,
}

/// A torn write.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TornReport {
    pub(crate) path: String,
    pub(crate) position: u64,
    pub(crate) reason: String,
}

/// The part of the output of `info` that `restore` needs.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct InfoFile {
    metadata_log: Option<LogReport>,
    #[serde(default)]
    problems: Vec<String>,
}

impl LogReport {
    /// The report of a copy on this machine.
    pub(crate) fn of(copy: &LogCopy, host: &str) -> LogReport {
        let identity = copy.identity.as_ref();
        let voter = |voter: &kraftlog::Voter| VoterReport {
            id: voter.id,
            directory_id: voter.directory_id.to_string(),
            addresses: voter.endpoints.iter().map(address).collect(),
        };
        let epoch = |start: &EpochStart| EpochReport {
            epoch: start.epoch.0,
            offset: start.offset.0,
            crc: start.crc,
            is_first: start.is_first,
        };
        LogReport {
            path: absolute(&copy.path).display().to_string(),
            host: host.to_owned(),
            cluster_id: identity.and_then(|props| props.cluster_id.clone()),
            node_id: identity.and_then(|props| props.node_id),
            directory_id: identity.and_then(|props| props.directory_id).map(|id| id.to_string()),
            role: Role::of(copy),
            running: copy.running.is_some(),
            start_offset: copy.start.0,
            end_offset: copy.end.0,
            last_epoch: copy.last_epoch.0,
            known_epoch: copy.known_epoch().0,
            newest_record_ms: copy.newest_record_ms,
            snapshot: copy.snapshot().map(|snapshot| SnapshotReport {
                end_offset: snapshot.id.end_offset.0,
                epoch: snapshot.id.epoch.0,
                last_record_ms: snapshot.last_contained_log_timestamp,
            }),
            vote: copy.vote.as_ref().map(|vote| VoteReport {
                epoch: vote.leader_epoch,
                leader_id: vote.leader_id,
                voted_id: vote.voted.map(|voted| voted.id),
            }),
            voters: copy.voters.as_ref().map(|set| set.voters.iter().map(voter).collect()),
            kraft_version: copy.kraft_version,
            metadata_version: copy.metadata_version,
            metadata_version_name: copy
                .metadata_version
                .and_then(|level| MetadataVersion(level).name())
                .map(str::to_owned),
            next_producer_id: copy.next_producer_id,
            open_transaction_offset: copy.open_transaction.map(|offset| offset.0),
            torn_end: copy.torn.as_ref().map(|torn| TornReport {
                path: torn.path.display().to_string(),
                position: torn.position,
                reason: torn.reason.clone(),
            }),
            lost_end_offset: copy.lost_end.map(|end| end.0),
            epochs: Some(copy.report.history.starts.iter().map(epoch).collect()),
        }
    }

    /// Reads the output of `info --output json`. Without a metadata log, the inner error says why there is none.
    ///
    /// # Errors
    /// A text that says what is wrong with the file.
    pub(crate) fn from_info(bytes: &[u8]) -> Result<Result<LogReport, String>, String> {
        let info: InfoFile = serde_json::from_slice(bytes).map_err(|error| {
            format!("it is neither a directory nor the output of `kraftlog info DIR --output json`: {error}")
        })?;
        let Some(report) = info.metadata_log else {
            let problem = info.problems.first().map_or_else(String::new, |problem| format!(": {problem}"));
            return Ok(Err(format!("`kraftlog info` found no metadata log on that machine{problem}")));
        };
        let texts = [&report.path, &report.host];
        // They are printed, also as a part of commands.
        if texts.into_iter().chain(&report.cluster_id).any(|text| text.contains(char::is_control)) {
            return Err("it has a control character in a name".to_owned());
        }
        let numbers = [
            report.start_offset,
            report.end_offset,
            report.last_epoch.into(),
            report.known_epoch.into(),
            report.snapshot.as_ref().map_or(0, |snapshot| snapshot.end_offset),
        ];
        let of_epochs = report.epochs.iter().flatten().flat_map(|start| [start.offset, start.epoch.into()]);
        match numbers.into_iter().chain(of_epochs).chain(report.lost_end_offset).find(|number| *number < 0) {
            Some(number) => Err(format!("it has the offset or epoch {number}")),
            None => Ok(Ok(report)),
        }
    }

    /// Where it ends. The larger one is the newer copy.
    pub(crate) fn position(&self) -> (Epoch, Offset) {
        (Epoch(self.last_epoch), Offset(self.end_offset))
    }

    /// Its epochs, if the report has them.
    pub(crate) fn history(&self) -> Option<History> {
        let start =
            |one: &EpochReport| EpochStart::new(Epoch(one.epoch), Offset(one.offset), one.crc, one.is_first);
        let snapshot = self
            .snapshot
            .as_ref()
            .map(|one| SnapshotId { end_offset: Offset(one.end_offset), epoch: Epoch(one.epoch) });
        Some(History::new(
            self.epochs.as_ref()?.iter().map(start).collect(),
            Offset(self.end_offset),
            snapshot,
        ))
    }

    /// One line for each thing that is on disk.
    pub(crate) fn lines(&self, now_ms: i64) -> Vec<String> {
        let time = |time: Option<i64>| time.map_or("none".to_owned(), |time| time_and_age(time, now_ms));
        let metadata_version = match (self.metadata_version, &self.metadata_version_name) {
            (Some(level), Some(name)) => format!("{level} ({name})"),
            (Some(level), None) => level.to_string(),
            (None, _) => "none".to_owned(),
        };
        let snapshot = match &self.snapshot {
            Some(snapshot) if snapshot.end_offset == 0 => "that of format".to_owned(),
            Some(snapshot) => {
                let time = time_and_age(snapshot.last_record_ms, now_ms);
                format!("end offset {}, epoch {}, {time}", snapshot.end_offset, snapshot.epoch)
            }
            None => "none".to_owned(),
        };
        let mut lines = vec![
            format!("role: {}", self.role.name()),
            format!("start offset: {}", self.start_offset),
            format!("end offset: {}, epoch {}", self.end_offset, self.last_epoch),
            format!("newest record: {}", time(self.newest_record_ms)),
            format!("newest snapshot: {snapshot}"),
            format!("metadata.version: {metadata_version}"),
            format!("kraft.version: {}", self.kraft_version),
        ];
        if let Some(voters) = &self.voters {
            let voter = |voter: &VoterReport| format!("{}@{}", voter.id, voter.addresses.join(" and "));
            lines.push(format!("voters: {}", voters.iter().map(voter).collect::<Vec<_>>().join(", ")));
        }
        if let Some(vote) = &self.vote {
            let node = |id: Option<i32>| id.map_or("none".to_owned(), |id| format!("node {id}"));
            let (leader, voted) = (node(vote.leader_id), node(vote.voted_id));
            lines.push(format!("quorum-state: epoch {}, leader {leader}, vote for {voted}", vote.epoch));
        }
        if let Some(offset) = self.open_transaction_offset {
            lines.push(format!("metadata transaction without an end: from offset {offset}"));
        }
        if let Some(torn) = &self.torn_end {
            let who =
                if self.running { "the running node may still write it" } else { "recovery removes it" };
            lines.push(format!(
                "incomplete write at the end ({who}): {}, position {}: {}",
                torn.path, torn.position, torn.reason
            ));
        }
        lines
    }
}

/// An endpoint as `host:port`, without control characters. An IPv6 address gets brackets.
pub(crate) fn address(endpoint: &Endpoint) -> String {
    let host = endpoint.host.escape_debug();
    if endpoint.host.contains(':') {
        return format!("[{host}]:{}", endpoint.port);
    }
    format!("{host}:{}", endpoint.port)
}
