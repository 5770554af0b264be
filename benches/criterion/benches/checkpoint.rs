//! Writes, verifies, and loads a snapshot, and compares this with bare writes and reads of the same size. Loads, writes, and
//! changes a metadata image, also one with many entries of one kind. Restarts a `Member` from its snapshot.

use criterion::{BatchSize, Criterion, SamplingMode, Throughput, criterion_group, criterion_main};
use kraftlog_benches::crowd::{self, Crowd};
use kraftlog_benches::input::{self, Records};
use kraftlog_benches::place;
use kraftlog_benches::quorum::{Restart, Way};
use kraftlog_benches::subject::{self, BACKENDS, Subject, refusal};
use kraftlog_benches::{bare, cluster};
use kraftlog_codecs::metadata::*;
use kraftlog_io::BackendChoice;
use std::cell::LazyCell;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

/// A quarter of `KRAFTLOG_BENCH_CHECKPOINT_MIB`, because criterion has more repetitions than `ratios`.
const PART: u64 = 4;
const IMAGE_PARTITIONS: i32 = 250_000;
const LOG_CHANGES: usize = 25_000;
const KIND_ENTRIES: i32 = 100_000;

fn checkpoint(criterion: &mut Criterion) {
    let dir = place::fresh(env!("CARGO_TARGET_TMPDIR"));
    let base = dir.path();
    let records = Records::topics(input::checkpoint_bytes().div_ceil(PART));
    let batch = input::batch_of(512);
    let mut group = criterion.benchmark_group("checkpoint");
    group.sample_size(10).warm_up_time(Duration::from_millis(200)).measurement_time(Duration::from_secs(1));
    for (name, choice) in BACKENDS {
        if let Some(reason) = refusal(base, choice) {
            println!("{name}: skipped, {reason}");
            continue;
        }
        let log = Subject::create(base, name, choice);
        log.append_durably(batch.clone());
        let mut last = log.write_checkpoint(&records);
        group.throughput(Throughput::Bytes(last.bytes));
        group.bench_function(format!("write and verify/{name}"), |bencher| {
            bencher.iter(|| {
                log.append_durably(batch.clone());
                let next = log.write_checkpoint(&records);
                place::must(std::fs::remove_file(&last.path), &last.path);
                last = next;
            });
        });
        group.bench_function(format!("load, read ahead by a lane/{name}"), |bencher| {
            bencher.iter(|| log.load_ahead(&last));
        });
        if choice == BACKENDS[0].1 {
            let content = place::must(std::fs::read(&last.path), &last.path);
            let (bare_path, mut buf) = (base.join("bare.checkpoint"), Vec::new());
            group.bench_function("write/bare", |bencher| {
                bencher.iter(|| bare::write_and_publish(&bare_path, &content, &mut buf));
            });
            group.bench_function("read/bare", |bencher| bencher.iter(|| bare::read(&last.path, &mut buf)));
            group.bench_function("verify", |bencher| bencher.iter(|| subject::verify(&last.path)));
            group.bench_function("load on one thread", |bencher| {
                bencher.iter(|| subject::load(&last.path));
            });
        }
        log.close();
    }
    group.finish();
}

