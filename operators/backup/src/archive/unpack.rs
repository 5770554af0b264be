//! Unpacks an archive that anybody may have made.
//!
//! It creates only regular files and directories, with its own modes, under relative paths without `..`. So nothing can lead out of the
//! directory. The files of topics are skipped. Memory does not depend on what the archive claims.

use super::layers::{self, unreadable};
use super::layout::{CHUNK_BYTES, VERSION_FILE};
use super::logs::{Logs, is_log_file, is_topic_dir, last_name};
use crate::error::{ArchiveFault, BackupError, at};
use crate::keys::Identities;
use crate::manifest::FORMAT;
use kraftlog_core::codecs::names::{BOOTSTRAP_CHECKPOINT, META_PROPERTIES, METADATA_PARTITION_DIR};
use kraftlog_core::io::Op;
use std::cell::Cell;
use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Component, Path, PathBuf};

/// The size of all entries, also of those that are skipped.
const BYTES_MAX: u64 = 256 << 30;
pub(crate) const UNPACKED_BYTES_MAX: u64 = 32 << 30;
const ENTRIES_MAX: u64 = 10_000_000;
/// The number of files that are unpacked.
const FILES_MAX: u64 = 20_000;
const DEPTH_MAX: u64 = 32;
/// The library keeps long names and other extensions of a header in memory.
const HEADER_BYTES_MAX: u64 = 1 << 20;
/// `tar` fills its last record with zeros. Many zeros can also be the rest of an interrupted copy, so they count only in an archive
/// whose length fits large records, as those of `tar -b 4096`.
const PADDING_BYTES_MAX: u64 = 1 << 20;
const LARGE_PADDING_BYTES_MAX: u64 = 64 << 20;
const LARGE_RECORD_UNIT: u64 = 512 << 10;
/// Other programs use the same disk.
const FREE_BYTES_MIN: u64 = 16 << 20;

/// Fails at the end of its input, which a complete archive does not reach before its last block, and when its bytes are used up.
struct Limited<'a, R> {
    input: R,
    left: &'a Cell<u64>,
    position: u64,
}

struct Unpacker<'a> {
    name: &'a str,
    into: &'a Path,
    buffer: Vec<u8>,
    bytes: u64,
    unpacked_bytes: u64,
    files: u64,
    logs: Logs,
}

/// Unpacks a backup, or any tar archive of a log directory, into the empty directory `into`. Returns the log directory in it. `name` is
/// for messages. If the name of the file is that of a backup, use [`Store::unpack`](crate::Store::unpack), which also compares its hash.
///
/// The archive is read to its end, with every checksum. Its records are not checked, and nothing is synced.
///
/// # Errors
/// [`BackupError::Archive`], [`BackupError::Newer`], and those of the disk. The caller removes what was unpacked.
pub fn unpack(input: impl Read, name: &str, keys: &Identities, into: &Path) -> Result<PathBuf, BackupError> {
    let mut unpacker = Unpacker {
        name,
        into,
        buffer: vec![0; CHUNK_BYTES],
        bytes: 0,
        unpacked_bytes: 0,
        files: 0,
        logs: Logs::default(),
    };
    let left = Cell::new(HEADER_BYTES_MAX);
    let input = layers::open(input, keys).map_err(|fault| unpacker.refused(fault))?;
    let mut tar = tar::Archive::new(Limited { input, left: &left, position: 0 });
    for (entry, count) in tar.entries().map_err(|error| unpacker.unreadable(error))?.zip(1..) {
        let mut entry = entry.map_err(|error| unpacker.unreadable(error))?;
        unpacker.limit(count, ENTRIES_MAX, "entries")?;
        left.set(u64::MAX);
        unpacker.add(&mut entry)?;
        left.set(HEADER_BYTES_MAX);
    }
    unpacker.read_padding(tar.into_inner())?;
    unpacker.log_dir()
}

