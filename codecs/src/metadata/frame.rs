//! The frame before the body of each record: frame version, api key, and version, as varints.

use crate::cursor::Reader;
use crate::error::DecodeError;

/// The only frame version that is read or written.
pub(super) const FRAME_VERSION: u8 = 1;

/// Returns api key, version, and body of the value of a record. Api key and version are not negative.
#[inline]
pub(super) fn read_frame(value: &[u8]) -> Result<(i16, i16, Reader<'_>), DecodeError> {
    match value {
        [FRAME_VERSION, api_key @ ..0x80, version @ ..0x80, body @ ..] => {
            Ok((i16::from(*api_key), i16::from(*version), Reader::new(body)))
        }
        _ => read_long_frame(value),
    }
}

/// Reads a frame that has a longer varint or is not valid.
#[cold]
#[inline(never)]
pub(super) fn read_long_frame(value: &[u8]) -> Result<(i16, i16, Reader<'_>), DecodeError> {
    if value.is_empty() {
        return Err(DecodeError::BadValue);
    }
    let mut reader = Reader::new(value);
    if reader.uvarint()? != u32::from(FRAME_VERSION) {
        return Err(DecodeError::BadFrameVersion);
    }
    match (i16::try_from(reader.uvarint()?), i16::try_from(reader.uvarint()?)) {
        (Ok(api_key), Ok(version)) => Ok((api_key, version, reader)),
        _ => Err(DecodeError::BadRecordType),
    }
}
