//! A persistent radix trie of values that have an id. A clone shares all nodes, and a change copies the path to its
//! value if another trie has that path, too.
//!
//! Each step of a search takes one hexadecimal digit of the id, so it compares no keys and reads one child. The ids of topics
//! are random, so they need no hash, and the trie keeps their order. No choice of ids makes a path longer than 32 steps.
//!
//! Invariants, which `trie_tests.rs` checks:
//! - A branch has at least two children. So equal sets of ids have the same shape.
//! - The ids below a branch have the same digits before its `place`. A search skips these, and compares the id at its end.

use crate::prefetch::{WINDOW, touch_all};
use kraftlog_codecs::uuid::Uuid;
use std::slice;
use triomphe::Arc;

/// The number of digits of an id.
pub(crate) const DIGITS: u8 = 32;

/// A counted reference to something that has its key.
pub(crate) trait Value: Clone {
    fn id(&self) -> Uuid;
    /// True if both refer to one allocation.
    fn is_same(&self, other: &Self) -> bool;
    /// For [`prefetch`](crate::prefetch): what a clone will change.
    fn touch_count(&self) -> usize;
    /// For [`prefetch`](crate::prefetch): what a comparison or a copy will read.
    fn touch_whole(&self) -> usize;
}

#[derive(Clone)]
pub(crate) struct Trie<V> {
    pub(crate) root: Option<Node<V>>,
    len: usize,
}

#[derive(Clone)]
pub(crate) enum Node<V> {
    Value(V),
    Branch(Branch<V>),
}

#[derive(Clone)]
pub(crate) struct Branch<V> {
    /// The index of the digit that chooses the child.
    pub(crate) place: u8,
    /// One bit for each value of that digit that has a child.
    pub(crate) used: u16,
    pub(crate) children: Arc<[Node<V>]>,
}

impl<V: Value> Trie<V> {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// The values in the order of their ids.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &V> {
        let mut levels = vec![self.root.as_slice().iter()];
        std::iter::from_fn(move || {
            loop {
                match levels.last_mut()?.next() {
                    Some(Node::Value(value)) => return Some(value),
                    Some(Node::Branch(branch)) => {
                        touch_all(&*branch.children, Node::touch_children);
                        levels.push(branch.children.iter());
                    }
                    None => drop(levels.pop()),
                }
            }
        })
    }

    pub(crate) fn get(&self, id: Uuid) -> Option<&V> {
        let mut node = self.root.as_ref()?;
        loop {
            match node {
                Node::Value(value) => return (value.id() == id).then_some(value),
                Node::Branch(branch) => node = &branch.children[branch.index_of(id)?],
            }
        }
    }

    /// For [`prefetch`](crate::prefetch): where the searches for the first [`WINDOW`] ids end. For an unknown id, that can be the
    /// value of another one. All searches descend together, so they wait for the memory of a level at the same time.
    pub(crate) fn search_window(&self, window: impl Iterator<Item = Uuid>) -> [Option<&V>; WINDOW] {
        let mut values = [None; WINDOW];
        let Some(root) = &self.root else { return values };

        // Each open search has the index of its id, and its node.
        let mut searches: [_; WINDOW] = std::array::from_fn(|at| (at, root));
        let (mut ids, mut count) = ([Uuid::ZERO; WINDOW], 0);
        for id in window.take(WINDOW) {
            ids[count] = id;
            count += 1;
        }

        while count > 0 {
            let mut parents = [None; WINDOW];
            for search in 0..std::mem::take(&mut count) {
                let (at, node) = searches[search];
                match node {
                    Node::Value(value) => values[at] = Some(value),
                    Node::Branch(branch) => {
                        let Some(index) = branch.index_of(ids[at]) else { continue };
                        (searches[count], parents[count]) =
                            ((at, &branch.children[index]), Some(&branch.children));
                        count += 1;
                    }
                }
            }
            touch_all(searches[..count].iter().zip(parents), |((_, node), parent)| {
                node.touch_tag() ^ parent.map_or(0, Arc::strong_count)
            });
        }
        values
    }

    /// Copies the path to the value, if another trie shares it. The caller must not change its id.
    pub(crate) fn get_mut(&mut self, id: Uuid) -> Option<&mut V> {
        let mut node = self.root.as_mut()?;
        loop {
            match node {
                Node::Value(value) => return (value.id() == id).then_some(value),
                Node::Branch(branch) => node = branch.child_mut(branch.index_of(id)?),
            }
        }
    }

    /// Adds values with their ids, which are new and differ from each other.
    pub(crate) fn insert_all(&mut self, mut values: Vec<(Uuid, V)>) {
        values.sort_unstable_by_key(|(id, _)| *id);
        self.len += values.len();

        match &mut self.root {
            Some(root) => values.into_iter().for_each(|(id, value)| root.insert(id, value)),
            None if values.is_empty() => {}
            None => {
                // This uses the memory of the list again.
                let mut values = Vec::from_iter(values.into_iter().map(|(id, value)| (id, Some(value))));
                self.root = Some(Node::build(&mut values));
            }
        }
    }

    pub(crate) fn remove(&mut self, id: Uuid) -> Option<V> {
        self.get(id)?;
        self.len -= 1;

        match self.root.take()? {
            Node::Value(value) => Some(value),
            root => Some(self.root.insert(root).remove_below(id)),
        }
    }
}

