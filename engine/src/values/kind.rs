//! The three kinds of log. A directory stores its kind, and only the matching type opens it.

use std::fmt;

/// What a directory contains, and therefore which type opens it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum LogKind {
    /// The metadata log of a KRaft node, for a [`Member`](crate::Member) or a [`MetadataLog`](crate::MetadataLog).
    Kraft,
    /// A [`RaftStore`](crate::RaftStore).
    RaftStore,
    /// A [`Wal`](crate::Wal).
    Wal,
}

impl LogKind {
    /// The name in files and in JSON output: `kraft`, `raft-store`, or `wal`.
    pub fn name(self) -> &'static str {
        match self {
            LogKind::Kraft => "kraft",
            LogKind::RaftStore => "raft-store",
            LogKind::Wal => "wal",
        }
    }

    pub(crate) fn from_name(name: &str) -> Option<LogKind> {
        [LogKind::Kraft, LogKind::RaftStore, LogKind::Wal].into_iter().find(|kind| kind.name() == name)
    }

    /// True for a WAL and a Raft store. Kafka never reads a *store*, so Kafka's policies and auxiliary files
    /// do not apply to it.
    #[inline]
    pub fn is_store(self) -> bool {
        self != LogKind::Kraft
    }

    /// The type that opens it, for messages.
    pub(crate) fn opener(self) -> &'static str {
        match self {
            LogKind::Kraft => "`Member` or `MetadataLog`",
            LogKind::RaftStore => "`RaftStore`",
            LogKind::Wal => "`Wal`",
        }
    }
}

impl fmt::Display for LogKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            LogKind::Kraft => "KRaft log",
            LogKind::RaftStore => "Raft store",
            LogKind::Wal => "WAL",
        })
    }
}
