//! The allocations of one append of a `Leadership`, until the loader has it, hardly depend on the size of the
//! cluster. A search that allocates nothing shows in the counts of instructions.

use allocation_counter::measure;
use kraftlog_benches::crowd::{Crowd, FACTOR_MAX};
use std::collections::BTreeMap;

const ROUNDS: usize = 16;

/// The number of allocations and their bytes, for each type of record.
fn allocations_beside(size: i32) -> BTreeMap<&'static str, [u64; 2]> {
    let mut crowd = Crowd::new(size);
    let mut by_type = BTreeMap::<_, [u64; 2]>::new();

    for _ in 0..ROUNDS {
        for value in crowd.next_records().iter() {
            let mut name = "";
            let counted = measure(|| name = crowd.commit_and_load(value));

            let [count, bytes] = by_type.entry(name).or_default();
            *count += counted.count_total;
            *bytes += counted.bytes_total;
        }
    }
    by_type
}

#[test]
fn a_record_beside_100_000_of_its_kind_costs_at_most_four_times_as_much_as_beside_1_000() {
    let (small, large) = (allocations_beside(1_000), allocations_beside(100_000));
    assert_eq!(small.len(), 18, "{small:?}");

    for (name, small) in small {
        println!("{name}: {small:?} and {:?}", large[name]);
        for (small, large) in small.into_iter().zip(large[name]) {
            assert!(large <= FACTOR_MAX * small, "{name}: {large} beside 100,000, and {small} beside 1,000");
        }
    }
}
