//! The records of a history. Their contents are what can mislead an open: zeros, and batches that could continue the log.

use crate::support::batch;
use kraftlog::{Epoch, Offset};

/// The first bytes of each record. Its number follows.
const MARK: &[u8] = b"#record-";
const NAME_BYTES: usize = MARK.len() + 4;

/// The value of a record. It begins with its name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Record(pub(super) Vec<u8>);

/// Where the log will put the next record.
#[derive(Debug, Clone, Copy)]
pub(super) struct LogEnd {
    pub(super) offset: Offset,
    pub(super) epoch: Epoch,
}

impl Record {
    /// A record of this many bytes, or of those of its name.
    pub(super) fn any(number: usize, bytes: usize, end: LogEnd, rng: &mut fastrand::Rng) -> Record {
        let mut value = [MARK, format!("{number:04}").as_bytes()].concat();
        assert!(value.len() == NAME_BYTES, "a history has {number} records");

        let kind = rng.u8(..8);
        while value.len() < bytes {
            // The last kind has parts of all others.
            match if kind == 7 { rng.u8(..7) } else { kind } {
                0 => value.extend(vec![0; rng.usize(1..1200)]),
                1 | 2 => value.extend(std::iter::repeat_with(|| rng.u8(..)).take(100)),
                3 => value.extend([b'x'; 100]),
                _ => value.extend(plausible_batches(end, rng)),
            }
        }
        value.truncate(bytes.max(NAME_BYTES));
        Record(value)
    }

    pub(super) fn name(&self) -> &str {
        std::str::from_utf8(&self.0[..NAME_BYTES]).expect("a name has letters and digits")
    }
}

/// The names of the records in these bytes of a file.
pub(super) fn names_in(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.windows(NAME_BYTES).filter(|name| name[0] == MARK[0] && name.starts_with(MARK))
}

/// Valid batches that follow each other, as a mirror stores them. Often the first one has the very offset that the log expects.
fn plausible_batches(end: LogEnd, rng: &mut fastrand::Rng) -> Vec<u8> {
    let first = end.offset.0 + [0, 1, 1, 2, 3, 5000][rng.usize(..6)];
    let epoch = end.epoch.0 + i32::from(rng.u8(..4) == 0);

    (first..first + rng.i64(1..6)).flat_map(|offset| batch(offset, epoch, 1)).collect()
}
