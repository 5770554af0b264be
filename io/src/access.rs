//! What this process, or another user, may do with a file of this machine. Nothing is opened.

use rustix::fs::Access;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

/// The mode of a new file that needs no special protection. The umask decides who may use it, as with Kafka.
pub const FILE_MODE: u32 = 0o666;

/// The mode of a new file that can hold records, and so secrets. The umask decides about the group, which Kafka's user may share with ours.
pub const RECORDS_MODE: u32 = 0o660;

/// The same for a snapshot, which is read-only from its creation on. Only the handle that has created it can write it.
pub const SNAPSHOT_MODE: u32 = 0o440;
/// The bits of a mode for those users who are neither the owner nor in the group.
pub const OTHERS: u32 = 0o007;

/// What a program does with a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Need {
    /// It reads a file.
    Read,
    /// It reads and writes a file.
    Write,
    /// It lists a directory and creates files in it.
    Create,
}

impl Need {
    /// Asks the system whether this process may do it. This includes access control lists and read-only mounts.
    ///
    /// # Errors
    /// The reason why it may not.
    pub fn check(self, path: &Path) -> std::io::Result<()> {
        let access = match self {
            Need::Read => Access::READ_OK,
            Need::Write => Access::READ_OK | Access::WRITE_OK,
            Need::Create => Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK,
        };
        Ok(rustix::fs::access(path, access)?)
    }

    /// Returns true if the mode of `file` allows it to the user and the group that own `dir`.
    pub fn is_met_for_owner(self, dir: &std::fs::Metadata, file: &std::fs::Metadata) -> bool {
        let bits = match self {
            Need::Read => 0o4,
            Need::Write => 0o6,
            Need::Create => 0o7,
        };
        let shift = match (file.uid() == dir.uid(), file.gid() == dir.gid()) {
            (true, _) => 6,
            (false, true) => 3,
            (false, false) => 0,
        };
        dir.uid() == 0 || (file.mode() >> shift) & bits == bits
    }
}

/// Owner and permissions of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Ownership {
    /// The id of the user.
    pub user: u32,
    /// The id of the group.
    pub group: u32,
    /// The nine permission bits.
    pub mode: u32,
}

impl Ownership {
    /// Takes the ids as `(user, group)`. Other bits of `mode` than the nine are ignored.
    pub fn new((user, group): (u32, u32), mode: u32) -> Ownership {
        Ownership { user, group, mode: mode & 0o777 }
    }

    pub(crate) fn of(path: &Path) -> std::io::Result<Ownership> {
        path.metadata().map(|about| Ownership::new((about.uid(), about.gid()), about.mode()))
    }

    pub(crate) fn give(self, path: &Path) -> std::io::Result<()> {
        let about = path.symlink_metadata()?;
        if (about.uid(), about.gid()) == (self.user, self.group) {
            return Ok(());
        }
        match std::os::unix::fs::lchown(path, Some(self.user), Some(self.group)) {
            // Only root can give files away. In a container, the node often shares only a group with its volume.
            Err(error) if error.kind() == std::io::ErrorKind::PermissionDenied && !is_root() => Ok(()),
            changed => changed,
        }
    }
}

/// Removes all permissions of [other users](OTHERS). The other bits stay, also set-group-id. Links are followed.
pub(crate) fn exclude_others(path: &Path) -> std::io::Result<()> {
    let mode = path.metadata()?.mode();
    if mode & OTHERS == 0 {
        return Ok(());
    }
    std::fs::set_permissions(path, PermissionsExt::from_mode(mode & !OTHERS))
}

/// Returns true if this process runs as root, for which [`Need::check`] says little.
pub fn is_root() -> bool {
    rustix::process::getuid().is_root()
}

/// How many more files the file system of `path` can store. `None` if it has no such limit, or if that is not known.
pub fn free_inodes(path: &Path) -> Option<u64> {
    let found = rustix::fs::statvfs(path).ok()?;
    (found.f_files > 0).then_some(found.f_favail)
}

/// Returns true if something is mounted at `path`, so that no rename can replace it. Only Linux tells that, since 5.8.
pub fn is_mount_point(path: &Path) -> bool {
    #[cfg(target_os = "linux")]
    {
        use rustix::fs::{AtFlags, CWD, StatxAttributes, StatxFlags, statx};

        let found = statx(CWD, path, AtFlags::SYMLINK_NOFOLLOW, StatxFlags::empty());
        found.is_ok_and(|found| found.stx_attributes.contains(StatxAttributes::MOUNT_ROOT))
    }
    #[cfg(not(target_os = "linux"))]
    {
        let _ = path;
        false
    }
}
