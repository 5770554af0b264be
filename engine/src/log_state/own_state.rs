//! The file with the small state of a program that has a consensus of its own, such as its vote.
//!
//! It has one line with its version, the number of the state, the bytes of the program, and the CRC-32C of these. It is replaced in one step. Unlike
//! `kraftlog.state`, it has the only copy of its content, so open refuses a directory that has lost it, or has an older one.

use bytes::Bytes;
use kraftlog_codecs::crc::crc32c;

/// Name of the file in the partition directory.
pub const OWN_STATE_FILE: &str = "kraftlog.own-state";
/// The most bytes that a program may store.
pub(crate) const OWN_STATE_BYTES_MAX: usize = 1 << 20;
/// More than the file can have.
pub const OWN_STATE_FILE_BYTES_MAX: usize = 2 * OWN_STATE_BYTES_MAX;

const FIRST_LINE: &[u8] = b"kraftlog.own-state 1\n";

/// The content of the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OwnState {
    /// 1 for the first state of a log, and one more for each later one.
    pub(crate) number: u64,
    pub(crate) bytes: Bytes,
}

impl OwnState {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut file = [FIRST_LINE, &self.number.to_be_bytes(), &self.bytes].concat();
        file.extend(crc32c(&file).to_be_bytes());
        file
    }

    /// `None` if the file is damaged.
    pub(crate) fn decode(file: &[u8]) -> Option<OwnState> {
        let (checked, _) =
            file.split_last_chunk().filter(|(checked, crc)| crc32c(checked).to_be_bytes() == **crc)?;
        let (number, bytes) = checked.strip_prefix(FIRST_LINE)?.split_first_chunk()?;
        Some(OwnState { number: u64::from_be_bytes(*number), bytes: Bytes::copy_from_slice(bytes) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &[u8] = b"kraftlog.own-state 1\n\0\0\0\0\0\0\0\x03vote\x20\x76\x9f\x92";

    #[test]
    fn the_bytes_of_version_1_stay_readable() {
        let state = OwnState { number: 3, bytes: Bytes::from_static(b"vote") };
        assert_eq!(state.encode(), FILE);
        assert_eq!(OwnState::decode(FILE), Some(state));
    }

    #[test]
    fn each_wrong_bit_and_each_lost_end_is_noticed() {
        for bit in 0..FILE.len() * 8 {
            let mut bad = FILE.to_vec();
            bad[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(
                (OwnState::decode(&bad), OwnState::decode(&FILE[..bit / 8])),
                (None, None),
                "bit {bit}"
            );
        }
    }
}
