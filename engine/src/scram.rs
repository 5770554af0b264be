//! SCRAM credentials from `--add-scram` arguments.
//!
//! This file parses `MECHANISM=[key=value,...]` and derives the keys that Kafka stores (RFC 5802,
//! `ScramFormatter`). Passwords are in buffers that are overwritten when they are dropped and that cannot be
//! printed. No error contains the value of a password. An unknown key after it may be its second half, and one
//! that is no plain word may be a mistyped password, so errors give only the number of such a component.
//!
//! Differences from Kafka: blanks around keys are ignored, `\"` and `\\` are escapes inside double quotes, a
//! repeated key is refused, and messages never repeat text that may be secret.

use base64::Engine as _;
use base64::engine::DecodePaddingMode;
use base64::engine::general_purpose::{GeneralPurpose, GeneralPurposeConfig};
use hmac::{Hmac, Mac};
use sha2::{Digest, Sha256, Sha512};
use std::fmt;

/// The smallest iteration count that Kafka accepts, for both mechanisms.
pub const ITERATIONS_MIN: u32 = 4096;
/// The largest iteration count that Kafka accepts, for both mechanisms.
pub const ITERATIONS_MAX: u32 = 16384;

/// The length of a generated salt. Like those of Kafka, it has characters of `0-9a-z` (a 130-bit number in
/// base 36).
const SALT_CHARS: usize = 26;

/// Padding is optional, as in Java's `Base64.getDecoder()`.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true),
);

/// The hash function of a credential.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ScramMechanism {
    /// `SCRAM-SHA-256`.
    Sha256,
    /// `SCRAM-SHA-512`.
    Sha512,
}

impl ScramMechanism {
    /// Returns the number in `UserScramCredentialRecord.Mechanism`: 1 or 2.
    pub const fn code(self) -> i8 {
        match self {
            ScramMechanism::Sha256 => 1,
            ScramMechanism::Sha512 => 2,
        }
    }

    /// Returns the name in configurations.
    pub const fn name(self) -> &'static str {
        match self {
            ScramMechanism::Sha256 => "SCRAM-SHA-256",
            ScramMechanism::Sha512 => "SCRAM-SHA-512",
        }
    }

    /// Returns `ClientProof` and `ServerSignature` of a login whose `AuthMessage` is `messages` (RFC 5802). As in Kafka, the password
    /// is not normalized.
    pub fn sign(self, password: &str, salt: &[u8], iterations: u32, messages: &str) -> (Vec<u8>, Vec<u8>) {
        let salted = self.salted_password(password.as_bytes(), salt, iterations);
        let (stored_key, server_key) = keys(self, &salted);
        let (client_key, signature) = (self.client_key(&salted), self.hmac(&stored_key, messages.as_bytes()));
        let proof = client_key.0.iter().zip(signature).map(|(key, signature)| key ^ signature).collect();
        (proof, self.hmac(&server_key, messages.as_bytes()))
    }

    /// Returns the name of Kafka's enum constant, for its messages.
    const fn constant(self) -> &'static str {
        match self {
            ScramMechanism::Sha256 => "SCRAM_SHA_256",
            ScramMechanism::Sha512 => "SCRAM_SHA_512",
        }
    }

    fn from_name(name: &str) -> Option<ScramMechanism> {
        [ScramMechanism::Sha256, ScramMechanism::Sha512].into_iter().find(|m| m.name() == name)
    }

    fn salted_password(self, password: &[u8], salt: &[u8], iterations: u32) -> Secret {
        let mut out = match self {
            ScramMechanism::Sha256 => vec![0; 32],
            ScramMechanism::Sha512 => vec![0; 64],
        };
        match self {
            ScramMechanism::Sha256 => pbkdf2::pbkdf2_hmac::<Sha256>(password, salt, iterations, &mut out),
            ScramMechanism::Sha512 => pbkdf2::pbkdf2_hmac::<Sha512>(password, salt, iterations, &mut out),
        }
        Secret(out)
    }

    fn client_key(self, salted: &Secret) -> Secret {
        Secret(self.hmac(&salted.0, b"Client Key"))
    }

    fn hmac(self, key: &[u8], text: &[u8]) -> Vec<u8> {
        match self {
            ScramMechanism::Sha256 => hmac_of::<Hmac<Sha256>>(key, text),
            ScramMechanism::Sha512 => hmac_of::<Hmac<Sha512>>(key, text),
        }
    }

    fn hash(self, text: &[u8]) -> Vec<u8> {
        match self {
            ScramMechanism::Sha256 => Sha256::digest(text).to_vec(),
            ScramMechanism::Sha512 => Sha512::digest(text).to_vec(),
        }
    }
}

