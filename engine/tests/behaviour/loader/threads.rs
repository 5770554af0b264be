//! Snapshots with many batches, sound and damaged, on 1, 2, and 7 threads. The expected result is that of reading one record after the
//! other.

use super::images::{commit, topic};
use crate::api::embedding::gzip;
use crate::support::lead;
use crate::support::records::{value, version};
use crate::support::sim_node::{leader, machine, try_open};
use fastrand::Rng;
use kraftlog::image::{Image, ReplayError, SnapshotLoader};
use kraftlog::internal::{Head, SnapshotEncoder};
use kraftlog::loader::{LoadError, Loader};
use kraftlog::offline::{StateError, snapshot_image};
use kraftlog::snapshot::{SnapshotError, SnapshotFault, read_batches};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, SnapshotId};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions, Batches};
use kraftlog_codecs::metadata::{AccessControlEntryRecord, ArrayBuf, ConfigRecord, PartitionRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::rt::block_on;
use kraftlog_io::sim::{Errno, Fault, Latency, Machine};
use kraftlog_io::{Op, PortableDisk};
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

const ID: SnapshotId = SnapshotId { end_offset: Offset(1), epoch: Epoch(1) };
const THREADS: [usize; 3] = [1, 2, 7];

/// The result of a reader that takes one record after the other, and continues after a conflict.
struct Expected {
    image: Result<Image, ReplayError>,
    fault: Option<SnapshotFault>,
}

impl Expected {
    /// 0 for a sound snapshot, 1 for one with a conflict, and 2 for a damaged one.
    fn kind(&self) -> usize {
        if self.fault.is_some() { 2 } else { usize::from(self.image.is_err()) }
    }
}

/// A random snapshot file. Up to two records conflict. Up to two bytes are changed, but none in the header or the footer.
fn snapshot(seed: u64) -> Vec<u8> {
    let (rng, mut records) = (&mut Rng::with_seed(seed), vec![version(33)]);
    for number in 0..rng.u64(1..30) {
        records.push(topic(number));
        for partition_id in 0..[1, 3, 100][rng.usize(..3)] {
            let nodes = ArrayBuf::of((0..rng.u8(1..5)).map(|_| rng.i32(0..50))).unwrap();
            let (topic_id, replicas) = (Uuid::from_halves(7, number), nodes.array());
            records.push(value(PartitionRecord {
                topic_id,
                partition_id,
                replicas,
                isr: replicas,
                ..Default::default()
            }));
        }
        let resource_name = &format!("t{}", rng.u64(..=number));
        records.push(value(ConfigRecord {
            resource_type: 2,
            resource_name,
            value: Some(&number.to_string()),
            ..Default::default()
        }));
        records.push(value(AccessControlEntryRecord {
            id: Uuid::from_halves(1, rng.u64(..9)),
            resource_name,
            ..Default::default()
        }));
    }
    for _ in 0..rng.u8(..5).saturating_sub(2) {
        let wrong = [topic(0), value(PartitionRecord::default()), vec![1, 3, 0]][rng.usize(..3)].clone();
        records.insert(rng.usize(2..=records.len()), wrong);
    }
    let (mut file, head) =
        (Vec::new(), Head { last_contained_log_timestamp: 5, kraft_version: 0, voters: None });
    let mut footer = SnapshotEncoder::new(ID.epoch, &head, 6, &mut file).finish(6);
    let (start, mut offset) = (file.len(), 1);
    for part in records.chunks(rng.usize(1..40)) {
        let mut batch = BatchBuilder::new(&mut file, BatchOptions::data(offset, 1, 6));
        part.iter().for_each(|record| batch.append(None, record).unwrap());
        offset = batch.finish().next_offset();
    }
    for _ in 0..rng.u8(..6).saturating_sub(3) {
        // Offsets and epochs stay unchanged, because no checksum covers them.
        let batches = Vec::from_iter(Batches::new(&file[start..]).map(|(position, _)| start + position));
        let place = batches[rng.usize(..batches.len())] + [11, 16, 22, 65][rng.usize(..4)];
        file[place] ^= 1 << rng.u8(..8);
    }
    footer[..8].copy_from_slice(&offset.to_be_bytes());
    [file, footer].concat()
}

fn expected(path: &Path) -> Expected {
    let (disk, mut loader) = (PortableDisk::new(), SnapshotLoader::new(1, 1));
    let reading = read_batches(&*disk, path, |position, batch| {
        if position == 0 {
            // The offsets of the records begin after the header.
            loader.apply_batch(batch).unwrap();
        } else if !batch.header().is_control() {
            batch.records().unwrap().for_each(|record| _ = loader.apply_record(record.unwrap().payload()));
        }
    });
    let fault = block_on(reading).err().map(|error| match error {
        SnapshotError::Invalid { fault, .. } => fault,
        error => panic!("{error}"),
    });
    Expected { image: loader.finish(), fault }
}

fn expected_of(file: &[u8]) -> Expected {
    let temporary = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&temporary, file).unwrap();
    expected(temporary.path())
}

