//! Why a backup was not written or read.

use kraftlog_core::ErrorKind;
use kraftlog_core::io::{IoError, IoErrorKind, Op};
use kraftlog_tools::offline::Finding;
use kraftlog_tools::restore::CopyError;
use std::io;
use std::path::{Path, PathBuf};

const ATTEMPTS_MAX: usize = 3;

/// Why an operation failed. `name` is a path or a URL. No text contains a secret.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum BackupError {
    #[error("{name} cannot be used: {why}")]
    Location { name: String, why: &'static str },
    #[error("there are no credentials for {name}; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")]
    NoCredentials { name: String },
    #[error("the settings for {name} are not valid: {why}; correct the AWS_ variables")]
    Settings { name: String, why: String },
    /// The same request may work later, unless `is_permanent`.
    #[error("could not {action} {name}: {why}")]
    Request { action: &'static str, name: String, why: String, is_permanent: bool },
    #[error("{name} does not exist")]
    Missing { name: String },
    #[error("{name} exists; name a new file, or a folder")]
    Exists { name: String },
    #[error("{name} has more than {max} objects; use a prefix or a folder that has only backups")]
    TooManyObjects { name: String, max: usize },
    #[error("{name} cannot be used")]
    Archive { name: String, source: ArchiveFault },
    #[error("{name} is damaged: {why}")]
    Damaged { name: String, why: String },
    #[error("{name} has format {found}, which a newer kraftlog has written; upgrade kraftlog")]
    Newer { name: String, found: u64 },
    #[error(
        "a recipient must be a public key that begins with age1, as `age-keygen -y FILE` prints it; keys of SSH, of plugins, and age1pq keys are not supported"
    )]
    InvalidRecipient,
    #[error("this is a secret key; give its public key, which `age-keygen -y FILE` prints")]
    SecretAsRecipient,
    #[error("a backup can have at most {max} recipients")]
    TooManyRecipients { max: usize },
    #[error("{}{} is no key that begins with AGE-SECRET-KEY-1; name the file that `age-keygen` has written", path.display(), line.map_or(String::new(), |line| format!(", line {line}")))]
    InvalidIdentity { path: PathBuf, line: Option<usize> },
    #[error(transparent)]
    KeyFile(#[from] kraftlog_core::internal::UnreadableFile),
    #[error("{} has no {what}, so there is nothing to back up; name the metadata directory of a node that has run", dir.display())]
    NothingToBackUp { dir: PathBuf, what: &'static str },
    #[error("{} cannot be backed up", dir.display())]
    Unusable { dir: PathBuf, source: Box<CopyError> },
    #[error("{} cannot be backed up, because it has lost records: {finding}", dir.display())]
    Incomplete { dir: PathBuf, finding: Box<Finding> },
    #[error("the new backup of {} has failed its check, and was not kept: {why}", dir.display())]
    FailedCheck { dir: PathBuf, why: String },
    #[error(transparent)]
    Io(#[from] IoError),
    #[error(
        "could not upload {name}, because the bucket is full: {why}; free some space there, or raise its quota"
    )]
    #[non_exhaustive]
    BucketFull { name: String, why: String },
    #[error(
        "{name} is in cold storage: {why}; to read it, restore it with RestoreObject (`aws s3api restore-object`), and wait until that has ended"
    )]
    #[non_exhaustive]
    ColdStorage { name: String, why: String },
    #[error("{} is an encrypted key; decrypt it into a pipe: age --decrypt FILE | kraftlog ... --identity /dev/stdin", path.display())]
    #[non_exhaustive]
    EncryptedIdentity { path: PathBuf },
    #[error("{}, line {line} is not one complete key and nothing else", path.display())]
    #[non_exhaustive]
    RecipientsFile { path: PathBuf, line: usize, source: Box<BackupError> },
    #[error("{} has no key; write one public key in each line, as `age-keygen -y FILE` prints it", path.display())]
    #[non_exhaustive]
    NoRecipient { path: PathBuf },
    #[error("{name} cannot be used: it is in a log directory, as {} shows. If no node uses that, rename it; otherwise name another place", found.display())]
    #[non_exhaustive]
    InLogDir { name: String, found: PathBuf },
    #[error("{} has both backups and a metadata log; name one line or archive in it, or the log: {}", store.display(), log.display())]
    #[non_exhaustive]
    StoreWithLog { store: PathBuf, log: PathBuf },
}

