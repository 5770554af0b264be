//! The keys of `age`, and the streams that use them.
#![expect(deprecated, reason = "age prefers post-quantum keys, but the keys of our users are of X25519")]

use crate::error::{ArchiveFault, BackupError};
use age::{DecryptError, Decryptor, Encryptor, x25519};
use std::fmt;
use std::fs::File;
use std::io::{self, BufRead, Read, Write};
use std::path::Path;
use std::str::FromStr;

pub(crate) const AGE_MAGIC: &[u8] = b"age-encryption.org/";
pub(crate) const ARMOR_MAGIC: &[u8] = b"-----BEGIN AGE ENCRYPTED FILE-----";
pub(crate) const RECIPIENTS_MAX: usize = 100;
/// The time to parse a header grows with the square of its size.
const HEADER_BYTES_MAX: u64 = 16 << 10;

/// The public key of somebody who may read backups: `age1...`.
#[derive(Debug, Clone)]
pub struct Recipient(x25519::Recipient);

/// Secret keys. The default has none.
#[derive(Default)]
pub struct Identities(Vec<x25519::Identity>);

impl Recipient {
    /// Reads a file with one public key in each line, as `age --recipients-file` does. Empty lines and comments with `#` are skipped.
    ///
    /// # Errors
    /// The file cannot be read, has no key, or has a line that is none.
    pub fn read_file(path: &Path) -> Result<Vec<Recipient>, BackupError> {
        let text = kraftlog_core::internal::read_text(path)?;
        let refused = |line, cause| BackupError::RecipientsFile {
            path: path.to_path_buf(),
            line,
            source: Box::new(cause),
        };

        let keys =
            key_lines(&text).map(|(line, number)| line.parse().map_err(|cause| refused(number, cause)));
        let keys = keys.collect::<Result<Vec<_>, _>>()?;
        // Without a recipient, the backups would not be encrypted.
        if keys.is_empty() {
            return Err(BackupError::NoRecipient { path: path.to_path_buf() });
        }
        Ok(keys)
    }
}

impl FromStr for Recipient {
    type Err = BackupError;

    /// The error does not repeat the text, which may be a secret.
    fn from_str(text: &str) -> Result<Recipient, BackupError> {
        if text.to_ascii_uppercase().contains("AGE-SECRET-KEY-") {
            return Err(BackupError::SecretAsRecipient);
        }
        in_case(text.trim(), str::to_ascii_lowercase)
            .parse()
            .map(Recipient)
            .map_err(|_| BackupError::InvalidRecipient)
    }
}

impl fmt::Display for Recipient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Debug for Identities {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Identities({})", self.0.len())
    }
}

impl Identities {
    /// Adds the keys of a file of `age-keygen`: one in each line. Empty lines and comments with `#` are skipped.
    ///
    /// # Errors
    /// The file cannot be read, has no key, or has a line that is none.
    pub fn add_file(&mut self, path: &Path) -> Result<(), BackupError> {
        if is_encrypted_file(path) {
            return Err(BackupError::EncryptedIdentity { path: path.to_path_buf() });
        }
        let text = kraftlog_core::internal::read_text(path)?;
        let refused = |line| BackupError::InvalidIdentity { path: path.to_path_buf(), line };

        let keys = key_lines(&text).map(|(line, number)| {
            in_case(line, str::to_ascii_uppercase).parse().map_err(|_| refused(Some(number)))
        });
        let keys = keys.collect::<Result<Vec<_>, _>>()?;
        if keys.is_empty() {
            return Err(refused(None));
        }
        self.0.extend(keys);
        Ok(())
    }

    /// True without a key.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn decrypt<R: BufRead>(&self, mut input: R) -> Result<impl Read + use<R>, ArchiveFault> {
        if self.is_empty() {
            return Err(ArchiveFault::NeedsKey);
        }
        let mut head = Vec::new();
        let read = input.by_ref().take(HEADER_BYTES_MAX).read_to_end(&mut head);
        read.map_err(|error| ArchiveFault::Unreadable(error.to_string()))?;
        let last_line = head.split_inclusive(|byte| *byte == b'\n').find(|line| line.starts_with(b"--- "));
        if !last_line.is_some_and(|line| line.ends_with(b"\n")) {
            return Err(ArchiveFault::Unreadable("the header of its encryption has no end".to_owned()));
        }
        Decryptor::new_buffered(io::Cursor::new(head).chain(input))
            .and_then(|decryptor| decryptor.decrypt(self.0.iter().map(|key| key as _)))
            .map_err(|error| match error {
                DecryptError::NoMatchingKeys => ArchiveFault::WrongKey,
                _ => ArchiveFault::Unreadable("the header of its encryption is not valid".to_owned()),
            })
    }
}

/// Each with its number. The reader of the crate age takes no spaces, which editors add.
fn key_lines(text: &str) -> impl Iterator<Item = (&str, usize)> {
    let lines = text.lines().flat_map(|line| line.split('\r')).map(str::trim);
    lines.zip(1..).filter(|(line, _)| !line.is_empty() && !line.starts_with('#'))
}

/// A key is valid in upper case and in lower case, but not in a mix of them. The crate age takes each kind of key in only one case.
fn in_case(key: &str, convert: fn(&str) -> String) -> String {
    let is_mixed = key != key.to_ascii_lowercase() && key != key.to_ascii_uppercase();
    if is_mixed { key.to_owned() } else { convert(key) }
}

/// False for a pipe, which can be read only once.
fn is_encrypted_file(path: &Path) -> bool {
    let mut head = Vec::new();
    let mut read_head = || File::open(path)?.take(ARMOR_MAGIC.len() as u64).read_to_end(&mut head);

    path.is_file()
        && read_head().is_ok()
        && [AGE_MAGIC, ARMOR_MAGIC].iter().any(|magic| head.starts_with(magic))
}

pub(crate) fn encrypt(recipients: &[Recipient], from: &mut impl Read, to: impl Write) -> io::Result<()> {
    let encryptor = Encryptor::with_recipients(recipients.iter().map(|one| &one.0 as _));
    let mut encrypted = encryptor.map_err(io::Error::other)?.wrap_output(to)?;
    io::copy(from, &mut encrypted)?;
    encrypted.finish()?.flush()
}

#[cfg(test)]
mod tests {
    use super::*;
    use age::secrecy::ExposeSecret;

    #[test]
    fn a_key_may_be_in_either_case_but_not_in_both() {
        let identity = x25519::Identity::generate();
        let (public, secret) = (identity.to_public().to_string(), identity.to_string());
        let is_identity = |text: String| {
            let mut file = tempfile::NamedTempFile::new().unwrap();
            file.write_all(text.as_bytes()).unwrap();
            Identities::default().add_file(file.path()).is_ok()
        };

        assert_eq!(public.to_uppercase().parse::<Recipient>().unwrap().to_string(), public);
        assert!(is_identity(secret.expose_secret().to_lowercase()));

        assert!(public.replace("age1", "Age1").parse::<Recipient>().is_err());
        assert!(!is_identity(secret.expose_secret().replace("AGE-", "Age-")));
    }
}
