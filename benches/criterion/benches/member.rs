//! `Leadership::append` until each voter has loaded the records. One iteration is one append of each task.
//!
//! In `member fence`, one iteration fences a broker. In `member read`, it is one linearizable read with three voters.

use criterion::{Criterion, SamplingMode, Throughput, criterion_group, criterion_main};
use kraftlog_benches::quorum::{Fencing, Length, Quorum, Row, Way};
use kraftlog_benches::{machine, place};
use std::time::Duration;

const FENCE_PARTITIONS: usize = 1_000_000;

fn appends(criterion: &mut Criterion) {
    let base = place::fresh(env!("CARGO_TARGET_TMPDIR"));
    let ways = Way::available();
    eprintln!("{}", machine::describe(base.path()));

    for row in Row::defaults() {
        let mut group = criterion.benchmark_group(format!("member {row}"));
        group.sampling_mode(SamplingMode::Flat).sample_size(10);
        group.warm_up_time(Duration::from_secs(1)).measurement_time(Duration::from_secs(10));
        group.throughput(Throughput::Elements((row.tasks * row.records) as u64));

        for &way in &ways {
            place::in_new_dir(base.path(), |dir| {
                // A row that the command line leaves out starts no quorum.
                let (mut quorum, mut turns) = (None, Vec::new());
                group.bench_function(way.name(), |bencher| {
                    let quorum = quorum.get_or_insert_with(|| Quorum::start(dir, row, way));
                    bencher.iter_custom(|appends| {
                        let turn = quorum.turn(Length::Appends(appends));
                        turns.push(turn);
                        turn.spent.wall
                    });
                });

                if let Some((quorum, last)) = quorum.zip(turns.last()) {
                    let snapshots: usize = turns.iter().map(|turn| turn.snapshots).sum();
                    println!("last sample: {last}; {snapshots} since the start\n");
                    quorum.close();
                }
            });
        }
        group.finish();
    }
}

fn fence(criterion: &mut Criterion) {
    let base = place::fresh(env!("CARGO_TARGET_TMPDIR"));
    let mut group = criterion.benchmark_group("member fence");
    group.sampling_mode(SamplingMode::Flat).sample_size(10);
    group.warm_up_time(Duration::from_secs(1)).measurement_time(Duration::from_secs(10));

    for way in Way::available() {
        place::in_new_dir(base.path(), |dir| {
            let mut fencing = None;
            group.bench_function(way.name(), |bencher| {
                let fencing = fencing.get_or_insert_with(|| Fencing::start(dir, FENCE_PARTITIONS, way));
                bencher.iter_custom(|count| (0..count).map(|_| fencing.measure().0.wall).sum());
            });

            if let Some(fencing) = fencing {
                fencing.close();
            }
        });
    }
    group.finish();
}

fn read(criterion: &mut Criterion) {
    let base = place::fresh(env!("CARGO_TARGET_TMPDIR"));
    let row = Row::parse("3x0x10000x1x1").expect("a valid row");
    let mut group = criterion.benchmark_group("member read");

    place::in_new_dir(base.path(), |dir| {
        let mut quorum = None;
        group.bench_function("3 voters", |bencher| {
            let quorum = quorum.get_or_insert_with(|| Quorum::start(dir, row, Way::Default));
            let leadership = quorum.leadership();
            bencher.iter(|| quorum.block_on(leadership.read()).expect("the leader stays"));
        });

        if let Some(quorum) = quorum {
            quorum.close();
        }
    });
    group.finish();
}

criterion_group!(benches, appends, fence, read);
criterion_main!(benches);
