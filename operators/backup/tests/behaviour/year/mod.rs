//! A simulated year of a store, with wrong clocks, outages, a full disk, two writers, and restores. The true time of each record is known.

mod checks;
mod world;

use kraftlog_tests::seeds::each_seed;
use world::{DAY_MS, World};

/// Every tenth seed has a store so large that its writers do not list it for each backup.
#[test]
fn for_a_year_a_store_keeps_each_recent_point_tells_of_each_doubt_and_stays_small() {
    for seed in each_seed(0..1) {
        let step_ms = if seed % 10 == 9 { DAY_MS / 12 } else { DAY_MS };
        let mut world = World::new(seed, step_ms);

        for _ in 0..36 {
            (0..10 * DAY_MS / step_ms).for_each(|_| world.step(true));
            checks::points(&mut world);
        }

        // After a calm time, nothing is left of any trouble.
        (0..2 * world::KEEP_MS / step_ms).for_each(|_| world.step(false));
        checks::points(&mut world);
        checks::calm(&world);
        println!("seed {seed}: {:?}", world.counts);
    }
}
