//! Placements that partitions share. A placement is a list of replicas with their directories.
//!
//! It is three quarters of a packed partition, and many partitions have the same one. The table has a fixed size. The hash of a placement
//! selects one cell, which keeps its first placement for ever. A partition whose cell has another placement stores its own.
//! So a table always gives the same answer for a placement, and all images that follow from one another can use the same table.

use kraftlog_codecs::cursor::Reader;
use kraftlog_codecs::metadata::{Array, Field};
use kraftlog_codecs::uuid::Uuid;
use std::sync::OnceLock;

const CELL_BITS: u32 = 12;
/// Longer lists are not shared, so a full table has less than 1 MiB.
const SHARED_REPLICAS_MAX: usize = 8;
/// The number of no cell.
pub(crate) const NOT_SHARED: u16 = 1 << CELL_BITS;

/// A cell has both lists, encoded as in records: one byte for the length plus one, then the elements.
pub(crate) struct Placements(Box<[OnceLock<Box<[u8]>>]>);

impl Placements {
    /// The number of the cell with this placement, or `NOT_SHARED`. An empty list of directories stands for migrating ones.
    #[inline(always)]
    pub(crate) fn share(&self, replicas: Array<'_, i32>, directories: Array<'_, Uuid>) -> u16 {
        let ids = replicas.as_bytes().as_chunks().0;
        let Some(migrating) = [Uuid::ZERO.0; SHARED_REPLICAS_MAX].get(..ids.len()) else { return NOT_SHARED };
        let directories =
            if directories.is_empty() { migrating } else { directories.as_bytes().as_chunks().0 };
        match (ids, directories) {
            // The usual replication factor gets code without loops.
            ([_, _, _], [_, _, _]) => self.find(&ids[..3], &directories[..3]),
            _ => self.find(ids, directories),
        }
    }

    /// The replicas and directories in a cell. `None` for `NOT_SHARED`.
    pub(crate) fn get(&self, cell: u16) -> Option<(Array<'_, i32>, Array<'_, Uuid>)> {
        let found = self.0.get(usize::from(cell))?.get().expect("`share` has filled the cell");
        let mut lists = Reader::new(found);
        let (replicas, directories) = (Field::read(&mut lists), Field::read(&mut lists));
        Some(replicas.ok().zip(directories.ok()).expect("`find` wrote these bytes"))
    }

    #[inline(always)]
    fn find(&self, ids: &[[u8; 4]], directories: &[[u8; 16]]) -> u16 {
        let (cell, length) = (cell_of(ids, directories), ids.len() as u8 + 1);
        let place = &self.0[usize::from(cell)];
        let found = place.get().map_or_else(|| fill(place, ids, directories), Box::as_ref);
        let middle = 1 + size_of_val(ids);
        let is_same =
            found[0] == length && same(ids, &found[1..middle]) && same(directories, &found[middle + 1..]);
        if is_same { cell } else { NOT_SHARED }
    }
}

impl Default for Placements {
    fn default() -> Placements {
        Placements((0..NOT_SHARED).map(|_| OnceLock::new()).collect())
    }
}

/// Compares short lists element by element, which is faster than a call of `memcmp`.
#[inline(always)]
pub(crate) fn same<const WIDTH: usize>(list: &[[u8; WIDTH]], other: &[u8]) -> bool {
    let other = other.as_chunks::<WIDTH>().0;
    list.len() == other.len() && list.iter().zip(other).all(|(one, other)| one == other)
}

#[cold]
fn fill<'a>(cell: &'a OnceLock<Box<[u8]>>, ids: &[[u8; 4]], directories: &[[u8; 16]]) -> &'a [u8] {
    let length = [ids.len() as u8 + 1];
    cell.get_or_init(|| [&length, ids.as_flattened(), &length, directories.as_flattened()].concat().into())
}

/// A collision costs no time, so the hash needs no secret key.
#[inline(always)]
fn cell_of(ids: &[[u8; 4]], directories: &[[u8; 16]]) -> u16 {
    let hash = ids.iter().zip(directories).fold(0u64, |hash, (id, directory)| {
        let word = u128::from_be_bytes(*directory) as u64 ^ (u64::from(u32::from_be_bytes(*id)) << 32);
        hash.rotate_left(11) ^ word
    });
    (hash.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - CELL_BITS)) as u16
}
