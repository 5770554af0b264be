//! The work on a batch of a snapshot that does not depend on the batches before it, so that any thread can do it.
//!
//! Topics, partitions, configs, quotas, ACLs, users, and tokens get the form that they have in an image. Every other record, and each
//! one that is not valid or not completely known, is kept as it is. `load.rs` then applies the parts in the order of their records.

use crate::error::ReplayError;
use crate::new_settings::NewSettings;
use crate::new_topics::NewTopic;
use crate::page::{Page, SLOTS};
use crate::page_editor::PageEditor;
use crate::partition::Partition;
use crate::settings_packer::SettingsPacker;
use crate::topics::Topic;
use kraftlog_codecs::batch::{Batch, Record};
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::metadata::{MetadataRecord, PartitionRecord, ReplicaTable};
use kraftlog_codecs::uuid::Uuid;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

/// Most records other than partitions need more memory than their own bytes. The heap grows for this many of them at once.
const RECORDS_FOR_GROWTH: usize = 8192;
const BYTES_FOR_EACH_RECORD: usize = 256;

/// Prepares batches for one [`SnapshotLoader`](crate::SnapshotLoader), in any order. Each thread needs its own.
pub struct BatchPacker {
    page: PageEditor,
    /// The id of the topic and the number of the page in the editor.
    open_page: Option<(Uuid, i32)>,
    /// It has the open page.
    group: Option<Group>,
    /// The name of its topic, if that is new.
    topic_name: String,
    settings: SettingsPacker,
    /// The number of records that were not usual partitions.
    decoded: usize,
    parts: Vec<Part>,
    records: Vec<u8>,
}

/// A batch that a [`BatchPacker`] has prepared for [`SnapshotLoader::apply_packed`](crate::SnapshotLoader::apply_packed).
pub struct PackedBatch {
    pub(crate) table: Arc<ReplicaTable>,
    pub(crate) parts: Vec<Part>,
    /// The values of the records that were not packed.
    pub(crate) records: Vec<u8>,
    /// The time in a snapshot header.
    pub(crate) timestamp_ms: Option<i64>,
    /// The offset after the last record that could be read.
    pub(crate) next_offset: i64,
    /// Why the rest of the batch could not be read.
    pub(crate) error: Option<ReplayError>,
}

/// Each offset is that of the first record.
pub(crate) enum Part {
    /// A new topic, and the partitions that follow it.
    Topic {
        offset: i64,
        topic: NewTopic,
        partitions: usize,
    },
    /// Consecutive partitions of a topic, in a topic without a name.
    Partitions {
        offset: i64,
        part: Topic,
    },
    Settings(Box<NewSettings>),
    Record {
        offset: i64,
        value: Range<usize>,
    },
}

/// Consecutive records of one topic.
struct Group {
    offset: i64,
    id: Uuid,
    /// It is created with its first page, so that it is allocated once.
    topic: Option<Topic>,
    /// The first record creates the topic.
    is_new: bool,
    partitions: usize,
}

impl BatchPacker {
    pub(crate) fn new(table: &Arc<ReplicaTable>) -> BatchPacker {
        BatchPacker {
            page: PageEditor::new(table),
            open_page: None,
            group: None,
            topic_name: String::new(),
            settings: SettingsPacker::default(),
            decoded: 0,
            parts: Vec::new(),
            records: Vec::new(),
        }
    }

    /// Decodes and packs a batch. Errors are returned when it is applied. The checksum is not checked.
    pub fn pack(&mut self, batch: &Batch<'_>) -> PackedBatch {
        let (mut next_offset, mut timestamp_ms) = (batch.header().base_offset, None);
        grow_heap(batch.header().size() / 2);
        let is_control = batch.header().is_control();
        let mut pack_all = || {
            for record in batch.records()? {
                let record = record?;
                if is_control {
                    timestamp_ms = time_of_header(&record).or(timestamp_ms);
                } else {
                    self.pack_record(next_offset, record.payload());
                }
                next_offset = next_offset.saturating_add(1);
            }
            Ok::<(), DecodeError>(())
        };
        let error = pack_all().err().map(|cause| ReplayError::new(next_offset, cause));
        self.close_all();
        let (parts, records) = (std::mem::take(&mut self.parts), std::mem::take(&mut self.records));
        PackedBatch { table: Arc::clone(self.page.table()), parts, records, timestamp_ms, next_offset, error }
    }

    #[inline(always)]
    fn pack_record(&mut self, offset: i64, value: &[u8]) {
        // Most records of a snapshot. The compiler leaves out the work for their empty fields.
        if let Some(record) = PartitionRecord::decode_in_sync(value)
            && self.page_of(offset, &record).push_usual(&Partition::of(&record))
        {
            return;
        }
        if !self.decode_and_pack(offset, value) {
            self.keep(offset, value);
        }
    }