impl<V: Value> Node<V> {
    /// The number of first digits that all ids of this node share.
    pub(crate) fn place(&self) -> u8 {
        match self {
            Node::Value(_) => DIGITS,
            Node::Branch(branch) => branch.place,
        }
    }

    /// One of the ids of this node that share the most first digits with `id`.
    pub(crate) fn nearest(&self, id: Uuid) -> Uuid {
        match self {
            Node::Value(value) => value.id(),
            Node::Branch(branch) => branch.children[branch.index_of(id).unwrap_or(0)].nearest(id),
        }
    }

    /// For [`prefetch`](crate::prefetch): the count of references, after which the value or the children begin.
    #[inline(always)]
    fn touch_count(&self) -> usize {
        match self {
            Node::Value(value) => value.touch_count(),
            Node::Branch(branch) => Arc::strong_count(&branch.children),
        }
    }

    /// For [`prefetch`](crate::prefetch): every second child, because a cache line holds at least two.
    #[inline(always)]
    pub(crate) fn touch_children(&self) -> usize {
        let Node::Branch(branch) = self else { return 0 };
        // A fixed number of steps needs no branch.
        (0..=8)
            .fold(0, |all, pair| all ^ branch.children[(2 * pair).min(branch.children.len() - 1)].touch_tag())
    }

    #[inline(always)]
    fn touch_tag(&self) -> usize {
        usize::from(matches!(self, Node::Value(_)))
    }

    /// The node for these values, whose ids ascend. It takes each one.
    fn build(values: &mut [(Uuid, Option<V>)]) -> Node<V> {
        let &mut [(first, _), .., (last, _)] = values else {
            return Node::Value(values[0].1.take().expect("each value is taken once"));
        };
        let place = shared_digits(first, last);
        assert!(place < DIGITS, "two values have the id {first}");

        let used = values.iter().fold(0, |used, (id, _)| used | bit(*id, place));
        let mut groups = values.chunk_by_mut(|(one, _), (next, _)| bit(*one, place) == bit(*next, place));
        // With a known length, the children need only one allocation.
        let children = (0..used.count_ones()).map(|_| Node::build(groups.next().expect("each bit has ids")));
        Node::Branch(Branch { place, used, children: children.collect() })
    }

