//! The swap of `meta.properties` and a bootstrap of 100 MB, with each back end and with bare system calls.
//!
//! The bare bootstrap only copies the file and syncs once.

use criterion::{Bencher, Criterion, SamplingMode, Throughput, criterion_group, criterion_main};
use kraftlog_benches::clock::Spent;
use kraftlog_benches::subject::available_backends;
use kraftlog_benches::{bootstrap, place, swap};
use std::path::Path;
use std::time::Duration;

fn swaps(criterion: &mut Criterion) {
    let dir = place::fresh(env!("CARGO_TARGET_TMPDIR"));
    let base = dir.path();

    for (dirs, size) in swap::DIRS {
        let mut group = criterion.benchmark_group(format!("swap of meta.properties, {size}"));
        group.sampling_mode(SamplingMode::Flat).sample_size(20);
        group.warm_up_time(Duration::from_millis(100)).measurement_time(Duration::from_secs(1));

        group.bench_function("bare", |bencher| {
            in_new_dirs(bencher, base, |dir| swap::by_bare_calls(dir, dirs))
        });
        for (name, choice) in available_backends(base) {
            group.bench_function(name, |bencher| {
                in_new_dirs(bencher, base, |dir| swap::by_node(dir, dirs, choice))
            });
        }
        group.finish();
    }
}

fn bootstraps(criterion: &mut Criterion) {
    let dir = place::fresh(env!("CARGO_TARGET_TMPDIR"));
    let base = dir.path();
    let (checkpoint, bytes) = bootstrap::write_checkpoint(base, bootstrap::USERS);

    let mut group = criterion.benchmark_group("bootstrap of 100 MB");
    group.sampling_mode(SamplingMode::Flat).sample_size(10).warm_up_time(Duration::from_millis(200));
    group.throughput(Throughput::BytesDecimal(bytes));

    group.bench_function("bare", |bencher| {
        in_new_dirs(bencher, base, |dir| bootstrap::by_bare_calls(&checkpoint, dir))
    });
    for (name, choice) in available_backends(base) {
        group.bench_function(name, |bencher| {
            in_new_dirs(bencher, base, |dir| bootstrap::by_leader(&checkpoint, dir, choice))
        });
    }
    group.finish();
}

/// `work` measures itself, because it also prepares its directory.
fn in_new_dirs(bencher: &mut Bencher<'_>, base: &Path, work: impl Fn(&Path) -> Spent) {
    bencher.iter_custom(|times| (0..times).map(|_| place::in_new_dir(base, &work).wall).sum());
}

criterion_group!(benches, swaps, bootstraps);
criterion_main!(benches);
