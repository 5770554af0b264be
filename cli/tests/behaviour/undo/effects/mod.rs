//! A property of `revert`: its printed commands do what the plan that was read says, and have no effect that it has not marked.
//!
//! `dice` makes an earlier state, a present one, a selection, and changes by somebody else. `round` plans and applies with the binary.
//! `access` and `records` judge the state after each request, by trying all requests and records of a small universe.
//!
//! | rule | it is violated if |
//! | --- | --- |
//! | `outside the plan` | a request changes something that was not planned with the same values before and after |
//! | `access` | a client is granted what the earlier state and the one before the command both deny, or the reverse |
//! | `records` | a broker deletes a record that both of these states keep |
//! | `command` | a refusal changes something; or nobody interferes, and the command is refused or leaves a planned change out |
//!
//! `access` and `records` allow an effect after an item that concerns the topic, if the plan has marked that item with this effect. A mark
//! whose text has the condition `allow.everyone.if.no.acl.found` counts only with that setting.
//!
//! `SEEDS` is one seed, or a range such as `0..200`.

mod access;
mod dice;
mod plan;
mod records;
mod round;
mod state;

use kraftlog_tests::seeds::seeds;
use round::{Counts, Round};
use std::collections::BTreeMap;
use std::ops::Range;

/// With these, a marked item is applied, and release 0.1.1 violates each of the first three rules.
const QUICK_SEEDS: Range<u64> = 52..64;
/// A marked item is applied in about one round of twenty, so fewer other seeds may have none.
const ROUNDS_WITH_EVERYTHING_MIN: usize = 200;
const SEEDS_SHOWN_MAX: usize = 8;

#[test]
fn a_revert_has_only_the_effects_that_its_plan_shows() {
    let seeds = seeds(QUICK_SEEDS);
    let mut counts = Counts::default();
    let mut broken = BTreeMap::<&str, Vec<(u64, String)>>::new();

    for seed in seeds.clone() {
        // The output of a test that panics then ends with its seed.
        println!("seed {seed}");
        for (rule, story) in Round::play(seed, &mut counts) {
            broken.entry(rule).or_default().push((seed, story));
        }
    }

    for (rule, rounds) in &broken {
        let shown = Vec::from_iter(rounds.iter().map(|(seed, _)| seed).take(SEEDS_SHOWN_MAX));
        let (seed, story) = rounds.iter().min_by_key(|(_, story)| story.len()).unwrap();
        println!("violated {rule}\n  in {} rounds, first {shown:?}\n  SEEDS={seed}: {story}", rounds.len());
    }
    println!("{counts:?}");
    assert!(broken.is_empty(), "the seeds {seeds:?} violate {} rules", broken.len());

    if seeds == QUICK_SEEDS || seeds.count() >= ROUNDS_WITH_EVERYTHING_MIN {
        let Counts { applied, held, marked, interferences, continuations } = counts;
        assert!(![applied, held, marked, interferences, continuations].contains(&0), "{counts:?}");
    }
}
