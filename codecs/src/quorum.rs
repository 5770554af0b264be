//! `quorum-state`: the leader, leader epoch, and vote of a node, as one line of JSON without a line end.
//!
//! There are two versions. Version 0 is written with kraft.version 0, version 1 with kraft.version 1; both
//! can always be read. Members are written in Kafka's order and read in any order. Unknown members and text
//! after the JSON value are ignored. Two rules are stricter than Kafka's: negative ids (except -1) and
//! epochs are refused, and so are unknown versions.
//!
//! The file records a vote, which must not be forgotten. If the file cannot be read, it is refused. It is
//! never rebuilt or guessed.

use crate::encoding::ForeignEncoding;
use crate::text_lines;
use crate::uuid::Uuid;
use serde_json::{Map, Value};
use std::fmt::Write as _;

/// The election state of a node, which must survive a restart.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumState {
    /// The leader of `leader_epoch`, if known. Not negative.
    pub leader_id: Option<i32>,
    /// The newest epoch that this node has seen. Not negative.
    pub leader_epoch: i32,
    /// The vote of this node in `leader_epoch`.
    pub voted: Option<Vote>,
    /// The fields that only one version has.
    pub version_data: VersionData,
}

/// A vote for a node and its directory. If the candidate loses its disk, the vote is no longer valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Vote {
    /// Id of the candidate. Not negative.
    pub id: i32,
    /// Directory of the candidate, or [`Uuid::ZERO`] if it is not known (always in version 0).
    pub directory_id: Uuid,
}

/// The fields that only one version has.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VersionData {
    /// Version 0, for kraft.version 0.
    V0 {
        /// Always empty when Kafka writes it.
        cluster_id: String,
        /// Always 0 when Kafka writes it.
        applied_offset: i64,
        /// Ids of the configured voters.
        current_voters: Vec<i32>,
    },
    /// Version 1, for kraft.version 1.
    V1,
}

impl VersionData {
    /// The value of `data_version` in the file.
    pub const fn version(&self) -> i16 {
        match self {
            VersionData::V0 { .. } => 0,
            VersionData::V1 => 1,
        }
    }
}

/// Why the text is not a quorum state.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum QuorumStateError {
    /// An unknown version.
    #[error("quorum-state version {version} is not known, known are 0 to 1; a newer build wrote it")]
    UnsupportedVersion {
        /// The version found.
        version: i16,
    },
    /// The content is not valid.
    #[error("{what}")]
    Invalid {
        /// What is not valid.
        what: QuorumStateFault,
    },
}

impl From<QuorumStateFault> for QuorumStateError {
    fn from(what: QuorumStateFault) -> Self {
        QuorumStateError::Invalid { what }
    }
}

/// What is not valid in a quorum state.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum QuorumStateFault {
    /// The file has no bytes.
    #[error("the file is empty")]
    Empty,
    /// The first line is not JSON.
    #[error("not JSON: {detail}")]
    NotJson {
        /// The message of the JSON parser.
        detail: String,
    },
    /// The first line is JSON, but not an object.
    #[error("not a JSON object")]
    NotAnObject,
    /// A member is missing.
    #[error("no member {member}")]
    Missing {
        /// Its name.
        member: &'static str,
    },
    /// The value of a member has another type or is out of range.
    #[error("{member} is {found}, expected {expected}")]
    BadMember {
        /// Its name.
        member: &'static str,
        /// The value as JSON.
        found: String,
        /// The expected value.
        expected: &'static str,
    },
    /// The file is a JSON object, but its first line is not.
    #[error("the JSON does not end in line 1, and Kafka reads only that line")]
    SeveralLines,
    /// An editor has changed the encoding.
    #[error(transparent)]
    Encoding(ForeignEncoding),
}

impl QuorumStateError {
    /// What an operator can do about such a file.
    pub fn next_step(&self) -> &'static str {
        match self {
            QuorumStateError::Invalid { what: QuorumStateFault::SeveralLines } => {
                "put its content on one line, as `jq -c .` does"
            }
            QuorumStateError::Invalid { what: QuorumStateFault::Encoding(_) } => "correct its encoding",
            _ => {
                "do not replace it by a copy, which may have another vote; `kraftlog repair` prints the ways"
            }
        }
    }
}

impl QuorumState {
    /// Parses the content of the file.
    ///
    /// # Errors
    /// [`QuorumStateError::UnsupportedVersion`] for an unknown version, otherwise `Invalid`.
    pub fn parse(bytes: &[u8]) -> Result<QuorumState, QuorumStateError> {
        if bytes.is_empty() {
            return Err(QuorumStateFault::Empty.into());
        }
        if let Some(encoding) = ForeignEncoding::of(bytes) {
            return Err(QuorumStateFault::Encoding(encoding).into());
        }
        let not_json = |detail: String| QuorumStateFault::NotJson { detail };
        let text = std::str::from_utf8(bytes).map_err(|error| not_json(error.to_string()))?;
        let line = text_lines::lines(text).next().unwrap_or_default();
        let value = serde_json::Deserializer::from_str(line).into_iter::<Value>().next();
        let members = match value {
            Some(Ok(Value::Object(members))) => members,
            _ if serde_json::from_str::<Members>(text).is_ok() => {
                return Err(QuorumStateFault::SeveralLines.into());
            }
            Some(Ok(_)) | None => return Err(QuorumStateFault::NotAnObject.into()),
            Some(Err(error)) => return Err(not_json(error.to_string()).into()),
        };
        let version = data_version(&members)?;
        if !(0..=1).contains(&version) {
            return Err(QuorumStateError::UnsupportedVersion { version });
        }
        let leader_id = id_or_none(&members, "leaderId")?;
        let leader_epoch = int(&members, "leaderEpoch", 0)?;
        let voted_id = id_or_none(&members, "votedId")?;
        let (directory_id, version_data) = if version == 1 {
            (uuid(&members, "votedDirectoryId")?, VersionData::V1)
        } else {
            let cluster_id = string(&members, "clusterId")?.to_owned();
            let applied_offset = long(&members, "appliedOffset")?;
            let current_voters = voters(&members)?;
            (Uuid::ZERO, VersionData::V0 { cluster_id, applied_offset, current_voters })
        };
        let voted = voted_id.map(|id| Vote { id, directory_id });
        Ok(QuorumState { leader_id, leader_epoch, voted, version_data })
    }

