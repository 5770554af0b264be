//! `Leadership::append` until each voter has loaded the records. One iteration is one append of each task.

use criterion::{Criterion, SamplingMode, Throughput, criterion_group, criterion_main};
use kraftlog_benches::quorum::{Length, Quorum, Row, Way};
use kraftlog_benches::{machine, place};
use std::time::Duration;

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

criterion_group!(benches, appends);
criterion_main!(benches);
