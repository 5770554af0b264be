//! Arrays in responses, with a limit for their length.

use kraftlog_core::codecs::cursor::Reader;
use kraftlog_core::codecs::error::DecodeError;
use kraftlog_core::codecs::tagged::read_unknown as skip_tags;

/// Most elements of an array. The longest real one has the observers of a quorum.
const ELEMENTS_MAX: usize = 20_000;

pub(super) type Decoded<T> = Result<T, DecodeError>;

/// A compact array whose elements end with tagged fields.
pub(super) fn structs<'a, T>(
    r: &mut Reader<'a>,
    mut fields: impl FnMut(&mut Reader<'a>) -> Decoded<T>,
) -> Decoded<Vec<T>> {
    let count = r.compact_len()?.unwrap_or(0);
    elements(count, || fields(r).and_then(|element| skip_tags(r).map(|_| element)))
}

pub(super) fn old_array<T>(
    r: &mut Reader<'_>,
    element: fn(&mut Reader<'_>) -> Decoded<T>,
) -> Decoded<Vec<T>> {
    let count = r.u32()? as usize;
    elements(count, || element(r))
}

fn elements<T>(count: usize, mut next: impl FnMut() -> Decoded<T>) -> Decoded<Vec<T>> {
    if count > ELEMENTS_MAX {
        return Err(DecodeError::ArrayTooLong);
    }
    (0..count).map(|_| next()).collect()
}
