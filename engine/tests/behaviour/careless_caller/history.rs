//! A log as a plain list of batches from offset 0 on, and the records that the callers write.

use crate::support::records::value;
use kraftlog::{Bytes, Epoch, EpochEnd, Offset};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions, Batches};
use kraftlog_codecs::features::METADATA_VERSION;
use kraftlog_codecs::metadata::{ConfigRecord, MetadataRecord};

/// The time in all batches that the test builds.
pub(super) const TIME_MS: i64 = 1_700_000_000_000;

/// Each append of a caller or of another leader has a record with a number of its own.
pub(super) type Serial = u64;

/// What tells a batch from all others that any node has written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct BatchId {
    pub(super) epoch: Epoch,
    pub(super) end: Offset,
    /// `None` for control batches, and for what the engine writes itself.
    pub(super) serial: Option<Serial>,
}

/// The records that decide which others may follow.
#[derive(Debug, Clone, Copy)]
enum Marker {
    Begin,
    End,
    Abort,
    Version,
}

#[derive(Clone)]
pub(super) struct Batch {
    pub(super) id: BatchId,
    pub(super) base: Offset,
    pub(super) bytes: Bytes,
    markers: Vec<Marker>,
}

/// What a controller knows after some batches.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct State {
    /// A metadata.version is in force.
    pub(super) has_version: bool,
    pub(super) is_in_transaction: bool,
}

#[derive(Clone, Default)]
pub(super) struct History {
    batches: Vec<Batch>,
}

impl History {
    pub(super) fn batches(&self) -> &[Batch] {
        &self.batches
    }

    pub(super) fn end(&self) -> Offset {
        self.position().end_offset
    }

    pub(super) fn position(&self) -> EpochEnd {
        self.end_of_epoch(Epoch(i32::MAX))
    }

    /// The end of the last batch whose epoch is at most this one.
    pub(super) fn end_of_epoch(&self, epoch: Epoch) -> EpochEnd {
        match self.batches.iter().rfind(|batch| batch.id.epoch <= epoch) {
            Some(last) => EpochEnd { epoch: last.id.epoch, end_offset: last.id.end },
            None => EpochEnd { epoch: Epoch::ZERO, end_offset: Offset::ZERO },
        }
    }

    /// The batches that end at or below `end`.
    pub(super) fn before(&self, end: Offset) -> History {
        History { batches: self.batches[..self.count_before(end)].to_vec() }
    }

    /// The batches that end above `offset`.
    pub(super) fn after(&self, offset: Offset) -> &[Batch] {
        &self.batches[self.count_before(offset)..]
    }

    pub(super) fn contains(&self, id: BatchId) -> bool {
        self.after(id.end - 1).first().is_some_and(|batch| batch.id == id)
    }

    pub(super) fn starts_with(&self, other: &History) -> bool {
        other.batches.iter().all(|batch| self.contains(batch.id))
    }

    pub(super) fn state(&self) -> State {
        let mut state = State::default();
        let mut has_pending_version = false;

        for marker in self.batches.iter().flat_map(|batch| &batch.markers) {
            match marker {
                Marker::Begin => state.is_in_transaction = true,
                Marker::End => state.is_in_transaction = false,
                Marker::Abort => (state.is_in_transaction, has_pending_version) = (false, false),
                Marker::Version => has_pending_version = true,
            }
            state.has_version |= has_pending_version && !state.is_in_transaction;
        }
        state
    }

    /// Adds complete batches, which must begin at the end.
    pub(super) fn extend(&mut self, bytes: &Bytes) {
        for batch in parse(bytes) {
            let end = self.end();
            assert!(batch.base == end, "a batch at offset {} follows offset {end}", batch.base);
            self.batches.push(batch);
        }
    }

    fn count_before(&self, end: Offset) -> usize {
        self.batches.partition_point(|batch| batch.id.end <= end)
    }
}

/// A record that is valid at any place in a log. It has about `padding` bytes more than the smallest one.
pub(super) fn numbered_record(serial: Serial, padding: usize) -> Vec<u8> {
    let text = format!("{serial}{}", " ".repeat(padding));
    value(ConfigRecord {
        resource_type: ConfigRecord::BROKER,
        resource_name: "",
        name: "serial",
        value: Some(&text),
        ..ConfigRecord::default()
    })
}

pub(super) fn data_batch(base: Offset, epoch: Epoch, records: &[Vec<u8>]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(base.0, epoch.0, TIME_MS));
    for record in records {
        builder.append(None, record).unwrap();
    }
    builder.finish();
    bytes
}

pub(super) fn parse(bytes: &Bytes) -> Vec<Batch> {
    let mut batches = Vec::new();

    for (_, stored) in Batches::new(bytes) {
        let stored = stored.expect("a complete batch");
        let header = stored.header();
        let mut batch = Batch {
            id: BatchId {
                epoch: Epoch(header.leader_epoch),
                end: Offset(header.next_offset()),
                serial: None,
            },
            base: Offset(header.base_offset),
            bytes: bytes.slice_ref(stored.bytes()),
            markers: Vec::new(),
        };

        if !header.is_control() {
            for record in stored.records().unwrap() {
                note_record(&mut batch, &MetadataRecord::decode(record.unwrap().payload()).unwrap().record);
            }
        }
        batches.push(batch);
    }
    batches
}

fn note_record(batch: &mut Batch, record: &MetadataRecord<'_>) {
    match record {
        MetadataRecord::BeginTransaction(_) => batch.markers.push(Marker::Begin),
        MetadataRecord::EndTransaction(_) => batch.markers.push(Marker::End),
        MetadataRecord::AbortTransaction(_) => batch.markers.push(Marker::Abort),
        MetadataRecord::FeatureLevel(level) if level.name == METADATA_VERSION => {
            batch.markers.push(Marker::Version);
        }
        MetadataRecord::Config(config) if config.name == "serial" => {
            batch.id.serial = config.value.and_then(|text| text.trim_end().parse().ok());
        }
        _ => {}
    }
}
