//! The points inside a batch that are refused, because their state loses configs or grants access. The log does not mark where a request ends,
//! so each other point inside a batch gets only a warning.

use super::error::RestoreError;
use crate::offline::{Point, StateError, state_at};
use kraftlog_core::Offset;
use kraftlog_image::effects::internal::grants_more;
use kraftlog_image::{ConfigResource, Image};
use kraftlog_io::{Disk, IoError};
use std::ops::Range;
use std::path::Path;

/// `image` is the state at a point inside `batch`, and `dir` has the log.
pub(super) async fn refuse_half_request(
    disk: &dyn Disk,
    dir: &Path,
    image: &Image,
    batch: &Range<Offset>,
) -> Result<(), RestoreError> {
    let before = state_before(disk, dir, batch.start).await?;
    let (Some(before), Some(after)) = (before, state_before(disk, dir, batch.end).await?) else {
        return Ok(());
    };

    // Kafka writes a topic, then its configs, and then its partitions. Without its configs, it has the default retention.
    let lacks_configs = |name: &str| {
        let resource = ConfigResource::topic(name);
        after.configs().get(&resource).is_some_and(|all| image.configs().get(&resource) != Some(all))
    };
    let mut new = image.topics().iter().filter(|topic| before.topics().by_id(topic.id()).is_none());
    if let Some(topic) = new.find(|topic| topic.partition_count() == 0 && lacks_configs(topic.name())) {
        return Err(RestoreError::PointInsideCreation {
            topic: topic.name().to_owned(),
            batch: batch.clone(),
        });
    }

    // A state gives no access to the records of a topic that it lacks, whatever its ACLs are.
    let has_topics =
        |end: &Image| image.topics().iter().all(|topic| end.topics().by_id(topic.id()).is_some());
    let mut ends = vec![before.clone(), after.clone()];
    if ends.iter().any(has_topics) {
        ends.retain(has_topics);
    }
    if grants_more(image, &ends) {
        return Err(RestoreError::PointInsideAclChange { batch: batch.clone() });
    }
    Ok(())
}

/// `None` if it cannot be replayed.
async fn state_before(disk: &dyn Disk, dir: &Path, end: Offset) -> Result<Option<Image>, IoError> {
    match state_at(disk, dir, Point::Offset(end - 1), &|_| {}).await {
        Ok(state) => Ok(Some(state.image)),
        Err(StateError::Io(error)) => Err(error),
        Err(_) => Ok(None),
    }
}
