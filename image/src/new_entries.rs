//! The entries of one map of a snapshot, before they are in its tree. Inserted one by one, each of them would miss the cache at
//! every level, and at every key that it is compared with.
//!
//! So the packer of a batch sorts its entries, on its own thread and while the cache has them. At the end, these runs are merged,
//! and the tree is built from the result.

use crate::map::Map;
use crate::name_order::name_order;
use crate::security::ScramUser;
use crate::settings::{ConfigResource, QuotaEntity};
use crate::tree::{Counted, Tree};
use kraftlog_codecs::uuid::Uuid;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use std::sync::Arc;

/// Sorted runs, in the order of their records. Entries of one run with equal keys are in that order, too.
pub(crate) struct NewEntries<K, V>(Vec<Run<K, V>>);

/// As [`NewEntries`], for keys that are ids. These refer to no other memory, so they need no sort keys.
pub(crate) struct NewById<V>(Vec<Vec<(Uuid, Arc<V>)>>);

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

/// One step of a merge.
struct Step {
    /// The number of the run that has the next entry.
    run: u32,
    /// That entry has the same key as the one before it.
    is_repeated: bool,
}

/// Adds a later value to the earlier one with the same key.
type Merge<V> = fn(&mut Arc<V>, Arc<V>);

/// The key of a map.
pub(crate) trait Key: Ord + Counted {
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

    pub(crate) fn move_to(self, map: &mut Map<K, V>, merge: Merge<V>) {
        let steps = steps_of(self.0.iter().map(|run| run.keys.iter()).collect());

        // This frees the sort keys before the tree needs memory.
        let runs = self.0.into_iter().map(|run| run.entries.into_iter().flatten()).collect();
        move_runs(runs, steps, map, merge);
    }
}

impl<V> NewById<V> {
    /// The entries of one batch, in the order of their records.
    pub(crate) fn of(mut entries: Vec<(Uuid, Arc<V>)>) -> NewById<V> {
        entries.sort_by_key(|(id, _)| *id);
        NewById(if entries.is_empty() { Vec::new() } else { vec![entries] })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.0.iter().map(Vec::len).sum()
    }

    pub(crate) fn append(&mut self, later: NewById<V>) {
        self.0.extend(later.0);
    }

    pub(crate) fn move_to(self, map: &mut Map<Uuid, V>, merge: Merge<V>) {
        let steps = steps_of(self.0.iter().map(|run| run.iter().map(|(id, _)| *id)).collect());
        move_runs(self.0.into_iter().map(Vec::into_iter).collect(), steps, map, merge);
    }
}

impl SortKeys {
    #[inline(always)]
    fn get(&self, index: usize) -> &[u8] {
        &self.bytes[index.checked_sub(1).map_or(0, |before| self.ends[before])..self.ends[index]]
    }

    fn iter(&self) -> impl ExactSizeIterator<Item = &[u8]> {
        (0..self.ends.len()).map(|index| self.get(index))
    }
}

/// The steps that merge these runs of ascending keys. Of equal keys, that of the earlier run comes first.
fn steps_of<T: Ord + Copy>(mut runs: Vec<impl ExactSizeIterator<Item = T>>) -> Vec<Step> {
    let mut steps = Vec::with_capacity(runs.iter().map(ExactSizeIterator::len).sum());
    let firsts = runs.iter_mut().zip(0..).filter_map(|(keys, run)| Some(Reverse((keys.next()?, run))));
    let (mut heads, mut last) = (BinaryHeap::from_iter(firsts), None);

    while let Some(mut lowest) = heads.peek_mut() {
        let Reverse((key, run)) = *lowest;
        steps.push(Step { run, is_repeated: last.replace(key) == Some(key) });
        match runs[run as usize].next() {
            Some(next) => *lowest = Reverse((next, run)),
            None => _ = PeekMut::pop(lowest),
        }
    }
    steps
}

fn move_runs<K: Ord + Counted, V>(
    mut runs: Vec<impl Iterator<Item = (K, Arc<V>)>>,
    steps: Vec<Step>,
    map: &mut Map<K, V>,
    merge: Merge<V>,
) {
    let mut steps = steps.into_iter().peekable();
    let mut take = |step: Step| runs[step.run as usize].next().expect("each step has an entry");

    if !map.is_empty() {
        for (key, value) in steps.map(take) {
            match map.0.get_mut(&key) {
                Some(earlier) => merge(earlier, value),
                None => drop(map.0.insert(key, value)),
            }
        }
        return;
    }
    map.0 = Tree::of_sorted(std::iter::from_fn(|| {
        let (key, mut value) = take(steps.next()?);
        while let Some(step) = steps.next_if(|step| step.is_repeated) {
            merge(&mut value, take(step).1);
        }
        Some((key, value))
    }));
}

impl<V> Default for NewById<V> {
    fn default() -> Self {
        NewById(Vec::new())
    }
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
