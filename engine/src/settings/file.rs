//! Reads a small file that a user has named, and says why it cannot be read.

use kraftlog_codecs::encoding::ForeignEncoding;
use kraftlog_codecs::properties::PropertiesError;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// Largest size of a file.
pub(super) const BYTES_MAX: usize = 16 << 20;

/// A file that cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}: {fault}", path.display())]
#[non_exhaustive]
pub struct UnreadableFile {
    /// The file.
    pub path: PathBuf,
    /// The reason.
    pub fault: FileFault,
}

/// Why a file of settings cannot be read, such as `server.properties`. It is part of a [`ConfigError`](super::ConfigError).
///
/// [`bootstrap::FileFault`](crate::bootstrap::FileFault), in contrast, is about the content of a file of bootstrap records.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum FileFault {
    #[error("{text}")]
    Io { kind: io::ErrorKind, text: String },
    #[error("{} is a link to {}, which does not exist", link.display(), target.display())]
    DanglingLink { link: PathBuf, target: PathBuf },
    #[error("it is larger than {} MiB", BYTES_MAX >> 20)]
    TooLarge,
    #[error("line {line} is not valid UTF-8; save the file as UTF-8")]
    NotUtf8 { line: usize },
    #[error(transparent)]
    Encoding(ForeignEncoding),
    #[error("{0}; write a backslash as \\\\")]
    Syntax(PropertiesError),
    #[error("it has zero bytes, so it is binary, or has an encoding that cannot be read; save it as UTF-8")]
    ZeroByte,
}

impl FileFault {
    /// Finds the link on the way to `path` whose target does not exist.
    #[doc(hidden)]
    pub fn dangling_link(path: &Path) -> Option<FileFault> {
        // Without a slash at the end, which would follow the link.
        let path = path.components().as_path();
        let mut missing = path.ancestors().filter(|part| matches!(part.try_exists(), Ok(false)));
        missing.find_map(|link| {
            Some(FileFault::DanglingLink { target: link.read_link().ok()?, link: link.into() })
        })
    }

    /// `valid` is the text before the first invalid byte.
    pub(super) fn not_utf8_after(valid: &[u8]) -> FileFault {
        FileFault::NotUtf8 { line: valid.split(|&byte| byte == b'\n').count() }
    }

    pub(super) fn at(self, path: &Path) -> UnreadableFile {
        UnreadableFile { path: path.to_path_buf(), fault: self }
    }
}

pub(super) fn io_error(path: &Path, error: &io::Error) -> UnreadableFile {
    let fault = FileFault::dangling_link(path);
    fault.unwrap_or_else(|| FileFault::Io { kind: error.kind(), text: error.to_string() }).at(path)
}

/// Reads a file or a pipe (such as `<(...)` of a shell).
///
/// # Errors
/// It cannot be read, or it is larger than 16 MiB.
pub fn read_file(path: &Path) -> Result<Vec<u8>, UnreadableFile> {
    let mut bytes = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes))
        .map_err(|error| io_error(path, &error))?;
    if bytes.len() > BYTES_MAX {
        return Err(FileFault::TooLarge.at(path));
    }
    Ok(bytes)
}
