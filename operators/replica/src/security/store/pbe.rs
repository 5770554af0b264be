//! Encryption and checksums with a password: the schemes of RFC 8018, of RFC 7292, and the two of Java's own stores.

use super::ber::Ber;
use super::error::StoreError;
use openssl::asn1::Asn1Object;
use openssl::cipher::Cipher;
use openssl::cipher_ctx::CipherCtx;
use openssl::error::ErrorStack;
use openssl::hash::{Hasher, MessageDigest};
use openssl::lib_ctx::LibCtx;
use openssl::pkcs5::{pbkdf2_hmac, scrypt};
use openssl::pkey::PKey;
use openssl::provider::Provider;
use openssl::sha::sha1;
use openssl::sign::Signer;

const PBES2: &str = "1.2.840.113549.1.5.13";
const PBKDF2: &str = "1.2.840.113549.1.5.12";
const SCRYPT: &str = "1.3.6.1.4.1.11591.4.11";
const JKS: &str = "1.3.6.1.4.1.42.2.17.1.1";
const JCEKS: &str = "1.3.6.1.4.1.42.2.19.1";
const SCRYPT_BYTES_MAX: u64 = 256 << 20;
const SALT_BYTES_MAX: usize = 1024;

/// What RFC 7292 derives from a password.
#[derive(Clone, Copy)]
enum Purpose {
    Key = 1,
    Iv = 2,
    Mac = 3,
}

/// The iterations of a hash that one file may still ask for.
pub(crate) struct Budget {
    max: u64,
    used: u64,
}

impl Budget {
    pub(crate) fn new(max: u64) -> Budget {
        Budget { max, used: 0 }
    }

    fn take(&mut self, iterations: u64) -> Result<usize, StoreError> {
        self.used = self.used.saturating_add(iterations);
        let iterations = usize::try_from(iterations).ok().filter(|_| self.used <= self.max);
        iterations.ok_or(StoreError::TooMany(self.max, "iterations for its passwords"))
    }

    /// The first two fields of the parameters of each scheme.
    fn salt_and_iterations(&mut self, parameters: Ber<'_>) -> Result<(Vec<u8>, usize), StoreError> {
        let [salt, iterations] = parameters.fields()?;
        Ok((salt_of(salt)?, self.take(iterations.number()?.max(1).into())?))
    }
}

/// A wrong password can give a valid padding. So the password is right only if `parse` takes the result.
pub(super) fn decrypt<T>(
    algorithm: Ber<'_>,
    data: &[u8],
    password: &str,
    budget: &mut Budget,
    parse: impl Fn(&[u8]) -> Option<T>,
) -> Result<T, StoreError> {
    let [scheme] = algorithm.fields()?;
    let scheme = scheme.oid()?;
    if scheme == JKS {
        return decrypt_jks(data, password).and_then(|plain| parse(&plain)).ok_or(StoreError::Password);
    }
    let [_, parameters] = algorithm.fields()?;
    let (md5, sha1) = (MessageDigest::md5(), MessageDigest::sha1());
    let (cipher, derived) = match (&*scheme, scheme.strip_prefix("1.2.840.113549.1.12.1.")) {
        (PBES2, _) => pbes2(parameters, password, budget)?,
        (JCEKS, _) => ("DES-EDE3-CBC", vec![jceks(parameters, password, budget)?]),
        ("1.2.840.113549.1.5.3", _) => ("DES-CBC", vec![pbes1(md5, parameters, password, budget)?]),
        ("1.2.840.113549.1.5.6", _) => ("RC2-64-CBC", vec![pbes1(md5, parameters, password, budget)?]),
        ("1.2.840.113549.1.5.10", _) => ("DES-CBC", vec![pbes1(sha1, parameters, password, budget)?]),
        ("1.2.840.113549.1.5.11", _) => ("RC2-64-CBC", vec![pbes1(sha1, parameters, password, budget)?]),
        (_, Some("1")) => ("RC4", pkcs12(16, parameters, password, budget)?),
        (_, Some("2")) => ("RC4-40", pkcs12(5, parameters, password, budget)?),
        (_, Some("3")) => ("DES-EDE3-CBC", pkcs12(24, parameters, password, budget)?),
        (_, Some("4")) => ("DES-EDE-CBC", pkcs12(16, parameters, password, budget)?),
        (_, Some("5")) => ("RC2-CBC", pkcs12(16, parameters, password, budget)?),
        (_, Some("6")) => ("RC2-40-CBC", pkcs12(5, parameters, password, budget)?),
        _ => return Err(unsupported(&scheme)),
    };
    // A context of our own, so that the old ciphers do not become available to the TLS of the program.
    let library = LibCtx::new()?;
    let _providers = ["default", "legacy"].map(|name| Provider::load(Some(&library), name));
    let cipher = Cipher::fetch(Some(&library), cipher, None)
        .map_err(|_| StoreError::Unsupported(cipher.to_owned()))?;
    let mut plain = derived.iter().filter_map(|key_and_iv| decipher(&cipher, key_and_iv, data));
    plain.find_map(|plain| parse(&plain)).ok_or(StoreError::Password)
}

