//! The result of a verification.

use super::finding::Finding;
use super::history::{History, Relation};
use super::kind::{Kind, Remedy, Verdict};
use super::log_map::{LogMap, Run};
use super::store::StoreSummary;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::internal::{Membership, UnknownPartition};
use kraftlog_core::{Epoch, NodeId, Offset, SnapshotId};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;

/// What was found in all targets.
#[derive(Debug, Clone)]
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

    /// Returns the first of the logs with the highest epoch and end offset. Of equal ones, one with all its batches comes first,
    /// and then one without other damage. Logs with a damaged epoch are skipped.
    ///
    /// `None` if two logs have no order, because they do not come from one history, or if a skipped log is longer.
    pub fn newest(&self) -> Option<&NodeReport> {
        if self.comparisons.iter().any(|pair| !pair.relation.may_be_one_history()) {
            return None;
        }
        let has_order = |node: &&NodeReport| {
            node.log.is_some() && node.findings.iter().all(|finding| finding.kind != Kind::WrongEpoch)
        };
        let rank =
            |node: &&NodeReport| (node.position(), node.map.gaps.is_empty(), node.doubts().next().is_none());
        let newest = self.nodes.iter().rev().filter(has_order).max_by_key(rank)?;
        let may_be_newer = |node: &NodeReport| !has_order(&node) && node.history.end > newest.history.end;
        (!self.nodes.iter().any(may_be_newer)).then_some(newest)
    }
}

/// What was found in one target.
#[derive(Debug, Clone, Default)]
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
    /// `None` unless it is a WAL or a Raft store.
    pub store: Option<StoreSummary>,
    /// What is wrong.
    pub findings: Vec<Finding>,
    /// What a sound directory can have, too.
    pub notes: Vec<Finding>,
    /// If the log has lost its end, or may have: the end offset that it had reached, as its other files say.
    pub reached: Option<Offset>,
    /// What another log is compared with.
    pub history: History,
    /// For a stopped only voter with its configuration: another node whose sound log ends with the same record. If that node was following
    /// this one until it stopped, this log is no older copy.
    pub confirmed_by: Option<NodeId>,
    /// The checksums are right, but the records are those of another program than Kafka. No repair changes such a log.
    /// They are only a note, unless the target has a configuration, or the directory has traces of a KRaft node.
    pub has_other_records: bool,
    /// It has no `meta.properties`, and is the log of a program that needs none.
    pub needs_no_identity: bool,
    pub(crate) map: LogMap,
    pub(crate) part_dir: PathBuf,
    /// The snapshot from which a node starts replaces the log.
    pub(crate) is_replaced: bool,
    /// The log directories whose partitions can show a loss of this log.
    pub(crate) compared_dirs: Vec<PathBuf>,
    /// Those of their partitions that it does not explain. `None` if the judgement has not compared them.
    pub(crate) unknown_partitions: Option<Vec<UnknownPartition>>,
    /// kraftlog has written the end of its log, and not Kafka.
    pub(super) is_from_kraftlog: bool,
    /// The epoch in its `quorum-state`.
    pub(crate) voted_epoch: Option<Epoch>,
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
        self.membership().is_voter()
    }

    /// Returns true if no leader can bring records that its log lacks.
    pub fn is_only_voter(&self) -> bool {
        self.membership().is_only_voter()
    }

    pub(super) fn membership(&self) -> Membership<'_> {
        Membership { node_id: self.node_id, voters: &self.voters }
    }

    /// The sound batches that a node keeps at its start. It keeps none if its snapshot replaces the log.
    pub(super) fn kept_runs(&self) -> Vec<Run> {
        if self.is_replaced { Vec::new() } else { self.map.runs() }
    }

    /// Returns the findings and notes which say that records are damaged or missing, or may be. A program that uses the records shows them.
    pub fn doubts(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().chain(&self.notes).filter(|finding| finding.kind.concerns_records())
    }

    /// Returns the findings and notes that are [not understood](Finding::is_not_understood). Each file has at most one of each kind, and
    /// so have all segments together.
    pub fn not_understood(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().chain(&self.notes).filter(|finding| finding.is_not_understood())
    }

    /// Returns true if it has no findings, or only those that are [not understood](Finding::is_not_understood).
    pub fn is_intact(&self) -> bool {
        self.findings.iter().all(Finding::is_not_understood)
    }

    /// Returns the finding which says that the log has lost its end, or that it has unless the machine lost power.
    pub fn lost_end(&self) -> Option<&Finding> {
        let is_erased = self.findings.iter().any(|finding| finding.remedy == Remedy::CopyOrLoss);
        let is_loss = |doubt: &&Finding| match doubt.kind {
            Kind::LostRecords => doubt.forbids_start(),
            Kind::LogMayBeShort => is_erased,
            // Damage up to the end of the file hides how long the log was.
            _ => self.reached.is_some() && doubt.offset.is_some() && doubt.forbids_start(),
        };
        self.doubts().find(is_loss)
    }

    /// Returns where its records end. The greater one is the newer log.
    pub fn position(&self) -> Option<(Epoch, Offset)> {
        self.log.as_ref().map(|log| (log.last_epoch, self.history.end))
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
pub struct LogSummary {
    /// Base offset of the first segment. In a WAL or a Raft store, the first offset that is not purged.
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
pub struct Comparison {
    /// Their numbers in [`Report::nodes`].
    pub nodes: [usize; 2],
    /// The result.
    pub agreement: Agreement,
    /// What it means for the first log.
    pub relation: Relation,
    /// If they do not come from one history: for each, the sorted names of the topics that only it has.
    pub own_topics: [Vec<String>; 2],
    /// They are in conflict because one has lost its last records, and has then continued in a higher epoch.
    pub(crate) is_truncated: bool,
}

/// Whether two logs agree. Damaged batches are left out.
#[derive(Debug, Clone, PartialEq, Eq)]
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
