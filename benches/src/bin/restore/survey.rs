//! Surveys of 1,000 and 10,000 replicas after a clean stop. The files are in the page cache.

use kraftlog_benches::broker::{Broker, READ_BYTES_MAX, SHAPES, Shape};
use kraftlog_benches::pairs::median;
use kraftlog_benches::{clock, place, process};

const REPLICAS: [usize; 2] = [1000, 10_000];
/// For ten times the replicas.
const RATIO_MAX: f64 = 13.0;
const ROUNDS: usize = 5;

/// False if a limit is exceeded.
pub(crate) fn measure() -> bool {
    let create = |replicas: usize, shape: Shape| {
        let dir = place::fresh(place::beside_program());
        (Broker::create(dir.path(), replicas, shape), dir)
    };
    let most = SHAPES.map(|shape| {
        let (broker, _dir) = create(1, shape);
        let ((), read) = process::bytes_read(|| broker.survey());
        println!("survey of one replica, {shape:?}: {read} bytes read (limit {READ_BYTES_MAX})");
        read
    });
    let brokers = REPLICAS.map(|replicas| create(replicas, SHAPES[1]));
    let rounds = [(); ROUNDS].map(|()| {
        brokers.each_ref().map(|(broker, _)| {
            process::bytes_read(|| {
                clock::each(|| {
                    broker.survey();
                    1
                })
            })
        })
    });
    for (at, replicas) in REPLICAS.into_iter().enumerate() {
        let wall = median(rounds.map(|round| round[at].0.wall.as_secs_f64()).into());
        let cpu = median(rounds.map(|round| round[at].0.cpu.as_secs_f64()).into());
        let read = rounds[0][at].1 / replicas as u64;
        println!(
            "survey of {replicas} replicas: {wall:.3} s, {cpu:.3} s of CPU time, {read} bytes read for each"
        );
    }
    let ratio = median(rounds.map(|[(few, _), (many, _)]| many.wall.div_duration_f64(few.wall)).into());
    let cpu = median(rounds.map(|[(few, _), (many, _)]| many.cpu.div_duration_f64(few.cpu)).into());
    println!(
        "ratio of times: {ratio:.1} (limit {RATIO_MAX}), of CPU times: {cpu:.1}; medians of {ROUNDS} pairs"
    );
    ratio <= RATIO_MAX && most.iter().all(|read| *read <= READ_BYTES_MAX)
}
