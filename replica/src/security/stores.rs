//! Certificates and keys, in PEM or PKCS12. The content of a file decides its type: Java also reads PKCS12 where JKS is configured.

use super::keys::{Keys, SettingError};
use base64::prelude::{BASE64_STANDARD, Engine};
use kraftlog::settings::read_file;
use p12_keystore::{KeyStore, KeyStoreEntry};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use std::path::Path;

pub(super) const TRUSTSTORE: &str = "ssl.truststore.location";
pub(super) const KEYSTORE: &str = "ssl.keystore.location";
pub(super) const INLINE_TRUSTED: &str = "ssl.truststore.certificates";
pub(super) const INLINE_KEY: &str = "ssl.keystore.key";
const INLINE_CHAIN: &str = "ssl.keystore.certificate.chain";
const JKS_MAGIC: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];

type Certificates = Vec<CertificateDer<'static>>;

enum Store {
    Pem(String),
    Pkcs12(KeyStore),
}

/// The trusted certificates, if they are configured.
pub(super) fn trusted(keys: &Keys<'_>) -> Result<Option<Certificates>, SettingError> {
    if let Some(text) = keys.get(INLINE_TRUSTED)? {
        return Ok(Some(certificates(text)));
    }
    Ok(open(keys, TRUSTSTORE, "ssl.truststore.password")?.map(|store| match store {
        Store::Pem(text) => certificates(&text),
        Store::Pkcs12(store) => {
            let found = store.entries().filter_map(|(_, entry)| match entry {
                KeyStoreEntry::Certificate(certificate) => Some(certificate),
                KeyStoreEntry::PrivateKeyChain(own) => own.chain().first(),
                _ => None,
            });
            found.map(|certificate| certificate.as_der().to_vec().into()).collect()
        }
    }))
}

/// The client certificate with its chain and its key, if they are configured.
pub(super) fn own(keys: &Keys<'_>) -> Result<Option<(Certificates, PrivateKeyDer<'static>)>, SettingError> {
    let (source, store) = match keys.get(INLINE_KEY)? {
        Some(key) => (INLINE_KEY, Some(Store::Pem([key, keys.require(INLINE_CHAIN)?].concat()))),
        None => (KEYSTORE, open(keys, KEYSTORE, "ssl.keystore.password")?),
    };
    let found = match store {
        None => return Ok(None),
        Some(Store::Pem(text)) => private_key(keys, &text)?.map(|key| (certificates(&text), key)),
        Some(Store::Pkcs12(store)) => store.private_key_chain().map(|(_, own)| {
            (
                own.chain().iter().map(|certificate| certificate.as_der().to_vec().into()).collect(),
                own.key().to_vec(),
            )
        }),
    };
    let (chain, key) = found.ok_or_else(|| keys.error(source, "it contains no private key"))?;
    if chain.is_empty() {
        let source = if source == INLINE_KEY { INLINE_CHAIN } else { source };
        return Err(keys.error(source, "it contains no certificate"));
    }
    Ok(Some((chain, PrivateKeyDer::try_from(key).map_err(|cause| keys.error(source, cause))?)))
}

fn open(keys: &Keys<'_>, location: &str, password: &str) -> Result<Option<Store>, SettingError> {
    let Some(path) = keys.get(location)? else { return Ok(None) };
    let bytes = read_file(Path::new(path)).map_err(|cause| keys.error(location, cause))?;
    if bytes.starts_with(&JKS_MAGIC) {
        let path = path.replace('\'', r"'\''");
        let command = format!(
            "keytool -importkeystore -srckeystore '{path}' -destkeystore '{path}.p12' -deststoretype PKCS12"
        );
        return Err(keys.error(
            location,
            format!("JKS files are not supported; convert it, and use the new file: {command}"),
        ));
    }
    let text = String::from_utf8_lossy(&bytes);
    if text.contains("-----BEGIN ") {
        return Ok(Some(Store::Pem(text.into_owned())));
    }
    let store = KeyStore::from_pkcs12(&bytes, keys.get(password)?.unwrap_or_default());
    let failed = |cause| {
        keys.error(location, format!("{password} is wrong, or the file is neither PEM nor PKCS12 ({cause})"))
    };
    Ok(Some(Store::Pkcs12(store.map_err(failed)?)))
}

fn private_key(keys: &Keys<'_>, text: &str) -> Result<Option<Vec<u8>>, SettingError> {
    const PASSWORD: &str = "ssl.key.password";
    let Some((label, der)) = sections(text).find(|(label, _)| label.ends_with("PRIVATE KEY")) else {
        return Ok(None);
    };
    if !label.starts_with("ENCRYPTED") {
        return Ok(Some(der));
    }
    let password = keys.require(PASSWORD)?;
    let key = pkcs8::EncryptedPrivateKeyInfo::try_from(&der[..]).and_then(|key| key.decrypt(password));
    let advice = "it is wrong, or the key is not encrypted with AES; convert such a key with: openssl pkcs8 -topk8 -v2 aes256";
    Ok(Some(key.map_err(|_| keys.error(PASSWORD, advice))?.as_bytes().to_vec()))
}

fn certificates(text: &str) -> Certificates {
    sections(text).filter(|(label, _)| *label == "CERTIFICATE").map(|(_, der)| der.into()).collect()
}

/// Label and content of each section. In a properties file, PEM has lost its line ends, which the reader of rustls needs.
fn sections(text: &str) -> impl Iterator<Item = (&str, Vec<u8>)> {
    text.split("-----BEGIN ").skip(1).filter_map(|section| {
        let (label, rest) = section.split_once("-----")?;
        let content: String = rest.split_once("-----END ")?.0.split_whitespace().collect();
        Some((label, BASE64_STANDARD.decode(content).ok()?))
    })
}