    /// The content of the file, with the same bytes as Kafka writes. Version 0 does not store the directory
    /// of the candidate.
    pub fn format(&self) -> String {
        let leader_id = self.leader_id.unwrap_or(-1);
        let leader_epoch = self.leader_epoch;
        let voted_id = self.voted.map_or(-1, |vote| vote.id);
        let mut out = String::from("{");
        // Writing to a string cannot fail.
        let _ = match &self.version_data {
            VersionData::V0 { cluster_id, applied_offset, current_voters } => {
                let cluster_id = Value::from(cluster_id.as_str());
                let voters: Vec<String> =
                    current_voters.iter().map(|id| format!("{{\"voterId\":{id}}}")).collect();
                write!(
                    out,
                    "\"clusterId\":{cluster_id},\"leaderId\":{leader_id},\"leaderEpoch\":{leader_epoch},\
                     \"votedId\":{voted_id},\"appliedOffset\":{applied_offset},\"currentVoters\":[{}],\
                     \"data_version\":0}}",
                    voters.join(",")
                )
            }
            VersionData::V1 => {
                let directory_id = self.voted.map_or(Uuid::ZERO, |vote| vote.directory_id);
                write!(
                    out,
                    "\"leaderId\":{leader_id},\"leaderEpoch\":{leader_epoch},\"votedId\":{voted_id},\
                     \"votedDirectoryId\":\"{directory_id}\",\"data_version\":1}}"
                )
            }
        };
        out
    }
}

type Members = Map<String, Value>;

fn member<'a>(members: &'a Members, member: &'static str) -> Result<&'a Value, QuorumStateFault> {
    members.get(member).ok_or(QuorumStateFault::Missing { member })
}

fn bad(member: &'static str, found: &Value, expected: &'static str) -> QuorumStateFault {
    let mut found = found.to_string();
    if let Some((cut, _)) = found.char_indices().nth(200) {
        found.truncate(cut);
        found.push_str("...");
    }
    QuorumStateFault::BadMember { member, found, expected }
}

/// As in Kafka (`JsonNode.shortValue`): numbers are reduced to 16 bits, every other value is 0.
#[expect(
    clippy::cast_possible_truncation,
    reason = "Java reduces the number to 16 bits, a double first to 32"
)]
fn data_version(members: &Members) -> Result<i16, QuorumStateFault> {
    Ok(match member(members, "data_version")? {
        Value::Number(number) => match (number.as_i64(), number.as_u64(), number.as_f64()) {
            (Some(integer), _, _) => integer as i16,
            (None, Some(integer), _) => integer as i16,
            (None, None, float) => float.unwrap_or_default() as i32 as i16,
        },
        _ => 0,
    })
}

fn long(members: &Members, name: &'static str) -> Result<i64, QuorumStateFault> {
    let value = member(members, name)?;
    value.as_i64().ok_or_else(|| bad(name, value, "a 64-bit number"))
}

/// A 32-bit number that is at least `min`.
fn int_from(value: &Value, name: &'static str, min: i32) -> Result<i32, QuorumStateFault> {
    let number = value.as_i64().and_then(|number| i32::try_from(number).ok()).filter(|n| *n >= min);
    let expected = if min < 0 { "a 32-bit number, at least -1" } else { "a 32-bit number, at least 0" };
    number.ok_or_else(|| bad(name, value, expected))
}

fn int(members: &Members, name: &'static str, min: i32) -> Result<i32, QuorumStateFault> {
    int_from(member(members, name)?, name, min)
}

fn id_or_none(members: &Members, name: &'static str) -> Result<Option<i32>, QuorumStateFault> {
    Ok(Some(int(members, name, -1)?).filter(|id| *id >= 0))
}

fn string<'a>(members: &'a Members, name: &'static str) -> Result<&'a str, QuorumStateFault> {
    let value = member(members, name)?;
    value.as_str().ok_or_else(|| bad(name, value, "a string"))
}

fn uuid(members: &Members, name: &'static str) -> Result<Uuid, QuorumStateFault> {
    let text = string(members, name)?;
    text.parse().map_err(|_| bad(name, &Value::from(text), "a base64 id of 22 characters"))
}

fn voters(members: &Members) -> Result<Vec<i32>, QuorumStateFault> {
    let value = member(members, "currentVoters")?;
    let list = value.as_array().ok_or_else(|| bad("currentVoters", value, "an array"))?;
    let id = |voter: &Value| match voter.get("voterId") {
        Some(id) => int_from(id, "voterId", 0),
        None => Err(QuorumStateFault::Missing { member: "voterId" }),
    };
    list.iter().map(id).collect()
}
