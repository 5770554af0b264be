//! JKS and JCEKS, the stores of Java: a list of entries, and then a SHA-1 of the password and that list.

use super::entries::{Store, StoredKey};
use super::error::StoreError;
use super::limits::{CERTIFICATES_MAX, check_count};
use super::pbe::utf16;
use kraftlog_core::codecs::cursor::Reader;
use kraftlog_core::codecs::error::DecodeError;
use openssl::sha::sha1;
use openssl::x509::X509;

const JKS: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];
const JCEKS: [u8; 4] = [0xce; 4];
const KEY: u32 = 1;
const CERTIFICATE: u32 = 2;
/// A serialized Java object, whose length is not stored.
const SECRET_KEY: u32 = 3;
const CHECKSUM_SALT: &[u8] = b"Mighty Aphrodite";

struct Entries<'a> {
    reader: Reader<'a>,
    /// Version 2 has the type before each certificate.
    has_types: bool,
    certificates: usize,
}

impl From<DecodeError> for StoreError {
    fn from(_: DecodeError) -> StoreError {
        StoreError::Damaged
    }
}

pub(super) fn has_magic(bytes: &[u8]) -> bool {
    bytes.starts_with(&JKS) || bytes.starts_with(&JCEKS)
}

pub(super) fn read(bytes: &[u8], password: Option<&str>) -> Result<Store, StoreError> {
    let mut reader = Reader::new(bytes);
    let (_magic, version, count) = (reader.u32()?, reader.u32()?, reader.u32()?);
    if !(1..=2).contains(&version) {
        return Err(StoreError::Unsupported(format!("version {version} of JKS")));
    }
    let (mut entries, mut store) =
        (Entries { reader, has_types: version == 2, certificates: 0 }, Store::default());
    for _ in 0..count {
        entries.read_into(&mut store)?;
    }
    let content = &bytes[..bytes.len() - entries.reader.rest().len()];
    let checksum = entries.reader.take(20)?;
    match password {
        Some(password) if sha1(&[&utf16(password), CHECKSUM_SALT, content].concat()) != checksum => {
            Err(StoreError::Password)
        }
        _ => Ok(store),
    }
}

impl<'a> Entries<'a> {
    fn read_into(&mut self, store: &mut Store) -> Result<(), StoreError> {
        let (tag, _alias, _time) = (self.reader.u32()?, self.text()?, self.reader.i64()?);
        match tag {
            KEY => {
                let key = StoredKey::Encrypted(self.bytes()?.to_vec());
                let chain = (0..self.reader.u32()?).map(|_| self.certificate()).collect::<Result<_, _>>()?;
                store.add_key(key, chain)
            }
            CERTIFICATE => self.certificate().map(|certificate| store.trusted.push(certificate)),
            SECRET_KEY => Err(StoreError::Unsupported("secret keys of JCEKS".to_owned())),
            _ => Err(StoreError::Damaged),
        }
    }

    fn certificate(&mut self) -> Result<X509, StoreError> {
        self.certificates += 1;
        check_count(self.certificates, CERTIFICATES_MAX, "certificates")?;
        if self.has_types {
            self.text()?;
        }
        Ok(X509::from_der(self.bytes()?)?)
    }

    fn text(&mut self) -> Result<&'a [u8], DecodeError> {
        let len = self.reader.u16()?;
        self.reader.take(len.into())
    }

    fn bytes(&mut self) -> Result<&'a [u8], DecodeError> {
        let len = self.reader.u32()?;
        self.reader.take(len as usize)
    }
}