/// Checks the `MacData` of a PKCS12 file.
pub(super) fn check_mac(
    mac: Ber<'_>,
    content: &[u8],
    password: &str,
    budget: &mut Budget,
) -> Result<(), StoreError> {
    let fields = mac.items()?;
    let [digest, salt, ref iterations @ ..] = fields[..] else { return Err(StoreError::Damaged) };
    let [algorithm, expected] = digest.fields()?;
    let [hash] = algorithm.fields()?;
    let hash = hash.oid()?;
    // The other hashes of OpenSSL have no fixed size.
    let is_usual = hash.starts_with("2.16.840.1.101.3.4.2.")
        || ["1.3.14.3.2.26", "1.2.840.113549.2.5"].contains(&&*hash);
    let found = MessageDigest::from_nid(Asn1Object::from_str(&hash)?.nid());
    let hash = found
        .filter(|found| is_usual && (1..=64).contains(&found.size()))
        .ok_or_else(|| unsupported(&hash))?;
    let iterations =
        budget.take(iterations.first().map_or(Ok(1), |number| number.number())?.max(1).into())?;
    for password in pkcs12_passwords(password) {
        let key = pkcs12_derive(hash, &password, &salt_of(salt)?, iterations, Purpose::Mac, hash.size())?;
        let key = PKey::hmac(&key)?;
        if Signer::new(hash, &key)?.sign_oneshot_to_vec(content)? == expected.bytes()? {
            return Ok(());
        }
    }
    Err(StoreError::Password)
}

pub(super) fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_be_bytes).collect()
}

fn decipher(cipher: &Cipher, key_and_iv: &[u8], data: &[u8]) -> Option<Vec<u8>> {
    let (key, rest) = key_and_iv.split_at_checked(cipher.key_length())?;
    let (mut context, mut plain) = (CipherCtx::new().ok()?, Vec::new());
    let iv = rest.get(..cipher.iv_length())?;
    context.decrypt_init(Some(cipher), Some(key), Some(iv).filter(|iv| !iv.is_empty())).ok()?;
    context.cipher_update_vec(data, &mut plain).ok()?;
    context.cipher_final_vec(&mut plain).ok()?;
    Some(plain)
}

fn pbes2(
    parameters: Ber<'_>,
    password: &str,
    budget: &mut Budget,
) -> Result<(&'static str, Vec<Vec<u8>>), StoreError> {
    let [derivation, encryption] = parameters.fields()?;
    let ([function, parameters], [cipher, iv]) = (derivation.fields()?, encryption.fields()?);
    let (cipher, key_bytes) = match &*cipher.oid()? {
        "2.16.840.1.101.3.4.1.2" => ("AES-128-CBC", 16),
        "2.16.840.1.101.3.4.1.22" => ("AES-192-CBC", 24),
        "2.16.840.1.101.3.4.1.42" => ("AES-256-CBC", 32),
        "1.2.840.113549.3.7" => ("DES-EDE3-CBC", 24),
        other => return Err(unsupported(other)),
    };
    let mut key = vec![0; key_bytes];
    match &*function.oid()? {
        PBKDF2 => {
            let (salt, iterations) = budget.salt_and_iterations(parameters)?;
            // The length of the key may be before the hash.
            let hash = parameters.items()?.into_iter().skip(2).find_map(|field| field.fields().ok());
            let hash = hash.map_or(Ok(MessageDigest::sha1()), |[hmac]| hash_of_hmac(&hmac.oid()?))?;
            pbkdf2_hmac(password.as_bytes(), &salt, iterations, hash, &mut key)?;
        }
        SCRYPT => {
            let [salt, n, r, p] = parameters.fields()?;
            let [n, r, p] = [n.number()?, r.number()?, p.number()?].map(u64::from);
            budget.take((n * r).saturating_mul(p))?;
            scrypt(password.as_bytes(), &salt_of(salt)?, n, r, p, SCRYPT_BYTES_MAX, &mut key)?;
        }
        other => return Err(unsupported(other)),
    }
    Ok((cipher, vec![[key, iv.bytes()?].concat()]))
}

fn hash_of_hmac(oid: &str) -> Result<MessageDigest, StoreError> {
    match oid.strip_prefix("1.2.840.113549.2.") {
        Some("7") => Ok(MessageDigest::sha1()),
        Some("8") => Ok(MessageDigest::sha224()),
        Some("9") => Ok(MessageDigest::sha256()),
        Some("10") => Ok(MessageDigest::sha384()),
        Some("11") => Ok(MessageDigest::sha512()),
        _ => Err(unsupported(oid)),
    }
}

