//! Compares the directories of several nodes. Each log is read once more.
//!
//! Batches are compared where two logs have the same offsets, and epochs everywhere. If the logs share no batch, their topics decide:
//! topic ids are random, so a quorum that was formatted again has none of the old ones.
//!
//! Two logs that differ as after an election are in conflict if a snapshot or `kraftlog.state` says that the replaced records were
//! committed, or if `truncation` finds another sign.

use super::chain::Chain;
use super::finding::Finding;
use super::history::Relation;
use super::judge::identity::{disagreement, other_cluster};
use super::kind::{Kind, Remedy};
use super::progress::{OnProgress, Progress, Task};
use super::report::{Agreement, Comparison, NodeReport};
use super::truncation::{self, SelfElections};
use super::walk::Walk;
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_codecs::names;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::Offset;
use kraftlog_core::node::IdentityError;
use kraftlog_io::disk::BoxFuture;
use kraftlog_io::{Disk, IoError};
use std::collections::HashMap;
use std::path::PathBuf;

const AFTER_ELECTION: &str =
    "after an election this is normal; the node removes these records when it follows the leader";
const FORMATTED_AGAIN: Remedy = Remedy::Operator(
    "probably one was formatted again with the same cluster id, restored separately, or damaged; start neither, choose by their topics, and name it with `kraftlog restore --older-copy`",
);
const TRUNCATED: Remedy = Remedy::Operator(
    "the log whose batch here has the higher epoch has lost records, and then continued; start neither, and name the one that you keep with `kraftlog restore --older-copy`",
);
const RESTORED: Remedy = Remedy::Operator(
    "one was restored from an older copy; to keep the records of the other, start no broker, and name it with `kraftlog restore --older-copy`",
);

/// Returns how the log of `one` is related to that of `other`; `None` if they have different cluster ids, or if one has no KRaft log.
///
/// # Errors
/// Those of the disk, also if a file has changed since the reports were made.
pub async fn relation(
    disk: &dyn Disk,
    one: &NodeReport,
    other: &NodeReport,
    progress: &(dyn Fn(Progress) + Sync),
) -> Result<Option<Comparison>, IoError> {
    Ok(all(disk, &mut [one.clone(), other.clone()], progress).await?.pop())
}

/// Adds what it finds to the nodes.
#[inline(never)]
pub(crate) fn all<'a>(
    disk: &'a dyn Disk,
    nodes: &'a mut [NodeReport],
    progress: OnProgress<'a>,
) -> BoxFuture<'a, Result<Vec<Comparison>, IoError>> {
    Box::pin(async move {
        let mut pairs = Vec::new();
        for second in 0..nodes.len() {
            let finding = nodes[..second].iter().find_map(|first| identities(first, &nodes[second]));
            nodes[second].add_all(finding);
            if nodes[second].store.is_some() && nodes[..second].iter().any(|first| first.store.is_some()) {
                let found = "the records of a WAL or a Raft store are not compared with other directories";
                let note =
                    Finding::new(Kind::NotChecked, &nodes[second].part_dir, "logs of KRaft nodes", found);
                nodes[second].add(note);
            }
            for first in 0..second {
                let (one, other) = (&nodes[first], &nodes[second]);
                // Each Raft store writes its own batches, so equal entries have different bytes.
                let is_kraft_log = |node: &NodeReport| node.log.is_some() && node.store.is_none();
                if is_kraft_log(one) && is_kraft_log(other) && clusters(one, other).is_none() {
                    pairs.push(Pair { nodes: [first, second], equal: None, difference: None });
                }
            }
        }
        if pairs.is_empty() {
            return Ok(Vec::new());
        }
        progress(Progress::Begin(
            Task::Compare,
            nodes.iter().flat_map(|node| &node.map.segments).map(|(_, end)| end).sum(),
        ));
        let mut walks = Vec::new();
        for node in nodes.iter() {
            walks.push(Walk::new(disk, node.map.runs(), progress).await?);
        }
        // The batch that ends first meets every batch with which it shares an offset.
        while let Some((_, next)) =
            walks.iter().zip(0..).filter_map(|(walk, n)| Some((walk.header()?.next_offset(), n))).min()
        {
            pairs
                .iter_mut()
                .filter(|pair| pair.nodes.contains(&next))
                .for_each(|pair| pair.compare_batches(&walks));
            walks[next].advance().await?;
        }
        drop(walks);

        let mut elections = Vec::from_iter(nodes.iter().map(SelfElections::of));
        let mut comparisons = Vec::new();
        for pair in &pairs {
            comparisons.push(pair.judge(disk, nodes, &mut elections).await?);
        }

        for (pair, comparison) in pairs.iter().zip(&comparisons) {
            pair.report(comparison, nodes);
        }
        Ok(comparisons)
    })
}

