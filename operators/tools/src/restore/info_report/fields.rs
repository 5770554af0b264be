//! What a copy of the metadata log contains, in a form that can travel to another machine.
//!
//! `kraftlog info --output json` prints it, and a restore reads it again, so the names of the fields do not change.

use crate::offline::{EpochStart, History};
use crate::restore::copy::LogCopy;
use crate::restore::facts::CopyRole;
use crate::restore::request::CopyPosition;
use kraftlog_codecs::epochs::EpochEntry;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_core::{Endpoint, Epoch, Offset, SnapshotId, Voter};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// One copy of the metadata log. Most fields are those of [`LogCopy`].
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LogReport {
    /// The directory, as an absolute path.
    pub path: String,
    /// The machine on which it is.
    pub host: String,
    /// From `meta.properties`.
    pub cluster_id: Option<String>,
    /// From `meta.properties`.
    pub node_id: Option<i32>,
    /// From `meta.properties`.
    pub directory_id: Option<String>,
    /// What its owner does.
    pub role: OwnerRole,
    /// True if a process uses the directory.
    pub running: bool,
    /// The first offset.
    pub start_offset: i64,
    /// The offset after the last record.
    pub end_offset: i64,
    /// Epoch of the last record.
    pub last_epoch: i32,
    /// The newest epoch in the log and in `quorum-state`.
    pub known_epoch: i32,
    /// Time of the last record.
    pub newest_record_ms: Option<i64>,
    /// The newest snapshot.
    pub snapshot: Option<SnapshotReport>,
    /// The file `quorum-state`.
    pub vote: Option<VoteReport>,
    /// `None` for a static quorum.
    pub voters: Option<Vec<VoterReport>>,
    /// kraft.version.
    pub kraft_version: i16,
    /// The level of metadata.version.
    pub metadata_version: Option<i16>,
    /// The name of that level, if this release knows it.
    pub metadata_version_name: Option<String>,
    /// The first producer id that was not given to a broker.
    pub next_producer_id: i64,
    /// Where a metadata transaction begins that does not end.
    pub open_transaction_offset: Option<i64>,
    /// An incomplete write at the end, which recovery removes.
    pub torn_end: Option<TornReport>,
    /// If the log has lost its end: the offset that its other files name.
    #[serde(default)]
    pub lost_end_offset: Option<i64>,
    /// The first batch of each epoch. Older reports do not have them.
    #[serde(default)]
    epochs: Option<Vec<EpochReport>>,
    /// If the log has lost its end: the epochs that its other files name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    recorded_epochs: Vec<RecordedEpochReport>,
}

/// A [`CopyRole`], or an observer, which no record of the cluster names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum OwnerRole {
    /// A controller, which may have been a voter.
    Controller,
    /// A broker.
    Broker,
    /// Both in one process.
    Combined,
    /// A node that only keeps a copy.
    Observer,
    /// The copy does not say whose it is.
    Unknown,
}

/// A snapshot in a [`LogReport`].
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SnapshotReport {
    /// The offset after its last record.
    pub end_offset: i64,
    /// The epoch of that record.
    pub epoch: i32,
    /// The time of that record.
    pub last_record_ms: i64,
}

/// A vote in a [`LogReport`].
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct VoteReport {
    /// The newest epoch that the node knows.
    pub epoch: i32,
    /// The leader of that epoch.
    pub leader_id: Option<i32>,
    /// The node for which it has voted.
    pub voted_id: Option<i32>,
}

/// A voter in a [`LogReport`].
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct VoterReport {
    /// Its node id.
    pub id: i32,
    /// The id of its metadata directory.
    pub directory_id: String,
    /// Each as `host:port`.
    pub addresses: Vec<String>,
}

/// A [`TornEnd`](crate::restore::TornEnd) in a [`LogReport`].
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TornReport {
    /// The segment.
    pub path: String,
    /// Where the last complete batch ends.
    pub position: u64,
    /// Why the bytes there are not a batch.
    pub reason: String,
}

/// See [`EpochStart`].
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct EpochReport {
    epoch: i32,
    offset: i64,
    crc: u32,
    is_first: bool,
}

/// See [`EpochEntry`].
#[derive(Debug, Clone, Serialize, Deserialize)]
struct RecordedEpochReport {
    epoch: i32,
    offset: i64,
}

