//! The result of a verification.

use super::finding::Finding;
use super::kind::Verdict;
use super::log_map::LogMap;
use crate::values::ids::{Epoch, NodeId, Offset, SnapshotId};
use kraftlog_codecs::uuid::Uuid;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;

/// What was found in all targets.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Report {
    /// One for each target, in their order.
    pub nodes: Vec<NodeReport>,
    /// One for each pair of logs of one cluster.
    pub comparisons: Vec<Comparison>,
}

impl Report {
    /// Returns the worst verdict.
    pub fn verdict(&self) -> Verdict {
        self.nodes.iter().map(NodeReport::verdict).max().unwrap_or(Verdict::Sound)
    }

    /// Returns the findings of all nodes.
    pub fn findings(&self) -> impl Iterator<Item = &Finding> {
        self.nodes.iter().flat_map(|node| &node.findings)
    }

    /// Returns the first of the logs with the highest epoch and end offset. It may be damaged.
    pub fn newest(&self) -> Option<&NodeReport> {
        self.nodes.iter().rev().filter(|node| node.log.is_some()).max_by_key(|node| node.position())
    }
}

/// What was found in one target.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct NodeReport {
    /// The metadata directory.
    pub path: PathBuf,
    /// From `meta.properties` of any of its log directories.
    pub cluster_id: Option<String>,
    /// From the configuration or `meta.properties`.
    pub node_id: Option<NodeId>,
    /// The id of the metadata directory.
    pub directory_id: Option<Uuid>,
    /// The newest voters, as far as the files or the configuration name them. Static voters have no directory id.
    pub voters: BTreeMap<NodeId, Option<Uuid>>,
    /// `None` if there is no metadata log.
    pub log: Option<LogSummary>,
    /// What is wrong.
    pub findings: Vec<Finding>,
    /// What a sound directory can have, too.
    pub notes: Vec<Finding>,
    pub(crate) map: LogMap,
    /// The ids of its log directories.
    pub(super) directory_ids: Vec<Uuid>,
    /// The ids with which it has registered as a broker, and that none of these directories has.
    pub(crate) lost_directory_ids: Vec<Uuid>,
}

impl NodeReport {
    /// Returns the worst verdict of its findings.
    pub fn verdict(&self) -> Verdict {
        self.findings.iter().map(|finding| finding.verdict).max().unwrap_or(Verdict::Sound)
    }

    /// Returns whether its node id is that of a voter; `None` if that is not known.
    pub fn is_voter(&self) -> Option<bool> {
        self.node_id.filter(|_| !self.voters.is_empty()).map(|id| self.voters.contains_key(&id))
    }

    /// Returns where its log ends. The greater one is the newer log.
    pub fn position(&self) -> Option<(Epoch, Offset)> {
        self.log.as_ref().map(|log| (log.last_epoch, log.end))
    }

    pub(super) fn add(&mut self, finding: Finding) {
        if finding.is_note() { &mut self.notes } else { &mut self.findings }.push(finding);
    }

    pub(super) fn add_all(&mut self, findings: impl IntoIterator<Item = Finding>) {
        findings.into_iter().for_each(|finding| self.add(finding));
    }
}

/// A metadata log in numbers.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct LogSummary {
    /// Base offset of the first segment.
    pub start: Offset,
    /// The offset after the last valid record.
    pub end: Offset,
    /// The epoch of that record.
    pub last_epoch: Epoch,
    /// Number of segments.
    pub segments: usize,
    /// All snapshots, oldest first.
    pub snapshots: Vec<SnapshotId>,
    /// Size of segments and snapshots.
    pub bytes: u64,
}

/// How two logs relate.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Comparison {
    /// Their numbers in [`Report::nodes`].
    pub nodes: [usize; 2],
    /// The result.
    pub agreement: Agreement,
}

/// Whether two logs agree. Damaged batches are left out.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Agreement {
    /// They have no offset in common.
    Disjoint,
    /// Both have these offsets, with equal batches.
    Equal(Range<Offset>),
    /// They differ from this offset on, as after an election: the older one has records that are not known to be committed.
    Diverged(Offset),
    /// They differ from this offset on, and cannot both come from one quorum.
    Conflict(Offset),
}
