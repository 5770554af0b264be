//! Remembers recent values, so that equal ones in a snapshot share one allocation.

use foldhash::HashMap;
use std::hash::BuildHasher;
use std::ops::Range;
use std::sync::Arc;

/// Up to `COUNT_MAX` values by their bytes. To remember one allocates nothing.
pub(crate) struct Shared<T: ?Sized, const COUNT_MAX: usize = 1024> {
    /// By the hash of the bytes, with their place in `bytes`. Of two values with one hash, the later one stays.
    values: HashMap<u64, (Range<usize>, Arc<T>)>,
    bytes: Vec<u8>,
}

impl<T: ?Sized, const COUNT_MAX: usize> Shared<T, COUNT_MAX> {
    #[inline]
    pub(crate) fn get_or_insert(&mut self, bytes: &[u8], create: impl FnOnce() -> Arc<T>) -> Arc<T> {
        let hash = self.values.hasher().hash_one(bytes);
        if let Some((place, value)) = self.values.get(&hash)
            && self.bytes[place.clone()] == *bytes
        {
            return Arc::clone(value);
        }
        if self.values.len() == COUNT_MAX {
            self.values.clear();
            self.bytes.clear();
        }

        let (start, value) = (self.bytes.len(), create());
        self.bytes.extend_from_slice(bytes);
        self.values.insert(hash, (start..self.bytes.len(), Arc::clone(&value)));
        value
    }
}

impl<const COUNT_MAX: usize> Shared<str, COUNT_MAX> {
    pub(crate) fn text(&mut self, text: &str) -> Arc<str> {
        self.get_or_insert(text.as_bytes(), || text.into())
    }
}

impl<T: ?Sized, const COUNT_MAX: usize> Default for Shared<T, COUNT_MAX> {
    fn default() -> Self {
        Shared { values: HashMap::default(), bytes: Vec::new() }
    }
}
