//! A persistent index from the hash of a content, such as the name of a topic, to the ids that may have it. The caller compares the
//! content itself. A clone shares all nodes, and a change copies the path to its bucket if another index has that path, too.
//!
//! It is a radix trie whose leaves are buckets. A bucket has no references, so a search reads one place in memory, and a copy
//! counts nothing. The hash is SipHash with a secret key of this process, so nobody can choose contents that collide. Some collide
//! by chance. For these, the digits of the id follow those of the hash.
//!
//! Invariants, which `hash_index_tests.rs` checks:
//! - A bucket has 1 to `BUCKET_MAX` entries, which ascend.
//! - A branch has at least one entry below it.

use crate::prefetch::touch_all;
use kraftlog_codecs::uuid::Uuid;
use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::LazyLock;
use triomphe::Arc;

pub(crate) const BUCKET_MAX: usize = 32;
/// The number of values of a hexadecimal digit.
const WIDTH: usize = 16;
const HASH_DIGITS: u32 = 8;

#[derive(Clone, Default)]
pub(crate) struct HashIndex(pub(crate) Node);

#[derive(Clone, Default)]
pub(crate) enum Node {
    #[default]
    Empty,
    Bucket(Arc<[Entry]>),
    Branch(Arc<[Node; WIDTH]>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Entry {
    hash: u32,
    pub(crate) id: Uuid,
}

/// The same in all images of this process.
pub(crate) fn hash_of(content: impl Hash) -> u64 {
    static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);
    HASHER.hash_one(content)
}

impl Entry {
    pub(crate) fn new(hash: u64, id: Uuid) -> Entry {
        Entry { hash: hash as u32, id }
    }

    /// Two different entries differ in one of their first 40 digits.
    #[inline(always)]
    fn digit(self, depth: u32) -> usize {
        match depth.checked_sub(HASH_DIGITS) {
            None => (self.hash << (4 * depth) >> 28) as usize,
            Some(place) => (u128::from_be_bytes(self.id.0) << (4 * place) >> 124) as usize,
        }
    }
}

impl HashIndex {
    /// Gives the ids that may have this hash to `check`, in ascending order, until it returns something.
    #[inline]
    pub(crate) fn find<T>(&self, hash: u64, mut check: impl FnMut(Uuid) -> Option<T>) -> Option<T> {
        let wanted = Entry::new(hash, Uuid::ZERO);
        let mut node = &self.0;
        for depth in 0..HASH_DIGITS {
            let Node::Branch(children) = node else { break };
            node = &children[wanted.digit(depth)];
        }
        node.find(wanted.hash, &mut check)
    }

    /// An entry that exists changes nothing.
    pub(crate) fn insert(&mut self, entry: Entry) {
        self.0.insert(entry, 0);
    }

    /// As `insert` for each entry. An empty index is built from them at once.
    pub(crate) fn insert_all(&mut self, mut entries: Vec<Entry>) {
        entries.sort_unstable_by_key(|entry| entry.hash);
        if !matches!(self.0, Node::Empty) {
            return entries.into_iter().for_each(|entry| self.insert(entry));
        }

        entries.chunk_by_mut(|one, next| one.hash == next.hash).for_each(<[Entry]>::sort_unstable);
        entries.dedup();
        self.0 = Node::build(&entries, 0);
    }

    /// Returns false if the entry does not exist.
    pub(crate) fn remove(&mut self, entry: Entry) -> bool {
        self.0.remove(entry, 0)
    }
}

impl Node {
    /// The entries ascend, and have the same digits before `depth`.
    fn build(mut entries: &[Entry], depth: u32) -> Node {
        match entries.len() {
            0 => Node::Empty,
            1..=BUCKET_MAX => Node::Bucket(entries.into()),
            _ => Node::Branch(Arc::new(std::array::from_fn(|digit| {
                let (own, later) =
                    entries.split_at(entries.partition_point(|entry| entry.digit(depth) == digit));
                entries = later;
                Node::build(own, depth + 1)
            }))),
        }
    }

    /// Looks at all entries of this node.
    fn find<T>(&self, hash: u32, check: &mut impl FnMut(Uuid) -> Option<T>) -> Option<T> {
        match self {
            Node::Empty => None,
            Node::Bucket(entries) => {
                // Counting has no branch, so all cache lines of the bucket are read at the same time.
                let lower = entries.iter().map(|entry| usize::from(entry.hash < hash)).sum();
                entries[lower..]
                    .iter()
                    .take_while(|entry| entry.hash == hash)
                    .find_map(|entry| check(entry.id))
            }
            Node::Branch(children) => children.iter().find_map(|child| child.find(hash, check)),
        }
    }

    fn insert(&mut self, entry: Entry, depth: u32) {
        let old = match self {
            Node::Empty => &[][..],
            Node::Bucket(entries) => entries,
            Node::Branch(children) => return own(children)[entry.digit(depth)].insert(entry, depth + 1),
        };
        let mut new = [entry; BUCKET_MAX + 1];
        new[..old.len()].copy_from_slice(old);
        let Err(index) = old.binary_search(&entry) else { return };

        new[index..=old.len()].rotate_right(1);
        *self = Node::build(&new[..=old.len()], depth);
    }

    fn remove(&mut self, entry: Entry, depth: u32) -> bool {
        let old = match self {
            Node::Empty => &[][..],
            Node::Bucket(entries) => entries,
            Node::Branch(children) => {
                let is_removed = own(children)[entry.digit(depth)].remove(entry, depth + 1);
                if children.iter().all(|child| matches!(child, Node::Empty)) {
                    *self = Node::Empty;
                }
                return is_removed;
            }
        };
        let Ok(index) = old.binary_search(&entry) else { return false };
        *self = Node::build(&[&old[..index], &old[index + 1..]].concat(), depth);
        true
    }

    /// For [`prefetch`](crate::prefetch): what a clone will change.
    #[inline(always)]
    fn touch_count(&self) -> usize {
        match self {
            Node::Empty => 0,
            Node::Bucket(entries) => Arc::strong_count(entries),
            Node::Branch(children) => Arc::strong_count(children),
        }
    }
}

/// Copies the children if another index has them, too.
fn own(children: &mut Arc<[Node; WIDTH]>) -> &mut [Node; WIDTH] {
    if !children.is_unique() {
        // Each clone increments a count, and would wait for one after the other.
        touch_all(&**children, Node::touch_count);
    }
    Arc::make_mut(children)
}
