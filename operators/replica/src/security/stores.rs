//! Finds the truststore and the key store in the settings, and names the setting that is wrong.

use super::java::JavaProperties;
use super::keys::{Keys, SettingError};
use super::plugins::{STORE_TYPES, is_among};
use super::store::{self, Budget, Identity, Store, StoreError, pem};
use kraftlog_core::internal::read_file;
use openssl::x509::X509;
use std::fmt::Display;
use std::path::Path;

const TRUSTSTORE: &str = "ssl.truststore.location";
const JAVA_TRUSTSTORE: &str = "javax.net.ssl.trustStore";
const JAVA_TRUSTSTORE_TYPE: &str = "javax.net.ssl.trustStoreType";
const KEYSTORE: &str = "ssl.keystore.location";
const KEYSTORE_PASSWORD: &str = "ssl.keystore.password";
const KEY_PASSWORD: &str = "ssl.key.password";
const INLINE_TRUSTED: &str = "ssl.truststore.certificates";
const INLINE_KEY: &str = "ssl.keystore.key";
const INLINE_CHAIN: &str = "ssl.keystore.certificate.chain";
/// Java allows 5,000,000 each for the checksum, the certificates, and a key.
const ITERATIONS_MAX: u64 = 15_000_000;

/// The configured certificates, or else those of Java's property, or else those of the system. At least one.
pub(super) fn trusted(keys: &Keys<'_>, java: &JavaProperties) -> Result<Vec<X509>, SettingError> {
    refuse_both(keys, TRUSTSTORE, INLINE_TRUSTED)?;

    let budget = &mut Budget::new(ITERATIONS_MAX);
    let (source, trusted, advice) = if let Some(text) = keys.get(INLINE_TRUSTED)? {
        (INLINE_TRUSTED, inline(keys, INLINE_TRUSTED, text)?.trusted, "set it to certificates in PEM")
    } else if let Some(store) = open(keys, TRUSTSTORE, "ssl.truststore.password", budget)? {
        (
            TRUSTSTORE,
            store.trusted,
            "name a PEM file, or a store into which keytool has imported the certificate",
        )
    } else if java.get(JAVA_TRUSTSTORE_TYPE).is_some_and(|name| !is_among(name, STORE_TYPES)) {
        let cause = format!(
            "it is not set, and the type of -D{JAVA_TRUSTSTORE_TYPE} is not supported; set it to a file with the certificates"
        );
        return Err(keys.error(TRUSTSTORE, cause));
    } else if let Some(path) = java.get(JAVA_TRUSTSTORE) {
        let failed = |cause: &dyn Display| {
            keys.error(
                TRUSTSTORE,
                format!("it is not set, and for the store of -D{JAVA_TRUSTSTORE}: {cause}"),
            )
        };
        let bytes = read_file(Path::new(path)).map_err(|cause| failed(&cause))?;
        let store = store::read(&bytes, java.get("javax.net.ssl.trustStorePassword"), budget);
        (
            TRUSTSTORE,
            store.map_err(|cause| failed(&cause))?.trusted,
            "set it, because the store of Java's property has none",
        )
    } else {
        let of_system = rustls_native_certs::load_native_certs().certs;
        let of_system = of_system.iter().filter_map(|der| X509::from_der(der).ok()).collect();
        (TRUSTSTORE, of_system, "set it, because this system has none")
    };
    if trusted.is_empty() {
        return Err(keys.error(source, format!("no trusted certificate was found; {advice}")));
    }
    Ok(trusted)
}

/// The client certificates. None if no key store is configured, or if it has no key.
pub(super) fn own(keys: &Keys<'_>) -> Result<Vec<Identity>, SettingError> {
    refuse_both(keys, KEYSTORE, INLINE_KEY)?;

    let budget = &mut Budget::new(ITERATIONS_MAX);
    let (source, store) = match keys.get(INLINE_KEY)? {
        Some(key) => {
            (INLINE_KEY, Some(inline(keys, INLINE_KEY, &[key, keys.require(INLINE_CHAIN)?].concat())?))
        }
        None if keys.get(INLINE_CHAIN)?.is_some_and(|chain| !chain.is_empty()) => {
            return Err(
                keys.error(INLINE_CHAIN, format!("{INLINE_KEY} is not set; set it, or remove the chain"))
            );
        }
        None => (KEYSTORE, open(keys, KEYSTORE, KEYSTORE_PASSWORD, budget)?),
    };
    let Some(Store { keys: mut entries, .. }) = store else { return Ok(Vec::new()) };
    if entries.is_empty() {
        return if source == KEYSTORE {
            Ok(Vec::new())
        } else {
            Err(keys.error(source, "it contains no private key"))
        };
    }
    entries.retain(|entry| !entry.chain.is_empty());
    if entries.is_empty() {
        return Err(keys
            .error(if source == INLINE_KEY { INLINE_CHAIN } else { source }, "it contains no certificate"));
    }
    let of_key = keys.get(KEY_PASSWORD)?;
    let password = of_key.or(keys.get(KEYSTORE_PASSWORD)?).unwrap_or_default();
    let failed = |error| match error {
        StoreError::Password if of_key.is_some() => keys.error(KEY_PASSWORD, "it is wrong"),
        StoreError::Password => {
            keys.error(KEY_PASSWORD, "it is not set, and the key has a password of its own")
        }
        error => keys.error(source, error),
    };
    entries.into_iter().map(|entry| entry.unlock(password, budget).map_err(failed)).collect()
}

/// One of the two would be ignored.
fn refuse_both(keys: &Keys<'_>, location: &str, inline: &str) -> Result<(), SettingError> {
    if keys.get(inline)?.is_some() && keys.get(location)?.is_some() {
        return Err(keys.error(location, format!("{inline} is set, too; remove one of them")));
    }
    Ok(())
}

fn inline(keys: &Keys<'_>, key: &str, text: &str) -> Result<Store, SettingError> {
    pem::read(text).map_err(|cause| keys.error(key, cause))
}

fn open(
    keys: &Keys<'_>,
    location: &str,
    password: &str,
    budget: &mut Budget,
) -> Result<Option<Store>, SettingError> {
    let Some(path) = keys.get(location)? else { return Ok(None) };
    if path.is_empty() {
        return Err(keys.error(location, "it is empty; name a file, or remove the line"));
    }
    let bytes = read_file(Path::new(path)).map_err(|cause| keys.error(location, cause))?;
    // A PEM file needs no password, so a provider that fails for it does not matter.
    let value = keys.get(password);
    match store::read(&bytes, value.as_ref().ok().copied().flatten(), budget) {
        Ok(store) => Ok(Some(store)),
        Err(StoreError::Password) if value?.is_none() => {
            Err(keys.error(location, format!("the file needs a password; set {password}")))
        }
        Err(StoreError::Password) => Err(keys.error(location, format!("{password} is wrong"))),
        Err(cause) => Err(keys.error(location, cause)),
    }
}
