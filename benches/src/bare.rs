//! The bare system calls that do the same work as kraftlog, for comparison.
//!
//! They use one thread, no checks, no queue, and buffers that are prepared before the measurement. So they
//! show the cost of the file system and the disk. A file gets its space as one of [`Layout`] says.

use crate::place::must;
use kraftlog_io::buf::{PAGE_BYTES, skip_for};
use rustix::fs::{FallocateFlags, fallocate, fsync};
use std::fs::{File, OpenOptions};
use std::io::{Read, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Number of bytes that `fallocate` reserves at once.
pub const EXTEND_BYTES: u64 = 4 << 20;
/// Size of one read, as in the readers of the log and of snapshots.
pub const READ_BYTES: usize = 256 * 1024;

/// How the file of [`BareLog`] gets its space.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Layout {
    /// `fallocate` extends the file in steps of [`EXTEND_BYTES`] before the data needs it.
    Extended,
    /// Every write extends the file.
    Growing,
}

/// A file with appends by `pwrite` and `fdatasync`.
#[derive(Debug)]
pub struct BareLog {
    path: PathBuf,
    file: File,
    layout: Layout,
    written: u64,
    reserved: u64,
}

impl BareLog {
    /// Creates the file and makes its name durable.
    ///
    /// # Panics
    /// On any I/O error, like all functions of this module.
    pub fn create(path: &Path, layout: Layout) -> BareLog {
        let file = create(path);
        sync_dir(path);
        BareLog { path: path.to_path_buf(), file, layout, written: 0, reserved: 0 }
    }

    /// One durable append.
    pub fn append(&mut self, bytes: &[u8]) {
        let end = self.written + bytes.len() as u64;
        if self.layout == Layout::Extended && end > self.reserved {
            let len = EXTEND_BYTES.max(bytes.len() as u64);
            must(fallocate(&self.file, FallocateFlags::empty(), self.reserved, len), &self.path);
            self.reserved += len;
        }
        // In the same pieces as the log. A larger write needs larger blocks of memory, which some virtual machines are slow to give.
        for (piece, position) in bytes.chunks(PIECE_BYTES).zip((self.written..).step_by(PIECE_BYTES)) {
            must(self.file.write_all_at(piece, position), &self.path);
        }
        must(self.file.sync_data(), &self.path);
        self.written = end;
    }
}

/// Reads a file from start to end in steps of [`READ_BYTES`] into one buffer. Returns its length.
pub fn read(path: &Path, buf: &mut Vec<u8>) -> u64 {
    buf.resize(READ_BYTES + PAGE_BYTES, 0);
    let skip = skip_for(buf, 0);
    let buf = &mut buf[skip..skip + READ_BYTES];
    let mut file = must(File::open(path), path);
    let mut total = 0;
    loop {
        match must(file.read(buf), path) {
            0 => return total,
            read => total += read as u64,
        }
    }
}

/// Removes the clean pages of the file from the page cache, so that the next read comes from the disk.
pub fn forget(path: &Path) {
    let file = must(File::open(path), path);
    must(fsync(&file), path);
    // macOS has no such call, so its reads stay warm.
    #[cfg(not(target_vendor = "apple"))]
    must(rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed), path);
}

/// Size of one write. A piece of a snapshot is synced before the next one is written, so that appends to another file do not
/// wait long.
const PIECE_BYTES: usize = 256 * 1024;

/// Writes `content` to a new file, reads it again into `buf`, and makes it durable under its name, with the same steps as for a
/// snapshot.
pub fn write_and_publish(path: &Path, content: &[u8], buf: &mut Vec<u8>) {
    let part = path.with_extension("part");
    write_paced(&part, content.chunks(PIECE_BYTES));
    read(&part, buf);
    rename(&part, path);
    sync_dir(path);
}

/// Writes a file with `bytes` bytes, as a snapshot is written.
pub fn write_as_snapshot(path: &Path, bytes: u64) {
    let piece = [0x6b; PIECE_BYTES];
    write_paced(path, (0..bytes.div_ceil(PIECE_BYTES as u64)).map(|_| piece.as_slice()));
}

fn write_paced<'a>(path: &Path, pieces: impl Iterator<Item = &'a [u8]>) {
    let (file, mut position) = (create(path), 0);
    for piece in pieces {
        must(file.write_all_at(piece, position), path);
        must(file.sync_data(), path);
        position += piece.len() as u64;
    }
}

/// Copies a file in pieces, and syncs the copy once.
pub fn copy(from: &Path, to: &Path) {
    let mut source = must(File::open(from), from);
    let mut copy = create(to);
    let mut piece = vec![0; PIECE_BYTES];

    while let len @ 1.. = must(source.read(&mut piece), from) {
        must(copy.write_all(&piece[..len]), to);
    }
    must(copy.sync_data(), to);
}

/// Replaces a small file: writes a temporary file, syncs it, renames it, and syncs the directory.
pub fn replace(path: &Path, bytes: &[u8]) {
    let temporary = path.with_extension("tmp");
    let file = create(&temporary);
    must(file.write_all_at(bytes, 0), &temporary);
    must(fsync(&file), &temporary);
    drop(file);
    rename(&temporary, path);
    sync_dir(path);
}

pub(crate) fn create(path: &Path) -> File {
    let mut how = OpenOptions::new();
    how.read(true).write(true).create(true).truncate(true).mode(0o644);
    must(how.open(path), path)
}

fn rename(from: &Path, to: &Path) {
    must(rustix::fs::rename(from, to), from);
}

/// Makes the names in the directory of `path` durable.
fn sync_dir(path: &Path) {
    let dir = path.parent().unwrap_or(Path::new("."));
    must(must(File::open(dir), dir).sync_all(), dir);
}
