//! The values that two tries do not share. Nodes that they share are not visited.

use crate::map::Change;
use crate::prefetch::{prefetched, touch_all};
use crate::trie::{Node, Trie, Value, shared_digits};
use kraftlog_codecs::uuid::Uuid;
use triomphe::Arc;

/// What both tries have for the ids that begin with the same digits.
struct Pair<'a, V> {
    nodes: [Option<&'a Node<V>>; 2],
    /// The number of these digits.
    depth: u8,
}

impl<V: Value> Trie<V> {
    /// The values of each id that has not the same allocation in both, in the order of the ids. The two may still be equal.
    pub(crate) fn unshared<'a>(&'a self, after: &'a Trie<V>) -> impl Iterator<Item = Change<&'a V>> {
        let touch = |value: Option<&V>| value.map_or(0, V::touch_whole);
        let mut pairs =
            prefetched(self.pairs_of_values(after), move |pair| touch(pair.before) ^ touch(pair.after));

        let mut second = None;
        std::iter::from_fn(move || {
            let pair = second.take().or_else(|| pairs.next())?;
            let Some((one, other)) =
                pair.before.zip(pair.after).filter(|(one, other)| one.id() != other.id())
            else {
                return Some(pair);
            };

            let (removed, added) = (Change { after: None, ..pair }, Change { before: None, ..pair });
            let (lower, higher) = if one.id() < other.id() { (removed, added) } else { (added, removed) };
            second = Some(higher);
            Some(lower)
        })
    }

    /// The values that have the same place in both tries. This does not wait for their memory, so their ids may differ.
    fn pairs_of_values<'a>(&'a self, after: &'a Trie<V>) -> impl Iterator<Item = Change<&'a V>> {
        let nodes = [self.root.as_ref(), after.root.as_ref()];
        // The last pair has the lowest ids.
        let mut rest = Vec::from_iter((!is_shared(nodes)).then_some(Pair { nodes, depth: 0 }));

        std::iter::from_fn(move || {
            loop {
                let pair = rest.pop()?;
                let (before, after) = match pair.nodes {
                    [Some(Node::Value(one)), Some(Node::Value(other))] => (Some(one), Some(other)),
                    [Some(Node::Value(one)), None] => (Some(one), None),
                    [None, Some(Node::Value(other))] => (None, Some(other)),
                    _ => {
                        pair.split_into(&mut rest);
                        continue;
                    }
                };
                return Some(Change { before, after });
            }
        })
    }
}

impl<'a, V: Value> Pair<'a, V> {
    /// Adds a pair for each value of the first digit in which any of the ids differ.
    fn split_into(self, rest: &mut Vec<Pair<'a, V>>) {
        let place = self.first_different_digit();
        let mut sides = self
            .nodes
            .map(|node| node.map_or((0, &[][..]), |node| node.as_branch_at(place, || any_id(node))));
        let first_new = rest.len();

        while let Some(digit) = (sides[0].0 | sides[1].0).checked_ilog2() {
            let nodes = sides.each_mut().map(|(used, children)| {
                let has_digit = *used >> digit != 0;
                *used &= !(1 << digit);
                if has_digit { children.split_off_last() } else { None }
            });
            if !is_shared(nodes) {
                rest.push(Pair { nodes, depth: place + 1 });
            }
        }
        touch_all(rest[first_new..].iter().flat_map(|pair| pair.nodes).flatten(), Node::touch_children);
    }

    fn first_different_digit(&self) -> u8 {
        let place = self.nodes.into_iter().flatten().map(Node::place).min().expect("a pair has a node");
        match self.nodes {
            // Both nodes skip some digits, and only an id tells whether those are the same.
            [Some(one), Some(other)] if place > self.depth => {
                place.min(shared_digits(any_id(one), any_id(other)))
            }
            _ => place,
        }
    }
}

fn any_id<V: Value>(node: &Node<V>) -> Uuid {
    node.nearest(Uuid::ZERO)
}

#[inline(always)]
fn is_shared<V: Value>(nodes: [Option<&Node<V>>; 2]) -> bool {
    match nodes {
        [Some(Node::Value(one)), Some(Node::Value(other))] => one.is_same(other),
        [Some(Node::Branch(one)), Some(Node::Branch(other))] => Arc::ptr_eq(&one.children, &other.children),
        [None, None] => true,
        _ => false,
    }
}

impl<V: Value + PartialEq> PartialEq for Trie<V> {
    fn eq(&self, other: &Trie<V>) -> bool {
        self.len() == other.len() && self.unshared(other).all(|values| values.before == values.after)
    }
}
