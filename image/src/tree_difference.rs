//! The entries in which two trees differ. Nodes that they share are not visited.

use crate::tree::{Node, Tree};
use std::cmp::Ordering;

/// A key, and its value in the first and in the second tree.
pub(crate) type Different<'a, K, V> = (&'a K, Option<&'a V>, Option<&'a V>);

/// What was not compared yet of one tree. The last part has the lowest keys.
struct Rest<'a, K, V>(Vec<Part<'a, K, V>>);

enum Part<'a, K, V> {
    Node(&'a Node<K, V>),
    Entry(&'a K, &'a V),
}

/// In the order of the keys. `None` counts as an empty tree.
pub(crate) fn differences<'a, K: Ord, V: PartialEq>(
    trees: [Option<&'a Tree<K, V>>; 2],
) -> impl Iterator<Item = Different<'a, K, V>> {
    let [mut first, mut second] =
        trees.map(|tree| Rest(Vec::from_iter(tree.and_then(|tree| tree.0.as_deref()).map(Part::Node))));
    std::iter::from_fn(move || {
        loop {
            let order = match (first.0.last(), second.0.last()) {
                (None, None) => return None,
                (Some(Part::Node(one)), Some(Part::Node(other))) if std::ptr::eq(*one, *other) => {
                    first.0.pop();
                    second.0.pop();
                    continue;
                }
                (Some(Part::Entry(one, _)), Some(Part::Entry(other, _))) => one.cmp(other),
                (Some(Part::Entry(..)), None) => Ordering::Less,
                (None, Some(Part::Entry(..))) => Ordering::Greater,
                // The larger node may begin with the smaller one.
                _ => {
                    if first.node_len() >= second.node_len() {
                        first.open()
                    } else {
                        second.open()
                    }
                    continue;
                }
            };
            let before = if order.is_le() { first.take_entry() } else { None };
            let after = if order.is_ge() { second.take_entry() } else { None };
            let (key, _) = before.or(after)?;
            let (before, after) = (before.map(|(_, value)| value), after.map(|(_, value)| value));
            if before != after {
                return Some((key, before, after));
            }
        }
    })
}

impl<'a, K, V> Rest<'a, K, V> {
    /// The number of entries of the next part, if that is a node.
    fn node_len(&self) -> Option<usize> {
        if let Part::Node(node) = self.0.last()? { Some(node.len()) } else { None }
    }

    fn open(&mut self) {
        match self.0.pop() {
            Some(Part::Node(Node::Leaf(entries))) => {
                self.0.extend(entries.iter().rev().map(|(key, value)| Part::Entry(key, value)));
            }
            Some(Part::Node(Node::Branch { children, .. })) => {
                self.0.extend(children.iter().rev().map(|(_, child)| Part::Node(child)));
            }
            _ => unreachable!("only a node is opened"),
        }
    }

    fn take_entry(&mut self) -> Option<(&'a K, &'a V)> {
        if let Part::Entry(key, value) = self.0.pop()? { Some((key, value)) } else { None }
    }
}

impl<K: Ord, V: PartialEq> PartialEq for Tree<K, V> {
    fn eq(&self, other: &Self) -> bool {
        match (self.0.as_deref(), other.0.as_deref()) {
            (None, None) => true,
            (Some(one), Some(other)) if std::ptr::eq(one, other) => true,
            (Some(Node::Leaf(one)), Some(Node::Leaf(other))) => one == other,
            _ => self.len() == other.len() && differences([Some(self), Some(other)]).next().is_none(),
        }
    }
}

impl<K: Ord, V: Eq> Eq for Tree<K, V> {}