fn clusters(first: &NodeReport, second: &NodeReport) -> Option<Finding> {
    let (expected, found) = (first.cluster_id.as_ref()?, second.cluster_id.as_ref()?);
    (expected != found).then(|| other_cluster(&second.path.join(names::META_PROPERTIES), expected, found))
}

fn identities(first: &NodeReport, second: &NodeReport) -> Option<Finding> {
    clusters(first, second).or_else(|| {
        let id = first.directory_id.filter(|id| second.directory_id == Some(*id))?;
        let finding = disagreement(IdentityError::DuplicateDirectoryId {
            id,
            first: first.path.clone(),
            second: second.path.clone(),
        });
        let has_records = |node: &NodeReport| node.position().is_some_and(|(_, end)| end > Offset::ZERO);
        let may_be_backup = has_records(first) && has_records(second) && first.node_id == second.node_id;
        Some(if may_be_backup {
            finding.as_note("for a backup this is normal; never start nodes on both")
        } else {
            finding
        })
    })
}

/// A batch with its segment and position.
type PlacedBatch = (BatchHeader, PathBuf, u64);

struct Pair {
    nodes: [usize; 2],
    /// The offsets with equal batches before the first difference.
    equal: Option<std::ops::Range<Offset>>,
    /// The first offset with different batches, and each of them with its place.
    difference: Option<(Offset, [PlacedBatch; 2])>,
}

