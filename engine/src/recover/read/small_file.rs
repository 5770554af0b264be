//! Reads a file that must be small.

use kraftlog_io::{Disk, IoError, IoErrorKind, disk};
use std::path::Path;

/// The content of a small file. A file of more than `max` bytes is returned as one byte that no reader accepts.
pub async fn small_file(disk: &dyn Disk, path: &Path, max: usize) -> Result<Option<Vec<u8>>, IoError> {
    match disk::read_file(disk, path, max).await {
        Err(error) if error.kind() == IoErrorKind::Failed && is_too_long(&error) => Ok(Some(vec![0xff])),
        read => read,
    }
}

fn is_too_long(error: &IoError) -> bool {
    error.cause.kind() == std::io::ErrorKind::InvalidData
}
