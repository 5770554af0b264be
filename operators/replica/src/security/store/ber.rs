//! One value of ASN.1 that is not decoded yet. Stores of BouncyCastle are BER, so DER is not enough.

use super::error::StoreError;
use super::limits::{CERTIFICATES_MAX, KEYS_MAX, check_count};
use asn1_rs::{Any, FromBer, Oid};

const ITEMS_MAX: usize = CERTIFICATES_MAX + KEYS_MAX;

#[derive(Clone, Copy)]
pub(super) struct Ber<'a>(pub(super) &'a [u8]);

impl<'a> Ber<'a> {
    /// The elements of a sequence, a set, or an explicit tag.
    pub(super) fn items(self) -> Result<Vec<Ber<'a>>, StoreError> {
        let (any, mut items) = (self.parse::<Any<'a>>()?, Vec::new());
        let mut rest = Some(any.data).filter(|_| any.header.is_constructed()).ok_or(StoreError::Damaged)?;
        while !rest.is_empty() {
            let (after, _) = Any::from_ber(rest).map_err(|_| StoreError::Damaged)?;
            items.push(Ber(&rest[..rest.len() - after.len()]));
            check_count(items.len(), ITEMS_MAX, "entries")?;
            rest = after;
        }
        Ok(items)
    }

    /// The first elements.
    pub(super) fn fields<const N: usize>(self) -> Result<[Ber<'a>; N], StoreError> {
        self.items()?.first_chunk().copied().ok_or(StoreError::Damaged)
    }

    /// The value inside of an explicit tag.
    pub(super) fn untagged(self) -> Result<Ber<'a>, StoreError> {
        self.fields().map(|[value]| value)
    }

    /// An octet string with any tag. It may be in pieces.
    pub(super) fn bytes(self) -> Result<Vec<u8>, StoreError> {
        let any = self.parse::<Any<'a>>()?;
        if any.header.is_primitive() {
            return Ok(any.data.to_vec());
        }
        let pieces = self.items()?.into_iter().map(|piece| piece.parse::<&[u8]>());
        Ok(pieces.collect::<Result<Vec<_>, _>>()?.concat())
    }

    pub(super) fn number(self) -> Result<u32, StoreError> {
        self.parse()
    }

    /// An object identifier, as numbers with dots.
    pub(super) fn oid(self) -> Result<String, StoreError> {
        let oid = self.parse::<Oid<'a>>()?;
        (1..=64).contains(&oid.as_bytes().len()).then(|| oid.to_id_string()).ok_or(StoreError::Damaged)
    }

    fn parse<T: FromBer<'a>>(self) -> Result<T, StoreError> {
        T::from_ber(self.0).map(|(_, value)| value).map_err(|_| StoreError::Damaged)
    }
}