    fn insert(&mut self, id: Uuid, value: V) {
        let nearest = self.nearest(id);
        let place = shared_digits(id, nearest);
        assert!(place < DIGITS, "two values have the id {id}");

        let mut node = self;
        while node.place() < place {
            let Node::Branch(branch) = node else { unreachable!("a value has all digits") };
            node = branch.child_mut(branch.index_of(id).expect("the nearest id has this digit"));
        }

        if let Node::Branch(branch) = node
            && branch.place == place
            && let Some(old) = Arc::get_mut(&mut branch.children)
        {
            // A clone of each child would count a reference in memory that no cache has. So they are exchanged for the new value.
            let new = Node::Value(value);
            let (before, after) = old.split_at_mut(rank(branch.used, bit(id, place)));
            let take = |child| std::mem::replace(child, new.clone());
            branch.children =
                before.iter_mut().map(take).chain([new.clone()]).chain(after.iter_mut().map(take)).collect();
            branch.used |= bit(id, place);
            return;
        }

        let (used, others) = node.as_branch_at(place, || nearest);
        let (before, after) = others.split_at(rank(used, bit(id, place)));
        let children = before.iter().cloned().chain([Node::Value(value)]).chain(after.iter().cloned());
        *node = Node::Branch(Branch { place, used: used | bit(id, place), children: children.collect() });
    }

    /// The bits and the children that this node would have as a branch for the digit at `place`, which must not be after its own.
    #[inline(always)]
    pub(crate) fn as_branch_at(&self, place: u8, own_id: impl FnOnce() -> Uuid) -> (u16, &[Node<V>]) {
        match self {
            Node::Branch(branch) if branch.place == place => (branch.used, &branch.children),
            _ => (bit(own_id(), place), slice::from_ref(self)),
        }
    }

    /// This node must be a branch that has the id.
    fn remove_below(&mut self, id: Uuid) -> V {
        let Node::Branch(branch) = self else { unreachable!("a value is removed by its parent") };
        let index = branch.index_of(id).expect("the id exists");
        let Node::Value(value) = &branch.children[index] else {
            return branch.child_mut(index).remove_below(id);
        };
        let value = value.clone();

        if branch.children.len() == 2 {
            *self = branch.children[1 - index].clone();
        } else {
            branch.used &= !bit(id, branch.place);
            branch.children =
                branch.children[..index].iter().chain(&branch.children[index + 1..]).cloned().collect();
        }
        value
    }
}

impl<V: Value> Branch<V> {
    #[inline(always)]
    fn index_of(&self, id: Uuid) -> Option<usize> {
        // The upper branches of a large trie are full, and to count bits takes longer than the rest of a step.
        if self.used == u16::MAX {
            return Some(digit(id, self.place).into());
        }
        let bit = bit(id, self.place);
        (self.used & bit != 0).then(|| rank(self.used, bit))
    }

    #[inline(always)]
    fn child_mut(&mut self, index: usize) -> &mut Node<V> {
        if !self.children.is_unique() {
            self.copy_children();
        }
        &mut Arc::get_mut(&mut self.children).expect("nobody else has the copy")[index]
    }

    #[inline(never)]
    fn copy_children(&mut self) {
        // Each clone increments a count, and would wait for one after the other.
        touch_all(&*self.children, Node::touch_count);
        self.children = self.children.iter().cloned().collect();
    }
}

impl<V> Default for Trie<V> {
    fn default() -> Self {
        Trie { root: None, len: 0 }
    }
}

/// The number of first digits that are equal.
pub(crate) fn shared_digits(one: Uuid, other: Uuid) -> u8 {
    ((u128::from_be_bytes(one.0) ^ u128::from_be_bytes(other.0)).leading_zeros() / 4) as u8
}

#[inline(always)]
fn digit(id: Uuid, place: u8) -> u8 {
    let byte = id.0[usize::from(place % DIGITS / 2)];
    if place.is_multiple_of(2) { byte >> 4 } else { byte & 0x0f }
}

/// The bit for the value of a digit.
#[inline(always)]
fn bit(id: Uuid, place: u8) -> u16 {
    1 << digit(id, place)
}

/// The number of used bits below this one.
#[inline(always)]
fn rank(used: u16, bit: u16) -> usize {
    (used & (bit - 1)).count_ones() as usize
}
