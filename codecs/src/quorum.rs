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
            _ => "restore the file from a copy",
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

#[cfg(test)]
mod tests {
    use super::*;

    macro_rules! fixtures {
        ($($name:literal),* $(,)?) => {
            [$(($name, include_str!(concat!("../../tests/fixtures/control-files/quorum-state/", $name)))),*]
        };
    }

    #[test]
    fn files_of_real_kafkas_are_written_back_with_the_same_bytes() {
        for (name, text) in fixtures![
            "v0-single-voter-leader-4.4.0",
            "v0-three-voters-broker-4.4.0",
            "v0-three-voters-follower-that-voted-4.4.0",
            "v0-three-voters-old-leader-4.4.0",
            "v1-broker-observer-4.3.1",
            "v1-broker-observer-4.4.0",
            "v1-first-start-no-leader-4.4.0",
            "v1-follower-that-voted-4.4.0-b",
            "v1-follower-that-voted-for-the-leader-4.4.0",
            "v1-leader-4.0.2",
            "v1-leader-4.2.1",
            "v1-leader-4.4.0",
            "v1-no-leader-4.4.0",
            "v1-observer-that-knows-no-voters-4.4.0",
            "v1-resigned-leader-4.4.0",
        ] {
            let state = QuorumState::parse(text.as_bytes()).unwrap();
            assert_eq!(state.format(), text, "{name}");
            assert_eq!(state.version_data.version(), if name.starts_with("v0") { 0 } else { 1 });
            assert_eq!(state.voted.is_some(), name.contains("voted"), "{name}");
        }
    }

    #[test]
    fn every_value_is_read_and_written_in_its_member() {
        let v1 = "{\"leaderId\":-1,\"leaderEpoch\":7,\"votedId\":3,\
                  \"votedDirectoryId\":\"ESIzRFVmd4iZqrvM3e7_AA\",\"data_version\":1}";
        let directory_id = "ESIzRFVmd4iZqrvM3e7_AA".parse().unwrap();
        let state = QuorumState {
            leader_id: None,
            leader_epoch: 7,
            voted: Some(Vote { id: 3, directory_id }),
            version_data: VersionData::V1,
        };
        assert_eq!(QuorumState::parse(v1.as_bytes()).unwrap(), state);
        assert_eq!(state.format(), v1);
        let v0 = "{\"clusterId\":\"\",\"leaderId\":3,\"leaderEpoch\":7,\"votedId\":-1,\"appliedOffset\":0,\
                  \"currentVoters\":[{\"voterId\":3},{\"voterId\":4}],\"data_version\":0}";
        let state = QuorumState {
            leader_id: Some(3),
            leader_epoch: 7,
            voted: None,
            version_data: VersionData::V0 {
                cluster_id: String::new(),
                applied_offset: 0,
                current_voters: vec![3, 4],
            },
        };
        assert_eq!(QuorumState::parse(v0.as_bytes()).unwrap(), state);
        assert_eq!(state.format(), v0);
    }

    #[test]
    fn unusual_files_that_kafka_accepts_are_accepted() {
        let plain = QuorumState::parse(
            br#"{"leaderId":1,"leaderEpoch":2,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}"#,
        );
        for text in [
            // Another order, spaces, an unknown member, text after the value, and more lines.
            r#" { "data_version" : 1, "votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","votedId":-1,"leaderEpoch":2,"leaderId":1,"x":[{}]} trailing"#,
            "{\"leaderId\":1,\"leaderEpoch\":2,\"votedId\":-1,\"votedDirectoryId\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"data_version\":65537}\nsecond line",
        ] {
            assert_eq!(QuorumState::parse(text.as_bytes()), plain, "{text}");
        }
        let v0 = br#"{"clusterId":"","leaderId":1,"leaderEpoch":2,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":"7","extra":1}"#;
        assert_eq!(QuorumState::parse(v0).unwrap().version_data.version(), 0, "no number is version 0");
    }

    #[test]
    fn an_unknown_version_is_refused_and_shown() {
        let text = br#"{"leaderId":-1,"leaderEpoch":2,"votedId":-1,"data_version":2}"#;
        let error = QuorumState::parse(text).unwrap_err();
        assert_eq!(error, QuorumStateError::UnsupportedVersion { version: 2 });
        assert!(error.to_string().contains("version 2 is not known, known are 0 to 1"), "{error}");
    }

    #[test]
    fn damage_is_named() {
        for (text, shown) in [
            ("", "the file is empty"),
            ("\n{}", "the JSON does not end in line 1, and Kafka reads only that line"),
            ("[]", "not a JSON object"),
            (r#"{"leaderId":-1,"leaderEpoch":2,"votedId":-1}"#, "no member data_version"),
            (r#"{"leaderEpoch":2,"votedId":-1,"data_version":1}"#, "no member leaderId"),
            (
                r#"{"leaderId":-1,"leaderEpoch":-5,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}"#,
                "leaderEpoch is -5, expected a 32-bit number, at least 0",
            ),
            (
                r#"{"leaderId":-2,"leaderEpoch":5,"votedId":-1,"data_version":1}"#,
                "leaderId is -2, expected a 32-bit number, at least -1",
            ),
            (
                r#"{"leaderId":"1","leaderEpoch":5,"votedId":-1,"data_version":1}"#,
                "leaderId is \"1\", expected a 32-bit number, at least -1",
            ),
            (
                r#"{"leaderId":1,"leaderEpoch":2147483648,"votedId":-1,"data_version":1}"#,
                "leaderEpoch is 2147483648, expected a 32-bit number, at least 0",
            ),
            (
                r#"{"leaderId":1,"leaderEpoch":1.0,"votedId":-1,"data_version":1}"#,
                "leaderEpoch is 1.0, expected a 32-bit number, at least 0",
            ),
            (
                r#"{"leaderId":1,"leaderEpoch":1,"votedId":-1,"votedDirectoryId":"x","data_version":1}"#,
                "votedDirectoryId is \"x\", expected a base64 id of 22 characters",
            ),
            (
                r#"{"clusterId":"","leaderId":1,"leaderEpoch":1,"votedId":-1,"appliedOffset":0,"currentVoters":null,"data_version":0}"#,
                "currentVoters is null, expected an array",
            ),
            (
                r#"{"clusterId":"","leaderId":1,"leaderEpoch":1,"votedId":-1,"appliedOffset":0,"currentVoters":[{}],"data_version":0}"#,
                "no member voterId",
            ),
        ] {
            let error = QuorumState::parse(text.as_bytes()).unwrap_err();
            assert!(matches!(error, QuorumStateError::Invalid { .. }), "{text}");
            assert_eq!(error.to_string(), shown, "{text}");
        }
        for bytes in [&b"{\"leaderId\":1,"[..], &[0; 16], &[0xff, b'{'], "[".repeat(100_000).as_bytes()] {
            let error = QuorumState::parse(bytes).unwrap_err();
            assert!(
                matches!(error, QuorumStateError::Invalid { what: QuorumStateFault::NotJson { .. } }),
                "{error}"
            );
        }
    }
}
