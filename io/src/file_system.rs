//! What is known about file systems.
//!
//! Measurements of plain appends, each with a sync, decide how a segment gets its space:
//!
//! - On ext4 and xfs, appends to blocks that already have zeros are faster than those to reserved blocks. So the log writes zeros
//!   before it needs the space.
//! - Some groups get only reserved blocks: those above 512 KiB, those above 64 KiB for which no zeros are ready, and all groups on
//!   other file systems. btrfs writes each change to a new place, so zeros do not help there.
//! - Direct writes (`O_DIRECT`) gain little over buffered writes to zeroed blocks. Through io_uring, they may restart a virtual machine.
//! - `FALLOC_FL_WRITE_ZEROES` of Linux 6.17 needs support by the disk, so the log does not use it.

#[cfg(target_os = "linux")]
mod volatile;

use crate::error::Result;
#[cfg(target_os = "linux")]
use crate::error::{IoError, Op};
use rustix::fd::BorrowedFd;
use std::path::Path;

/// A file system, and what was measured on it.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
#[cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "the type of a file system is not known"))]
pub struct FileSystem {
    /// `f_type` of statfs(2).
    pub(crate) magic: u32,
    /// Its name, or "this file system".
    pub name: &'static str,
    /// Whether io_uring is faster for calls that are in flight together; `None` if this was not measured. In memory, no call waits.
    pub(crate) uring_is_faster: Option<bool>,
    /// Whether it overwrites blocks in place. Then a write and sync is faster where zeros were written before, and a part of a file can
    /// be written to the disk without a complete sync. False if this was not measured.
    pub(crate) overwrites_blocks: bool,
    pub(crate) ignores_syncs: bool,
}

impl FileSystem {
    const fn new(
        magic: u32,
        name: &'static str,
        uring_is_faster: Option<bool>,
        overwrites_blocks: bool,
    ) -> FileSystem {
        FileSystem { magic, name, uring_is_faster, overwrites_blocks, ignores_syncs: false }
    }

    /// The file system of a path.
    ///
    /// # Errors
    /// If the path does not exist.
    #[cfg(target_os = "linux")]
    pub fn at(path: &Path) -> Result<FileSystem> {
        let found = rustix::fs::statfs(path).map_err(|cause| IoError::new(Op::Stat, path, cause))?;
        let found = FileSystem::of(&found);
        Ok(FileSystem { ignores_syncs: found.magic == OVERLAYFS && volatile::is_volatile(path), ..found })
    }

    /// True if its files are lost when the machine restarts: tmpfs, ramfs, and an overlay that [ignores syncs](FileSystem::ignores_syncs).
    pub fn is_in_memory(&self) -> bool {
        [TMPFS, RAMFS].contains(&self.magic) || self.ignores_syncs
    }

    /// True for an overlayfs with the mount option `volatile`, on which each sync succeeds without a write. False without `/proc`.
    pub fn ignores_syncs(&self) -> bool {
        self.ignores_syncs
    }

    /// The file system of an open file, without the options of its mount.
    #[cfg(target_os = "linux")]
    pub(crate) fn of_file(fd: BorrowedFd<'_>) -> std::io::Result<FileSystem> {
        Ok(FileSystem::of(&rustix::fs::fstatfs(fd)?))
    }

    #[cfg(target_os = "linux")]
    fn of(stat: &rustix::fs::StatFs) -> FileSystem {
        // The type of the field depends on the architecture. The magic numbers have 32 bits.
        let magic = stat.f_type as u32;
        FILE_SYSTEMS.iter().find(|f| f.magic == magic).copied().unwrap_or(UNKNOWN)
    }

    /// Only Linux reports the type of a file system.
    #[cfg(not(target_os = "linux"))]
    pub fn at(_path: &Path) -> Result<FileSystem> {
        Ok(UNKNOWN)
    }

    #[cfg(not(target_os = "linux"))]
    pub(crate) fn of_file(_fd: BorrowedFd<'_>) -> std::io::Result<FileSystem> {
        Ok(UNKNOWN)
    }
}

const TMPFS: u32 = 0x0102_1994;
const RAMFS: u32 = 0x8584_58f6;
const OVERLAYFS: u32 = 0x794C_7630;

#[cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "the type of a file system is not known"))]
pub(crate) const FILE_SYSTEMS: &[FileSystem] = &[
    FileSystem::new(0xEF53, "ext4", Some(true), true),
    FileSystem::new(0x5846_5342, "xfs", None, true),
    FileSystem::new(0x9123_683E, "btrfs", None, false),
    FileSystem::new(0x2FC1_2FC1, "zfs", None, false),
    FileSystem::new(0xF2F5_2010, "f2fs", None, false),
    FileSystem::new(TMPFS, "tmpfs", Some(false), false),
    FileSystem::new(RAMFS, "ramfs", Some(false), false),
    FileSystem::new(OVERLAYFS, "overlayfs", None, false),
    FileSystem::new(0x6969, "nfs", None, false),
];

const UNKNOWN: FileSystem = FileSystem::new(0, "this file system", None, false);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_file_system_is_in_the_table_once() {
        let mut seen = std::collections::BTreeSet::new();
        for row in FILE_SYSTEMS {
            assert!(seen.insert(row.magic), "{} is in the table twice", row.name);
        }
    }
}
