//! Finds runs of zeros: those at the end of some bytes, and those that may fill a sector. Reserved space and Kafka's index files have megabytes of them.

/// Whole blocks are compared with this, which is many times as fast as a loop over the bytes.
const ZEROS: [u8; 256] = [0; _];

/// The number of bytes up to the last one that is not zero.
pub fn len_before_zeros(bytes: &[u8]) -> usize {
    let Some(block) = bytes.chunks(ZEROS.len()).rposition(|block| !ZEROS.starts_with(block)) else {
        return 0;
    };
    let data = &bytes[..bytes.len().min((block + 1) * ZEROS.len())];
    data.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)
}

/// True if there is no other byte.
pub fn is_zero(bytes: &[u8]) -> bool {
    len_before_zeros(bytes) == 0
}

/// False if these batches cannot fill a sector with zeros, wherever they are written. It reads only a small part of them.
///
/// The next batch can begin with 11 zeros, so 501 are enough. One of them is at a multiple of 500, with half of them on one side.
pub(crate) fn may_fill_sector(batches: &[u8]) -> bool {
    let half = &ZEROS[..250];
    (500..batches.len())
        .step_by(500)
        .any(|at| batches[at] == 0 && (batches[at..].starts_with(half) || batches[..at].ends_with(half)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zeros_that_can_fill_a_sector_are_found_at_each_position() {
        for start in 12..1500 {
            for (zeros, is_found) in [(249, false), (501, true)] {
                let mut bytes = vec![1; start];
                bytes.resize(start + zeros, 0);
                assert_eq!(may_fill_sector(&bytes), is_found, "{zeros} zeros from {start}");
            }
        }
    }

    #[test]
    fn the_last_byte_that_is_not_zero_is_found_at_each_position() {
        for len in [0, 1, 255, 256, 257, 512, 700] {
            assert!(is_zero(&vec![0; len]));
            for last in 0..len {
                let mut bytes = vec![0; len];
                (bytes[last / 2], bytes[last]) = (7, 1);
                assert_eq!(len_before_zeros(&bytes), last + 1, "of {len}");
                assert!(!is_zero(&bytes));
            }
        }
    }
}
