//! Reads of small batches from the page cache: a `Wal` at random offsets and as a replay, and a subscription.

use criterion::{Criterion, SamplingMode, Throughput, criterion_group, criterion_main};
use kraftlog::quorum::Event;
use kraftlog::wal::WalOptions;
use kraftlog::{Member, NodeId, Offset, Wal};
use kraftlog_benches::place::{self, must};
use kraftlog_benches::quorum::format_voter;
use kraftlog_benches::runtime::Runtime;
use kraftlog_io::rt::block_on;
use std::hint::black_box;
use std::path::Path;
use std::time::Duration;

const LARGE_RECORDS: u64 = 128 * 1024;
const SMALL_RECORDS: u64 = 500_000;
/// A `NoOpRecord`.
const NO_OP: [u8; 4] = [1, 20, 0, 0];

fn random_reads(criterion: &mut Criterion) {
    let dir = place::fresh(env!("CARGO_TARGET_TMPDIR"));
    let (runtime, mut wal) = (Runtime::tokio(), None);

    criterion.bench_function("random read of 1 KiB", |bencher| {
        let wal = wal.get_or_insert_with(|| block_on(filled_wal(dir.path(), &[7; 1024], LARGE_RECORDS)));
        let mut rng = fastrand::Rng::with_seed(1);

        bencher.iter_custom(|reads| {
            let read_all = async {
                for _ in 0..reads {
                    let record = wal.records_from(rng.u64(0..LARGE_RECORDS)).next().await;
                    black_box(must(record.expect("the WAL is open"), dir.path()));
                }
            };
            kraftlog_benches::clock::once(|| runtime.block_on(read_all)).0.wall
        });
    });
}

fn streams(criterion: &mut Criterion) {
    let [log_dir, node_dir] = [(); 2].map(|()| place::fresh(env!("CARGO_TARGET_TMPDIR")));
    let mut group = criterion.benchmark_group("batches of one small record");
    group.sampling_mode(SamplingMode::Flat).sample_size(10).warm_up_time(Duration::from_millis(300));
    group.throughput(Throughput::Elements(SMALL_RECORDS));

    let mut wal = None;
    group.bench_function("replay", |bencher| {
        let wal = wal.get_or_insert_with(|| block_on(filled_wal(log_dir.path(), &[7; 20], SMALL_RECORDS)));
        bencher.iter(|| block_on(replay(wal)));
    });

    let mut voter = None;
    group.bench_function("subscription", |bencher| {
        let voter = voter.get_or_insert_with(|| block_on(filled_voter(node_dir.path())));
        bencher.iter(|| block_on(subscribe(voter)));
    });
    group.finish();
}

async fn replay(wal: &Wal) {
    let mut records = wal.records_from(0).until(wal.offsets().end);
    while let Some(record) = records.next().await {
        black_box(record.expect("the log can be read"));
    }
}

async fn subscribe(voter: &Member) {
    let (mut subscription, end) = (voter.subscribe(Offset::ZERO), voter.ends().high_watermark);
    loop {
        match subscription.next().await.expect("the log can be read") {
            Event::Records(records) => records.iter().for_each(|record| _ = black_box(&record)),
            Event::Complete(offset) if offset >= end => return,
            Event::Complete(_) => {}
            Event::Restart(_) => panic!("the log has all records"),
        }
    }
}

async fn filled_wal(dir: &Path, record: &[u8], count: u64) -> Wal {
    let mut options = WalOptions::default();
    options.tail_cache_bytes_max = 0;

    let wal = must(options.open(dir).await, dir);
    for _ in 0..count {
        drop(must(wal.submit([record]).await, dir));
    }
    must(wal.flush().await, dir);
    wal
}

async fn filled_voter(dir: &Path) -> Member {
    let builder = format_voter(dir, NodeId(1), 1).await.log_options(|log| {
        (log.snapshot_every_bytes, log.snapshot_every_ms, log.tail_cache_bytes_max) = (u64::MAX, 0, 0);
    });
    let voter = must(builder.start().await, dir);
    let leadership = must(voter.lead_alone().await, dir);
    must(leadership.activate().await, dir);

    // A leadership would let the records share batches.
    let log = voter.unchecked_log();
    for _ in 0..SMALL_RECORDS {
        drop(must(log.append_records_when_possible(leadership.epoch(), [NO_OP]).await, dir));
    }
    must(log.flush().await, dir);
    must(voter.loader().wait_for(log.end_offset()).await, dir);
    voter
}

criterion_group!(benches, random_reads, streams);
criterion_main!(benches);
