//! Requests and responses, with the fields that an observer uses.

use super::address::Address;
use super::alteration::{Alteration, Key, Verdict};
use bytes::Bytes;
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::snapshot::SnapshotBytes;
use kraftlog_core::{Epoch, EpochEnd, FetchAnswer, Leader, NodeId, Offset, SnapshotId};
use std::ops::RangeInclusive;
use std::time::Duration;

pub(crate) const TOPIC: &str = "__cluster_metadata";
/// The number of tagged fields at the end of a structure that has none.
pub(super) const NO_TAGS: u8 = 0;
/// A leader without news answers a Fetch after this time.
pub(crate) const FETCH_WAIT_MS: u16 = 500;
/// The time that a controller gets for a change, as with Kafka's client.
pub(crate) const ALTER_WAIT_MS: u16 = 30_000;
/// Bytes that one request asks for, as in Kafka. A leader sends a larger batch anyway.
pub(crate) const FETCH_BYTES: i32 = 1 << 20;

/// Kafka's error codes.
pub(crate) mod code {
    pub(crate) const UNKNOWN_SERVER_ERROR: i16 = -1;
    pub(crate) const NOT_LEADER: i16 = 6;
    pub(crate) const REQUEST_TIMED_OUT: i16 = 7;
    /// From a leader that is shutting down.
    pub(crate) const BROKER_NOT_AVAILABLE: i16 = 8;
    pub(crate) const TOPIC_AUTHORIZATION_FAILED: i16 = 29;
    pub(crate) const CLUSTER_AUTHORIZATION_FAILED: i16 = 31;
    pub(crate) const UNSUPPORTED_SASL_MECHANISM: i16 = 33;
    pub(crate) const UNSUPPORTED_VERSION: i16 = 35;
    pub(crate) const NOT_CONTROLLER: i16 = 41;
    pub(crate) const FENCED_LEADER_EPOCH: i16 = 74;
    pub(crate) const UNKNOWN_LEADER_EPOCH: i16 = 75;
    pub(crate) const THROTTLING_QUOTA_EXCEEDED: i16 = 89;
    pub(crate) const INCONSISTENT_CLUSTER_ID: i16 = 104;
}

/// The kinds of requests, with their keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Api {
    Fetch = 1,
    SaslHandshake = 17,
    Versions = 18,
    CreateTopics = 19,
    CreateAcls = 30,
    DeleteAcls = 31,
    SaslAuthenticate = 36,
    CreatePartitions = 37,
    IncrementalAlterConfigs = 44,
    AlterClientQuotas = 49,
    DescribeQuorum = 55,
    FetchSnapshot = 59,
    DescribeCluster = 60,
}

impl Api {
    /// Those that change a cluster.
    pub(crate) const ALTERING: [Api; 6] = [
        Api::IncrementalAlterConfigs,
        Api::CreateTopics,
        Api::CreatePartitions,
        Api::AlterClientQuotas,
        Api::CreateAcls,
        Api::DeleteAcls,
    ];

    pub(crate) fn of(alteration: &Alteration) -> Api {
        match alteration {
            Alteration::Config { .. } => Api::IncrementalAlterConfigs,
            Alteration::CreateTopic { .. } => Api::CreateTopics,
            Alteration::AddPartitions(_) => Api::CreatePartitions,
            Alteration::Quota { .. } => Api::AlterClientQuotas,
            Alteration::CreateAcl(_) => Api::CreateAcls,
            Alteration::DeleteAcl(_) => Api::DeleteAcls,
        }
    }