/// Why an archive cannot be unpacked. Names from the archive are escaped.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum ArchiveFault {
    #[error("it is encrypted, and no key was given")]
    NeedsKey,
    #[error("it is encrypted for another key")]
    WrongKey,
    #[error("it is no tar archive, plain or with gzip; unpack it with the program that made it")]
    OtherFormat,
    #[error("it is damaged or incomplete: {0}")]
    Unreadable(String),
    #[error("the path {0:?} leaves the archive")]
    Path(PathBuf),
    #[error("{0:?} is a link; make the archive with `tar --dereference --hard-dereference`")]
    Link(PathBuf),
    #[error("{0:?} is a sparse file in the format pax; unpack the archive with `tar`")]
    Sparse(PathBuf),
    #[error("it has more than {max} {what}; unpack it with `tar`")]
    Limit { what: &'static str, max: u64 },
    #[error(
        "it has no metadata log. Folders with names such as orders-0 are skipped as those of topics; if one has the log, unpack the archive with `tar`, and name that folder"
    )]
    NoLog,
    #[error("it has several logs, in {0:?} and {1:?}; unpack it with `tar`, and name one")]
    SeveralLogs(PathBuf, PathBuf),
    #[error(
        "its metadata log is in {0:?}, which is skipped, because the folders of topics have such names; unpack the archive with `tar`, and name that folder"
    )]
    SkippedLog(PathBuf),
    #[error(
        "it has no metadata log, but other archives, such as {0:?}; unpack it with `tar`, and name one of them, or their store"
    )]
    InnerArchive(PathBuf),
    #[error(
        "it is encrypted with `age --armor`; decrypt it with `age --decrypt --identity KEY --output FILE`, and name that file"
    )]
    Armored,
}

impl BackupError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        use BackupError::*;
        match self {
            Request { is_permanent: false, .. } | FailedCheck { .. } | BucketFull { .. } => ErrorKind::Retry,
            Io(cause) if cause.kind() == IoErrorKind::NoSpace || cause.is_shortage() => ErrorKind::Retry,
            Archive { source: ArchiveFault::Unreadable(_), .. } | Damaged { .. } | Missing { .. } => {
                ErrorKind::Corrupt
            }
            Exists { .. }
            | NothingToBackUp { .. }
            | Unusable { .. }
            | Incomplete { .. }
            | StoreWithLog { .. } => ErrorKind::Refused,
            Newer { .. } => ErrorKind::Unsupported,
            _ => ErrorKind::Invalid,
        }
    }

    /// True if a backup or its manifest is damaged, missing, or of a newer release. No key and no further attempt helps.
    pub fn is_damaged_or_newer(&self) -> bool {
        matches!(self.obstacle(), Some(Obstacle::Damage | Obstacle::NewerFormat))
    }

    /// True if a disk or a bucket has no space, or has reached its quota. That disk can also be the one with the temporary files; the
    /// path in [`Io`](BackupError::Io) tells which.
    pub fn is_full(&self) -> bool {
        match self {
            // More space does not help against a limit for the size of one file.
            BackupError::Io(error) => {
                matches!(error.cause.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
            }
            other => matches!(other, BackupError::BucketFull { .. }),
        }
    }

    /// True if an object is in a storage class such as Glacier. It is not damaged, but can be read only after RestoreObject.
    pub fn is_in_cold_storage(&self) -> bool {
        matches!(self, BackupError::ColdStorage { .. })
    }

    /// `None` if it says nothing about one backup, as for a store that is down.
    pub(crate) fn obstacle(&self) -> Option<Obstacle> {
        match self {
            BackupError::Archive { source: ArchiveFault::NeedsKey, .. } => Some(Obstacle::NoKey),
            BackupError::Archive { source: ArchiveFault::WrongKey, .. } => Some(Obstacle::WrongKey),
            BackupError::Archive { .. } | BackupError::Damaged { .. } | BackupError::Missing { .. } => {
                Some(Obstacle::Damage)
            }
            BackupError::Newer { .. } => Some(Obstacle::NewerFormat),
            _ => None,
        }
    }
}

/// Why one backup cannot be read. `read/mod.rs` says what follows from each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Obstacle {
    Damage,
    NoKey,
    WrongKey,
    NewerFormat,
}

/// Makes up to three attempts, while `may_pass` is true for the error.
pub(crate) fn repeated<T>(
    may_pass: impl Fn(&BackupError) -> bool,
    mut attempt: impl FnMut() -> Result<T, BackupError>,
) -> Result<T, BackupError> {
    for _ in 1..ATTEMPTS_MAX {
        match attempt() {
            Err(error) if may_pass(&error) => {}
            done => return done,
        }
    }
    attempt()
}

/// For `map_err`.
pub(crate) fn at(op: Op, path: &Path) -> impl Fn(io::Error) -> BackupError {
    move |cause| IoError::new(op, path, cause).into()
}