impl LogReport {
    /// The report of a copy on the machine `host`.
    pub fn of(copy: &LogCopy, host: &str) -> LogReport {
        let identity = copy.identity.as_ref();
        let voter = |voter: &Voter| VoterReport {
            id: voter.id,
            directory_id: voter.directory_id.to_string(),
            addresses: voter.endpoints.iter().map(Endpoint::address).collect(),
        };
        let epoch = |start: &EpochStart| EpochReport {
            epoch: start.epoch.0,
            offset: start.offset.0,
            crc: start.crc,
            is_first: start.is_first,
        };
        let recorded = if copy.lost_end.is_some() { copy.report.map.recorded_epochs() } else { &[] };

        LogReport {
            path: absolute_if_local(&copy.path).display().to_string(),
            host: host.to_owned(),
            cluster_id: identity.and_then(|props| props.cluster_id.clone()),
            node_id: identity.and_then(|props| props.node_id),
            directory_id: identity.and_then(|props| props.directory_id).map(|id| id.to_string()),
            role: OwnerRole::of(copy),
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
            recorded_epochs: Vec::from_iter(
                recorded
                    .iter()
                    .map(|entry| RecordedEpochReport { epoch: entry.epoch, offset: entry.start_offset }),
            ),
        }
    }

    /// Where it ends. The larger one is the newer copy.
    pub fn position(&self) -> (Epoch, Offset) {
        (Epoch(self.last_epoch), Offset(self.end_offset))
    }

    /// True if a text has a control character. They are printed, also as a part of commands.
    pub(super) fn has_control_character(&self) -> bool {
        let mut texts = [&self.path, &self.host].into_iter().chain(&self.cluster_id);
        texts.any(|text| text.contains(char::is_control))
    }

    /// The first offset or epoch below zero.
    pub(super) fn negative_number(&self) -> Option<i64> {
        let numbers = [
            self.start_offset,
            self.end_offset,
            self.last_epoch.into(),
            self.known_epoch.into(),
            self.snapshot.as_ref().map_or(0, |snapshot| snapshot.end_offset),
        ];
        let of_epochs = self.epochs.iter().flatten().flat_map(|start| [start.offset, start.epoch.into()]);

        numbers.into_iter().chain(of_epochs).chain(self.lost_end_offset).find(|number| *number < 0)
    }

    /// `name` is for messages.
    pub(crate) fn to_position(&self, name: String) -> CopyPosition {
        CopyPosition {
            name,
            cluster_id: self.cluster_id.clone(),
            directory_id: self.directory_id.as_deref().and_then(|id| id.parse().ok()),
            last_epoch: Epoch(self.last_epoch),
            end: Offset(self.end_offset),
            known_epoch: Epoch(self.known_epoch.max(self.last_epoch)),
        }
    }

    /// Empty unless the log has lost its end.
    pub(crate) fn recorded_epochs(&self) -> Vec<EpochEntry> {
        self.recorded_epochs
            .iter()
            .map(|one| EpochEntry { epoch: one.epoch, start_offset: one.offset })
            .collect()
    }

    /// Its epochs, if the report has them.
    pub(crate) fn history(&self) -> Option<History> {
        let start =
            |one: &EpochReport| EpochStart::new(Epoch(one.epoch), Offset(one.offset), one.crc, one.is_first);
        let starts = self.epochs.as_ref()?.iter().map(start).collect();

        let id =
            |one: &SnapshotReport| SnapshotId { end_offset: Offset(one.end_offset), epoch: Epoch(one.epoch) };
        Some(History::new(starts, Offset(self.end_offset), self.snapshot.as_ref().map(id)))
    }
}

impl OwnerRole {
    pub(crate) fn of(copy: &LogCopy) -> OwnerRole {
        match copy.role {
            CopyRole::Controller => OwnerRole::Controller,
            CopyRole::Broker => OwnerRole::Broker,
            CopyRole::Combined => OwnerRole::Combined,
            CopyRole::Unknown if copy.is_observer => OwnerRole::Observer,
            CopyRole::Unknown => OwnerRole::Unknown,
        }
    }

    /// True if the owner can vote.
    pub fn is_controller(self) -> bool {
        matches!(self, OwnerRole::Controller | OwnerRole::Combined)
    }

    pub(crate) fn is_broker(self) -> bool {
        matches!(self, OwnerRole::Broker | OwnerRole::Combined)
    }

    /// The name in reports.
    pub fn name(self) -> &'static str {
        match self {
            OwnerRole::Controller => "controller",
            OwnerRole::Broker => "broker",
            OwnerRole::Combined => "combined",
            OwnerRole::Observer => "observer",
            OwnerRole::Unknown => "unknown",
        }
    }
}

/// A name that is not a local path, such as the URL of a backup, stays as it is.
fn absolute_if_local(path: &Path) -> PathBuf {
    let absolute = std::path::absolute(path).ok().filter(|_| path.exists());
    absolute.unwrap_or_else(|| path.to_path_buf())
}
