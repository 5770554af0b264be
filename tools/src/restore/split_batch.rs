//! The points inside a batch that are refused, because their state can lose records. The log does not mark where a request ends,
//! so each other point inside a batch gets only a warning.

use super::error::RestoreError;
use crate::offline::{Point, StateError, state_at};
use kraftlog_core::Offset;
use kraftlog_image::{ConfigResource, Image};
use kraftlog_io::{Disk, IoError};
use std::ops::Range;
use std::path::Path;

/// Kafka creates a topic in one batch: the topic, its configs, and then its partitions. The fit would add missing partitions from the
/// disks, but without its configs, the topic gets the retention of the brokers.
pub(super) async fn refuse_half_created_topic(
    disk: &dyn Disk,
    dir: &Path,
    image: &Image,
    batch: &Range<Offset>,
) -> Result<(), RestoreError> {
    let empty = Vec::from_iter(image.topics().iter_by_name().filter(|topic| topic.partition_count() == 0));
    if empty.is_empty() {
        return Ok(());
    }

    // A program can create a topic without partitions.
    let before = state_before(disk, dir, batch.start).await?.unwrap_or_default();
    let mut new = empty.iter().filter(|topic| before.topics().by_id(topic.id()).is_none());

    let Some(after) = state_before(disk, dir, batch.end).await? else { return Ok(()) };
    let lacks_configs = |name: &str| {
        let resource = ConfigResource::topic(name);
        after.configs().get(&resource).is_some_and(|all| image.configs().get(&resource) != Some(all))
    };

    match new.find(|topic| lacks_configs(topic.name())) {
        Some(topic) => {
            Err(RestoreError::PointInsideCreation { topic: topic.name().to_owned(), batch: batch.clone() })
        }
        None => Ok(()),
    }
}

/// `None` if it cannot be replayed.
async fn state_before(disk: &dyn Disk, dir: &Path, end: Offset) -> Result<Option<Image>, IoError> {
    match state_at(disk, dir, Point::Offset(end - 1), &|_| {}).await {
        Ok(state) => Ok(Some(state.image)),
        Err(StateError::Io(error)) => Err(error),
        Err(_) => Ok(None),
    }
}
