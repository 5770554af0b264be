//! The tree and the order of names against the collections of std.

use crate::name_order::name_order;
use crate::tree::{self, Node, Tree, WIDTH, WIDTH_MIN};
use crate::tree_difference::differences;
use fastrand::Rng;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};

impl tree::Counted for u8 {}
impl tree::Counted for u16 {}
impl tree::Counted for usize {}

/// Returns the depth.
fn check(node: &Node<u16, u8>, is_root: bool, is_first: bool) -> usize {
    assert!((if is_root { 1 } else { WIDTH_MIN }..=WIDTH).contains(&node.width()), "width {}", node.width());
    let Node::Branch { len, children } = node else { return 0 };
    assert_eq!(*len, children.iter().map(|(_, child)| child.len()).sum::<usize>());
    let keys =
        |index: usize| Vec::from_iter(Tree(Some(children[index].1.clone())).iter().map(|(key, _)| *key));
    let depths = BTreeSet::from_iter(children.iter().enumerate().map(|(index, (key, child))| {
        assert!((is_first && index == 0) || *key <= keys(index)[0]);
        assert!(index == 0 || keys(index - 1).last() < Some(key));
        check(child, false, is_first && index == 0)
    }));
    assert_eq!(depths.len(), 1);
    depths.first().unwrap() + 1
}

#[test]
fn random_changes_have_the_results_of_a_plain_map_and_leave_earlier_trees_alone() {
    for seed in 0..40 {
        let mut rng = Rng::with_seed(seed);
        let keys = [20, 400, 1500][seed as usize % 3];
        let mut plain = BTreeMap::from_iter((0..rng.u16(..keys)).map(|_| (rng.u16(..keys), 0)));
        let (mut tree, mut earlier) = (Tree::of_sorted(plain.clone().into_iter()), Vec::new());
        for step in 0..12 * u32::from(keys) {
            // The tree becomes empty in the middle.
            let is_shrinking = (3..9).contains(&(step / u32::from(keys)));
            let (key, value) = (rng.u16(..keys), rng.u8(..2));
            match rng.u8(..5) {
                0 => assert_eq!(
                    tree.get_mut(&key).map(|old| *old = value),
                    plain.get_mut(&key).map(|old| *old = value)
                ),
                1..4 if !is_shrinking => {
                    tree.insert(key, value);
                    plain.insert(key, value);
                }
                _ => assert_eq!(tree.remove(&key), plain.remove(&key), "seed {seed}"),
            }
            assert_eq!((tree.len(), tree.get(&key)), (plain.len(), plain.get(&key)), "seed {seed}");
            if rng.u16(..keys / 8) == 0 {
                earlier.push((tree.clone(), plain.clone()));
            }
        }
        for (tree, plain) in &earlier {
            tree.0.iter().for_each(|root| _ = check(root, true, true));
            assert!(tree.iter().eq(plain), "seed {seed}");
            let (other, other_plain) = &earlier[rng.usize(..earlier.len())];
            let all = BTreeSet::from_iter(plain.keys().chain(other_plain.keys())).into_iter();
            let expected = all
                .map(|key| (key, plain.get(key), other_plain.get(key)))
                .filter(|(_, one, other)| one != other);
            assert!(differences([Some(tree), Some(other)]).eq(expected), "seed {seed}");
            assert_eq!(tree == other, plain == other_plain, "seed {seed}");
        }
    }
}

#[test]
fn the_difference_after_one_change_compares_few_values() {
    thread_local!(static COMPARED: Cell<usize> = const { Cell::new(0) });
    #[derive(Clone)]
    struct Counted;
    impl tree::Counted for Counted {}
    impl PartialEq for Counted {
        fn eq(&self, _: &Counted) -> bool {
            COMPARED.set(COMPARED.get() + 1);
            true
        }
    }
    let before = Tree::of_sorted((0..WIDTH.pow(4)).map(|key| (2 * key + 1, Counted)));
    for key in [0, 2 * WIDTH, 70_000, usize::MAX] {
        // All nodes are full, so the tree gets another level.
        let mut after = before.clone();
        after.insert(key, Counted);
        assert_eq!(Vec::from_iter(differences([Some(&before), Some(&after)]).map(|(key, ..)| *key)), [key]);
        assert!(COMPARED.take() <= 3 * WIDTH);
    }
}

#[test]
fn names_are_sorted_as_by_a_stable_sort() {
    for seed in 0..200 {
        let mut rng = Rng::with_seed(seed);
        let name = |_| Vec::from_iter((0..rng.usize(..40)).map(|_| if rng.u8(..20) == 0 { 255 } else { 0 }));
        let names = Vec::from_iter((0..seed).map(name));
        let mut expected = Vec::from_iter(0..names.len());
        expected.sort_by_key(|index| &names[*index]);
        assert_eq!(name_order(names.len(), |index| &names[index]), expected, "seed {seed}");
    }
}
