//! Searches for a valid batch after damage.
//!
//! Recovery uses this to distinguish a torn write from corruption. The bytes are untrusted and can contain
//! many headers of batches that do not exist, so the CRC computations have a budget. The search reads the
//! bytes at most twice and does not allocate.

use super::header::{BatchHeader, HEADER_BYTES, MAGIC, MAGIC_AT};
use super::view::Batch;
use std::ops::Range;

/// Position of producer id, epoch, and sequence in a header. They are all -1 in a KRaft batch.
const NO_PRODUCER: Range<usize> = 43..57;

/// Result of [`find_valid_batch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Found {
    /// A complete batch with a correct CRC begins at this position.
    At(usize),
    /// No valid batch that could continue the log.
    None,
    /// No valid batch was found, but the budget was too small to check all candidates.
    GaveUp,
}

/// Searches `bytes`, starting at `from`, for a valid batch that could continue a log.
///
/// Candidates are headers with magic 2, a base offset of at least `min_base_offset`, an epoch of at least
/// `min_epoch`, and a size that is not larger than the remaining bytes. Records contain many bytes that
/// look like such a header, and each candidate needs a CRC over its size. So the first pass considers only
/// headers that KRaft writes: the producer fields are 14 bytes of ones, and the last offset matches the
/// record count. The second pass considers all headers that any Kafka can write.
///
/// In each pass, the CRCs cover at most `crc_budget_bytes` in total (recovery uses twice the number of
/// bytes). Candidates above the budget are skipped. If a KRaft header was skipped and no valid batch is
/// found, the result is [`Found::GaveUp`].
pub fn find_valid_batch(
    bytes: &[u8],
    from: usize,
    min_base_offset: i64,
    min_epoch: i32,
    crc_budget_bytes: u64,
) -> Found {
    let least = Least { base_offset: min_base_offset, epoch: min_epoch };
    let by_kraft = search(bytes, from, least, crc_budget_bytes, |header, front| {
        front.get(NO_PRODUCER).is_some_and(|bytes| bytes == [0xff; 14]) && header.check_strict().is_ok()
    });
    if let Found::At(_) = by_kraft {
        return by_kraft;
    }
    match search(bytes, from, least, crc_budget_bytes, |_, _| true) {
        Found::At(position) => Found::At(position),
        // A batch that only this pass skipped is not a batch of a metadata log.
        Found::None | Found::GaveUp => by_kraft,
    }
}

/// Smallest offset and epoch of a batch that can continue the log.
#[derive(Clone, Copy)]
struct Least {
    base_offset: i64,
    epoch: i32,
}

/// One pass: returns the first valid batch among the candidates that `accept` allows.
#[inline]
fn search(
    bytes: &[u8],
    from: usize,
    least: Least,
    crc_budget_bytes: u64,
    accept: impl Fn(&BatchHeader, &[u8]) -> bool,
) -> Found {
    let mut budget = crc_budget_bytes;
    let mut passed_over = false;
    let end = (bytes.len() + 1).saturating_sub(HEADER_BYTES);
    for position in from..end {
        // Most positions fail at the magic byte.
        if bytes.get(position + MAGIC_AT) == Some(&MAGIC)
            && let Some(batch) = candidate(bytes.get(position..).unwrap_or_default(), least, &accept)
        {
            match budget.checked_sub(batch.bytes().len() as u64) {
                None => passed_over = true,
                Some(left) => {
                    budget = left;
                    if batch.check_crc().is_ok() {
                        return Found::At(position);
                    }
                }
            }
        }
    }
    if passed_over { Found::GaveUp } else { Found::None }
}

/// The batch at the front of `bytes`, if it could continue the log.
#[inline]
fn candidate<'a>(
    bytes: &'a [u8],
    least: Least,
    accept: impl Fn(&BatchHeader, &[u8]) -> bool,
) -> Option<Batch<'a>> {
    let header = BatchHeader::parse(bytes).ok()?;
    if header.base_offset < least.base_offset || header.leader_epoch < least.epoch || !accept(&header, bytes)
    {
        return None;
    }
    Batch::parse(bytes).ok()
}

#[cfg(test)]
mod tests {
    use super::super::{BatchBuilder, BatchOptions};
    use super::*;

    fn batch(base_offset: i64, leader_epoch: i32, value: &[u8]) -> Vec<u8> {
        let mut bytes = Vec::new();
        let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(base_offset, leader_epoch, 0));
        builder.append(None, value).unwrap();
        builder.finish();
        bytes
    }

    #[test]
    fn the_next_complete_batch_after_other_bytes_is_found() {
        let mut bytes = vec![2; 1000];
        bytes.extend_from_slice(&batch(7, 3, b"found"));
        bytes.extend_from_slice(&batch(8, 3, b"later"));
        let budget = 2 * bytes.len() as u64;
        assert_eq!(find_valid_batch(&bytes, 1, 7, 3, budget), Found::At(1000));
        assert_eq!(
            find_valid_batch(&bytes, 1, 8, 3, budget),
            Found::At(bytes.len() - (bytes.len() - 1000) / 2)
        );
        assert_eq!(find_valid_batch(&bytes, 1, 9, 3, budget), Found::None, "offset too low");
        assert_eq!(find_valid_batch(&bytes, 1, 7, 4, budget), Found::None, "epoch too low");
        assert_eq!(find_valid_batch(&bytes[..1060], 1, 7, 3, budget), Found::None, "cut");
        assert_eq!(find_valid_batch(&bytes, usize::MAX, 0, 0, budget), Found::None);
        let last = bytes.len() - 1;
        bytes[last] ^= 1;
        assert_eq!(find_valid_batch(&bytes, 1001, 8, 3, budget), Found::None, "bad CRC");
    }

    /// There is a header every 61 bytes, and its batch would extend to the end. Without a budget, the
    /// search would read all bytes once for each header.
    #[test]
    fn many_false_headers_exhaust_the_budget_and_this_is_reported() {
        let fakes = 20_000;
        let mut bytes = Vec::new();
        let total = fakes * HEADER_BYTES;
        for index in 0..fakes {
            let mut header = BatchHeader::parse(&batch(5, 1, b"x")).unwrap();
            header.batch_length = i32::try_from(total - index * HEADER_BYTES - 12).unwrap();
            bytes.extend_from_slice(&header.encode());
        }
        assert_eq!(find_valid_batch(&bytes, 0, 5, 1, 2 * total as u64), Found::GaveUp);
        // The budget is still sufficient for a small valid batch after them.
        let real = batch(6, 1, b"real");
        let at = bytes.len();
        bytes.extend_from_slice(&real);
        let budget = 2 * bytes.len() as u64 + real.len() as u64;
        let spare = budget - (budget % 100);
        assert!(matches!(find_valid_batch(&bytes, 0, 6, 1, spare), Found::At(found) if found == at));
    }

    #[test]
    fn the_budget_is_never_exceeded() {
        // There are three candidates of 100 bytes and a budget for two. The third is valid, but is not
        // checked.
        let good = batch(5, 1, &[7; 30]);
        let mut bad = good.clone();
        *bad.last_mut().unwrap() ^= 1;
        let bytes = [bad.clone(), bad, good.clone()].concat();
        let size = good.len() as u64;
        assert_eq!(find_valid_batch(&bytes, 0, 5, 1, 2 * size), Found::GaveUp);
        assert_eq!(find_valid_batch(&bytes, 0, 5, 1, 3 * size), Found::At(2 * good.len()));
    }
}
