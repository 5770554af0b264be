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

    /// Keeps an encoded record. False if there is no room for it, or it is no partition change whose fields are all known.
    pub(crate) fn push(&mut self, offset: i64, value: &[u8], may_conflict: bool) -> bool {
        let start = self.records.len();
        let ids = with_change(value, |record| (record.topic_id, record.partition_id));
        let Some((topic_id, partition_id)) = ids.filter(|_| start + value.len() <= BYTES_MAX) else {
            return false;
        };
        self.records.extend_from_slice(&offset.to_ne_bytes());
        self.records.extend_from_slice(value);
        self.changes.push(Waiting {
            topic_id,
            partition_id,
            place: start as u32..self.records.len() as u32,
            may_conflict,
        });
        true
    }

    /// Applies all changes that fit, and returns the first one that does not.
    pub(crate) fn apply(&mut self, editor: &mut TopicEditor, topics: &mut Topics) -> Result<(), ReplayError> {
        // One integer is compared faster. Topics whose ids begin equally are mixed, which costs only time.
        self.changes.sort_unstable_by_key(|change| {
            let within_topic =
                u64::from(change.partition_id.cast_unsigned()) << 32 | u64::from(change.place.start);
            u128::from(change.topic_id.msb()) << 64 | u128::from(within_topic)
        });
        let bytes_of =
            |change: &Waiting| &self.records[change.place.start as usize..change.place.end as usize];
        let mut first: Option<ReplayError> = None;
        let mut by_topic = self.changes.chunk_by(|one, next| one.topic_id == next.topic_id);
        loop {
            let window: [_; WINDOW] = std::array::from_fn(|_| by_topic.next());
            match window {
                [None, ..] => break,
                [_, None, ..] => {}
                _ => topics.touch_for_copies(window.iter().flatten().map(|of_topic| of_topic[0].topic_id)),
            }
            let first_changes =
                window.into_iter().flatten().flat_map(|of_topic| of_topic.iter().take(WINDOW));
            touch_all(first_changes, |change| touch_bytes(bytes_of(change)));

            for of_topic in window.into_iter().flatten() {
                let mut topic = editor.changes_of(topics, of_topic[0].topic_id);
                for change in of_topic {
                    let (offset, value) =
                        bytes_of(change).split_first_chunk().expect("`push` wrote an offset");
                    let offset = i64::from_ne_bytes(*offset);
                    if let Err(conflict) =
                        with_change(value, |record| topic.change(record)).expect("`push` has decoded it")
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

/// Gives the record to `visit` if it is a partition change whose fields are all known.
#[inline(always)]
pub(crate) fn with_change<T>(value: &[u8], visit: impl FnOnce(&PartitionChangeRecord<'_>) -> T) -> Option<T> {
    if let Some(record) = PartitionChangeRecord::decode_isr_and_leader(value) {
        return Some(visit(&record));
    }
    // Another type must not be decoded twice. Each frame that Kafka writes has the type in its second byte.
    if value.get(1).map(|key| i16::from(*key)) != Some(PartitionChangeRecord::API_KEY) {
        return None;
    }
    match &MetadataRecord::decode(value).ok()?.record {
        MetadataRecord::PartitionChange(record) if record.unknown_tags.is_empty() => Some(visit(record)),
        _ => None,
    }
}