impl Pair {
    fn compare_batches(&mut self, walks: &[Walk<'_>]) {
        let (None, [Some(one), Some(other)]) =
            (&self.difference, self.nodes.map(|node| walks[node].current()))
        else {
            return;
        };
        let (first, second) = (one.0.header(), other.0.header());
        let common = Offset(first.base_offset.max(second.base_offset))
            ..Offset(first.next_offset().min(second.next_offset()));
        if common.is_empty() {
            return;
        }
        if one.0.bytes() == other.0.bytes() {
            self.equal.get_or_insert(common.clone()).end = common.end;
        } else {
            let batches =
                [one, other].map(|(batch, run)| (*batch.header(), run.path.clone(), run.bytes.start));
            self.difference = Some((common.start, batches));
        }
    }

    /// 0 if the first log ends before the second one, otherwise 1.
    fn older(&self, nodes: &[NodeReport]) -> usize {
        usize::from(nodes[self.nodes[0]].position() >= nodes[self.nodes[1]].position())
    }

    /// `elections` has an entry for each node.
    async fn judge(
        &self,
        disk: &dyn Disk,
        nodes: &[NodeReport],
        elections: &mut [SelfElections<'_>],
    ) -> Result<Comparison, IoError> {
        let (both, older) = (self.nodes.map(|node| &nodes[node]), self.older(nodes));
        let mut relation = match (&self.difference, both[0].history.relation(&both[1].history)) {
            (None, Relation::Diverged(_)) if self.equal.is_none() => Relation::Unknown,
            (None, by_epochs) => by_epochs,
            (Some((at, _)), _) if !self.differs_by_leader() => Relation::DifferentHistories(*at),
            (Some((at, _)), Relation::Restored(_)) => Relation::Restored(*at),
            (Some((at, _)), by_epochs)
                if *at < both[older].map.committed || !by_epochs.may_be_one_history() =>
            {
                Relation::DifferentHistories(*at)
            }
            (Some((at, _)), _) => Relation::Diverged(*at),
        };
        let is_truncated = match relation {
            Relation::DifferentHistories(at) => self.replaces_committed(both[older], at),
            Relation::Diverged(at)
                if self.difference.is_some()
                    && !both[older].history.is_restored_from(at)
                    && truncation::has_changes(disk, both[older], at).await? =>
            {
                elections[self.nodes[0]].contains(disk, at).await?
                    || elections[self.nodes[1]].contains(disk, at).await?
                    || truncation::of_topic_in_use(disk, both[older], both[1 - older], at).await?
            }
            _ => false,
        };
        if let (Relation::Diverged(at), true) = (relation, is_truncated) {
            relation = Relation::DifferentHistories(at);
        }

        let mut own_topics = [Vec::new(), Vec::new()];
        let shares_nothing =
            self.equal.is_none() && matches!(relation, Relation::Diverged(_) | Relation::Unknown);
        if shares_nothing || !relation.may_be_one_history() {
            let topics = [Topics::of(disk, both[0]).await?, Topics::of(disk, both[1]).await?];
            if shares_nothing && topics[older].are_unknown_to(&topics[1 - older]) {
                relation = Relation::DifferentHistories(
                    self.difference.as_ref().map_or(Offset::ZERO, |(at, _)| *at),
                );
            }
            if !relation.may_be_one_history() {
                own_topics = [topics[0].without(&topics[1]), topics[1].without(&topics[0])];
            }
        }
        let agreement = match (relation, &self.equal) {
            (Relation::Restored(at) | Relation::DifferentHistories(at), _) => Agreement::Conflict(at),
            (Relation::Diverged(at), _) if self.difference.is_some() => Agreement::Diverged(at),
            (_, Some(offsets)) => Agreement::Equal(offsets.clone()),
            (_, None) => Agreement::Disjoint,
        };
        Ok(Comparison { nodes: self.nodes, agreement, relation, own_topics, is_truncated })
    }

    /// True if the first different batches are from two leaders. The CRC does not cover the epoch, so equal CRCs show damage.
    fn differs_by_leader(&self) -> bool {
        self.difference.as_ref().is_some_and(|(_, [(one, ..), (other, ..)])| {
            one.leader_epoch != other.leader_epoch && one.crc != other.crc
        })
    }

    /// True if the logs are equal before `at`, where another leader has written in place of committed records of `older`.
    fn replaces_committed(&self, older: &NodeReport, at: Offset) -> bool {
        self.equal.is_some()
            && self.differs_by_leader()
            && at < older.map.committed
            && !older.history.is_restored_from(at)
    }

    /// Logs without a common history have no order, so each of them gets the finding.
    fn report(&self, comparison: &Comparison, nodes: &mut [NodeReport]) {
        let finding = |side: usize, nodes: &[NodeReport]| {
            let (own, other) = (&nodes[self.nodes[side]], nodes[self.nodes[1 - side]].path.display());
            let Some((at, batches)) = &self.difference else {
                let expected = format!("epochs and topics that fit those of {other}");
                return Finding::new(Kind::LogsDiffer, &own.part_dir, expected, "another history");
            };
            let text = |(header, ..): &PlacedBatch| {
                format!("a batch of epoch {} with CRC {:08x}", header.leader_epoch, header.crc)
            };
            let expected = format!("{}, as in {other}", text(&batches[1 - side]));
            Finding::new(Kind::LogsDiffer, &batches[side].1, expected, text(&batches[side]))
                .at(batches[side].2, *at)
        };
        if !comparison.relation.may_be_one_history() {
            let remedy = match comparison.relation {
                Relation::Restored(_) => RESTORED,
                _ if comparison.is_truncated => TRUNCATED,
                _ => FORMATTED_AGAIN,
            };
            for side in 0..2 {
                let finding = Finding { remedy, ..finding(side, nodes) };
                nodes[self.nodes[side]].add(finding);
            }
        } else if self.difference.is_some() {
            let older = self.older(nodes);
            let note = finding(older, nodes).as_note(AFTER_ELECTION);
            nodes[self.nodes[older]].add(note);
        }
    }
}

/// The topics that a log knows, with the name of each that was not removed.
struct Topics {
    names: HashMap<Uuid, Option<String>>,
    /// No record of the log is damaged or missing.
    is_complete: bool,
}

impl Topics {
    async fn of(disk: &dyn Disk, node: &NodeReport) -> Result<Topics, IoError> {
        let names = Chain::newest(disk, node).await?.topics(disk).await?;
        Ok(Topics { names, is_complete: !node.doubts().any(Finding::forbids_start) })
    }

    fn are_unknown_to(&self, newer: &Topics) -> bool {
        newer.is_complete
            && self.names.values().any(Option::is_some)
            && self.names.keys().all(|id| !newer.names.contains_key(id))
    }

    fn without(&self, other: &Topics) -> Vec<String> {
        let own = self.names.iter().filter(|(id, _)| other.names.get(id).is_none_or(Option::is_none));
        let mut names = Vec::from_iter(own.filter_map(|(_, name)| name.clone()));
        names.sort();
        names
    }
}
