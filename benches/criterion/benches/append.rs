//! Durable appends of 512 B and 4 KiB by 1 and 64 clients, with each back end, with the lane as a task, and with bare system calls.
//! Then many small records at once, in a `Wal`.

use criterion::measurement::WallTime;
use criterion::{BatchSize, BenchmarkGroup, Criterion, Throughput, criterion_group, criterion_main};
use kraftlog::Wal;
use kraftlog_benches::bare::{BareLog, Layout};
use kraftlog_benches::runtime::{Runtime, TASK_WAYS};
use kraftlog_benches::subject::{BACKENDS, Subject, refusal};
use kraftlog_benches::{clients, input, place};
use std::collections::VecDeque;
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

/// The clients are tasks beside the lane.
fn in_task(
    group: &mut BenchmarkGroup<'_, WallTime>,
    name: &str,
    runtime: &Runtime,
    log: &Subject,
    batch: &[u8],
) {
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

/// The runtime has a worker for each processor.
fn many_records(criterion: &mut Criterion) {
    const RECORDS: usize = 16_384;

    let dir = place::fresh(env!("CARGO_TARGET_TMPDIR"));
    let runtime = tokio::runtime::Builder::new_multi_thread().build().expect("a runtime");
    let mut group = criterion.benchmark_group("many durable records");
    group.sample_size(10).warm_up_time(Duration::from_millis(200)).measurement_time(Duration::from_secs(1));
    group.throughput(Throughput::Elements(RECORDS as u64));

    for (bytes, tasks, in_flight) in [(100, 1, 4096), (20, 256, 1), (1024, 256, 1)] {
        let path = dir.path().join(bytes.to_string());
        let wal = place::must(runtime.block_on(Wal::open(&path)), &path);

        group.bench_function(format!("{bytes} B/{tasks} tasks/{in_flight} in flight"), |bencher| {
            bencher.iter(|| {
                let spawn = |_| runtime.spawn(append_records(wal.clone(), bytes, RECORDS / tasks, in_flight));
                let all = Vec::from_iter((0..tasks).map(spawn));
                all.into_iter().for_each(|task| runtime.block_on(task).expect("the client has not failed"));
            });
        });
        place::must(runtime.block_on(wal.close()), &path);
    }
    group.finish();
}

async fn append_records(wal: Wal, bytes: usize, count: usize, in_flight: usize) {
    let (mut tickets, record) = (VecDeque::new(), vec![7; bytes]);
    for number in 1..=count {
        tickets.push_back(wal.submit([&record]).await.expect("a valid record"));

        let left = if number == count { 0 } else { in_flight - 1 };
        for ticket in tickets.drain(..tickets.len().saturating_sub(left)) {
            ticket.durable().await.expect("the disk takes it");
        }
    }
}

criterion_group!(benches, append, many_records);
criterion_main!(benches);
