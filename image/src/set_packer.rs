//! Packs the consecutive configs of one resource, or quotas of one entity. Most owners in a cluster have the same few settings, so
//! equal sets share one map, and other sets share names and values.

use crate::interner::Shared;
use crate::map::{Map, sort_and_keep_last};
use crate::new_entries::{Key, NewEntries, Run};
use crate::settings::{ConfigValue, Quota, Settings};
use crate::tree::Tree;
use std::sync::Arc;

pub(crate) struct SetPacker<K, V> {
    closed: Run<K, Settings<V>>,
    owner: Option<K>,
    /// Name and value of each setting of the owner so far, each after its length.
    open: Vec<u8>,
    sets: Shared<Settings<V>>,
    names: Shared<str>,
    values: Shared<V>,
    /// The settings of a new set, until they are sorted.
    unsorted: Vec<(Arc<str>, Arc<V>)>,
}

/// The value of a setting.
pub(crate) trait Value {
    /// The bytes are those that [`SetPacker::add`] got.
    fn from_bytes(bytes: &[u8]) -> Self;
}

impl<K: Key, V: Value> SetPacker<K, V> {
    pub(crate) fn owner(&self) -> Option<&K> {
        self.owner.as_ref()
    }

    /// The next settings belong to this owner.
    pub(crate) fn begin(&mut self, owner: K) {
        self.close();
        self.owner = Some(owner);
    }

    pub(crate) fn add(&mut self, name: &str, value: &[u8]) {
        for bytes in [name.as_bytes(), value] {
            self.open.extend_from_slice(&bytes.len().to_ne_bytes());
            self.open.extend_from_slice(bytes);
        }
    }

    /// Takes the settings of all owners so far.
    pub(crate) fn take_sorted(&mut self) -> NewEntries<K, Settings<V>> {
        self.close();
        self.closed.take_sorted()
    }

    fn close(&mut self) {
        let Some(owner) = self.owner.take() else { return };

        let set = self.sets.get_or_insert(&self.open, || {
            let mut open = &self.open[..];
            while let (Some(name), Some(value)) = (take_field(&mut open), take_field(&mut open)) {
                let name = self.names.get_or_insert(name, || text_of(name).into());
                self.unsorted
                    .push((name, self.values.get_or_insert(value, || Arc::new(V::from_bytes(value)))));
            }
            sort_and_keep_last(&mut self.unsorted);
            Arc::new(Map(Tree::of_sorted(self.unsorted.drain(..))))
        });
        self.closed.push(owner, set);
        self.open.clear();
    }
}

impl<K, V> Default for SetPacker<K, V> {
    fn default() -> Self {
        SetPacker {
            closed: Run::default(),
            owner: None,
            open: Vec::new(),
            sets: Shared::default(),
            names: Shared::default(),
            values: Shared::default(),
            unsorted: Vec::new(),
        }
    }
}

impl Value for ConfigValue {
    fn from_bytes(bytes: &[u8]) -> ConfigValue {
        ConfigValue(text_of(bytes).into())
    }
}

impl Value for Quota {
    fn from_bytes(bytes: &[u8]) -> Quota {
        Quota(f64::from_ne_bytes(bytes.try_into().expect("the bytes of a number")))
    }
}

fn take_field<'a>(open: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (len, rest) = open.split_first_chunk()?;
    *open = rest;
    open.split_off(..usize::from_ne_bytes(*len))
}

fn text_of(bytes: &[u8]) -> &str {
    str::from_utf8(bytes).expect("the bytes of a text")
}