    /// The versions that this crate can send. Kafka 3.9 is the first release that has one of each.
    pub(crate) fn versions(self) -> RangeInclusive<i16> {
        match self {
            Api::Fetch => 17..=18,
            Api::Versions => 3..=5,
            Api::SaslHandshake
            | Api::FetchSnapshot
            | Api::IncrementalAlterConfigs
            | Api::AlterClientQuotas => 1..=1,
            Api::CreatePartitions | Api::CreateAcls | Api::DeleteAcls => 3..=3,
            Api::CreateTopics => 7..=7,
            Api::SaslAuthenticate | Api::DescribeQuorum => 2..=2,
            Api::DescribeCluster => 1..=2,
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Api::Fetch => "Fetch",
            Api::SaslHandshake => "SaslHandshake",
            Api::Versions => "ApiVersions",
            Api::SaslAuthenticate => "SaslAuthenticate",
            Api::DescribeQuorum => "DescribeQuorum",
            Api::FetchSnapshot => "FetchSnapshot",
            Api::DescribeCluster => "DescribeCluster",
            Api::CreateTopics => "CreateTopics",
            Api::CreatePartitions => "CreatePartitions",
            Api::IncrementalAlterConfigs => "IncrementalAlterConfigs",
            Api::AlterClientQuotas => "AlterClientQuotas",
            Api::CreateAcls => "CreateAcls",
            Api::DeleteAcls => "DeleteAcls",
        }
    }
}

/// A voter or an observer. The directory is zero if it is not known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Replica {
    pub(crate) node: NodeId,
    pub(crate) directory: Uuid,
}

/// Who fetches. A leader does not remember a request without a replica.
#[derive(Debug, Clone)]
pub(crate) struct Sender {
    pub(crate) cluster_id: Option<String>,
    pub(crate) replica: Option<Replica>,
    /// The epoch in which it believes the receiver to lead.
    pub(crate) epoch: Epoch,
}

/// It has no `Debug`, because it may contain a password.
pub(crate) enum Request {
    ApiVersions {
        software: &'static str,
        version: &'static str,
    },
    SaslHandshake {
        mechanism: &'static str,
    },
    SaslAuthenticate(Vec<u8>),
    DescribeCluster,
    DescribeQuorum,
    Fetch {
        sender: Sender,
        position: EpochEnd,
        high_watermark: Offset,
        bytes_max: i32,
    },
    FetchSnapshot {
        sender: Sender,
        id: SnapshotId,
        position: u64,
    },
    /// At least one, and all of one kind.
    Alter(Vec<Alteration>),
}

impl Request {
    pub(crate) fn api(&self) -> Api {
        match self {
            Request::ApiVersions { .. } => Api::Versions,
            Request::SaslHandshake { .. } => Api::SaslHandshake,
            Request::SaslAuthenticate(_) => Api::SaslAuthenticate,
            Request::DescribeCluster => Api::DescribeCluster,
            Request::DescribeQuorum => Api::DescribeQuorum,
            Request::Fetch { .. } => Api::Fetch,
            Request::FetchSnapshot { .. } => Api::FetchSnapshot,
            Request::Alter(alterations) => Api::of(&alterations[0]),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Response {
    /// The request failed with this code.
    Error(Api, i16),
    /// The versions of each key. If the version of the request was refused, only those of ApiVersions.
    ApiVersions {
        is_refused: bool,
        /// It knows features, and has no finalized ones yet.
        is_loading: bool,
        ranges: Vec<(i16, RangeInclusive<i16>)>,
    },
    /// The mechanisms that the listener has enabled.
    Mechanisms(Vec<String>),
    SaslToken {
        token: Bytes,
        /// The time after which the session ends, unless the client logs in again.
        lifetime: Option<Duration>,
    },
    ClusterId(String),
    Quorum(Quorum),
    /// The receiver does not lead, or not the epoch of the request. It may know the address of the leader.
    NotLeader(Option<Address>),
    Fetched(Option<Leader>, FetchAnswer),
    SnapshotPart(SnapshotBytes),
    Altered {
        throttle: Duration,
        verdicts: Vec<(Key, Verdict)>,
    },
}

/// What a leader says about its quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Quorum {
    pub(crate) leader: Leader,
    pub(crate) high_watermark: Offset,
    pub(crate) voters: Vec<Member>,
    pub(crate) observers: Vec<Member>,
    /// The listeners of all voters, each with its name.
    pub(crate) listeners: Vec<(String, Address)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) replica: Replica,
    pub(crate) end: Offset,
    /// By the clock of the leader, which gives the present time for itself. -1 if it is not known.
    pub(crate) last_fetch_ms: i64,
}

impl Quorum {
    pub(crate) fn members(&self) -> impl Iterator<Item = &Member> {
        self.voters.iter().chain(&self.observers)
    }
}
