//! PKCS12 (RFC 7292): parts, which may be encrypted, with bags that have one key or one certificate each. Entries are made of them as in Java.

use super::ber::Ber;
use super::entries::{Store, StoredKey};
use super::error::StoreError;
use super::limits::{CERTIFICATES_MAX, KEYS_MAX, check_count};
use super::pbe::{self, Budget};
use openssl::x509::{X509, X509VerifyResult};

const PLAIN_PART: &str = "1.2.840.113549.1.7.1";
const ENCRYPTED_PART: &str = "1.2.840.113549.1.7.6";
const KEY_BAG: &str = "1.2.840.113549.1.12.10.1.1";
const ENCRYPTED_KEY_BAG: &str = "1.2.840.113549.1.12.10.1.2";
const CERTIFICATE_BAG: &str = "1.2.840.113549.1.12.10.1.3";
const NAME: &str = "1.2.840.113549.1.9.20";
const KEY_ID: &str = "1.2.840.113549.1.9.21";
const TRUSTED_BY_JAVA: &str = "2.16.840.1.113894.746875.1.1";
const SEQUENCE: u8 = 0x30;
const CHAIN_MAX: usize = 16;

#[derive(Default)]
struct Attributes {
    name: Option<Vec<u8>>,
    key_id: Option<Vec<u8>>,
    is_trusted: bool,
}

#[derive(Default)]
struct Bags {
    keys: Vec<(StoredKey, Attributes)>,
    certificates: Vec<(X509, Attributes)>,
}

pub(super) fn read(bytes: &[u8], password: Option<&str>, budget: &mut Budget) -> Result<Store, StoreError> {
    let has_version_3 =
        bytes.first() == Some(&SEQUENCE) && bytes.windows(3).take(7).any(|at| at == [2, 1, 3]);
    if !has_version_3 {
        return Err(StoreError::UnknownType);
    }
    let fields = Ber(bytes).items()?;
    let [_, content, ref mac @ ..] = fields[..] else { return Err(StoreError::Damaged) };
    let [kind, content] = content.fields()?;
    if kind.oid()? != PLAIN_PART {
        return Err(StoreError::Unsupported("a signature in place of a password".to_owned()));
    }
    let content = content.untagged()?.bytes()?;
    if let (Some(password), Some(mac)) = (password, mac.first()) {
        pbe::check_mac(*mac, &content, password, budget)?;
    }
    let mut bags = Bags::default();
    for part in Ber(&content).items()? {
        let [kind, part] = part.fields()?;
        match &*kind.oid()? {
            PLAIN_PART => bags.add(&part.untagged()?.bytes()?)?,
            ENCRYPTED_PART => {
                let [_version, encrypted] = part.untagged()?.fields()?;
                let [_kind, algorithm, data] = encrypted.fields()?;
                let is_list = |plain: &[u8]| {
                    (plain.first() == Some(&SEQUENCE) && Ber(plain).items().is_ok()).then(|| plain.to_vec())
                };
                let password = password.unwrap_or_default();
                bags.add(&pbe::decrypt(algorithm, &data.bytes()?, password, budget, is_list)?)?;
            }
            _ => return Err(StoreError::Unsupported("encryption with a public key".to_owned())),
        }
    }
    bags.into_store()
}

impl Bags {
    fn add(&mut self, part: &[u8]) -> Result<(), StoreError> {
        for bag in Ber(part).items()? {
            let fields = bag.items()?;
            let [kind, value, ref attributes @ ..] = fields[..] else { return Err(StoreError::Damaged) };
            let attributes =
                attributes.first().copied().map(Attributes::read).transpose()?.unwrap_or_default();
            let value = value.untagged()?;
            match &*kind.oid()? {
                KEY_BAG => self.keys.push((StoredKey::Plain(value.0.to_vec()), attributes)),
                ENCRYPTED_KEY_BAG => self.keys.push((StoredKey::Encrypted(value.0.to_vec()), attributes)),
                CERTIFICATE_BAG => {
                    let [_kind, certificate] = value.fields()?;
                    self.certificates.push((X509::from_der(&certificate.untagged()?.bytes()?)?, attributes));
                }
                // Secrets and lists of revoked certificates.
                _ => {}
            }
            check_count(self.keys.len(), KEYS_MAX, "keys")?;
            check_count(self.certificates.len(), CERTIFICATES_MAX, "certificates")?;
        }
        Ok(())
    }

    fn into_store(self) -> Result<Store, StoreError> {
        let Bags { keys, certificates } = self;
        let trusted = certificates.iter().filter(|(_, attributes)| attributes.is_trusted);
        let mut store =
            Store { trusted: trusted.map(|(found, _)| found.clone()).collect(), keys: Vec::new() };
        for (key, own) in keys {
            let find =
                |fits: &dyn Fn(&Attributes) -> bool| certificates.iter().find(|(_, other)| fits(other));
            let first = find(&|other| own.key_id.is_some() && other.key_id == own.key_id)
                .or_else(|| find(&|other| own.name.is_some() && other.name == own.name))
                .or_else(|| find(&|other| own.key_id.is_none() && !other.is_trusted));
            store.add_key(key, first.map(|(first, _)| chain(first, &certificates)).unwrap_or_default())?;
        }
        Ok(store)
    }
}

impl Attributes {
    fn read(set: Ber<'_>) -> Result<Attributes, StoreError> {
        let mut attributes = Attributes::default();
        for attribute in set.items()? {
            let [kind, values] = attribute.fields()?;
            match &*kind.oid()? {
                NAME => attributes.name = Some(values.0.to_vec()),
                KEY_ID => attributes.key_id = Some(values.0.to_vec()),
                TRUSTED_BY_JAVA => attributes.is_trusted = true,
                _ => {}
            }
        }
        Ok(attributes)
    }
}

/// The file has no order. Two CAs may have signed each other, so no certificate is taken twice.
fn chain(first: &X509, all: &[(X509, Attributes)]) -> Vec<X509> {
    let mut chain = vec![first.clone()];
    while let Some(last) = chain.last().filter(|_| chain.len() < CHAIN_MAX) {
        let mut issuers =
            all.iter().map(|(other, _)| other).filter(|other| other.issued(last) == X509VerifyResult::OK);
        match issuers.find(|issuer| !chain.contains(issuer)) {
            Some(issuer) if last.issued(last) != X509VerifyResult::OK => chain.push(issuer.clone()),
            _ => break,
        }
    }
    chain
}
