//! One run of one side: load a checkpoint, write its records, replay a log, and change partitions. `kafka/KafkaImagePeer.java` does the same.

use kraftlog_benches::input::Records;
use kraftlog_benches::place::must;
use kraftlog_benches::quorum::{Restart, Restarted, Way};
use kraftlog_benches::{clock, process, subject};
use kraftlog_codecs::metadata::PartitionChangeRecord;
use kraftlog_image::{Image, Replayer, Topic};
use std::collections::BTreeMap;
use std::hint::black_box;
use std::path::Path;

const CHANGES: i32 = 100_000;

/// Values by their names. Times are in seconds.
pub(crate) struct Run(BTreeMap<String, f64>);

impl Run {
    /// Reads the line of any side, which must have found all partitions.
    pub(crate) fn parse(line: &str, partitions: i32) -> Run {
        let values = line.split_whitespace().filter_map(|word| word.split_once('='));
        let run =
            Run(values.filter_map(|(name, value)| Some((name.to_owned(), value.parse().ok()?))).collect());
        assert_eq!(
            run.0.get("partitions"),
            Some(&f64::from(partitions)),
            "not the result of a run: {line:?}"
        );
        run
    }

    pub(crate) fn median(runs: &[Run]) -> Run {
        let median = |name: &String| {
            let mut values = Vec::from_iter(runs.iter().map(|run| run.0[name]));
            values.sort_by(f64::total_cmp);
            (name.clone(), values[values.len() / 2])
        };
        Run(runs[0].0.keys().map(median).collect())
    }

    pub(crate) fn get(&self, name: &str) -> f64 {
        self.0[name]
    }
}

/// Measures our image, and returns the line for [`Run::parse`]. The process must be new, so that it has no free memory to use again.
pub(crate) fn measure(path: &Path, log: Option<&Path>) -> String {
    let resident = || process::peak_memory(|| ()).1;
    let (before, threads, mut image) = (resident(), subject::processors(), Image::default());
    let (time, peak) = process::peak_memory(|| clock::time(|| image = subject::load_image(path, threads)));
    let (load, bytes, peak) = (time.as_secs_f64(), resident() - before, peak - before);
    let write = clock::time(|| _ = black_box(subject::write_records(&image))).as_secs_f64();
    let (replay, sum) = log.map_or((0.0, 0), |log| replay(&image, log));
    let (partitions, change) = (image.topics().partition_count(), change(image, path));
    format!(
        "partitions={partitions} load={load} bytes={bytes} peak={peak} write={write} replay={replay} sum={sum} change={change}"
    )
}

/// Restarts the voter in `dir`, and returns the line for [`Run::parse`]. The process must be new, as after a real restart.
pub(crate) fn restart(dir: &Path, way: Way) -> String {
    let Restarted { spent, partitions } = Restart::of(dir, way).measure();
    format!("partitions={partitions} load={}", spent.wall.as_secs_f64())
}

/// Only loads the file, and returns the line for [`Run::parse`].
pub(crate) fn load(path: &Path) -> String {
    let (spent, image) = clock::once(|| subject::load_image(path, subject::processors()));
    // The file also has the headers of its records.
    let (kept_bytes, file_bytes) = (subject::write_records(&image) as u64, must(path.metadata(), path).len());
    assert!(2 * kept_bytes > file_bytes, "the image has only {kept_bytes} of {file_bytes} bytes");

    format!("partitions={} load={}", image.topics().partition_count(), spent.wall.as_secs_f64())
}

/// The time to read, check, and decode the file on two threads.
pub(crate) fn decode(path: &Path) -> f64 {
    clock::time(|| _ = black_box(subject::load_on_two_threads(path))).as_secs_f64()
}

/// The time, and a sum by which the sides compare their results.
fn replay(image: &Image, log: &Path) -> (f64, i64) {
    let mut after = Image::default();
    let time = clock::time(|| after = subject::replay(image, &must(std::fs::read(log), log)));
    let partitions = after.topics().iter().flat_map(Topic::partitions);
    let numbers =
        partitions.flat_map(|one| one.isr.iter().chain([one.leader, one.leader_epoch, one.partition_epoch]));
    (time.as_secs_f64(), numbers.map(i64::from).sum())
}

fn change(mut image: Image, path: &Path) -> f64 {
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
            image = black_box(replayer.image().clone());
        }
    });
    all_changes.as_secs_f64() / f64::from(CHANGES)
}
