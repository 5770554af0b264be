//! The sorted, persistent map of the image. Its values are behind references, so that a node of the tree is cheap to copy.

use crate::tree::{Counted, Tree};
use crate::tree_difference::differences;
use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

/// A sorted map that can only be read. A clone shares all entries.
#[derive(Clone, PartialEq, Eq)]
pub struct Map<K: Ord, V>(pub(crate) Tree<K, Arc<V>>);

/// A value in two images. At least one of them has it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Change<T> {
    /// The value in the first image. `None` if it was added.
    pub before: Option<T>,
    /// The value in the second image. `None` if it was removed.
    pub after: Option<T>,
}

impl<K: Ord, V> Map<K, V> {
    /// The value of a key.
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.0.get(key).map(|value| &**value)
    }

    /// The entries in the order of their keys.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.0.iter().map(|(key, value)| (key, &**value))
    }

    /// The keys in ascending order.
    pub fn keys(&self) -> impl Iterator<Item = &K> {
        self.0.iter().map(|(key, _)| key)
    }

    /// The values in the order of their keys.
    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.iter().map(|(_, value)| value)
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// True if there are no entries.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

#[expect(private_bounds, reason = "none of these functions is public")]
impl<K: Ord + Counted, V: Clone> Map<K, V> {
    pub(crate) fn insert(&mut self, key: K, value: V) {
        self.0.insert(key, Arc::new(value));
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<Arc<V>> {
        self.0.remove(key)
    }

    /// Inserts `Some` value, or removes the key.
    pub(crate) fn set(&mut self, key: K, value: Option<V>) {
        match value {
            Some(value) => self.insert(key, value),
            None => drop(self.remove(&key)),
        }
    }

    /// Copies the value and the path to it, if another map shares them.
    pub(crate) fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.0.get_mut(key).map(Arc::make_mut)
    }
}

#[expect(private_bounds, reason = "none of these functions is public")]
impl<K: Ord + Counted, L: Ord + Counted, V: Clone> Map<K, Map<L, V>> {
    /// As [`Map::set`] for the inner map of `outer`, which exists only while it has entries. Returns the value that the key had.
    pub(crate) fn set_inner(&mut self, outer: K, key: L, value: Option<V>) -> Option<Arc<V>> {
        let Some(inner) = self.get_mut(&outer) else {
            let mut inner = Map::default();
            inner.insert(key, value?);
            self.insert(outer, inner);
            return None;
        };
        let old = match value {
            Some(value) => inner.0.insert(key, Arc::new(value)),
            None => inner.remove(&key),
        };
        if inner.is_empty() {
            self.remove(&outer);
        }
        old
    }
}

impl<K: Ord, V> Default for Map<K, V> {
    fn default() -> Self {
        Map(Tree::default())
    }
}

impl<K: Ord + fmt::Debug, V: fmt::Debug> fmt::Debug for Map<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

impl<T> Change<T> {
    /// Converts both values.
    pub fn map<U>(self, convert: impl Fn(T) -> U) -> Change<U> {
        self.and_then(|value| Some(convert(value)))
    }

    pub(crate) fn and_then<U>(self, convert: impl Fn(T) -> Option<U>) -> Change<U> {
        Change { before: self.before.and_then(&convert), after: self.after.and_then(&convert) }
    }

    /// The values that exist.
    pub(crate) fn iter(self) -> impl Iterator<Item = T> {
        self.before.into_iter().chain(self.after)
    }

    pub(crate) fn if_different(self) -> Option<Change<T>>
    where
        T: PartialEq,
    {
        (self.before != self.after).then_some(self)
    }
}

impl<'a, K: Ord, V: Eq> Change<&'a Map<K, V>> {
    /// The entries that differ. Nodes that both maps share are not visited.
    pub(crate) fn entries(self) -> impl Iterator<Item = (&'a K, Change<&'a V>)> {
        let Change { before, after } = self.map(|map| &map.0);
        differences([before, after])
            .map(|(key, before, after)| (key, Change { before, after }.map(|value| &**value)))
    }
}

/// Sorts entries by their keys. Of those with one key, only the last one stays.
pub(crate) fn sort_and_keep_last<K: Ord, V>(entries: &mut Vec<(K, V)>) {
    entries.sort_by(|(one, _), (other, _)| one.cmp(other));
    entries.dedup_by(|later, kept| {
        let is_same = later.0 == kept.0;
        if is_same {
            std::mem::swap(later, kept);
        }
        is_same
    });
}

/// Two images share most of their keys. Those compare as equal without a look at their memory, which no cache has.
pub(crate) fn compare_shared<T: Ord + ?Sized>(one: &Arc<T>, other: &Arc<T>) -> Ordering {
    if Arc::ptr_eq(one, other) { Ordering::Equal } else { one.cmp(other) }
}
