//! Durable appends of 512 B and 4 KiB by 1 and 64 clients, with each back end, with the lane as a task, and with bare system calls.

use criterion::measurement::WallTime;
use criterion::{BatchSize, BenchmarkGroup, Criterion, Throughput, criterion_group, criterion_main};
use kraftlog_benches::bare::{BareLog, Layout};
use kraftlog_benches::runtime::{Runtime, TASK_WAYS};
use kraftlog_benches::subject::{BACKENDS, Subject, refusal};
use kraftlog_benches::{clients, input, place};
use std::time::Duration;
use tokio::task::spawn_local;

const CLIENTS: usize = 64;
/// Number of appends of each of the 64 clients in one iteration.
const EACH: usize = 16;

fn append(criterion: &mut Criterion) {
    let dir = place::fresh(env!("CARGO_TARGET_TMPDIR"));
    let base = dir.path();
    for bytes in [512, 4096] {
        let batch = input::batch_of(bytes);
        let mut group = criterion.benchmark_group(format!("durable append of {bytes} B"));
        group
            .sample_size(20)
            .warm_up_time(Duration::from_millis(200))
            .measurement_time(Duration::from_secs(1));
        for (name, layout) in
            [("bare, extended file", Layout::Extended), ("bare, growing file", Layout::Growing)]
        {
            let mut bare = BareLog::create(&base.join(format!("{name}-{bytes}")), layout);
            group.bench_function(format!("1 client/{name}"), |bencher| bencher.iter(|| bare.append(&batch)));
        }
        for (name, choice) in BACKENDS {
            if let Some(reason) = refusal(base, choice) {
                println!("{name}: skipped, {reason}");
                continue;
            }
            let log = Subject::create(base, &format!("{name}-{bytes}"), choice);
            group.throughput(Throughput::Elements(1));
            group.bench_function(format!("1 client/{name}"), |bencher| {
                bencher.iter_batched(
                    || batch.clone(),
                    |batch| log.append_durably(batch),
                    BatchSize::SmallInput,
                );
            });
            group.bench_function(format!("1 tokio task/{name}"), |bencher| {
                bencher.iter_batched(
                    || vec![batch.clone()],
                    |batches| log.append_from_tokio(batches),
                    BatchSize::SmallInput,
                );
            });
            group.throughput(Throughput::Elements((CLIENTS * EACH) as u64));
            group.bench_function(format!("{CLIENTS} clients/{name}"), |bencher| {
                bencher.iter_batched(
                    || vec![vec![batch.clone(); EACH]; CLIENTS].into_iter(),
                    |mut batches| together(&log, || batches.next().unwrap_or_default()),
                    BatchSize::LargeInput,
                );
            });
            log.close();
        }
        for (name, new_runtime) in TASK_WAYS {
            let Some(runtime) = new_runtime() else {
                println!("{name}: skipped, it is not available");
                continue;
            };
            place::in_new_dir(base, |dir| {
                Subject::with_task(&runtime, dir, |log| in_task(&mut group, name, &runtime, log, &batch))
            });
        }
        group.finish();
    }
}

/// The clients are tasks beside the lane of a watched log.
fn in_task(
    group: &mut BenchmarkGroup<'_, WallTime>,
    name: &str,
    runtime: &Runtime,
    log: &Subject,
    batch: &[u8],
) {
    let _watch = log.log().watch();
    let run = async |batches: Vec<Vec<Vec<u8>>>| {
        let tasks: Vec<_> = batches.into_iter().map(|own| spawn_local(client(log.clone(), own))).collect();
        for task in tasks {
            task.await.expect("the client has not failed");
        }
    };

    for (what, clients, each) in [("1 tokio task", 1, 1), (&format!("{CLIENTS} clients"), CLIENTS, EACH)] {
        group.throughput(Throughput::Elements((clients * each) as u64));
        group.bench_function(format!("{what}/{name}"), |bencher| {
            let batches = || vec![vec![batch.to_vec(); each]; clients];
            bencher.iter_batched(batches, |batches| runtime.block_on(run(batches)), BatchSize::LargeInput);
        });
    }
}

async fn client(log: Subject, batches: Vec<Vec<u8>>) {
    for batch in batches {
        log.append_durably_as_task(batch).await;
    }
}

/// Runs clients as tasks. Each appends its own batches one after the other.
fn together(log: &Subject, mut batches: impl FnMut() -> Vec<Vec<u8>>) {
    clients::tasks(CLIENTS, |_| {
        let batches = batches();
        async move {
            for batch in batches {
                log.append_durably_as_task(batch).await;
            }
        }
    });
}

criterion_group!(benches, append);
criterion_main!(benches);