impl Unpacker<'_> {
    fn add(&mut self, entry: &mut tar::Entry<'_, impl Read>) -> Result<(), BackupError> {
        self.bytes = self.bytes.saturating_add(entry.size());
        self.limit(self.bytes, BYTES_MAX, "bytes")?;
        let path = self.relative(&entry.path().map_err(|error| self.unreadable(error))?)?;
        let (file, folder) = (last_name(&path), path.parent().map_or("", last_name));
        let is_log_file = is_log_file(file);
        // A log directory can have a name such as `kafka-1`, too.
        let is_of_node = [META_PROPERTIES, BOOTSTRAP_CHECKPOINT, METADATA_PARTITION_DIR].contains(&file)
            || file.starts_with("kraftlog.");
        let is_of_topic = is_topic_dir(folder) && !is_of_node;
        let kind = entry.header().entry_type();
        if (kind.is_symlink() || kind.is_hard_link()) && !is_of_topic && (is_log_file || is_of_node) {
            return Err(self.refused(ArchiveFault::Link(path)));
        } else if is_log_file
            && folder.starts_with("GNUSparseFile.")
            && !path.ancestors().nth(2).map(last_name).is_some_and(is_topic_dir)
        {
            // The library does not read this form of the format pax. Without the file, the log would look shorter.
            return Err(self.refused(ArchiveFault::Sparse(path)));
        } else if is_of_topic {
            self.logs.add_skipped(&path);
            return self.copy(entry, |_| Ok(()));
        } else if file.is_empty()
            // Only this shows a folder in the format v7.
            || entry.path_bytes().ends_with(b"/")
            || !(kind.is_file() || kind.is_contiguous() || kind.is_gnu_sparse())
        {
            return self.copy(entry, |_| Ok(()));
        }

        self.logs.add_unpacked(&path);
        let path = self.into.join(path);
        let mut created = self.create(&path, entry.size())?;
        self.copy(entry, |bytes| created.write_all(bytes).map_err(at(Op::Write, &path)))
    }

    /// As `tar` does, it takes an absolute path for a relative one.
    fn relative(&self, path: &Path) -> Result<PathBuf, BackupError> {
        if path.components().any(|part| part == Component::ParentDir) {
            return Err(self.refused(ArchiveFault::Path(path.to_path_buf())));
        }
        self.limit(path.components().count() as u64, DEPTH_MAX, "folders in one path")?;
        Ok(path.components().filter(|part| matches!(part, Component::Normal(_))).collect())
    }

    fn create(&mut self, path: &Path, bytes: u64) -> Result<File, BackupError> {
        (self.files, self.unpacked_bytes) = (self.files + 1, self.unpacked_bytes + bytes);
        self.limit(self.files, FILES_MAX, "files outside of topics")?;
        self.limit(self.unpacked_bytes, UNPACKED_BYTES_MAX, "bytes outside of topics")?;
        let space = rustix::fs::statvfs(self.into).map_err(|error| at(Op::Open, self.into)(error.into()))?;
        // Some file systems do not tell their size.
        if space.f_blocks > 0 && space.f_bavail.saturating_mul(space.f_frsize) < bytes + FREE_BYTES_MIN {
            return Err(at(Op::Write, path)(rustix::io::Errno::NOSPC.into()));
        }
        let dir = path.parent().unwrap_or(self.into);
        DirBuilder::new().recursive(true).mode(0o700).create(dir).map_err(at(Op::CreateDir, dir))?;
        OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(path)
            .map_err(at(Op::Open, path))
    }

    fn copy(
        &mut self,
        entry: &mut impl Read,
        mut write: impl FnMut(&[u8]) -> Result<(), BackupError>,
    ) -> Result<(), BackupError> {
        loop {
            match entry.read(&mut self.buffer) {
                Ok(0) => return Ok(()),
                Ok(read) => write(&self.buffer[..read])?,
                Err(error) => return Err(self.unreadable(error)),
            }
        }
    }

    fn log_dir(&self) -> Result<PathBuf, BackupError> {
        let dir = self.logs.only_one().map_err(|fault| self.refused(fault))?;
        let dir = PathBuf::from_iter(self.into.components().chain(dir.components()));
        self.check_format(&dir).map(|()| dir)
    }

    /// Reads what follows the last entry.
    fn read_padding(&mut self, rest: Limited<'_, impl Read>) -> Result<(), BackupError> {
        let Limited { mut input, position, .. } = rest;
        let mut zeros = 0;

        while let read @ 1.. = input.read(&mut self.buffer).map_err(|error| self.unreadable(error))? {
            // A header that has become zeros looks like the end.
            if self.buffer[..read].iter().any(|byte| *byte != 0) {
                return Err(self.unreadable(io::Error::other("there are bytes after its end")));
            }
            zeros += read as u64;
            self.limit(zeros, LARGE_PADDING_BYTES_MAX, "zeros after its last file")?;
        }

        // The block of a label is not counted.
        let has_large_records =
            [0, 512].iter().any(|label| (label + position + zeros).is_multiple_of(LARGE_RECORD_UNIT));
        if has_large_records {
            Ok(())
        } else {
            self.limit(zeros, PADDING_BYTES_MAX, "zeros after its last file")
        }
    }

    fn check_format(&self, dir: &Path) -> Result<(), BackupError> {
        let mut version = String::new();
        if let Ok(file) = File::open(dir.join(VERSION_FILE)) {
            // Other bytes are no version, and the records decide.
            let _ = file.take(64).read_to_string(&mut version);
        }
        match version.split_whitespace().nth(1).and_then(|number| number.parse().ok()) {
            Some(found) if found > FORMAT => Err(BackupError::Newer { name: self.name.to_owned(), found }),
            _ => Ok(()),
        }
    }

    fn limit(&self, count: u64, max: u64, what: &'static str) -> Result<(), BackupError> {
        if count > max { Err(self.refused(ArchiveFault::Limit { what, max })) } else { Ok(()) }
    }

    fn unreadable(&self, error: io::Error) -> BackupError {
        self.refused(unreadable(error))
    }

    fn refused(&self, source: ArchiveFault) -> BackupError {
        BackupError::Archive { name: self.name.to_owned(), source }
    }
}

impl<R: Read> Read for Limited<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.input.read(buffer)?;
        if read == 0 && !buffer.is_empty() {
            return Err(io::Error::other("it ends too early"));
        }
        self.position += read as u64;
        let left = self.left.get().checked_sub(read as u64);
        self.left.set(left.ok_or_else(|| io::Error::other("a header is larger than 1 MiB"))?);
        Ok(read)
    }
}