fn config(threads: usize) -> LogConfig {
    let mut config = LogConfig::default();
    config.load_threads = NonZeroUsize::new(threads);
    config
}

/// Gives the log a snapshot that a test can replace, and closes it.
async fn close_with_snapshot(log: MetadataLog) {
    let loader = Loader::start_without_node(&log).unwrap();
    loader.wait_for(ID.end_offset).await.unwrap();
    assert_eq!(loader.write_snapshot().await.unwrap().id, ID);
    log.close().await.unwrap();
}

fn machine_with(file: &[u8], threads: usize) -> (Machine, MetadataLog) {
    let machine = machine(Latency::Between(1, 500));
    let log = machine.block_on(leader(&machine));
    commit(&log, &[version(33)]);
    let path = log.snapshot_path(ID);
    machine.block_on(close_with_snapshot(log));
    machine.disk().write(&path, file).unwrap();
    let log = machine.block_on(try_open(&machine, config(threads))).unwrap().0;
    log.update_high_watermark(log.end_offset());
    (machine, log)
}

#[test]
fn a_file_gives_the_same_image_or_error_on_any_number_of_threads() {
    let (file, mut kinds) = (tempfile::NamedTempFile::new().unwrap(), [0; 3]);
    for seed in 0..300 {
        std::fs::write(&file, snapshot(seed)).unwrap();
        let expected = expected(file.path());
        kinds[expected.kind()] += 1;
        let Expected { image, fault } = expected;
        for threads in THREADS.map(|threads| NonZeroUsize::new(threads).unwrap()) {
            match block_on(snapshot_image(&*PortableDisk::new(), file.path(), ID, threads)) {
                Ok(found) => {
                    assert_eq!(
                        (Ok(found.provenance()), &fault),
                        (image.as_ref().map(Image::provenance), &None)
                    );
                    assert!(Ok(found) == image, "seed {seed} on {threads} threads");
                }
                Err(StateError::Replay { source, .. }) => {
                    assert_eq!((Some(&source), &fault), (image.as_ref().err(), &None), "seed {seed}")
                }
                Err(StateError::Snapshot { source, .. }) => assert_eq!(Some(source), fault, "seed {seed}"),
                Err(error) => panic!("seed {seed} on {threads} threads: {error}"),
            }
        }
    }
    assert!(kinds.iter().all(|count| *count > 50), "{kinds:?}");
}

on_every_backend! {
    fn a_loader_gives_the_same_image_or_error_on_any_number_of_lanes(place: &Place) {
        let log = place.open().0;
        lead(&log, 1, 0);
        commit(&log, &[version(33)]);
        let path = log.snapshot_path(ID);
        place.run(close_with_snapshot(log));
        let mut kinds = [0; 3];
        for (seed, file) in (0..30).map(|seed| (seed, snapshot(seed))) {
            let expected = expected_of(&file);
            kinds[expected.kind()] += 1;
            for threads in THREADS {
                place.remove(&path);
                place.write(&path, &file);
                let log = place.open_with(config(threads)).0;
                log.update_high_watermark(ID.end_offset);
                let loader = Loader::start_without_node(&log).unwrap();
                match (place.run(loader.wait_for(ID.end_offset)), &expected.image) {
                    (Err(LoadError::Conflict { cause, snapshot }), Err(error)) => assert_eq!((&cause, snapshot), (error, Some(ID)), "seed {seed}"),
                    // The log replaces a damaged snapshot.
                    (Ok(image), Ok(_)) if expected.fault.is_some() => assert_eq!((image.topics().len(), loader.loaded_snapshot()), (0, None)),
                    (Ok(image), Ok(expected)) => assert!(image == *expected && image.provenance() == expected.provenance(), "seed {seed}"),
                    (found, _) => panic!("seed {seed} on {threads} lanes: {found:?}"),
                }
                log.close_blocking().unwrap();
            }
        }
        assert!(kinds.iter().all(|count| *count > 2), "{kinds:?}");
    }
}

