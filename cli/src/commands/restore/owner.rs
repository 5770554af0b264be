//! Gives new files to the user who runs Kafka, if the command runs as root.

use rustix::fs::{AtFlags, CWD, Dir, Gid, Mode, OFlags, Uid, chownat, openat};
use rustix::io;
use std::ffi::OsStr;
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The owner of the directories of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Owner {
    user: u32,
    group: u32,
}

impl Owner {
    /// The owner that new files in `dir` need. `None` if the files belong to the right user without a change.
    ///
    /// If `dir` does not exist, this is the owner of the nearest directory above. A directory of root may be what an
    /// interrupted restore has created, so the one above it counts, too.
    pub(crate) fn of(dir: &Path) -> Option<Owner> {
        if !rustix::process::geteuid().is_root() {
            return None;
        }
        let dir = std::path::absolute(dir).ok()?;
        let existing: Vec<Owner> = dir.ancestors().filter_map(read).take(2).collect();
        existing.into_iter().find(|owner| owner.user != 0)
    }

    /// True if new files in `dir` belong to root.
    pub(crate) fn new_files_belong_to_root(dir: &Path) -> bool {
        rustix::process::geteuid().is_root() && Owner::of(dir).is_none()
    }

    /// Changes the owner of `path` and of everything in it. Links are not followed.
    ///
    /// # Errors
    /// The path that could not be changed.
    pub(crate) fn give(self, path: &Path) -> Result<(), (PathBuf, io::Errno)> {
        self.give_in(CWD, path, path)
    }

    /// A directory comes after its content: until then, the new owner cannot put other files there.
    fn give_in(self, parent: impl AsFd, name: &Path, shown: &Path) -> Result<(), (PathBuf, io::Errno)> {
        let failed = |error| (shown.to_path_buf(), error);
        let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;

        match openat(&parent, name, flags, Mode::empty()) {
            Ok(dir) => {
                for entry in Dir::read_from(&dir).map_err(failed)? {
                    let entry = entry.map_err(failed)?;
                    let name = Path::new(OsStr::from_bytes(entry.file_name().to_bytes()));
                    if name.as_os_str() != "." && name.as_os_str() != ".." {
                        self.give_in(&dir, name, &shown.join(name))?;
                    }
                }
            }
            Err(io::Errno::NOTDIR | io::Errno::LOOP) => {}
            Err(error) => return Err(failed(error)),
        }

        let user = Uid::from_raw(self.user);
        let group = Gid::from_raw(self.group);
        chownat(&parent, name, Some(user), Some(group), AtFlags::SYMLINK_NOFOLLOW).map_err(failed)
    }
}

fn read(dir: &Path) -> Option<Owner> {
    let about = std::fs::metadata(dir).ok()?;
    Some(Owner { user: about.uid(), group: about.gid() })
}
