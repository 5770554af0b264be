//! The files with certificates and keys that Kafka reads: PEM, PKCS12, JKS, and JCEKS. Without I/O.
//!
//! The content decides the type, because Java also reads PKCS12 where JKS is configured. Only the containers are read here.
//! Certificates, keys, ciphers, and hashes are those of OpenSSL, whose own reader of PKCS12 gives only one key, and has one password.
//!
//! PEM keys with `DEK-Info`, PBMAC1 in PKCS12, secret keys in JCEKS, and PKCS11 are not supported.

mod ber;
mod entries;
mod error;
mod jks;
mod limits;
mod pbe;
pub(super) mod pem;
mod pkcs12;

use kraftlog_core::internal::SavedText;

pub(super) use entries::{Identity, Store};
pub(super) use error::StoreError;
pub(super) use pbe::Budget;

/// Without a password, the checksum of a store is not checked, as in Java.
pub(super) fn read(bytes: &[u8], password: Option<&str>, budget: &mut Budget) -> Result<Store, StoreError> {
    if jks::has_magic(bytes) {
        return jks::read(bytes, password);
    }
    let text = SavedText::decode(bytes).text;
    if text.contains(pem::BEGIN) { pem::read(&text) } else { pkcs12::read(bytes, password, budget) }
}
