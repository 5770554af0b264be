//! PEM. In a properties file it has lost its line ends, which the reader of OpenSSL needs.

use super::entries::{Store, StoredKey};
use super::error::StoreError;
use super::limits::{CERTIFICATES_MAX, check_count};
use base64::prelude::{BASE64_STANDARD, Engine};
use openssl::x509::X509;

pub(super) const BEGIN: &str = "-----BEGIN ";

/// All certificates are trusted, and all are the chain of the first key.
pub(crate) fn read(text: &str) -> Result<Store, StoreError> {
    let (mut store, mut key) = (Store::default(), None);
    for section in text.split(BEGIN).skip(1) {
        let Some((label, rest)) = section.split_once("-----") else { continue };
        let Some((content, _)) = rest.split_once("-----END ") else { continue };
        let bytes = BASE64_STANDARD.decode(String::from_iter(content.split_whitespace())).ok();
        if label.ends_with("CERTIFICATE") {
            // A bundle of a system may have a certificate that OpenSSL does not take.
            store.trusted.extend(bytes.and_then(|bytes| X509::from_der(&bytes).ok()));
            check_count(store.trusted.len(), CERTIFICATES_MAX, "certificates")?;
        } else if label.ends_with("PRIVATE KEY") && key.is_none() {
            key = match bytes {
                _ if content.contains("DEK-Info:") => {
                    Some(StoredKey::Unsupported("the encryption of OpenSSL from before PKCS8"))
                }
                Some(bytes) if label.starts_with("ENCRYPTED") => Some(StoredKey::Encrypted(bytes)),
                bytes => bytes.map(StoredKey::Plain),
            };
        }
    }
    if let Some(key) = key {
        store.add_key(key, store.trusted.clone())?;
    }
    Ok(store)
}
