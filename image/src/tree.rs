//! A persistent B+ tree: a clone shares all nodes, and a change copies the path to its entry if another tree has that path, too.
//!
//! Invariants, which `tree_tests.rs` checks:
//! - All leaves have the same depth. A node has at most `WIDTH` entries and, except for the root, at least `WIDTH_MIN`.
//! - The key of a child is at most its lowest key, and above all keys of the children before it. A search ignores the key of the first
//!   child, which is that of the branch itself; in the first branch of a level, it has no meaning.

use crate::prefetch::touch_all;
use kraftlog_codecs::uuid::Uuid;
use std::borrow::Borrow;
use std::slice;
use std::sync::Arc;

/// Copying a node increments one reference count for each entry, so wide nodes are slow to change.
pub(crate) const WIDTH: usize = 16;
pub(crate) const WIDTH_MIN: usize = WIDTH / 4;

pub(crate) struct Tree<K, V>(pub(crate) Option<Arc<Node<K, V>>>);

#[derive(Clone)]
pub(crate) enum Node<K, V> {
    Leaf(Vec<(K, V)>),
    /// `len` is the number of entries in all its leaves.
    Branch {
        len: usize,
        children: Vec<Child<K, V>>,
    },
}

type Child<K, V> = (K, Arc<Node<K, V>>);

/// The entries of a tree in the order of their keys.
pub(crate) struct Iter<'a, K, V> {
    leaf: slice::Iter<'a, (K, V)>,
    /// The children that follow, for each level.
    branches: Vec<slice::Iter<'a, Child<K, V>>>,
}

/// A key or a value of a tree. It may have a counted reference.
pub(crate) trait Counted: Clone {
    /// For [`prefetch`](crate::prefetch): what a clone will change.
    fn touch_count(&self) -> usize {
        0
    }
}

impl Counted for i32 {}

impl Counted for Uuid {}

impl<T: ?Sized> Counted for Arc<T> {
    fn touch_count(&self) -> usize {
        Arc::strong_count(self)
    }
}

impl<K, V> Tree<K, V> {
    pub(crate) fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |root| root.len())
    }

    pub(crate) fn iter(&self) -> Iter<'_, K, V> {
        let mut iter = Iter { leaf: [].iter(), branches: Vec::new() };
        if let Some(root) = &self.0 {
            iter.enter(root);
        }
        iter
    }

    pub(crate) fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let mut node = &**self.0.as_ref()?;
        loop {
            match node {
                Node::Leaf(entries) => return Some(&entries[search(entries, key).ok()?].1),
                Node::Branch { children, .. } => node = &children[child_for(children, key)].1,
            }
        }
    }
}

impl<K: Ord + Counted, V: Counted> Tree<K, V> {
    /// Copies the path to the key, also if there is no such entry.
    pub(crate) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let mut node = self.0.as_mut()?;
        loop {
            match own(node) {
                Node::Leaf(entries) => return search(entries, key).ok().map(|index| &mut entries[index].1),
                Node::Branch { children, .. } => {
                    let index = child_for(children, key);
                    node = &mut children[index].1;
                }
            }
        }
    }

    /// Adds or replaces an entry. Returns the value that it had.
    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        let root = self.0.get_or_insert_with(|| Arc::new(Node::Leaf(Vec::new())));
        let node = own(root);
        let old = node.insert(key, value);
        if let Some(second) = node.split() {
            let first = (node.first_key().clone(), Arc::clone(root));
            *root = Arc::new(Node::branch(vec![first, second]));
        }
        old
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        self.get(key)?;
        let root = own(self.0.as_mut()?);
        let value = root.remove(key);
        match root {
            Node::Leaf(entries) if entries.is_empty() => self.0 = None,
            Node::Branch { children, .. } if children.len() == 1 => {
                self.0 = children.pop().map(|only| only.1)
            }
            _ => {}
        }
        value
    }

    /// The tree of entries whose keys ascend. It is built without a comparison, and with full nodes.
    pub(crate) fn of_sorted(entries: impl Iterator<Item = (K, V)>) -> Tree<K, V> {
        // Most sets of configs are small.
        if let (1.., Some(..=WIDTH)) = entries.size_hint() {
            let mut leaf = Vec::with_capacity(entries.size_hint().0);
            leaf.extend(entries);
            return Tree(Some(Arc::new(Node::Leaf(leaf))));
        }

        let mut level = nodes_of(entries, Node::Leaf);
        while level.len() > 1 {
            level = nodes_of(level.into_iter(), Node::branch);
        }
        let tree = Tree(level.pop().map(|(_, root)| root));
        debug_assert!(tree.iter().is_sorted_by(|(one, _), (next, _)| one < next));
        tree
    }
}

impl<K, V> Node<K, V> {
    pub(crate) fn len(&self) -> usize {
        match self {
            Node::Leaf(entries) => entries.len(),
            Node::Branch { len, .. } => *len,
        }
    }

    pub(crate) fn width(&self) -> usize {
        match self {
            Node::Leaf(entries) => entries.len(),
            Node::Branch { children, .. } => children.len(),
        }
    }

    fn branch(children: Vec<Child<K, V>>) -> Node<K, V> {
        Node::Branch { len: children.iter().map(|(_, child)| child.len()).sum(), children }
    }

    fn first_key(&self) -> &K {
        match self {
            Node::Leaf(entries) => &entries[0].0,
            Node::Branch { children, .. } => &children[0].0,
        }
    }
}

