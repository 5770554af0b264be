//! ACLs, SCRAM credentials, and delegation tokens.

use crate::map::compare_shared;
use crate::tree::Counted;
use kraftlog_codecs::metadata::{AccessControlEntryRecord, DelegationTokenRecord, UserScramCredentialRecord};
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

/// An access control entry. [`AccessControlEntryRecord`] explains the numbers.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct Acl {
    /// Topic, group, cluster, and so on.
    pub resource_type: i8,
    /// Name or prefix of the resource.
    pub resource_name: String,
    /// Literal or prefixed.
    pub pattern_type: i8,
    /// For example `User:alice`.
    pub principal: Arc<str>,
    /// `*`, an address, or a CIDR block.
    pub host: Arc<str>,
    /// Read, write, and so on.
    pub operation: i8,
    /// Deny or allow.
    pub permission_type: i8,
}

/// What a SCRAM credential belongs to.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ScramUser {
    /// 1 SCRAM-SHA-256, 2 SCRAM-SHA-512.
    pub mechanism: i8,
    /// The name of the user.
    pub name: Arc<str>,
}

/// A SCRAM credential. `Debug` shows neither salt nor keys.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScramCredential {
    /// Salt of the hash.
    pub salt: Vec<u8>,
    /// Stored key of RFC 5802.
    pub stored_key: Vec<u8>,
    /// Server key of RFC 5802.
    pub server_key: Vec<u8>,
    /// Number of hash iterations.
    pub iterations: i32,
}

/// A delegation token. Its HMAC is not metadata.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct DelegationToken {
    /// For example `User:alice`.
    pub owner: String,
    /// The principal that requested the token.
    pub requester: String,
    /// The principals that may renew it.
    pub renewers: Vec<String>,
    /// Time of issue, in ms.
    pub issue_timestamp: i64,
    /// Latest possible expiry time, in ms.
    pub max_timestamp: i64,
    /// Time until which it must be renewed, in ms.
    pub expiration_timestamp: i64,
}

impl Acl {
    /// The resource type of a topic.
    pub const TOPIC: i8 = 2;
    /// The resource type of a group.
    pub const GROUP: i8 = 3;
    /// The resource type of the cluster.
    pub const CLUSTER: i8 = 4;
    /// The pattern type of a complete name, or of `*`.
    pub const LITERAL: i8 = 3;
    /// The pattern type of the beginning of names.
    pub const PREFIXED: i8 = 4;
    /// The permission type that forbids.
    pub const DENY: i8 = 2;
    /// The permission type that allows.
    pub const ALLOW: i8 = 3;

    /// Many ACLs have the same principal and host, so `text_of` may share them.
    pub(crate) fn of(
        record: &AccessControlEntryRecord<'_>,
        mut text_of: impl FnMut(&str) -> Arc<str>,
    ) -> Acl {
        Acl {
            resource_type: record.resource_type,
            resource_name: record.resource_name.into(),
            pattern_type: record.pattern_type,
            principal: text_of(record.principal),
            host: text_of(record.host),
            operation: record.operation,
            permission_type: record.permission_type,
        }
    }
}

impl ScramUser {
    pub(crate) fn of(record: &UserScramCredentialRecord<'_>) -> ScramUser {
        ScramUser { mechanism: record.mechanism, name: record.name.into() }
    }
}

impl Ord for ScramUser {
    fn cmp(&self, other: &ScramUser) -> Ordering {
        self.mechanism.cmp(&other.mechanism).then_with(|| compare_shared(&self.name, &other.name))
    }
}

impl PartialOrd for ScramUser {
    fn partial_cmp(&self, other: &ScramUser) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Counted for ScramUser {
    fn touch_count(&self) -> usize {
        self.name.touch_count()
    }
}

impl ScramCredential {
    pub(crate) fn of(record: &UserScramCredentialRecord<'_>) -> ScramCredential {
        ScramCredential {
            salt: record.salt.into(),
            stored_key: record.stored_key.into(),
            server_key: record.server_key.into(),
            iterations: record.iterations,
        }
    }
}

impl fmt::Debug for ScramCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScramCredential").field("iterations", &self.iterations).finish_non_exhaustive()
    }
}

impl DelegationToken {
    pub(crate) fn of(record: &DelegationTokenRecord<'_>) -> DelegationToken {
        DelegationToken {
            owner: record.owner.into(),
            requester: record.requester.into(),
            renewers: record.renewers.iter().map(String::from).collect(),
            issue_timestamp: record.issue_timestamp,
            max_timestamp: record.max_timestamp,
            expiration_timestamp: record.expiration_timestamp,
        }
    }
}
