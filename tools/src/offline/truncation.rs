//! Signs that no election has replaced the last records of a log.
//!
//! An election replaces only records that are not committed. But Kafka can also truncate its log at damage, and continue in a higher epoch.
//! That log then looks newer than a copy with the lost records. In this file, `at` is the first offset at which the two logs differ.

use super::chain::Chain;
use super::judge::partitions::UnknownTopics;
use super::report::NodeReport;
use super::walk::Walk;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_core::Offset;
use kraftlog_io::{Disk, IoError};

/// True if an only voter has elected itself at `at`, and no other node is known to have led before. So it has lost records of its own.
///
/// After a power cut, these may have been unacknowledged, but the files cannot show that. Kafka even commits the records of an only voter
/// before it syncs them. Another leader can leave uncommitted records while it removes itself from the voters.
pub(crate) async fn by_only_voter(disk: &dyn Disk, newer: &NodeReport, at: Offset) -> Result<bool, IoError> {
    let mut walk = Walk::new(disk, newer.map.runs(), &|_| {}).await?;
    let mut last_leader = None;

    while let Some((offset, elected)) =
        walk.current().map(|(batch, _)| (Offset(batch.header().base_offset), Elected::of(&batch)))
    {
        if offset >= at {
            let follows_itself =
                |new: Elected| new.is_only_voter && last_leader.is_none_or(|id| id == new.id);
            return Ok(offset == at && elected.is_some_and(follows_itself));
        }
        last_leader = elected.map(|leader| leader.id).or(last_leader);
        walk.advance().await?;
    }
    Ok(false)
}

/// True if the replaced records of `older` create a topic that has a partition beside one of the logs. A broker applies only committed
/// records.
pub(super) async fn of_topic_in_use(
    disk: &dyn Disk,
    older: &NodeReport,
    newer: &NodeReport,
    at: Offset,
) -> Result<bool, IoError> {
    let mut topics = UnknownTopics::in_dirs(disk, &[older.path.clone(), newer.path.clone()]).await;
    let all = topics.count();
    if all == 0 {
        return Ok(false);
    }

    let chain = Chain::newest(disk, older).await?;
    let read = chain.records(disk, |place, record| {
        if matches!(record, MetadataRecord::Topic(_)) && place.is_some_and(|(offset, _)| offset >= at) {
            topics.add(&record);
        }
    });
    read.await?;
    Ok(topics.count() < all)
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
