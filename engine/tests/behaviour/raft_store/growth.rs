//! An election storm without a snapshot: the cost of a call must not grow with the terms and truncations before it.

use super::append;
use crate::store::sim::Sim;
use kraftlog::RaftStore;
use kraftlog::io::Op;

/// A store in which each entry has its own term.
fn with_terms(first_index: u64, terms: std::ops::Range<u64>) -> (Sim, RaftStore) {
    let sim = Sim::new().without_tail_cache().without_preallocation();
    let store = sim.raft_store();
    store.append_entries_blocking(first_index, terms.map(|term| (term, ""))).unwrap();
    sim.rest();
    (sim, store)
}

/// Each read copied all terms of its segment.
#[test]
fn the_memory_of_a_read_does_not_grow_with_the_terms() {
    let [few, many] = [500, 5000].map(|terms| {
        let (sim, store) = with_terms(0, 1..terms);
        let read = || assert_eq!(sim.block_on(store.entries(250..251, 1)).unwrap().len(), 1);
        read();
        allocation_counter::measure(read).bytes_total
    });
    assert!(many <= few + few / 4, "{few} bytes, then {many}");
}

#[test]
fn the_bytes_for_a_new_term_do_not_grow_with_the_terms() {
    let [few, many] = [500, 5000].map(|terms| {
        let (sim, store) = with_terms(0, 1..terms);
        let steps = sim.steps_of(|| sim.block_on(append(&store, store.indexes().end, &[terms])).unwrap());
        steps.iter().filter(|step| step.op == Op::Write).map(|step| step.len).sum::<u64>()
    });
    assert!(many <= few + few / 4, "{few} bytes, then {many}");
}

/// `kraftlog.state` listed all terms, and exceeded the 16 MiB that open reads. The commit index was then 0.
#[test]
fn more_terms_than_the_state_file_can_list_survive_a_restart() {
    // With such numbers, each term takes more than 36 bytes of that file.
    let (first, terms) = (1 << 62, 1 << 30..(1 << 30) + 470_000);
    let (sim, store) = with_terms(first, terms.clone());
    let last = store.indexes().end - 1;
    store.set_commit_index(last);
    sim.block_on(store.close()).unwrap();

    let store = sim.raft_store();
    assert_eq!(store.commit_index(), Some(last));
    assert_eq!((store.term(first), store.term(last)), (Some(terms.start), Some(terms.end - 1)));
}

/// The segment got no index entry, so 5,000 such rounds read 6.4 GiB of a log of 1.3 MB.
#[test]
fn the_reads_of_a_truncation_do_not_grow_with_the_earlier_truncations() {
    let sim = Sim::new().without_tail_cache().without_preallocation();
    let store = sim.raft_store();
    let bytes_read = Vec::from_iter([0, 100, 200, 300].map(|first_round| {
        sim.bytes_read_by(|| {
            for index in first_round..first_round + 100 {
                store.append_entries_blocking(index, [(index + 1, [7; 500]); 2]).unwrap();
                sim.block_on(store.truncate_to(index + 1)).unwrap();
            }
        })
    }));
    assert!(bytes_read[0] > 0 && bytes_read[3] <= 2 * bytes_read[0], "{bytes_read:?}");
}
