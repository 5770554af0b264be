//! Partition changes that wait until another record or an image needs them.
//!
//! When a broker fails and returns, the log visits the same topics again and again, in no useful order. Changes of different partitions
//! do not depend on each other, so they are sorted by topic: each topic and page is then found and copied once, and stays in the cache.
//! The changes of one partition keep their order, so the result and the first conflict are those of the log's order.

use crate::error::ReplayError;
use crate::prefetch::{WINDOW, touch_all, touch_bytes};
use crate::topic_editor::TopicEditor;
use crate::topics::Topics;
use kraftlog_codecs::metadata::{MetadataRecord, PartitionChangeRecord};
use kraftlog_codecs::uuid::Uuid;
use std::ops::Range;

/// More records than these bytes do not wait.
const BYTES_MAX: usize = 8 << 20;
/// Larger buffers are not kept for the next changes.
const KEPT_BYTES_MAX: usize = 64 << 10;

#[derive(Clone, Default)]
pub(crate) struct WaitingChanges {
    changes: Vec<Waiting>,
    /// Each record after its offset.
    records: Vec<u8>,
}

#[derive(Clone)]
struct Waiting {
    topic_id: Uuid,
    partition_id: i32,
    place: Range<u32>,
    /// The image was incomplete before this record.
    may_conflict: bool,
}

impl WaitingChanges {
    pub(crate) fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    /// `value` is the encoded record. False if there is no room for it.
    pub(crate) fn push(
        &mut self,
        offset: i64,
        record: &PartitionChangeRecord<'_>,
        value: &[u8],
        may_conflict: bool,
    ) -> bool {
        let start = self.records.len();
        let has_room = start + value.len() <= BYTES_MAX;
        if has_room {
            self.records.extend_from_slice(&offset.to_ne_bytes());
            self.records.extend_from_slice(value);
            let place = start as u32..self.records.len() as u32;
            self.changes.push(Waiting {
                topic_id: record.topic_id,
                partition_id: record.partition_id,
                place,
                may_conflict,
            });
        }
        has_room
    }

    /// Applies all changes that fit, and returns the first one that does not.
    pub(crate) fn apply(&mut self, editor: &mut TopicEditor, topics: &mut Topics) -> Result<(), ReplayError> {
        self.changes
            .sort_unstable_by_key(|change| (change.topic_id, change.partition_id, change.place.start));
        let bytes_of =
            |change: &Waiting| &self.records[change.place.start as usize..change.place.end as usize];
        let mut first: Option<ReplayError> = None;
        for window in self.changes.chunks(WINDOW) {
            if window.len() > 1 {
                touch_all(window, |change| touch_bytes(bytes_of(change)));
                topics.touch(window.iter().map(|change| (change.topic_id, change.partition_id)));
            }
            for of_topic in window.chunk_by(|one, next| one.topic_id == next.topic_id) {
                let mut topic = editor.changes_of(topics, of_topic[0].topic_id);
                for change in of_topic {
                    let (offset, value) =
                        bytes_of(change).split_first_chunk().expect("`push` wrote an offset");
                    let (offset, decoded) = (i64::from_ne_bytes(*offset), MetadataRecord::decode(value));
                    let Ok(MetadataRecord::PartitionChange(record)) =
                        decoded.as_ref().map(|framed| &framed.record)
                    else {
                        unreachable!("the record was decoded before")
                    };
                    if let Err(conflict) = topic.change(record)
                        && !change.may_conflict
                        && first.as_ref().is_none_or(|first| offset < first.offset)
                    {
                        first = Some(ReplayError::new(offset, conflict));
                    }
                }
            }
        }
        self.clear();
        first.map_or(Ok(()), Err)
    }

    pub(crate) fn clear(&mut self) {
        if self.records.capacity() > KEPT_BYTES_MAX {
            *self = WaitingChanges::default();
        }
        self.changes.clear();
        self.records.clear();
    }
}
