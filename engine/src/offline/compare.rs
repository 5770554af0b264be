//! Compares the directories of several nodes. Each log is read once more.
//!
//! One leader writes all batches of an epoch. So two logs may differ only where their epochs differ, and only above what the older
//! of them knows to be committed.

use super::finding::Finding;
use super::judge::identity::{disagreement, other_cluster};
use super::kind::Kind;
use super::progress::{OnProgress, Progress, Task};
use super::report::{Agreement, Comparison, NodeReport};
use super::walk::Walk;
use crate::node::IdentityError;
use crate::values::ids::Offset;
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_codecs::names;
use kraftlog_io::{Disk, IoError};

/// Adds what it finds to the nodes.
pub(crate) async fn all(
    disk: &dyn Disk,
    nodes: &mut [NodeReport],
    progress: OnProgress<'_>,
) -> Result<Vec<Comparison>, IoError> {
    let mut pairs = Vec::new();
    for second in 0..nodes.len() {
        let finding = nodes[..second].iter().find_map(|first| identities(first, &nodes[second]));
        nodes[second].add_all(finding);
        for first in 0..second {
            let (one, other) = (&nodes[first], &nodes[second]);
            if one.log.is_some() && other.log.is_some() && clusters(one, other).is_none() {
                pairs.push(Comparison { nodes: [first, second], agreement: Agreement::Disjoint });
            }
        }
    }
    if pairs.is_empty() {
        return Ok(pairs);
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
        for pair in pairs.iter_mut().filter(|pair| pair.nodes.contains(&next)) {
            compare_batches(pair, &walks, nodes);
        }
        walks[next].advance().await?;
    }
    Ok(pairs)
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

fn compare_batches(pair: &mut Comparison, walks: &[Walk<'_>], nodes: &mut [NodeReport]) {
    let [mut newer, mut older] = pair.nodes;
    if nodes[newer].position() < nodes[older].position() {
        (newer, older) = (older, newer);
    }
    let (Some((new, _)), Some((old, run))) = (walks[newer].current(), walks[older].current()) else { return };
    let (is_equal, new, old) = (new.bytes() == old.bytes(), new.header(), old.header());
    let common =
        Offset(new.base_offset.max(old.base_offset))..Offset(new.next_offset().min(old.next_offset()));
    match &mut pair.agreement {
        _ if common.is_empty() => {}
        Agreement::Diverged(_) | Agreement::Conflict(_) => {}
        Agreement::Equal(offsets) if is_equal => offsets.end = common.end,
        Agreement::Disjoint if is_equal => pair.agreement = Agreement::Equal(common),
        _ => {
            let text = |header: &BatchHeader| {
                format!("a batch of epoch {} with CRC {:08x}", header.leader_epoch, header.crc)
            };
            let expected = format!("{}, as in {}", text(new), nodes[newer].path.display());
            let finding = Finding::new(Kind::LogsDiffer, &run.path, expected, text(old))
                .at(run.bytes.start, common.start);
            if new.leader_epoch == old.leader_epoch
                || new.crc == old.crc
                || common.start < nodes[older].map.committed
            {
                pair.agreement = Agreement::Conflict(common.start);
                nodes[older].add(finding);
            } else {
                pair.agreement = Agreement::Diverged(common.start);
                nodes[older].add(finding.as_note("after an election this is normal; the node removes these records when it follows the leader"));
            }
        }
    }
}