    #[inline(never)]
    fn decode_and_pack(&mut self, offset: i64, value: &[u8]) -> bool {
        self.decoded += 1;
        if self.decoded.is_multiple_of(RECORDS_FOR_GROWTH) {
            grow_heap(RECORDS_FOR_GROWTH * BYTES_FOR_EACH_RECORD);
        }

        // The record is only borrowed: to move it takes longer than to decode it.
        let decoded = MetadataRecord::decode(value);
        let Ok(framed) = &decoded else { return false };
        match &framed.record {
            MetadataRecord::Partition(record) if record.unknown_tags.is_empty() => {
                return self.page_of(offset, record).set(&Partition::of(record)).is_ok();
            }
            MetadataRecord::Topic(record) if record.unknown_tags.is_empty() => {
                self.begin_group(offset, record.topic_id, Some(record.name));
            }
            record => return self.settings.add(record),
        }
        true
    }

    #[inline(always)]
    fn page_of(&mut self, offset: i64, record: &PartitionRecord<'_>) -> &mut PageEditor {
        let number = record.partition_id.div_euclid(SLOTS);
        if self.open_page != Some((record.topic_id, number)) {
            self.begin_page(offset, record.topic_id, number);
        }
        &mut self.page
    }

    fn begin_page(&mut self, offset: i64, topic_id: Uuid, number: i32) {
        self.close_page();
        if self.group.as_ref().is_none_or(|group| group.id != topic_id) {
            self.begin_group(offset, topic_id, None);
        }
        self.page.begin(self.group.as_ref().and_then(|group| group.topic.as_ref()?.page(number)));
        self.open_page = Some((topic_id, number));
    }

    fn begin_group(&mut self, offset: i64, topic_id: Uuid, name: Option<&str>) {
        self.close_group();
        name.unwrap_or_default().clone_into(&mut self.topic_name);
        self.group = Some(Group { offset, id: topic_id, topic: None, is_new: name.is_some(), partitions: 0 });
    }

    #[cold]
    fn keep(&mut self, offset: i64, value: &[u8]) {
        self.close_all();
        let start = self.records.len();
        self.records.extend_from_slice(value);
        self.parts.push(Part::Record { offset, value: start..self.records.len() });
    }

    fn close_page(&mut self) {
        if let (Some((_, number)), Some(group)) = (self.open_page.take(), &mut self.group)
            && let Some(page) = self.page.finish()
        {
            let create = |first| Topic::new(group.id, &self.topic_name, first);
            if group.topic.is_none() && number == 0 {
                (group.topic, group.partitions) = (Some(create(page)), page.len());
            } else {
                let topic = group.topic.get_or_insert_with(|| create(Page { used: 0, bytes: &[], ..page }));
                group.partitions += topic.set_page(number, page);
            }
        }
    }

    fn close_group(&mut self) {
        self.close_page();
        let Some(Group { offset, id, topic, is_new, partitions }) = self.group.take() else { return };

        if is_new {
            let topic = topic.unwrap_or_else(|| Topic::new(id, &self.topic_name, self.page.empty_page()));
            self.parts.push(Part::Topic { offset, topic: NewTopic::of(topic), partitions });
        } else if let Some(part) = topic {
            self.parts.push(Part::Partitions { offset, part });
        }
    }

    /// Settings and topics do not depend on each other, so only a record that is kept fixes their order.
    fn close_all(&mut self) {
        self.close_group();
        self.parts.extend(self.settings.take().map(|settings| Part::Settings(Box::new(settings))));
    }
}

impl PackedBatch {
    /// Offset and value of the metadata records that were not packed, in their order. Only records that set a topic, a partition, a
    /// config, a quota, an ACL, a SCRAM credential, or a delegation token are packed, and only if this build knows all their fields.
    pub fn other_records(&self) -> impl Iterator<Item = (i64, &[u8])> {
        self.parts.iter().filter_map(|part| match part {
            Part::Record { offset, value } => Some((*offset, &self.records[value.clone()])),
            _ => None,
        })
    }
}

/// Another packer for the same loader.
impl Clone for BatchPacker {
    fn clone(&self) -> BatchPacker {
        BatchPacker::new(self.page.table())
    }
}

impl fmt::Debug for BatchPacker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BatchPacker").finish_non_exhaustive()
    }
}

impl fmt::Debug for PackedBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PackedBatch").field("next_offset", &self.next_offset).finish_non_exhaustive()
    }
}

fn time_of_header(record: &Record<'_>) -> Option<i64> {
    match ControlRecord::decode(record.key.unwrap_or_default(), record.payload()) {
        Ok(ControlRecord::SnapshotHeader(header)) => Some(header.last_contained_log_timestamp),
        _ => None,
    }
}

/// glibc extends the heap of a thread with one system call for each 4 KiB, and the call delays the page faults of the other threads.
/// Memory that was allocated once stays accessible. These blocks are not written, so they need no pages. This saves about 7,000 calls
/// for a million partitions.
fn grow_heap(bytes: usize) {
    /// Below glibc's `M_MMAP_THRESHOLD` of 128 KiB, from which a block is not taken from the heap.
    const BLOCK_BYTES: usize = 120 << 10;
    if cfg!(target_env = "gnu") {
        drop(std::hint::black_box(Vec::from_iter(
            (0..bytes / BLOCK_BYTES).map(|_| Vec::<u8>::with_capacity(BLOCK_BYTES)),
        )));
    }
}
