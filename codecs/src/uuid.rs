//! Kafka's UUID: 16 bytes. Its text is base64url without padding (22 characters).

use crate::error::DecodeError;
use base64::Engine as _;
use base64::alphabet::URL_SAFE;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;

/// As in Java's decoder, padding is optional and extra low bits are ignored.
const BASE64_URL: GeneralPurpose = GeneralPurpose::new(
    &URL_SAFE,
    GeneralPurposeConfig::new()
        .with_encode_padding(false)
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true),
);

/// A UUID (`org.apache.kafka.common.Uuid`), ordered by its bytes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
#[repr(transparent)]
pub struct Uuid(pub [u8; 16]);

/// The order of the bytes. As one integer, they are compared without a branch.
impl Ord for Uuid {
    #[inline]
    fn cmp(&self, other: &Uuid) -> Ordering {
        u128::from_be_bytes(self.0).cmp(&u128::from_be_bytes(other.0))
    }
}

impl PartialOrd for Uuid {
    #[inline]
    fn partial_cmp(&self, other: &Uuid) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Uuid {
    /// All zero: no id. As the directory of a replica: MIGRATING.
    pub const ZERO: Uuid = Uuid([0; 16]);
    /// The halves 0 and 1: id of the metadata topic. As a directory: UNASSIGNED.
    pub const ONE: Uuid = Uuid::from_halves(0, 1);
    /// The topic id of `__cluster_metadata`.
    pub const METADATA_TOPIC: Uuid = Uuid::ONE;
    /// The halves 0 and 2: as a directory: LOST.
    pub const LOST_DIR: Uuid = Uuid::from_halves(0, 2);

    /// Creates a UUID from its two 64-bit halves, most significant first.
    #[allow(clippy::indexing_slicing, reason = "constant indices below 16")]
    pub const fn from_halves(msb: u64, lsb: u64) -> Uuid {
        Uuid((((msb as u128) << 64) | lsb as u128).to_be_bytes())
    }

    /// The most significant 64 bits.
    pub const fn msb(&self) -> u64 {
        (u128::from_be_bytes(self.0) >> 64) as u64
    }

    /// The least significant 64 bits.
    pub const fn lsb(&self) -> u64 {
        #[expect(clippy::cast_possible_truncation, reason = "only the lower half is used")]
        let half = u128::from_be_bytes(self.0) as u64;
        half
    }

    /// True for ids that no directory may have: the most significant half is 0, and the least significant
    /// half, *as a signed number*, is below 100 (`DirectoryId.reserved`).
    pub const fn is_reserved_directory(&self) -> bool {
        self.msb() == 0 && self.lsb().cast_signed() < 100
    }

    /// Creates a random id. It is never reserved, and its text never begins with `-`, because command lines
    /// would read it as an option (`Uuid.randomUuid`, `DirectoryId.random`).
    pub fn random(mut random: impl FnMut() -> u64) -> Uuid {
        loop {
            let id = Uuid::from_halves(random(), random());
            if !id.is_reserved_directory() && !id.to_string().starts_with('-') {
                return id;
            }
        }
    }
}

impl fmt::Display for Uuid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = [0u8; 22];
        let len = BASE64_URL.encode_slice(self.0, &mut text).map_err(|_| fmt::Error)?;
        let text = text.get(..len).and_then(|t| std::str::from_utf8(t).ok()).ok_or(fmt::Error)?;
        f.write_str(text)
    }
}

impl fmt::Debug for Uuid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for Uuid {
    type Err = DecodeError;

    /// Accepts the same texts as `Uuid.fromString`: at most 24 characters, with or without `==`, and any
    /// low bits in the last character.
    fn from_str(text: &str) -> Result<Uuid, DecodeError> {
        if text.len() > 24 {
            return Err(DecodeError::BadText);
        }
        if text.len() == 23 {
            // A single `=` is not a valid padding for 16 bytes.
            return Err(DecodeError::BadText);
        }
        let bytes = BASE64_URL.decode(text).map_err(|_| DecodeError::BadText)?;
        Ok(Uuid(bytes.try_into().map_err(|_| DecodeError::BadText)?))
    }
}

#[cfg(feature = "serde")]
mod serialized {
    use super::Uuid;
    use serde::de::{Error, Visitor};
    use serde::{Deserialize, Deserializer, Serialize, Serializer};
    use std::fmt;

    /// Kafka's text in a format for humans, and 16 bytes in any other.
    impl Serialize for Uuid {
        fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
            if to.is_human_readable() { to.collect_str(self) } else { to.serialize_bytes(&self.0) }
        }
    }

    impl<'de> Deserialize<'de> for Uuid {
        fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Uuid, D::Error> {
            if from.is_human_readable() {
                from.deserialize_str(TextOrBytes)
            } else {
                from.deserialize_bytes(TextOrBytes)
            }
        }
    }

    struct TextOrBytes;

    impl Visitor<'_> for TextOrBytes {
        type Value = Uuid;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a UUID as 16 bytes, or as 22 characters of base64url")
        }

        fn visit_str<E: Error>(self, text: &str) -> Result<Uuid, E> {
            text.parse().map_err(|_| E::custom("a UUID must be 22 characters of base64url"))
        }

        fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Uuid, E> {
            bytes.try_into().map(Uuid).map_err(|_| E::invalid_length(bytes.len(), &self))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_base64url_without_padding() {
        let id = Uuid::from_halves(0x1122_3344_5566_7788, 0x99aa_bbcc_ddee_ff00);
        assert_eq!(id.to_string(), "ESIzRFVmd4iZqrvM3e7_AA");
        assert_eq!("ESIzRFVmd4iZqrvM3e7_AA".parse(), Ok(id));
        assert_eq!("ESIzRFVmd4iZqrvM3e7_AA==".parse(), Ok(id));
        assert_eq!(Uuid::ONE.to_string(), "AAAAAAAAAAAAAAAAAAAAAQ");
        assert_eq!("AAAAAAAAAAAAAAAAAAAAAR".parse(), Ok(Uuid::ONE), "low bits are ignored");
    }

    #[test]
    fn bad_text_is_refused() {
        for text in [
            "",
            "A",
            "ESIzRFVmd4iZqrvM3e7_AA=",
            "ESIzRFVmd4iZqrvM3e7+AA",
            "ESIzRFVmd4iZqrvM3e7_AAAAA",
            "ESIzRFVmd4iZqrvM3e7_A A",
        ] {
            assert_eq!(text.parse::<Uuid>(), Err(DecodeError::BadText), "{text:?}");
        }
    }

    #[test]
    fn reserved_ids_are_compared_as_signed_numbers() {
        assert!(Uuid::from_halves(0, 99).is_reserved_directory());
        assert!(Uuid::from_halves(0, u64::MAX).is_reserved_directory());
        assert!(!Uuid::from_halves(0, 100).is_reserved_directory());
        assert!(!Uuid::from_halves(1, 0).is_reserved_directory());
    }
}
