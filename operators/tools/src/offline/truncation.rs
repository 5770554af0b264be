//! Signs that no election has replaced the last records of a log.
//!
//! An election replaces only records that are not committed. But Kafka can also truncate its log at damage, and continue in a higher epoch.
//! That log then looks newer than a copy with the lost records. In this file, `at` is the first offset at which the two logs differ.

use super::chain::Chain;
use super::report::NodeReport;
use super::walk::Walk;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_core::Offset;
use kraftlog_core::internal::partitions_in_use;
use kraftlog_io::{Disk, IoError};
use std::collections::BTreeSet;

/// The offsets at which an only voter has elected itself, while no other node is known to have led just before. If another log has
/// records there, this voter has lost records of its own.
///
/// After a power cut, these may have been unacknowledged, but the files cannot show that. Kafka even commits the records of an only voter
/// before it syncs them. Another leader can leave uncommitted records while it removes itself from the voters.
pub(crate) struct SelfElections<'a> {
    log: &'a NodeReport,
    /// `None` until the first question, for which the log is read.
    offsets: Option<Vec<Offset>>,
}

impl<'a> SelfElections<'a> {
    pub(crate) fn of(log: &'a NodeReport) -> SelfElections<'a> {
        SelfElections { log, offsets: None }
    }

    pub(crate) async fn contains(&mut self, disk: &dyn Disk, at: Offset) -> Result<bool, IoError> {
        if self.offsets.is_none() {
            self.offsets = Some(self_elections(disk, self.log).await?);
        }
        Ok(self.offsets.as_ref().is_some_and(|offsets| offsets.contains(&at)))
    }
}

async fn self_elections(disk: &dyn Disk, log: &NodeReport) -> Result<Vec<Offset>, IoError> {
    let mut walk = Walk::new(disk, log.map.runs(), &|_| {}).await?;
    let (mut offsets, mut last_leader) = (Vec::new(), None);

    while let Some((offset, elected)) =
        walk.current().map(|(batch, _)| (Offset(batch.header().base_offset), Elected::of(&batch)))
    {
        if let Some(new) = elected {
            if new.is_only_voter && last_leader.is_none_or(|id| id == new.id) {
                offsets.push(offset);
            }
            last_leader = Some(new.id);
        }
        walk.advance().await?;
    }
    Ok(offsets)
}

/// False if `older` has only NoOp records from `at` on. An idle leader writes two in a second, so a power cut often takes some.
pub(super) async fn has_changes(disk: &dyn Disk, older: &NodeReport, at: Offset) -> Result<bool, IoError> {
    let is_no_op = |value: &[u8]| {
        MetadataRecord::decode(value).is_ok_and(|framed| matches!(framed.record, MetadataRecord::NoOp(_)))
    };
    let mut walk = Walk::new(disk, older.map.runs(), &|_| {}).await?;
    walk.skip_to(at.0).await?;

    let mut end = at;
    while let Some((batch, _)) = walk.current() {
        let records = batch.records().ok().filter(|_| batch.header().base_offset == end.0);
        if !records.is_some_and(|mut all| all.all(|one| one.is_ok_and(|one| is_no_op(one.payload())))) {
            return Ok(true);
        }
        end = Offset(batch.header().next_offset());
        walk.advance().await?;
    }
    Ok(end < older.history.end)
}

/// True if the replaced records of `older` create a topic that has a partition on one of the two nodes. A broker applies only committed
/// records. A new partition of an older topic proves nothing, because the next leader can create the same one again.
pub(super) async fn of_topic_in_use(
    disk: &dyn Disk,
    older: &NodeReport,
    newer: &NodeReport,
    at: Offset,
) -> Result<bool, IoError> {
    let dirs = [older, newer].into_iter().flat_map(|node| node.compared_dirs.iter().chain([&node.path]));
    let dirs = Vec::from_iter(BTreeSet::from_iter(dirs.cloned()));
    let in_use =
        BTreeSet::from_iter(partitions_in_use(disk, &dirs).await.into_iter().map(|(topic, ..)| topic));
    if in_use.is_empty() {
        return Ok(false);
    }

    let chain = Chain::newest(disk, older).await?;
    let mut is_in_use = false;
    let read = chain.records(disk, |place, record| {
        is_in_use |= place.is_some_and(|(offset, _)| offset >= at)
            && matches!(record, MetadataRecord::Topic(topic) if in_use.contains(&topic.topic_id));
    });
    read.await?;
    Ok(is_in_use)
}

/// The leader of a leader change.
#[derive(Clone, Copy)]
struct Elected {
    id: i32,
    is_only_voter: bool,
}

impl Elected {
    fn of(batch: &Batch<'_>) -> Option<Elected> {
        let records = batch.records().ok().filter(|_| batch.header().is_control())?;

        records.map_while(Result::ok).find_map(|record| {
            match ControlRecord::decode(record.key.unwrap_or_default(), record.payload()) {
                Ok(ControlRecord::LeaderChange(change)) => {
                    Some(Elected { id: change.leader_id, is_only_voter: change.voters.len() == 1 })
                }
                _ => None,
            }
        })
    }
}