/// A sound snapshot with more than 7 batches, and its image.
fn sound() -> (Vec<u8>, Image) {
    let with_image = |file: Vec<u8>| match expected_of(&file) {
        Expected { image: Ok(image), fault: None } if Batches::new(&file).count() > 20 => Some((file, image)),
        _ => None,
    };
    (0..).map(snapshot).find_map(with_image).unwrap()
}

#[test]
fn a_simulated_load_on_seven_lanes_makes_the_same_steps_each_time() {
    let (file, image) = sound();
    let runs = [(); 3].map(|()| {
        let ((machine, log), steps) = (machine_with(&file, 7), Arc::new(Mutex::new(Vec::new())));
        let (seen, rt, path) = (Arc::clone(&steps), machine.rt(), log.snapshot_path(ID));
        machine.disk().on_step(move |_, step| {
            seen.lock().unwrap().extend((step.path == path).then(|| (step.op, rt.monotonic())));
            None
        });
        let loader = Loader::start_without_node(&log).unwrap();
        assert!(machine.block_on(loader.wait_for(ID.end_offset)).unwrap() == image);
        steps.lock().unwrap().clone()
    });
    assert_eq!(runs[0].iter().filter(|(op, _)| *op == Op::Open).count(), 7);
    assert!(runs.iter().all(|run| *run == runs[0]));
}

#[test]
fn a_load_in_which_one_step_of_any_lane_fails_ends_with_the_complete_image() {
    let (file, image) = sound();
    for failing in 0..2 * Batches::new(&file).count() + 8 {
        let (machine, log) = machine_with(&file, 7);
        let (path, steps) = (log.snapshot_path(ID), Arc::new(AtomicUsize::new(0)));
        let counted = Arc::clone(&steps);
        machine.disk().on_step(move |_, step| {
            (step.path == path && counted.fetch_add(1, Relaxed) == failing)
                .then_some(Fault::Fails(Errno::NOMEM))
        });
        let loader = Loader::start_without_node(&log).unwrap();
        assert!(machine.block_on(loader.wait_for(ID.end_offset)).unwrap() == image, "step {failing}");
        assert!(steps.load(Relaxed) > failing);
    }
}

#[test]
fn the_lanes_of_a_load_end_soon_after_the_close_of_the_log() {
    let file = sound().0;
    let (machine, log) = machine_with(&file, 2);
    let (path, opens) = (log.snapshot_path(ID), Arc::new(Mutex::new((0, 0))));
    let counts = Arc::clone(&opens);
    machine.disk().on_step(move |_, step| {
        let (opens, reads) = &mut *counts.lock().unwrap();
        *opens += usize::from(step.path == path && step.op == Op::Open);
        *reads += usize::from(step.path == path && step.op == Op::Read && *opens == 2);
        None
    });
    let loader = Loader::start_without_node(&log).unwrap();
    while opens.lock().unwrap().0 < 2 {
        machine.block_on(machine.rt().sleep(std::time::Duration::from_micros(50)));
    }
    drop(loader);
    machine.block_on(log.close()).unwrap();
    machine.block_on(machine.rt().sleep(std::time::Duration::from_secs(1)));
    assert_eq!(machine.disk().open_files(), 0);
    assert!(opens.lock().unwrap().1 < 10, "{opens:?}");
}

#[test]
fn a_snapshot_with_a_compressed_batch_is_loaded_on_one_lane() {
    let (file, image) = sound();
    let starts = Vec::from_iter(Batches::new(&file).map(|(position, _)| position));
    let file = [&file[..starts[5]], &gzip(&file[starts[5]..starts[6]]), &file[starts[6]..]].concat();
    let ((machine, log), opens) = (machine_with(&file, 7), Arc::new(AtomicUsize::new(0)));
    let (path, counted) = (log.snapshot_path(ID), Arc::clone(&opens));
    machine.disk().on_step(move |_, step| {
        counted.fetch_add(usize::from(step.path == path && step.op == Op::Open), Relaxed);
        None
    });
    let loader = Loader::start_without_node(&log).unwrap();
    assert!(machine.block_on(loader.wait_for(ID.end_offset)).unwrap() == image);
    assert_eq!(opens.load(Relaxed), 1);
}
