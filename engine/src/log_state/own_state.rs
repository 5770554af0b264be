//! The file with the small state of a program that has a consensus of its own, such as its vote.
//!
//! It has one line with its version, the bytes of the program, and the CRC-32C of both. It is replaced in one step. Unlike
//! `kraftlog.state`, it has the only copy of its content, so open refuses a directory that has lost it.

use kraftlog_codecs::crc::crc32c;

/// Name of the file in the partition directory.
pub const OWN_STATE_FILE: &str = "kraftlog.own-state";
/// The most bytes that a program may store.
pub(crate) const OWN_STATE_BYTES_MAX: usize = 1 << 20;
/// More than the file can have.
pub const OWN_STATE_FILE_BYTES_MAX: usize = 2 * OWN_STATE_BYTES_MAX;

const FIRST_LINE: &[u8] = b"kraftlog.own-state 1\n";

pub(crate) fn encode(state: &[u8]) -> Vec<u8> {
    let mut file = [FIRST_LINE, state].concat();
    file.extend(crc32c(&file).to_be_bytes());
    file
}

/// `None` if the file is damaged.
pub(crate) fn decode(file: &[u8]) -> Option<&[u8]> {
    let (checked, crc) = file.split_last_chunk()?;
    checked.strip_prefix(FIRST_LINE).filter(|_| crc32c(checked) == u32::from_be_bytes(*crc))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_of_version_1_stay_readable() {
        let file = b"kraftlog.own-state 1\nvote\x1e\x9c\xf6\xc4";
        assert_eq!((&encode(b"vote")[..], decode(file)), (&file[..], Some(&b"vote"[..])));
    }

    #[test]
    fn each_wrong_bit_and_each_lost_end_is_noticed() {
        let good = encode(b"vote");
        for bit in 0..good.len() * 8 {
            let mut bad = good.clone();
            bad[bit / 8] ^= 1 << (bit % 8);
            assert_eq!((decode(&bad), decode(&good[..bit / 8])), (None, None), "bit {bit}");
        }
    }
}
