//! The trie against the collections of std.

use crate::trie::{DIGITS, Node, Trie, Value, shared_digits};
use fastrand::Rng;
use kraftlog_codecs::uuid::Uuid;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

thread_local!(static VISITED: Cell<usize> = const { Cell::new(0) });

/// An id, and a number that stands for an allocation.
#[derive(Debug, Clone, PartialEq)]
struct Item(Uuid, u32);

type Plain = BTreeMap<Uuid, Item>;

impl Value for Item {
    fn id(&self) -> Uuid {
        self.0
    }

    fn is_same(&self, other: &Item) -> bool {
        VISITED.set(VISITED.get() + 1);
        self == other
    }

    fn touch_count(&self) -> usize {
        0
    }

    fn touch_whole(&self) -> usize {
        0
    }
}

/// Random ids, ids that count up, or ids with one or two bits, which share long rows of digits.
fn ids(rng: &mut Rng, kind: u64, count: u128) -> Vec<Uuid> {
    let id = |number| match kind % 3 {
        0 => rng.u128(..),
        1 => number,
        _ => 1 << rng.u32(..128) | 1 << rng.u32(..128),
    };
    (0..count).map(id).map(|id| Uuid(id.to_be_bytes())).collect()
}

/// Returns the ids of the node.
fn check(node: &Node<Item>) -> Vec<Uuid> {
    let branch = match node {
        Node::Value(item) => return vec![item.0],
        Node::Branch(branch) => branch,
    };
    assert_eq!(branch.used.count_ones() as usize, branch.children.len());
    assert!(branch.children.iter().all(|child| child.place() > branch.place));

    let ids = Vec::from_iter(branch.children.iter().flat_map(check));
    assert!(branch.children.len() >= 2 && branch.place < DIGITS);
    assert_eq!(shared_digits(ids[0], ids[ids.len() - 1]), branch.place);
    ids
}

fn check_pair((trie, plain): &(Trie<Item>, Plain), (other, other_plain): &(Trie<Item>, Plain)) {
    let all = BTreeSet::from_iter(plain.keys().chain(other_plain.keys())).into_iter();
    let expected = all.map(|id| (plain.get(id), other_plain.get(id))).filter(|(one, other)| one != other);

    let found = trie.unshared(other).map(|items| (items.before, items.after));
    assert_eq!(Vec::from_iter(found.filter(|(one, other)| one != other)), Vec::from_iter(expected));
    assert_eq!(trie == other, plain == other_plain);
}

#[test]
fn random_changes_have_the_results_of_a_plain_map_and_leave_earlier_tries_alone() {
    for seed in 0..54 {
        println!("seed {seed}");
        let mut rng = Rng::with_seed(seed);
        let ids = ids(&mut rng, seed, [4, 40, 800][seed as usize / 3 % 3]);

        let mut plain = Plain::from_iter(ids[..rng.usize(..ids.len())].iter().map(|id| (*id, Item(*id, 0))));
        let (mut trie, mut earlier) = (Trie::default(), Vec::new());
        trie.insert_all(plain.clone().into_iter().rev().collect());

        for step in 1..12 * ids.len() {
            // The trie becomes empty in the middle.
            let is_shrinking = (3..9).contains(&(step / ids.len()));
            let item = Item(ids[rng.usize(..ids.len())], step as u32);
            let id = item.0;

            if is_shrinking || rng.u8(..4) == 0 {
                assert_eq!(trie.remove(id), plain.remove(&id));
            } else if plain.insert(id, item.clone()).is_some() {
                *trie.get_mut(id).unwrap() = item;
            } else {
                assert_eq!(trie.get_mut(id), None);
                trie.insert_all(vec![(id, item)]);
            }
            assert_eq!((trie.len(), trie.get(id)), (plain.len(), plain.get(&id)));

            if rng.usize(..=ids.len() / 8) == 0 {
                earlier.push((trie.clone(), plain.clone()));
            }
        }

        for (index, kept @ (trie, plain)) in earlier.iter().enumerate() {
            assert!(trie.root.iter().flat_map(check).eq(plain.keys().copied()));
            assert!(trie.iter().eq(plain.values()));

            for (id, found) in ids.iter().zip(trie.search_window(ids.iter().copied())) {
                assert_eq!(found.filter(|item| item.0 == *id), plain.get(id));
            }
            check_pair(kept, &earlier[index.saturating_sub(1)]);
            check_pair(kept, &earlier[rng.usize(..earlier.len())]);
        }
    }
}

#[test]
fn the_difference_after_one_change_visits_few_values() {
    for kind in 0..2 {
        let ids = ids(&mut Rng::with_seed(1), kind, 100_000);
        let mut before = Trie::default();
        before.insert_all(ids[1..].iter().map(|id| (*id, Item(*id, 0))).collect());

        let mut after = before.clone();
        after.insert_all(vec![(ids[0], Item(ids[0], 0))]);
        after.get_mut(ids[70_000]).unwrap().1 = 1;
        after.remove(ids[90_000]);

        VISITED.set(0);
        assert_eq!(before.unshared(&after).count(), 3);
        assert!(VISITED.get() <= 3 * 32, "{}", VISITED.get());
    }
}
