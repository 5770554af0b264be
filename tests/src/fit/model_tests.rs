//! The fit on random histories. `SEEDS` is one seed, whose disks are printed, or a range such as `0..100000`.

use super::case::Case;
use super::judge;
use super::operator::Comparison;
use super::restart::{self, Limit};
use crate::seeds::seeds;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

const QUICK_SEEDS: Range<u64> = 0..3000;
/// With fewer histories, a share says little.
const SHARE_HISTORIES_MIN: usize = 500;
/// Of the histories without an earlier restore. They are full of failures, and many end before a follower has cut its tail.
const REFUSED_PERCENT_MAX: usize = 18;

/// Counts the histories of one kind.
#[derive(Debug, Default)]
struct Tally {
    histories: usize,
    /// Those in which the fit asked for a comparison of all batches.
    compared: usize,
    /// Those in which the operator made it unasked.
    compared_unasked: usize,
    /// Those in which the operator had to choose a topic or a replica.
    refused: usize,
    /// Their number, and the first seed.
    limits: BTreeMap<Limit, (usize, u64)>,
}

#[test]
fn the_fit_keeps_every_acknowledged_record_that_a_disk_has_or_refuses() {
    let seeds = seeds(QUICK_SEEDS);
    let [mut plain, mut with_power_loss, mut restored] = <[Tally; 3]>::default();
    // By rule: the seeds, and the shortest description.
    let mut failures = BTreeMap::<(bool, String), (Vec<u64>, String)>::new();
    for seed in seeds.clone() {
        let case = std::panic::catch_unwind(|| Case::new(seed)).unwrap_or_else(|_| panic!("SEEDS={seed}"));
        if seeds.clone().count() == 1 {
            println!("{case}");
        }
        let (mut limits, was_restored) = (BTreeSet::new(), case.history.was_restored);
        if let Err(message) = judge::metadata(&case).and_then(|()| restart::check(&case, &mut limits)) {
            let rule = message.split(':').next().unwrap().to_owned();
            let (seeds, shortest) = failures.entry((was_restored, rule)).or_default();
            let text = format!("SEEDS={seed}: {message}\n{case}");
            if seeds.is_empty() || text.len() < shortest.len() {
                *shortest = text;
            }
            seeds.push(seed);
        }
        let tally = match (was_restored, case.history.had_power_loss) {
            (false, false) => &mut plain,
            (false, true) => &mut with_power_loss,
            (true, _) => &mut restored,
        };
        tally.histories += 1;
        tally.compared += usize::from(case.comparison == Comparison::Asked);
        tally.compared_unasked += usize::from(case.comparison == Comparison::Unasked);
        tally.refused += usize::from(!case.choices.topics.is_empty() || !case.choices.replicas.is_empty());
        limits.into_iter().for_each(|one| tally.limits.entry(one).or_insert((0, seed)).0 += 1);
    }
    println!(
        "seeds {seeds:?}\nplain: {plain:?}\nafter a power loss: {with_power_loss:?}\nafter a restore: {restored:?}"
    );
    for (seeds, shortest) in failures.values() {
        println!("\n{} histories, such as {:?}\n{shortest}", seeds.len(), &seeds[..seeds.len().min(8)]);
    }
    assert!(failures.is_empty(), "broken rules: {:?}", failures.keys());
    assert!(
        plain.limits.keys().all(|one| *one == Limit::HiddenTail),
        "only a power loss or a restore takes records: {plain:?}"
    );
    let (histories, refused) =
        (plain.histories + with_power_loss.histories, plain.refused + with_power_loss.refused);
    assert_eq!(plain.compared + with_power_loss.compared, 0, "a comparison without a restore");
    if histories >= SHARE_HISTORIES_MIN {
        assert!(restored.compared > 0, "the fit never asks for a comparison");
        assert!(
            refused * 100 <= histories * REFUSED_PERCENT_MAX,
            "{refused} refusals in {histories} histories"
        );
    }
}
