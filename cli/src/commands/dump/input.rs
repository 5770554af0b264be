//! Opens the files of a dump.

use super::path::DumpPath;
use crate::base::exit::{Failure, io_failure};
use std::fs::File;
use std::io::{self, Read, Seek};

/// Largest size of a file without batches, which is read at once.
const WHOLE_BYTES_MAX: u64 = 64 << 20;
/// Largest number of bytes from a pipe.
const PIPE_BYTES_MAX: u64 = 8 << 30;

pub(super) fn open(path: &DumpPath) -> Result<File, Failure> {
    File::open(&path.local).map_err(|error| io_failure(&path.name, "open", &error))
}

pub(super) fn read_whole(path: &DumpPath) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    copy(open(path)?, &mut bytes, WHOLE_BYTES_MAX).map_err(|error| io_failure(&path.name, "read", &error))?;
    Ok(bytes)
}

/// Copies a pipe into a temporary file without a name. The dump needs the size: a length in a header is not to be trusted.
pub(super) fn store(path: &DumpPath, pipe: impl Read) -> Result<File, Failure> {
    let stored = tempfile::tempfile().and_then(|mut file| {
        copy(pipe, &mut file, PIPE_BYTES_MAX)?;
        file.rewind().map(|()| file)
    });
    stored.map_err(|error| {
        let next = "set TMPDIR to a directory with enough space, or name a file".to_owned();
        io_failure(&path.name, "make a temporary copy of", &error).with([next])
    })
}

fn copy(from: impl Read, to: &mut impl io::Write, bytes_max: u64) -> io::Result<()> {
    if io::copy(&mut from.take(bytes_max + 1), to)? > bytes_max {
        return Err(io::Error::other(format!("it is larger than {} MiB", bytes_max >> 20)));
    }
    Ok(())
}
