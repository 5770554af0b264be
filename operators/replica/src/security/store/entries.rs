//! The content of a store, whatever its type.

use super::ber::Ber;
use super::error::StoreError;
use super::limits::{KEYS_MAX, check_count};
use super::pbe::{self, Budget};
use openssl::pkey::{PKey, Private};
use openssl::x509::X509;

#[derive(Default)]
pub(crate) struct Store {
    /// What Java trusts in this store: certificates that are entries of their own, and the first one of each key.
    pub(crate) trusted: Vec<X509>,
    pub(crate) keys: Vec<KeyEntry>,
}

pub(crate) struct KeyEntry {
    pub(super) key: StoredKey,
    /// The certificate of the key is first.
    pub(crate) chain: Vec<X509>,
}

pub(super) enum StoredKey {
    Plain(Vec<u8>),
    /// An `EncryptedPrivateKeyInfo` of PKCS8.
    Encrypted(Vec<u8>),
    /// Its description. It is no error in a truststore.
    Unsupported(&'static str),
}

/// A client certificate with its key. The chain is not empty.
pub(crate) struct Identity {
    pub(crate) key: PKey<Private>,
    pub(crate) chain: Vec<X509>,
}

impl Store {
    pub(super) fn add_key(&mut self, key: StoredKey, chain: Vec<X509>) -> Result<(), StoreError> {
        check_count(self.keys.len() + 1, KEYS_MAX, "keys")?;
        self.trusted.extend(chain.first().cloned());
        self.keys.push(KeyEntry { key, chain });
        Ok(())
    }
}

impl KeyEntry {
    pub(crate) fn unlock(self, password: &str, budget: &mut Budget) -> Result<Identity, StoreError> {
        let key = match self.key {
            StoredKey::Plain(bytes) => PKey::private_key_from_der(&bytes)?,
            StoredKey::Encrypted(bytes) => {
                let [algorithm, data] = Ber(&bytes).fields()?;
                pbe::decrypt(algorithm, &data.bytes()?, password, budget, |plain| {
                    PKey::private_key_from_pkcs8(plain).ok()
                })?
            }
            StoredKey::Unsupported(what) => return Err(StoreError::Unsupported(what.to_owned())),
        };
        let public = self.chain.first().ok_or(StoreError::OtherKey)?.public_key()?;
        if public.public_eq(&key) {
            Ok(Identity { key, chain: self.chain })
        } else {
            Err(StoreError::OtherKey)
        }
    }
}