fn hmac_of<M: Mac + hmac::digest::KeyInit>(key: &[u8], text: &[u8]) -> Vec<u8> {
    let Ok(mut mac) = M::new_from_slice(key) else {
        unreachable!("HMAC takes keys of any length");
    };
    mac.update(text);
    mac.finalize().into_bytes().to_vec()
}

/// Bytes that are overwritten when dropped and that cannot be printed.
struct Secret(Vec<u8>);

impl Secret {
    /// Returns a copy as text, for values that are not secret.
    fn to_text(&self) -> String {
        String::from_utf8_lossy(&self.0).into_owned()
    }
}

impl Drop for Secret {
    fn drop(&mut self) {
        self.0.fill(0);
        // Without this, the compiler may remove the writes, because nothing reads them.
        std::hint::black_box(&self.0);
    }
}

/// The content of a `UserScramCredentialRecord`. `Debug` does not print the keys, because with them an
/// attacker can impersonate the server and test passwords.
#[derive(Clone, PartialEq, Eq)]
pub struct ScramCredential {
    /// User name.
    pub name: String,
    /// Hash function.
    pub mechanism: ScramMechanism,
    /// Salt. A generated one is the text of a base-36 number, as in Kafka.
    pub salt: Vec<u8>,
    /// `H(HMAC(SaltedPassword, "Client Key"))`.
    pub stored_key: Vec<u8>,
    /// `HMAC(SaltedPassword, "Server Key")`.
    pub server_key: Vec<u8>,
    /// Number of PBKDF2 iterations.
    pub iterations: u32,
}

impl fmt::Debug for ScramCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScramCredential")
            .field("name", &self.name)
            .field("mechanism", &self.mechanism)
            .field("iterations", &self.iterations)
            .finish_non_exhaustive()
    }
}

impl ScramCredential {
    /// Returns true if this credential was made from `password`.
    pub fn verify(&self, password: &str) -> bool {
        let salted = self.mechanism.salted_password(password.as_bytes(), &self.salt, self.iterations);
        let (stored, server) = keys(self.mechanism, &salted);
        stored == self.stored_key && server == self.server_key
    }
}

fn keys(mechanism: ScramMechanism, salted: &Secret) -> (Vec<u8>, Vec<u8>) {
    (mechanism.hash(&mechanism.client_key(salted).0), mechanism.hmac(&salted.0, b"Server Key"))
}

