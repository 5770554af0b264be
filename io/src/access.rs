//! What this process, or another user, may do with a file of this machine. Nothing is opened.

use rustix::fs::Access;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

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

/// Returns true if this process runs as root, for which [`Need::check`] says little.
pub fn is_root() -> bool {
    rustix::process::getuid().is_root()
}
