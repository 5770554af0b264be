//! How large a store may be.

use super::error::StoreError;

pub(super) const KEYS_MAX: usize = 64;
pub(super) const CERTIFICATES_MAX: usize = 10_000;

pub(super) fn check_count(count: usize, max: usize, what: &'static str) -> Result<(), StoreError> {
    if count > max { Err(StoreError::TooMany(max as u64, what)) } else { Ok(()) }
}
