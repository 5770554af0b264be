//! Sorts many names. A comparison of two names would read two places in memory that no cache has. So each round copies the next
//! bytes of the names into integers and sorts those; only names that are equal so far take part in another round.

use crate::prefetch::{touch_all, touch_bytes};

/// A key has this many bytes of a name, then the number of bytes that were left, then the index of the name.
const ROUND_BYTES: usize = 11;
const INDEX_BITS: u32 = u32::BITS;

/// The indexes below `count` in the order of their names. Equal names keep their order.
pub(crate) fn name_order<'a>(count: usize, name_of: impl Fn(usize) -> &'a [u8]) -> Vec<usize> {
    let index_of = |key: u128| key as u32 as usize;
    let mut keys = Vec::from_iter((0..u32::try_from(count).expect("fewer than 2^32 names")).map(u128::from));
    let mut rounds = vec![(0..count, 0)];
    while let Some((range, depth)) = rounds.pop() {
        let (mut start, part) = (range.start, &mut keys[range]);
        touch_all(&*part, |key| touch_bytes(name_of(index_of(*key))));
        for key in part.iter_mut() {
            let (rest, mut bytes) = (&name_of(index_of(*key))[depth..], [0; 16]);
            match rest.first_chunk::<ROUND_BYTES>() {
                Some(first) => bytes[..ROUND_BYTES].copy_from_slice(first),
                None => bytes[..rest.len()].copy_from_slice(rest),
            }
            bytes[ROUND_BYTES] = rest.len().min(ROUND_BYTES + 1) as u8;
            *key = u128::from_be_bytes(bytes) | index_of(*key) as u128;
        }
        part.sort_unstable();
        for equal in part.chunk_by(|one, other| one >> INDEX_BITS == other >> INDEX_BITS) {
            if equal.len() > 1 && usize::from(equal[0].to_be_bytes()[ROUND_BYTES]) > ROUND_BYTES {
                rounds.push((start..start + equal.len(), depth + ROUND_BYTES));
            }
            start += equal.len();
        }
    }
    Vec::from_iter(keys.iter().copied().map(index_of))
}