fn pbes1(
    hash: MessageDigest,
    parameters: Ber<'_>,
    password: &str,
    budget: &mut Budget,
) -> Result<Vec<u8>, StoreError> {
    let (salt, iterations) = budget.salt_and_iterations(parameters)?;
    Ok(repeat(hash, [password.as_bytes(), &salt].concat(), &[], iterations)?)
}

/// Java's `PBEWithMD5AndTripleDES`, which hashes each half of the salt with the password.
fn jceks(parameters: Ber<'_>, password: &str, budget: &mut Budget) -> Result<Vec<u8>, StoreError> {
    let (salt, iterations) = budget.salt_and_iterations(parameters)?;
    let (first, second) = salt.split_at(salt.len() / 2);
    let derive = |half: &[u8]| repeat(MessageDigest::md5(), half.to_vec(), password.as_bytes(), iterations);
    Ok([derive(first)?, derive(second)?].concat())
}

/// The data is a salt, the key under a chain of hashes, and a hash of the key.
fn decrypt_jks(data: &[u8], password: &str) -> Option<Vec<u8>> {
    let (salt, rest) = data.split_first_chunk::<20>()?;
    let (encrypted, checksum) = rest.split_last_chunk::<20>()?;
    let password = utf16(password);
    let hashes = std::iter::successors(Some(*salt), |last| Some(sha1(&[&password, &last[..]].concat())));
    let plain =
        Vec::from_iter(encrypted.iter().zip(hashes.skip(1).flatten()).map(|(byte, mask)| byte ^ mask));
    (sha1(&[&password[..], &plain].concat()) == *checksum).then_some(plain)
}

fn pkcs12(
    key_bytes: usize,
    parameters: Ber<'_>,
    password: &str,
    budget: &mut Budget,
) -> Result<Vec<Vec<u8>>, StoreError> {
    let (salt, iterations) = budget.salt_and_iterations(parameters)?;
    let of_password = |password: Vec<u8>| {
        let derive =
            |purpose, len| pkcs12_derive(MessageDigest::sha1(), &password, &salt, iterations, purpose, len);
        Ok([derive(Purpose::Key, key_bytes)?, derive(Purpose::Iv, 8)?].concat())
    };
    pkcs12_passwords(password).map(of_password).collect()
}

/// Programs write an empty password with or without the zero that ends it.
fn pkcs12_passwords(password: &str) -> impl Iterator<Item = Vec<u8>> {
    std::iter::once(utf16(&format!("{password}\0"))).chain(password.is_empty().then(Vec::new))
}

/// RFC 7292, appendix B.2.
fn pkcs12_derive(
    hash: MessageDigest,
    password: &[u8],
    salt: &[u8],
    iterations: usize,
    purpose: Purpose,
    len: usize,
) -> Result<Vec<u8>, ErrorStack> {
    let block = hash.block_size();
    let blocks = |bytes: &[u8]| {
        Vec::from_iter(bytes.iter().copied().cycle().take(bytes.len().next_multiple_of(block)))
    };
    let (mut input, mut derived) = ([blocks(salt), blocks(password)].concat(), Vec::new());
    while derived.len() < len {
        let next = repeat(hash, [&vec![purpose as u8; block][..], &input].concat(), &[], iterations)?;
        let summand = blocks(&next);
        for number in input.chunks_mut(block) {
            let mut carry = 1;
            for (byte, more) in number.iter_mut().zip(&summand).rev() {
                [carry, *byte] = (u16::from(*byte) + u16::from(*more) + u16::from(carry)).to_be_bytes();
            }
        }
        derived.extend(next);
    }
    derived.truncate(len);
    Ok(derived)
}

/// Hashes the value with the suffix, then the result with the suffix, and so on.
fn repeat(
    hash: MessageDigest,
    mut value: Vec<u8>,
    suffix: &[u8],
    times: usize,
) -> Result<Vec<u8>, ErrorStack> {
    let mut hasher = Hasher::new(hash)?;
    for _ in 0..times {
        hasher.update(&value)?;
        hasher.update(suffix)?;
        value = hasher.finish()?.to_vec();
    }
    Ok(value)
}

fn salt_of(field: Ber<'_>) -> Result<Vec<u8>, StoreError> {
    Some(field.bytes()?).filter(|salt| salt.len() <= SALT_BYTES_MAX).ok_or(StoreError::Damaged)
}

fn unsupported(oid: &str) -> StoreError {
    let name = Asn1Object::from_str(oid).ok().and_then(|object| object.nid().long_name().ok());
    let name = name.filter(|name| *name != "undefined");
    StoreError::Unsupported(format!("the algorithm {:.60}", name.unwrap_or(oid)))
}
