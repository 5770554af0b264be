//! Plays the rounds of many seeds, and reports the rules that they break.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Mutex;

const THREADS: usize = 2;
const SEEDS_SHOWN_MAX: usize = 8;

/// The first command that broke each rule.
pub(super) type Violations = BTreeMap<String, String>;

pub(super) fn first_quarter(seeds: Range<u64>) -> Range<u64> {
    seeds.start..seeds.start + seeds.end.saturating_sub(seeds.start).div_ceil(4)
}

/// Fails if a round breaks a rule. `events` is called for the first seed of each such rule.
pub(super) fn check(
    seeds: Range<u64>,
    play: impl Fn(u64) -> Violations + Sync,
    events: impl Fn(u64) -> Vec<String>,
) {
    let left = Mutex::new(seeds.clone());
    let work = || {
        let mine = std::iter::from_fn(|| left.lock().unwrap().next());
        mine.map(|seed| (seed, play(seed))).collect::<Vec<_>>()
    };
    let rounds: BTreeMap<_, _> = std::thread::scope(|scope| {
        [(); THREADS]
            .map(|()| scope.spawn(work))
            .into_iter()
            .flat_map(|thread| thread.join().unwrap())
            .collect()
    });

    let mut broken = BTreeMap::<&str, Vec<u64>>::new();
    for (seed, violations) in &rounds {
        violations.keys().for_each(|rule| broken.entry(rule).or_default().push(*seed));
    }
    for (rule, seeds) in &broken {
        let first = seeds[0];
        println!(
            "violated {rule}\n  in {} rounds, first {:?}",
            seeds.len(),
            &seeds[..seeds.len().min(SEEDS_SHOWN_MAX)]
        );
        println!("  SEEDS={first}: {}\n  kraftlog {}", events(first).join("; "), rounds[&first][*rule]);
    }

    let failed = rounds.values().filter(|violations| !violations.is_empty()).count();
    assert_eq!(failed, 0, "of the seeds {seeds:?}, {failed} violate {} rules", broken.len());
}