/// The problem of an invalid `--add-scram` argument. `Display` is Kafka's message, without anything that may be part of a password.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum ScramProblem {
    #[error("Failed to find equals sign in SCRAM argument")]
    NoMechanism,
    #[error("The add-scram mechanism {name} is not supported.")]
    UnknownMechanism { name: String },
    #[error("Expected configuration string to start with [")]
    NoOpeningBracket,
    #[error("Expected configuration string to end with ]")]
    NoClosingBracket,
    #[error("No equals sign found in SCRAM component")]
    NoEquals,
    #[error("No closing quote found in SCRAM component")]
    OpenQuote,
    #[error("Unexpected text after the closing quote in SCRAM component")]
    TextAfterQuote,
    #[error("You must supply 'name' to add-scram")]
    NoName,
    #[error("You must supply one of 'password' or 'saltedpassword' to add-scram")]
    NoPassword,
    #[error("The 'password' value must not be empty for add-scram")]
    EmptyPassword,
    #[error("You must supply 'salt' with 'saltedpassword' to add-scram")]
    NoSalt,
    #[error("Failed to decode given salt: {salt}")]
    BadSalt { salt: String },
    #[error("Failed to decode given saltedpassword")]
    BadSaltedPassword,
    #[error("Failed to parse iterations count: {text}")]
    BadIterations { text: String },
    #[error("The 'iterations' value must be >= {ITERATIONS_MIN} for add-scram using {mechanism}")]
    TooFewIterations { mechanism: &'static str },
    #[error("The 'iterations' value must be <= {ITERATIONS_MAX} for add-scram using {mechanism}")]
    TooManyIterations { mechanism: &'static str },
    #[error("Unknown SCRAM configurations: {key}")]
    UnknownKey { key: String },
    #[error("Repeated SCRAM configuration: {key}")]
    Repeated { key: &'static str },
}

/// Parses an `--add-scram` argument and derives its keys. `random` is for a salt that is not given.
///
/// # Errors
/// The problem. If it is in one component between the brackets, it comes with the number of that one, from 1.
pub(crate) fn parse_scram_argument(
    text: &str,
    random: &mut dyn FnMut() -> u64,
) -> Result<ScramCredential, (Option<usize>, ScramProblem)> {
    let (mechanism, components) = split(text).map_err(|problem| (None, problem))?;
    let values = Values::parse(components).map_err(|(component, problem)| (Some(component), problem))?;
    values.credential(mechanism, random).map_err(|problem| (None, problem))
}

/// Returns the mechanism and the text between the brackets.
fn split(text: &str) -> Result<(ScramMechanism, &str), ScramProblem> {
    let (name, config) = text.trim().split_once('=').ok_or(ScramProblem::NoMechanism)?;
    let mechanism = ScramMechanism::from_name(name).ok_or_else(|| {
        // Text that does not look like a mechanism may be a password at the wrong place.
        let is_plain = name.starts_with("SCRAM-") && name.len() <= 20;
        let name = if is_plain { name.escape_default().to_string() } else { "given".to_owned() };
        ScramProblem::UnknownMechanism { name }
    })?;
    let config = config.trim().strip_prefix('[').ok_or(ScramProblem::NoOpeningBracket)?;
    let config = config.strip_suffix(']').ok_or(ScramProblem::NoClosingBracket)?;
    Ok((mechanism, config))
}

/// The values of one argument.
#[derive(Default)]
struct Values {
    name: Option<Secret>,
    password: Option<Secret>,
    salted_password: Option<Secret>,
    salt: Option<Secret>,
    iterations: Option<Secret>,
}

impl Values {
    /// An error has the number of its component.
    fn parse(config: &str) -> Result<Values, (usize, ScramProblem)> {
        let mut values = Values::default();
        let mut secret_seen = false;
        for component in components(config) {
            let Component { number, key, value } = component?;
            let (known_key, slot) = match key {
                "name" => ("name", &mut values.name),
                "password" => ("password", &mut values.password),
                "saltedpassword" => ("saltedpassword", &mut values.salted_password),
                "salt" => ("salt", &mut values.salt),
                "iterations" => ("iterations", &mut values.iterations),
                // A key such as `password:abc` is a password that lacks its equals sign.
                _ if secret_seen
                    || key.contains("password")
                    || !key.bytes().all(|byte| byte.is_ascii_alphabetic()) =>
                {
                    return Err((number, ScramProblem::UnknownKey { key: "(not shown)".to_owned() }));
                }
                _ => {
                    return Err((number, ScramProblem::UnknownKey { key: key.escape_default().to_string() }));
                }
            };
            if slot.is_some() {
                return Err((number, ScramProblem::Repeated { key: known_key }));
            }
            *slot = Some(value);
            secret_seen |= matches!(key, "password" | "saltedpassword");
        }
        Ok(values)
    }

    /// Checks the values in Kafka's order and derives the keys.
    fn credential(
        self,
        mechanism: ScramMechanism,
        random: &mut dyn FnMut() -> u64,
    ) -> Result<ScramCredential, ScramProblem> {
        let name = self.name.map(|name| name.to_text()).filter(|name| !name.is_empty());
        let name = name.ok_or(ScramProblem::NoName)?;
        if self.password.is_none() {
            if self.salted_password.is_none() {
                return Err(ScramProblem::NoPassword);
            }
            if self.salt.is_none() {
                return Err(ScramProblem::NoSalt);
            }
        }
        let iterations = iterations(self.iterations, mechanism)?;
        let salt = match self.salt.map(|salt| salt.to_text()) {
            Some(text) => BASE64
                .decode(&text)
                .map_err(|_| ScramProblem::BadSalt { salt: text.escape_default().to_string() })?,
            None => random_salt(random),
        };
        let salted = match (self.password, self.salted_password) {
            (Some(password), _) if password.0.is_empty() => return Err(ScramProblem::EmptyPassword),
            (Some(password), _) => mechanism.salted_password(&password.0, &salt, iterations),
            (None, salted) => {
                let bytes = salted.and_then(|text| BASE64.decode(&text.0).ok());
                Secret(bytes.filter(|bytes| !bytes.is_empty()).ok_or(ScramProblem::BadSaltedPassword)?)
            }
        };
        let (stored_key, server_key) = keys(mechanism, &salted);
        Ok(ScramCredential { name, mechanism, salt, stored_key, server_key, iterations })
    }
}

fn iterations(value: Option<Secret>, mechanism: ScramMechanism) -> Result<u32, ScramProblem> {
    let Some(value) = value else { return Ok(ITERATIONS_MIN) };
    let text = value.to_text();
    let bad_number = |_| ScramProblem::BadIterations { text: text.escape_default().to_string() };
    let count: i32 = text.trim().parse().map_err(bad_number)?;
    if count < ITERATIONS_MIN.cast_signed() {
        return Err(ScramProblem::TooFewIterations { mechanism: mechanism.constant() });
    }
    if count > ITERATIONS_MAX.cast_signed() {
        return Err(ScramProblem::TooManyIterations { mechanism: mechanism.constant() });
    }
    Ok(count.cast_unsigned())
}

fn random_salt(random: &mut dyn FnMut() -> u64) -> Vec<u8> {
    const DIGITS: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";
    (0..SALT_CHARS).map(|_| DIGITS[(random() % 36) as usize]).collect()
}

struct Component<'a> {
    /// The number of the component, from 1.
    number: usize,
    key: &'a str,
    value: Secret,
}

/// Returns the comma-separated `key=value` pairs. A value in double quotes may contain any character, with
/// `\"` and `\\` for a quote and a backslash. Any other value ends at the next comma.
fn components(config: &str) -> impl Iterator<Item = Result<Component<'_>, (usize, ScramProblem)>> {
    let mut rest = Some(config).filter(|text| !text.trim().is_empty());
    let mut number = 0;
    std::iter::from_fn(move || {
        let text = rest.take()?;
        number += 1;
        Some(component(text).map_err(|problem| (number, problem)).map(|(key, value, after)| {
            rest = after;
            Component { number, key, value }
        }))
    })
}

