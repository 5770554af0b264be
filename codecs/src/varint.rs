//! Variable-length integers: 7 bits per byte, least significant first. Signed integers use the zigzag
//! encoding.
//!
//! Writers use the shortest form. Readers accept longer forms, but refuse too many bits and a missing end.
//! (Kafka's `ByteUtils` ignores extra bits.)

/// Largest size of a 32-bit varint in bytes.
pub const VARINT_BYTES_MAX: usize = 5;
/// Largest size of a 64-bit varint in bytes.
pub const VARLONG_BYTES_MAX: usize = 10;

/// Maps a signed value to an unsigned one, so that values near zero are small.
#[inline]
pub const fn zigzag32(v: i32) -> u32 {
    ((v << 1) ^ (v >> 31)).cast_unsigned()
}

/// The inverse of [`zigzag32`].
#[inline]
pub(crate) const fn unzigzag32(v: u32) -> i32 {
    (v >> 1).cast_signed() ^ -((v & 1).cast_signed())
}

/// Maps a signed value to an unsigned one, so that values near zero are small.
#[inline]
pub(crate) const fn zigzag64(v: i64) -> u64 {
    ((v << 1) ^ (v >> 63)).cast_unsigned()
}

/// The inverse of [`zigzag64`].
#[inline]
pub(crate) const fn unzigzag64(v: u64) -> i64 {
    (v >> 1).cast_signed() ^ -((v & 1).cast_signed())
}

/// Size of `v` as an unsigned varint in bytes.
#[inline]
pub const fn size_u32(v: u32) -> usize {
    // There are 7 bits per byte, and at least one byte.
    (38 - (v | 1).leading_zeros() as usize) / 7
}

/// Size of `v` as an unsigned 64-bit varint in bytes.
#[inline]
pub(crate) const fn size_u64(v: u64) -> usize {
    (70 - (v | 1).leading_zeros() as usize) / 7
}

/// Size of `v` as a zigzag varint in bytes.
#[inline]
pub const fn size_i32(v: i32) -> usize {
    size_u32(zigzag32(v))
}

/// Size of `v` as a zigzag 64-bit varint in bytes.
#[inline]
pub const fn size_i64(v: i64) -> usize {
    size_u64(zigzag64(v))
}