impl<K: Ord + Counted, V: Counted> Node<K, V> {
    /// Returns the value that the key had. The node may be too wide afterwards.
    fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self {
            Node::Leaf(entries) => match search(entries, &key) {
                Ok(index) => Some(std::mem::replace(&mut entries[index].1, value)),
                Err(index) => {
                    entries.reserve_exact(1);
                    entries.insert(index, (key, value));
                    None
                }
            },
            Node::Branch { len, children } => {
                let index = child_for(children, &key);
                let child = own(&mut children[index].1);
                let old = child.insert(key, value);
                if let Some(next) = child.split() {
                    children.insert(index + 1, next);
                }
                *len += usize::from(old.is_none());
                old
            }
        }
    }

    /// The node may be too narrow afterwards.
    fn remove(&mut self, key: &K) -> Option<V> {
        match self {
            Node::Leaf(entries) => Some(entries.remove(search(entries, key).ok()?).1),
            Node::Branch { len, children } => {
                let index = child_for(children, key);
                let value = own(&mut children[index].1).remove(key)?;
                *len -= 1;
                if children[index].1.width() < WIDTH_MIN {
                    let second = index.max(1);
                    let (_, next) = children.remove(second);
                    let first = own(&mut children[second - 1].1);
                    first.append(Arc::unwrap_or_clone(next));
                    if let Some(next) = first.split() {
                        children.insert(second, next);
                    }
                }
                Some(value)
            }
        }
    }

    fn append(&mut self, next: Node<K, V>) {
        match (self, next) {
            (Node::Leaf(entries), Node::Leaf(more)) => entries.extend(more),
            (Node::Branch { len, children }, Node::Branch { len: added, children: more }) => {
                *len += added;
                children.extend(more);
            }
            _ => unreachable!("all leaves have the same depth"),
        }
    }

    /// Takes the second half out of a node that is too wide.
    fn split(&mut self) -> Option<Child<K, V>> {
        let half = Some(self.width()).filter(|width| *width > WIDTH)? / 2;
        let next = match self {
            Node::Leaf(entries) => {
                let next = Node::Leaf(entries.split_off(half));
                entries.shrink_to_fit();
                next
            }
            Node::Branch { len, children } => {
                let next = Node::branch(children.split_off(half));
                *len -= next.len();
                next
            }
        };
        Some((next.first_key().clone(), Arc::new(next)))
    }
}

impl<'a, K, V> Iter<'a, K, V> {
    fn enter(&mut self, node: &'a Node<K, V>) {
        match node {
            Node::Leaf(entries) => self.leaf = entries.iter(),
            Node::Branch { children, .. } => self.branches.push(children.iter()),
        }
    }
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some((key, value)) = self.leaf.next() {
                return Some((key, value));
            }
            match self.branches.last_mut()?.next() {
                Some((_, child)) => self.enter(child),
                None => drop(self.branches.pop()),
            }
        }
    }
}

impl<K, V> Clone for Tree<K, V> {
    fn clone(&self) -> Self {
        Tree(self.0.clone())
    }
}

impl<K, V> Default for Tree<K, V> {
    fn default() -> Self {
        Tree(None)
    }
}

/// The index of the entry with this key, or else the one that it would get.
fn search<K: Borrow<Q>, V, Q: Ord + ?Sized>(entries: &[(K, V)], key: &Q) -> Result<usize, usize> {
    let index = partition_point(entries, |other| other.borrow() < key);
    if entries.get(index).is_some_and(|(other, _)| other.borrow() == key) { Ok(index) } else { Err(index) }
}

fn child_for<K: Borrow<Q>, V, Q: Ord + ?Sized>(children: &[Child<K, V>], key: &Q) -> usize {
    partition_point(&children[1..], |first| first.borrow() <= key)
}

/// A key that owns no memory is in the node itself. To compare all of these is faster than a binary search,
/// in which each step waits for the cache line of the one before.
#[inline(always)]
fn partition_point<K, V>(entries: &[(K, V)], is_before: impl Fn(&K) -> bool) -> usize {
    if std::mem::needs_drop::<K>() {
        entries.partition_point(|(key, _)| is_before(key))
    } else {
        entries.iter().map(|(key, _)| usize::from(is_before(key))).sum()
    }
}

/// Full nodes, except for the last two.
fn nodes_of<K: Clone, V, T>(
    items: impl Iterator<Item = T>,
    node_of: impl Fn(Vec<T>) -> Node<K, V>,
) -> Vec<Child<K, V>> {
    let (mut items, mut parts) = (items.peekable(), Vec::new());
    while items.peek().is_some() {
        let mut part = Vec::with_capacity(WIDTH);
        part.extend(items.by_ref().take(WIDTH));
        parts.push(part);
    }
    if let [.., full, last] = &mut parts[..]
        && last.len() < WIDTH_MIN
    {
        last.splice(..0, full.drain(WIDTH / 2..));
    }
    parts.into_iter().map(node_of).map(|node| (node.first_key().clone(), Arc::new(node))).collect()
}

/// Copies the node if another tree has it, too.
#[inline(always)]
fn own<K: Counted, V: Counted>(node: &mut Arc<Node<K, V>>) -> &mut Node<K, V> {
    if Arc::strong_count(node) > 1 {
        // Each clone increments a count, and would wait for one after the other.
        match &**node {
            Node::Leaf(entries) => touch_all(entries, |(key, value)| key.touch_count() ^ value.touch_count()),
            Node::Branch { children, .. } => {
                touch_all(children, |(key, child)| key.touch_count() ^ child.touch_count())
            }
        }
    }
    Arc::make_mut(node)
}