/// Key, value, and the text after the comma, if there is one.
type Split<'a> = (&'a str, Secret, Option<&'a str>);

fn component(text: &str) -> Result<Split<'_>, ScramProblem> {
    let end = text.find(['=', ',']).filter(|&at| text[at..].starts_with('='));
    let equals = end.ok_or(ScramProblem::NoEquals)?;
    let key = text[..equals].trim();
    let value = &text[equals + 1..];
    let Some(quoted) = value.trim_start().strip_prefix('"') else {
        return Ok(match value.split_once(',') {
            Some((value, after)) => (key, Secret(value.as_bytes().to_vec()), Some(after)),
            None => (key, Secret(value.as_bytes().to_vec()), None),
        });
    };
    // Reserve the space once: a buffer that grows would leave copies of the password in freed memory.
    let mut secret = Secret(Vec::with_capacity(quoted.len()));
    let mut bytes = quoted.bytes().enumerate();
    let end = loop {
        match bytes.next() {
            None => return Err(ScramProblem::OpenQuote),
            Some((at, b'"')) => break at + 1,
            Some((at, b'\\')) if matches!(quoted.as_bytes().get(at + 1), Some(b'"' | b'\\')) => {
                secret.0.extend(bytes.next().map(|(_, byte)| byte));
            }
            Some((_, byte)) => secret.0.push(byte),
        }
    };
    let after = quoted[end..].trim_start();
    match after.strip_prefix(',') {
        Some(after) => Ok((key, secret, Some(after))),
        None if after.is_empty() => Ok((key, secret, None)),
        None => Err(ScramProblem::TextAfterQuote),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(argument: &str) -> Result<ScramCredential, ScramProblem> {
        let mut seed = 7u64;
        let mut random = || {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            seed >> 16
        };
        parse_scram_argument(argument, &mut random).map_err(|(_, problem)| problem)
    }

    fn hex(bytes: &[u8]) -> String {
        bytes.iter().map(|b| format!("{b:02x}")).collect()
    }

    #[test]
    fn keys_are_equal_to_those_that_kafka_stored() {
        // From the fixture formatted-4.4.0/scram, written by Kafka 4.4.0.
        let salt = BASE64.encode("9haboaputv9slvbpko966wzms");
        let alice =
            parse(&format!("SCRAM-SHA-256=[name=alice,iterations=4096,password=alice-secret,salt={salt}]"))
                .unwrap();
        assert_eq!(
            hex(&alice.stored_key),
            "2e7b5efe217fd472b15a540d04095f57ac4379e408fa435945175bf1dacbe5b4"
        );
        assert_eq!(
            hex(&alice.server_key),
            "534cba2e8bb3101c9daecd8f9aa99375fa1e9ef7dad990e6dd267501bf1ef51c"
        );
        let bob = parse(
            "SCRAM-SHA-512=[name=bob,salt=c2FsdHNhbHQ=,\
             saltedpassword=mT0yyUUxnlJaC99HXgRTSYlbuqa4FSGtJCJfTMvjYCE=,iterations=8192]",
        )
        .unwrap();
        assert_eq!((bob.salt.as_slice(), bob.iterations), (&b"saltsalt"[..], 8192));
        assert!(hex(&bob.stored_key).starts_with("39325a234c6b55502bc3630d337e5e18d56fa3b64e6df76607a8f6e5"));
        assert!(hex(&bob.server_key).starts_with("48016d6af2f37be24148c855995c503ae1f999191db2b138"));
    }

    #[test]
    fn passwords_with_separators_and_quotes_are_stored_unchanged() {
        for (argument, name, password) in [
            (r#"SCRAM-SHA-256=[name=alice,password="a,b=c;d"]"#, "alice", "a,b=c;d"),
            ("SCRAM-SHA-512=[name=alice, password=p w, iterations=8192]", "alice", "p w"),
            (r#"SCRAM-SHA-256=[name="al ice",password="q\"q"]"#, "al ice", "q\"q"),
            (r#"SCRAM-SHA-256=[name=a,password="x\\y\z]"]"#, "a", r"x\y\z]"),
            ("SCRAM-SHA-256=[password=a=b,name=a]", "a", "a=b"),
        ] {
            let user = parse(argument).unwrap_or_else(|e| panic!("{argument}: {e}"));
            assert_eq!(user.name, name, "{argument}");
            assert!(user.verify(password), "{argument}");
            assert!(!user.verify("another"), "{argument}");
            assert_eq!(user.salt.len(), 26);
        }
        let pre =
            parse(r#"SCRAM-SHA-512=[name=alice,iterations=8192,salt="c2FsdA==",saltedpassword="cHc="]"#);
        assert_eq!(pre.map(|u| u.salt), Ok(b"salt".to_vec()));
    }

    #[test]
    fn errors_have_the_message_of_kafka_and_never_the_password() {
        for (argument, text) in [
            ("SCRAM-SHA-256[s3cret]", "Failed to find equals sign in SCRAM argument"),
            (
                "SCRAM-SHA-1=[name=alice,password=s3cret]",
                "The add-scram mechanism SCRAM-SHA-1 is not supported.",
            ),
            ("s3cret=x", "The add-scram mechanism given is not supported."),
            ("SCRAM-SHA-256=name=alice,password=s3cret", "Expected configuration string to start with ["),
            ("SCRAM-SHA-256=[name=alice,password=s3cret", "Expected configuration string to end with ]"),
            ("SCRAM-SHA-256=[name=alice,password=a,s3cret]", "No equals sign found in SCRAM component"),
            ("SCRAM-SHA-256=[password=s3cret]", "You must supply 'name' to add-scram"),
            (
                "SCRAM-SHA-256=[name=alice]",
                "You must supply one of 'password' or 'saltedpassword' to add-scram",
            ),
            (
                "SCRAM-SHA-512=[name=alice,saltedpassword=\"s3cret\"]",
                "You must supply 'salt' with 'saltedpassword' to add-scram",
            ),
            ("SCRAM-SHA-256=[name=a,password=s3cret,salt=??]", "Failed to decode given salt: ??"),
            ("SCRAM-SHA-256=[name=a,password=s3cret,iterations=x]", "Failed to parse iterations count: x"),
            (
                "SCRAM-SHA-256=[name=a,password=s3cret,iterations=4095]",
                "The 'iterations' value must be >= 4096 for add-scram using SCRAM_SHA_256",
            ),
            (
                "SCRAM-SHA-512=[name=a,password=s3cret,iterations=16385]",
                "The 'iterations' value must be <= 16384 for add-scram using SCRAM_SHA_512",
            ),
            ("SCRAM-SHA-256=[foo=1,name=a,password=s3cret]", "Unknown SCRAM configurations: foo"),
            ("SCRAM-SHA-256=[name=a,password=a,s3cret=b]", "Unknown SCRAM configurations: (not shown)"),
            ("SCRAM-SHA-256=[name=a,pasword:s3cret=b]", "Unknown SCRAM configurations: (not shown)"),
            ("SCRAM-SHA-256=[name=a,passwordsecret=b]", "Unknown SCRAM configurations: (not shown)"),
            ("SCRAM-SHA-256=[name=a,password=\"s3cret]", "No closing quote found in SCRAM component"),
        ] {
            let error = parse(argument).err().unwrap_or_else(|| panic!("{argument} was accepted"));
            assert_eq!(error.to_string(), text, "{argument}");
            assert!(!format!("{error:?}").contains("s3cret"), "{argument}");
        }
    }
}
