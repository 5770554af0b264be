//! One run of one side: load a checkpoint, then change partitions. `kafka/KafkaImagePeer.java` does the same.

use kraftlog::snapshot::SnapshotFile;
use kraftlog_benches::input::Records;
use kraftlog_benches::place::must;
use kraftlog_benches::{clock, process};
use kraftlog_codecs::metadata::PartitionChangeRecord;
use kraftlog_image::{Image, Replayer, SnapshotLoader};
use std::path::Path;

const CHANGES: i32 = 100_000;

#[derive(Clone, Copy)]
pub(crate) struct Run {
    pub(crate) load_s: f64,
    pub(crate) bytes: f64,
    pub(crate) change_s: f64,
}

impl Run {
    /// Reads the line of either side, which must have found all partitions.
    pub(crate) fn parse(line: &str, partitions: i32) -> Run {
        match Vec::from_iter(line.split_whitespace().map_while(|word| word.parse().ok()))[..] {
            [found, load_s, bytes, change_s] if found == f64::from(partitions) => {
                Run { load_s, bytes, change_s }
            }
            _ => panic!("not the result of a run with {partitions} partitions: {line:?}"),
        }
    }

    pub(crate) fn median(runs: &[Run]) -> Run {
        let median = |field: fn(&Run) -> f64| {
            let mut values = Vec::from_iter(runs.iter().map(field));
            values.sort_by(f64::total_cmp);
            values[values.len() / 2]
        };
        Run {
            load_s: median(|run| run.load_s),
            bytes: median(|run| run.bytes),
            change_s: median(|run| run.change_s),
        }
    }
}

/// Measures our image, and returns the line for [`Run::parse`]. The process must be new, so that it has no free memory to use again.
pub(crate) fn measure(path: &Path) -> String {
    let resident = || process::peak_memory(|| ()).1;
    let (before, mut image) = (resident(), Image::default());
    let load_s = clock::time(|| image = load(path)).as_secs_f64();
    let (bytes, partitions) = (resident() - before, image.topics().partition_count());

    let ids = Vec::from_iter(image.topics().iter_by_name().map(|topic| topic.id()));
    let mut changes = Records::default();
    for (change, &topic_id) in (0..CHANGES).zip(ids.iter().cycle()) {
        let record =
            PartitionChangeRecord { topic_id, partition_id: 0, leader: change % 3, ..Default::default() };
        changes.add(0, record.into());
    }
    let mut replayer = Replayer::new(image.clone());
    let all_changes = clock::time(|| {
        for record in changes.iter() {
            must(replayer.apply_record(replayer.next_offset(), record), path);
            // A reader holds each image until the next one is there.
            image = std::hint::black_box(replayer.image().clone());
        }
    });
    format!("{partitions} {load_s} {bytes} {}", all_changes.as_secs_f64() / f64::from(CHANGES))
}

fn load(path: &Path) -> Image {
    let (mut file, mut loader) = (must(SnapshotFile::open(path), path), SnapshotLoader::new(1, 1));
    while let Some(batch) = must(file.next_batch(), path) {
        must(loader.apply_batch(&batch), path);
    }
    must(loader.finish(), path)
}
