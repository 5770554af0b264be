//! The images of the files that real Kafkas wrote.

use crate::fixtures::{self, Capture};
use kraftlog_codecs::batch::{Batch, Batches};
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::names::Name;
use kraftlog_image::{Image, Replayer, SnapshotLoader};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The files of a capture by their offsets, without the zero checkpoint, which is no state.
#[derive(Default)]
struct Files {
    segments: BTreeMap<i64, Vec<u8>>,
    snapshots: BTreeMap<(i64, i32), Vec<u8>>,
}

impl Files {
    fn of(capture: &Capture) -> Files {
        let (copy, mut files) = (capture.unpack(), Files::default());
        for entry in [copy.dir(), &copy.part_dir()].into_iter().flat_map(std::fs::read_dir).flatten() {
            let name = entry.unwrap().file_name().into_string().unwrap();
            match Name::parse(&name) {
                Name::Segment(offset) => files.segments.insert(offset, copy.read(&name)),
                Name::Checkpoint { end_offset: end @ 1.., epoch } => {
                    files.snapshots.insert((end, epoch), copy.read(&name))
                }
                _ => None,
            };
        }
        files
    }

    fn replay(&self, from: Image, end_offset: i64) -> Image {
        let mut replayer = Replayer::new(from);
        for batch in self.segments.values().flat_map(|bytes| batches(bytes)) {
            replayer.apply_batch_before(&batch, end_offset).unwrap();
        }
        replayer.image().clone()
    }
}

fn batches(bytes: &[u8]) -> impl Iterator<Item = Batch<'_>> {
    Batches::new(bytes).map(|(_, batch)| batch.unwrap())
}

fn values(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    let data = batches(bytes).filter(|batch| !batch.header().is_control());
    data.flat_map(|batch| batch.records().unwrap()).map(|record| record.unwrap().payload())
}

fn load((&(end_offset, epoch), bytes): (&(i64, i32), &Vec<u8>)) -> Image {
    let mut loader = SnapshotLoader::new(end_offset, epoch);
    batches(bytes).for_each(|batch| loader.apply_batch(&batch).unwrap());
    loader.finish().unwrap()
}

fn as_json(value: impl AsRef<[u8]>) -> Value {
    let (framed, mut data) = (MetadataRecord::decode(value.as_ref()).unwrap(), Vec::new());
    framed.record.write_json(framed.version, &mut data);
    let data: Value = serde_json::from_slice(&data).unwrap();
    json!({ "type": framed.record.type_name(), "version": framed.version, "data": data })
}

/// Sorts everything that Kafka writes in hash order.
fn sorted(records: impl Iterator<Item = Value>) -> Vec<String> {
    let mut lines = Vec::from_iter(records.map(|mut record| {
        for field in ["endPoints", "features", "entity"] {
            if let Some(Value::Array(list)) = record["data"].get_mut(field) {
                list.sort_by_cached_key(Value::to_string);
            }
        }
        record.to_string()
    }));
    lines.sort();
    lines
}

fn assert_records(image: &Image, kafka: impl Iterator<Item = Value>, name: &str) {
    // Kafka cannot write the empty image either.
    let records = (*image != Image::default()).then(|| image.snapshot_records().unwrap());
    let (ours, kafka) = (sorted(records.into_iter().flatten().map(as_json)), sorted(kafka));
    ours.iter().zip(&kafka).for_each(|(ours, kafka)| assert_eq!(ours, kafka, "{name}"));
    assert_eq!(ours.len(), kafka.len(), "{name}");
}

#[test]
fn every_directory_has_the_snapshot_records_of_kafkas_image() {
    let captures = fixtures::captures_with_image();
    assert!(captures.len() >= 29, "{}", captures.len());
    for capture in captures {
        let files = Files::of(&capture);
        let newest = files.snapshots.last_key_value().map(load).unwrap_or_default();
        assert_records(&files.replay(newest, i64::MAX), capture.image(), &capture.name);
    }
}

#[test]
fn every_snapshot_of_kafka_is_written_again_and_equals_the_log_before_it() {
    let mut replayed = 0;
    for capture in
        fixtures::captures().iter().filter(|capture| !capture.name.starts_with("records-every-version"))
    {
        let (files, mut older) = (Files::of(capture), Image::default());
        for snapshot in &files.snapshots {
            let (image, name) = (load(snapshot), format!("{} {:?}", capture.name, snapshot.0));
            // Kafka 3.x also writes that there is no migration from ZooKeeper.
            let kafka =
                values(snapshot.1).map(as_json).filter(|record| record["data"]["zkMigrationState"] != 0);
            assert_records(&image, kafka, &name);
            if files.segments.keys().any(|start| *start <= older.provenance().end_offset) {
                let of_log = files.replay(older, image.provenance().end_offset);
                assert_eq!(of_log.differences(&image).next(), None, "{name}");
                assert_eq!(of_log.provenance(), image.provenance(), "{name}");
                replayed += 1;
            }
            older = image;
        }
    }
    assert!(replayed >= 20, "{replayed}");
}

/// Kafka's image refuses these files, because their random fields are no state.
#[test]
fn records_with_random_fields_give_an_incomplete_image() {
    for seed in [1, 2] {
        let name = format!("records-every-version/seed-{seed}/00000000000000000000.log");
        let image = Files::of(&fixtures::capture(&name)).replay(Image::default(), i64::MAX);
        assert!(image.incomplete().is_some());
        assert!(Image::default().differences(&image).count() > 10);
    }
}
