//! The entries of one map of a snapshot, before they are in its tree. Inserted one by one, each of them would miss the cache at
//! every level, and at every key that it is compared with.
//!
//! So the packer of a batch sorts its entries, on its own thread and while the cache has them. At the end, these runs are merged,
//! and the tree is built from the result.

use crate::map::Map;
use crate::name_order::name_order;
use crate::security::ScramUser;
use crate::settings::{ConfigResource, QuotaEntity};
use crate::tree::Tree;
use kraftlog_codecs::uuid::Uuid;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use std::sync::Arc;

/// Sorted runs, in the order of their records. Entries of one run with equal keys are in that order, too.
pub(crate) struct NewEntries<K, V>(Vec<Run<K, V>>);

/// The entries of one batch.
pub(crate) struct Run<K, V> {
    /// Each one is taken when it moves on.
    entries: Vec<Option<(K, Arc<V>)>>,
    keys: SortKeys,
}

#[derive(Default)]
struct SortKeys {
    bytes: Vec<u8>,
    ends: Vec<usize>,
}

/// The key of a map.
pub(crate) trait Key: Ord + Clone {
    /// Appends bytes that compare as the key does.
    fn put_sort_key(&self, out: &mut Vec<u8>);
}

impl<K: Key, V> Run<K, V> {
    pub(crate) fn push(&mut self, key: K, value: Arc<V>) {
        key.put_sort_key(&mut self.keys.bytes);
        self.keys.ends.push(self.keys.bytes.len());
        self.entries.push(Some((key, value)));
    }

    /// Takes all entries. The buffers stay for the next batch.
    pub(crate) fn take_sorted(&mut self) -> NewEntries<K, V> {
        let Run { entries, keys } = self;
        if entries.is_empty() {
            return NewEntries::default();
        }
        let order = name_order(entries.len(), |index| keys.get(index));

        let mut sorted = SortKeys { bytes: Vec::with_capacity(keys.bytes.len()), ends: Vec::new() };
        sorted.ends.extend(order.iter().map(|index| {
            sorted.bytes.extend_from_slice(keys.get(*index));
            sorted.bytes.len()
        }));
        let run = Run { entries: order.iter().map(|index| entries[*index].take()).collect(), keys: sorted };

        entries.clear();
        keys.bytes.clear();
        keys.ends.clear();
        NewEntries(vec![run])
    }
}

impl<K: Key, V> NewEntries<K, V> {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.0.iter().map(|run| run.entries.len()).sum()
    }

    pub(crate) fn append(&mut self, later: NewEntries<K, V>) {
        self.0.extend(later.0);
    }

    /// `merge` adds a later value to the earlier one with the same key.
    pub(crate) fn move_to(self, map: &mut Map<K, V>, mut merge: impl FnMut(&K, &mut Arc<V>, Arc<V>)) {
        let (mut entries, keys): (Vec<_>, Vec<_>) =
            self.0.into_iter().map(|run| (run.entries, run.keys)).unzip();
        let mut order = merged(&keys).peekable();
        let mut take = |run: usize, index: usize| entries[run][index].take().expect("each place comes once");

        if !map.is_empty() {
            for (key, value) in order.map(|(_, run, index)| take(run, index)) {
                match map.0.get_mut(&key) {
                    Some(earlier) => merge(&key, earlier, value),
                    None => drop(map.0.insert(key, value)),
                }
            }
            return;
        }
        map.0 = Tree::of_sorted(std::iter::from_fn(|| {
            let (sort_key, run, index) = order.next()?;
            let (key, mut value) = take(run, index);
            while let Some((_, run, index)) = order.next_if(|(next, ..)| *next == sort_key) {
                merge(&key, &mut value, take(run, index).1);
            }
            Some((key, value))
        }));
    }
}

impl SortKeys {
    #[inline(always)]
    fn get(&self, index: usize) -> &[u8] {
        &self.bytes[index.checked_sub(1).map_or(0, |before| self.ends[before])..self.ends[index]]
    }
}

/// Each sort key with the number of its run and its index there, in ascending order.
fn merged(runs: &[SortKeys]) -> impl Iterator<Item = (&[u8], usize, usize)> {
    let mut heads =
        BinaryHeap::from_iter(runs.iter().enumerate().map(|(run, keys)| Reverse((keys.get(0), run, 0))));
    std::iter::from_fn(move || {
        let mut lowest = heads.peek_mut()?;
        let Reverse((key, run, index)) = *lowest;
        if index + 1 < runs[run].ends.len() {
            *lowest = Reverse((runs[run].get(index + 1), run, index + 1));
        } else {
            PeekMut::pop(lowest);
        }
        Some((key, run, index))
    })
}

impl<K, V> Default for NewEntries<K, V> {
    fn default() -> Self {
        NewEntries(Vec::new())
    }
}

impl<K, V> Default for Run<K, V> {
    fn default() -> Self {
        Run { entries: Vec::new(), keys: SortKeys::default() }
    }
}

impl Key for Uuid {
    fn put_sort_key(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.0);
    }
}

impl Key for Arc<str> {
    fn put_sort_key(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.as_bytes());
    }
}

impl Key for ConfigResource {
    fn put_sort_key(&self, out: &mut Vec<u8>) {
        out.push(above_lowest(self.resource_type));
        self.name.put_sort_key(out);
    }
}

impl Key for ScramUser {
    fn put_sort_key(&self, out: &mut Vec<u8>) {
        out.push(above_lowest(self.mechanism));
        self.name.put_sort_key(out);
    }
}

impl Key for QuotaEntity {
    fn put_sort_key(&self, out: &mut Vec<u8>) {
        // UTF-8 has no byte 255. So each byte can grow by one, and 0 is free for the end of a text.
        let put_text = |text: &str, out: &mut Vec<u8>| {
            out.extend(text.bytes().map(|byte| byte + 1));
            out.push(0);
        };
        for (kind, name) in self.parts() {
            put_text(kind, out);
            out.push(name.is_some().into());
            put_text(name.unwrap_or_default(), out);
        }
    }
}

fn above_lowest(number: i8) -> u8 {
    number.abs_diff(i8::MIN)
}
