//! The hash index against the collections of std.

use crate::hash_index::{BUCKET_MAX, Entry, HashIndex, Node};
use fastrand::Rng;
use kraftlog_codecs::uuid::Uuid;
use std::collections::BTreeSet;

type Plain = BTreeSet<(u64, Uuid)>;

/// Returns the entries of the node.
fn check(node: &Node) -> Vec<Entry> {
    let entries = match node {
        Node::Empty => return Vec::new(),
        Node::Bucket(entries) => {
            assert!(entries.len() <= BUCKET_MAX);
            entries.to_vec()
        }
        Node::Branch(children) => children.iter().flat_map(check).collect(),
    };
    assert!(!entries.is_empty());
    entries
}

fn ids_with(index: &HashIndex, hash: u64) -> Vec<Uuid> {
    let mut ids = Vec::new();
    index.find(hash, |id| {
        ids.push(id);
        None::<()>
    });
    ids
}

#[test]
fn random_changes_have_the_results_of_a_plain_set_and_leave_earlier_indexes_alone() {
    for seed in 0..24 {
        println!("seed {seed}");
        let mut rng = Rng::with_seed(seed);

        // Random hashes, hashes that share their first digits, or very few. Ids are random, or share their first digits.
        let hash_max = [u32::MAX, 300, 1][seed as usize % 3];
        let id_max = [u128::MAX, 1000][seed as usize % 2];
        let pair = |_| (u64::from(rng.u32(..=hash_max)), Uuid(rng.u128(..id_max).to_be_bytes()));
        let pairs = Vec::from_iter((0..[10, 700][seed as usize / 6 % 2]).map(pair));

        let first = Vec::from_iter((0..rng.usize(..pairs.len())).map(|_| pairs[rng.usize(..pairs.len())]));
        let (mut index, mut plain) = (HashIndex::default(), Plain::from_iter(first.clone()));
        index.insert_all(first.iter().map(|(hash, id)| Entry::new(*hash, *id)).collect());
        let mut earlier = vec![(index.clone(), plain.clone())];

        for step in 0..14 * pairs.len() {
            // The index becomes empty in the middle.
            let is_shrinking = (3..11).contains(&(step / pairs.len()));
            let (hash, id) = pairs[rng.usize(..pairs.len())];
            if is_shrinking || rng.u8(..4) == 0 {
                index.remove(Entry::new(hash, id));
                plain.remove(&(hash, id));
            } else {
                index.insert_all(vec![Entry::new(hash, id)]);
                plain.insert((hash, id));
            }
            if rng.usize(..=pairs.len() / 2) == 0 {
                earlier.push((index.clone(), plain.clone()));
            }
        }

        for (index, plain) in &earlier {
            assert!(check(&index.0).into_iter().eq(plain.iter().map(|(hash, id)| Entry::new(*hash, *id))));
            for (hash, _) in &pairs[..10] {
                let expected = plain.iter().filter(|(other, _)| other == hash).map(|(_, id)| *id);
                assert_eq!(ids_with(index, *hash), Vec::from_iter(expected));
            }
        }
    }
}