/// The metadata image of the mixed cluster.
fn image(criterion: &mut Criterion) {
    let dir = place::fresh(env!("CARGO_TARGET_TMPDIR"));
    let log = Subject::create(dir.path(), "image", BackendChoice::Portable);
    log.append_durably(input::batch_of(512));
    let checkpoint = log.write_checkpoint_of(cluster::mixed(IMAGE_PARTITIONS));
    log.close();
    let mut group = criterion.benchmark_group("image");
    group.sample_size(10).warm_up_time(Duration::from_millis(200)).measurement_time(Duration::from_secs(2));
    group.throughput(Throughput::Elements(IMAGE_PARTITIONS as u64));
    for (name, threads) in [("one thread", NonZeroUsize::MIN), ("all processors", subject::processors())] {
        group.bench_function(format!("load/{name}"), |bencher| {
            bencher.iter_batched(
                || (),
                |()| subject::load_image(&checkpoint.path, threads),
                BatchSize::PerIteration,
            );
        });
    }
    let image = subject::load_image(&checkpoint.path, NonZeroUsize::MIN);
    group.bench_function("write", |bencher| bencher.iter(|| subject::write_records(&image)));
    group.bench_function("partitions of a broker", |bencher| {
        bencher.iter(|| image.partitions_of(0).map(std::hint::black_box).count());
    });
    let changes = cluster::failing_brokers(&image, LOG_CHANGES);
    group.throughput(Throughput::Elements(LOG_CHANGES as u64)).bench_function("replay", |bencher| {
        bencher.iter_batched(|| (), |()| subject::replay(&image, &changes), BatchSize::PerIteration);
    });
    group.finish();
}

/// Images with many entries of one kind, whose keys are not sorted.
fn kinds(criterion: &mut Criterion) {
    let dir = place::fresh(env!("CARGO_TARGET_TMPDIR"));
    let mut group = criterion.benchmark_group("kinds");
    group.sample_size(10).warm_up_time(Duration::from_millis(200)).measurement_time(Duration::from_secs(1));

    let checkpoint_of = |name: &str, api_key| {
        let log = Subject::create(dir.path(), name, BackendChoice::Portable);
        log.append_durably(input::batch_of(512));
        let checkpoint = log.write_checkpoint(&crowd::entries(api_key, 0..KIND_ENTRIES));
        log.close();
        checkpoint.path
    };
    for (name, api_key) in crowd::KINDS {
        let path = LazyCell::new(|| checkpoint_of(name, api_key));
        group.bench_function(format!("load/{name}"), |bencher| {
            let load = |path: &PathBuf| subject::load_image(path, subject::processors());
            bencher.iter_batched(|| &*path, load, BatchSize::PerIteration);
        });
    }

    let image = LazyCell::new(|| {
        subject::load_image(&checkpoint_of("names", TopicRecord::API_KEY), NonZeroUsize::MIN)
    });
    group.bench_function("topic by name", |bencher| {
        let (topics, names) = (image.topics(), Vec::from_iter((0..KIND_ENTRIES).map(crowd::name_of)));
        let mut names = names.iter().cycle();
        bencher.iter(|| names.next().and_then(|name| topics.by_name(name)).expect("the topic exists"));
    });

    let mut crowd = None;
    group.bench_function("take the lead", |bencher| {
        let crowd = crowd.get_or_insert_with(|| Crowd::new(KIND_ENTRIES));
        bencher.iter(|| crowd.lead_again());
    });
    group.bench_function("new topic", |bencher| {
        let crowd = crowd.get_or_insert_with(|| Crowd::new(KIND_ENTRIES));
        bencher.iter(|| crowd.add_entry(TopicRecord::API_KEY));
    });
    group.finish();
}

/// The same cluster as in [`image`].
fn restart(criterion: &mut Criterion) {
    let base = place::fresh(env!("CARGO_TARGET_TMPDIR"));
    let mut group = criterion.benchmark_group("restart");
    group.sampling_mode(SamplingMode::Flat).sample_size(10);
    group.warm_up_time(Duration::from_millis(200)).measurement_time(Duration::from_secs(5));
    group.throughput(Throughput::Elements(IMAGE_PARTITIONS as u64));

    // A run whose filter leaves this group out does not make the cluster.
    let prepared = LazyCell::new(|| Restart::prepare(base.path(), IMAGE_PARTITIONS as usize));

    for way in Way::available() {
        let restart = LazyCell::new(|| {
            LazyCell::force(&prepared);
            Restart::of(base.path(), way)
        });
        group.bench_function(way.name(), |bencher| {
            bencher.iter_custom(|count| (0..count).map(|_| restart.measure().spent.wall).sum());
        });
    }
    group.finish();
}

criterion_group!(benches, checkpoint, image, kinds, restart);
criterion_main!(benches);
