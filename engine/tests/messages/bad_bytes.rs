//! Bad bytes give an error or another message, but no panic and no large allocation.

use crate::samples::{Message, requests, responses};
use crate::support::seed;
use kraftlog::quorum::{Request, Response};

/// No sample has more than 600 bytes.
const ALLOCATED_BYTES_MAX: u64 = 16 << 10;

#[derive(Debug, Clone, Copy)]
enum Format {
    Json,
    Postcard,
}

#[test]
fn a_message_that_ends_early_is_an_error() {
    for_each_sample(|_, bytes, decodes| {
        for len in 0..bytes.len() {
            assert!(!decodes(&bytes[..len]), "{len} bytes of {bytes:02x?}");
        }
    });
}

#[test]
fn a_huge_length_at_any_place_allocates_little() {
    for_each_sample(|format, bytes, decodes| {
        for claimed in [1 << 20, u32::MAX.into(), 1 << 40, u64::MAX / 2, u64::MAX] {
            let claimed = format.encode(&claimed);
            for at in 0..bytes.len() {
                decodes(&[&bytes[..at], &claimed, &bytes[at + 1..]].concat());
            }
        }
    });
}

#[test]
fn random_changes_allocate_little() {
    let mut rng = fastrand::Rng::with_seed(seed());
    let mut outcomes = [0; 2];

    for_each_sample(|_, bytes, decodes| {
        for _ in 0..1000 {
            let mut changed = bytes.to_vec();
            for _ in 0..rng.usize(1..4) {
                let at = rng.usize(..changed.len());
                match rng.u8(..4) {
                    0 => changed[at] ^= 1 << rng.u8(..8),
                    1 => changed[at] = rng.u8(..),
                    2 => changed.insert(at, rng.u8(..)),
                    _ => _ = changed.remove(at),
                }
            }
            outcomes[usize::from(decodes(&changed))] += 1;
        }
    });
    assert!(outcomes.iter().all(|count| *count > 1000), "errors and messages: {outcomes:?}");
}

/// `test` gets the bytes of a sample, and [`Format::decodes`] for its type.
fn for_each_sample(mut test: impl FnMut(Format, &[u8], &dyn Fn(&[u8]) -> bool)) {
    for format in [Format::Json, Format::Postcard] {
        for request in requests() {
            test(format, &format.encode(&request), &|bytes| format.decodes::<Request>(bytes));
        }
        for response in responses() {
            test(format, &format.encode(&response), &|bytes| format.decodes::<Response>(bytes));
        }
    }
}

impl Format {
    fn encode(self, value: &impl serde::Serialize) -> Vec<u8> {
        match self {
            Format::Json => serde_json::to_vec(value).unwrap(),
            Format::Postcard => postcard::to_allocvec(value).unwrap(),
        }
    }

    fn decode<M: Message>(self, bytes: &[u8]) -> Option<M> {
        match self {
            Format::Json => serde_json::from_slice(bytes).ok(),
            Format::Postcard => postcard::from_bytes(bytes).ok(),
        }
    }

    /// Asserts that the attempt needs little memory, and that its result can be sent again.
    fn decodes<M: Message>(self, bytes: &[u8]) -> bool {
        let mut decoded: Option<M> = None;
        let allocated = allocation_counter::measure(|| decoded = self.decode(bytes)).bytes_total;
        assert!(allocated <= ALLOCATED_BYTES_MAX, "{allocated} bytes for {self:?} {bytes:02x?}");

        if let Some(message) = &decoded {
            assert_eq!(self.decode(&self.encode(message)), decoded);
        }
        decoded.is_some()
    }
}
