//! Errors of decoding and encoding.
//!
//! [`DecodeError`] has one byte, so that hot loops return it in a register. Callers that know the file,
//! position, or offset wrap it in their own error, which names them.

/// Why bytes cannot be decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, thiserror::Error)]
#[non_exhaustive]
#[repr(u8)]
pub enum DecodeError {
    /// A length or type needs more bytes than there are.
    #[error("the data ends too early")]
    Truncated,
    /// A varint does not end within its width, or has too many bits.
    #[error("varint does not end or does not fit")]
    BadVarint,
    /// A string is not UTF-8.
    #[error("string is not valid UTF-8")]
    BadUtf8,
    /// A string is longer than 32,767 bytes.
    #[error("string is longer than 32767 bytes")]
    StringTooLong,
    /// A null value in a field that cannot be null.
    #[error("null in a field that cannot be null")]
    UnexpectedNull,
    /// An array has more elements than there are bytes.
    #[error("array length is larger than the data")]
    ArrayTooLong,
    /// Tags are not strictly ascending.
    #[error("tagged fields are not in ascending order")]
    TagOrder,
    /// The size of a known tagged field does not match its content.
    #[error("size of a tagged field does not match its content")]
    TagSize,
    /// The schema has this tag, but not in this version.
    #[error("tagged field does not exist in this version")]
    TagVersion,
    /// There are extra bytes after the value.
    #[error("extra bytes after the value")]
    TrailingBytes,
    /// A length or count is negative.
    #[error("negative length or count")]
    NegativeLength,
    /// The frame of a metadata record has a version other than 1.
    #[error("metadata record frame version is not 1")]
    BadFrameVersion,
    /// An api key or record version above 32,767.
    #[error("metadata record type or version above 32767")]
    BadRecordType,
    /// The length of a batch is below the minimum.
    #[error("batch length is below the minimum")]
    BatchTooShort,
    /// A batch has a magic byte other than 2.
    #[error("batch magic is not 2")]
    BadMagic,
    /// The stored CRC-32C does not match the bytes.
    #[error("checksum mismatch")]
    BadCrc,
    /// The batch has an unknown compression id.
    #[error("unknown compression id")]
    BadCompression,
    /// The batch is compressed. KRaft never writes such a batch.
    #[error("batch is compressed")]
    Compressed,
    /// The batch uses a codec that is not part of this build.
    #[error("compression codec is not part of this build")]
    CompressionNotBuiltIn,
    /// A compressed stream is damaged.
    #[error("compressed data is damaged")]
    BadCompressedData,
    /// The decompressed data is larger than the limit of the caller.
    #[error("decompressed data is larger than the limit")]
    DecompressedTooLong,
    /// The record count is zero, negative, or different from the number of records.
    #[error("record count does not match the records")]
    BadRecordCount,
    /// The last offset delta is not the record count minus one.
    #[error("last offset delta does not match the record count")]
    BadLastOffsetDelta,
    /// A record's length is not positive or does not match its content.
    #[error("record length does not match its content")]
    BadRecordLength,
    /// The offset delta of a record is not its index in the batch.
    #[error("offset delta is not the index of the record in its batch")]
    BadOffsetDelta,
    /// A KRaft record has a timestamp delta.
    #[error("timestamp delta is not zero")]
    BadTimestampDelta,
    /// A KRaft record has headers.
    #[error("record has headers")]
    HasHeaders,
    /// A data record has a key, or a control record has none.
    #[error("data record has a key, or control record has none")]
    BadKey,
    /// A record has no value.
    #[error("record value is missing or empty")]
    BadValue,
    /// An offset is negative or too large.
    #[error("offset is negative or too large")]
    BadOffset,
    /// A field has a value outside its range.
    #[error("value outside its range")]
    BadFieldValue,
    /// A text does not have the expected form.
    #[error("text does not have the expected form")]
    BadText,
}

/// Why a value cannot be encoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EncodeError {
    /// The version to write does not have this field, and the value is not the default.
    #[error("{record} version {version} has no field {field}, and its value is not the default")]
    UnsupportedField {
        /// Name of the record.
        record: &'static str,
        /// Name of the field.
        field: &'static str,
        /// The version to write.
        version: i16,
    },
    /// The record has no such version.
    #[error("{record} has no version {version}")]
    UnsupportedVersion {
        /// Name of the record.
        record: &'static str,
        /// The version to write.
        version: i16,
    },
    /// A string is longer than 32,767 bytes.
    #[error("string of {len} bytes is longer than 32767")]
    StringTooLong {
        /// Its length in bytes.
        len: usize,
    },
    /// A length is too large for its field.
    #[error("value of {len} bytes or elements is too long")]
    TooLong {
        /// Its length.
        len: usize,
    },
    /// Unknown tagged fields have a tag of a known field, or are not in ascending order.
    #[error("unknown tagged fields are not in ascending order or use a known tag")]
    TagOrder,
    /// A control record needs a value of at least one byte.
    #[error("record has no value")]
    EmptyValue,
    /// Records of a data batch have no keys.
    #[error("record of a data batch has a key")]
    KeyInDataBatch,
    /// The key of a control record is missing or too short for its version and type.
    #[error("control record has no key of at least 4 bytes")]
    NoControlKey,
}
