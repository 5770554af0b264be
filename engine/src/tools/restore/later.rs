//! What the logs show beyond the state that is restored: their last state, and the topics that were deleted.
//!
//! This only adds to a fit. So a log that cannot be replayed is no error here; an error of the disk is.

use super::copy::LogCopy;
use super::fit::DeletedTopic;
use crate::offline::{ChangeOptions, ChangeReader, Passage, Point, StateError, state_at};
use crate::values::ids::Offset;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{ConfigResource, Event, Image};
use kraftlog_io::{Disk, IoError};
use std::collections::BTreeMap;
use std::ops::ControlFlow;

/// The state at the end of a copy, or before its first record that no controller could replay.
pub(super) async fn last_state(disk: &dyn Disk, copy: &LogCopy) -> Result<Option<Image>, IoError> {
    let state = match state_at(disk, &copy.path, Point::End, &|_| {}).await {
        Err(StateError::Replay { source, .. }) if source.offset > 0 => {
            state_at(disk, &copy.path, Point::Offset(Offset(source.offset - 1)), &|_| {}).await
        }
        other => other,
    };

    match state {
        Ok(state) => Ok(Some(state.image)),
        Err(StateError::Io(error)) => Err(error),
        Err(_) => Ok(None),
    }
}

/// The last state of each topic whose deletion one of the copies has.
pub(super) async fn deleted_topics(
    disk: &dyn Disk,
    copies: &[&LogCopy],
) -> Result<BTreeMap<Uuid, DeletedTopic>, IoError> {
    let mut deleted = BTreeMap::new();

    for copy in copies {
        let visit = |passage: Passage<'_>| {
            match passage {
                Passage::Change { event: Event::TopicDeleted { topic, configs, .. }, .. } => {
                    deleted.insert(
                        topic.id(),
                        DeletedTopic::new(topic.name(), configs.cloned().unwrap_or_default()),
                    );
                }
                // Another copy may have the records of the gap, and so the last configs.
                Passage::Gap { before: Some(before), after, .. } => {
                    for topic in
                        before.topics().iter().filter(|topic| after.topics().by_id(topic.id()).is_none())
                    {
                        let configs = before.configs().get(&ConfigResource::topic(topic.name())).cloned();
                        deleted
                            .entry(topic.id())
                            .or_insert_with(|| DeletedTopic::new(topic.name(), configs.unwrap_or_default()));
                    }
                }
                _ => {}
            }
            ControlFlow::Continue(())
        };

        let mut reader = ChangeReader::new(ChangeOptions::default());
        if let Err(StateError::Io(error)) = reader.read(disk, &copy.path, None, &|_| {}, visit).await {
            return Err(error);
        }
    }
    Ok(deleted)
}
