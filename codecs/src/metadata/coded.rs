//! Lists of replicas with two bytes for each element, for programs that keep millions of them.
//!
//! A cluster has few pairs of broker and directory. A [`ReplicaTable`] gives each pair a code, and a [`CodeReader`] shows a list of
//! codes as an ordinary [`Array`](super::Array) of brokers or directories. Codes exist only in memory.

use crate::uuid::Uuid;
use elsa::sync::FrozenMap;
use std::fmt;
use std::sync::{Arc, OnceLock};

/// The place of a pair in a [`ReplicaTable`].
pub type ReplicaCode = [u8; 2];

/// The encoded id of a broker, and the id of a directory.
type Pair = ([u8; 4], Uuid);
type Level<T> = Box<[OnceLock<T>; 256]>;
/// Encoded lists, by the size of their elements and their codes.
type Encoded = FrozenMap<(usize, Vec<u8>), Vec<u8>>;

/// What a code without a pair means.
static NO_PAIR: Pair = ([0xff; 4], Uuid::ZERO);

/// Up to 65,536 pairs of broker and directory. A code keeps its first pair for ever, so threads read without a lock.
pub struct ReplicaTable(Level<Level<Pair>>);

/// Shows lists of codes as arrays.
///
/// [`Array::as_bytes`](super::Array::as_bytes) of such an array needs the encoded elements. They are stored in the reader until it is dropped. No other use
/// of the array allocates, and a clone of the reader begins without them.
pub struct CodeReader {
    table: Arc<ReplicaTable>,
    encoded: OnceLock<Box<Encoded>>,
}

impl ReplicaTable {
    /// Gives the code to this broker and directory, unless it has a pair already. Returns the pair of the code.
    ///
    /// ```
    /// use kraftlog_codecs::metadata::{CodeReader, ReplicaTable};
    /// use kraftlog_codecs::uuid::Uuid;
    ///
    /// let reader = CodeReader::new(ReplicaTable::default().into());
    /// assert_eq!(reader.table().get_or_set([0, 0], 7, Uuid::ONE), (7, Uuid::ONE));
    /// assert_eq!(reader.table().get_or_set([0, 0], 8, Uuid::ZERO), (7, Uuid::ONE));
    /// assert_eq!(Vec::from_iter(reader.brokers(&[[0, 0], [0, 0]])), [7, 7]);
    /// ```
    pub fn get_or_set(&self, [high, low]: ReplicaCode, broker: i32, directory: Uuid) -> (i32, Uuid) {
        let pair = cell(cell(&self.0, high).get_or_init(level), low);
        let (broker, directory) = *pair.get_or_init(|| (broker.to_be_bytes(), directory));
        (i32::from_be_bytes(broker), directory)
    }

    #[inline(always)]
    fn get(&self, [high, low]: ReplicaCode) -> &Pair {
        cell(&self.0, high).get().and_then(|pairs| cell(pairs, low).get()).unwrap_or(&NO_PAIR)
    }
}

impl CodeReader {
    /// A reader for the codes of this table.
    pub fn new(table: Arc<ReplicaTable>) -> CodeReader {
        CodeReader { table, encoded: OnceLock::new() }
    }

    /// The table that gives the codes their meaning.
    #[inline]
    pub fn table(&self) -> &Arc<ReplicaTable> {
        &self.table
    }

    /// The encoded broker or directory of a code. `width` is its size.
    #[inline(always)]
    pub(super) fn element(&self, code: ReplicaCode, width: usize) -> &[u8] {
        let (broker, directory) = self.table.get(code);
        if width == broker.len() { broker } else { &directory.0 }
    }

    /// The encoded elements of a list.
    #[cold]
    pub(super) fn elements(&self, codes: &[u8], width: usize) -> &[u8] {
        let elements = codes.as_chunks().0.iter().flat_map(|code| self.element(*code, width));
        let encoded = self.encoded.get_or_init(Box::default);
        encoded.insert_with((width, codes.to_vec()), || elements.copied().collect())
    }
}

impl Default for ReplicaTable {
    fn default() -> ReplicaTable {
        let table = ReplicaTable(level());
        cell(&table.0, 0).get_or_init(level);
        table
    }
}

impl Clone for CodeReader {
    fn clone(&self) -> CodeReader {
        CodeReader::new(Arc::clone(&self.table))
    }
}

impl fmt::Debug for ReplicaTable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ReplicaTable").finish_non_exhaustive()
    }
}

impl fmt::Debug for CodeReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CodeReader").finish_non_exhaustive()
    }
}

fn level<T>() -> Level<T> {
    Box::new([const { OnceLock::new() }; 256])
}

#[inline(always)]
#[expect(clippy::indexing_slicing, reason = "there is a cell for each value of a byte")]
fn cell<T>(level: &Level<T>, index: u8) -> &OnceLock<T> {
    &level[usize::from(index)]
}
