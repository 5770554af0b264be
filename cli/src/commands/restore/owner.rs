//! Gives new files to the user who runs Kafka, if the command runs as root.

use crate::base::output::say;
use crate::base::quoting::quote_path;
use kraftlog_codecs::names::META_PROPERTIES;
use kraftlog_core::internal::JOINING_IDENTITY;
use rustix::fs::{AtFlags, CWD, Dir, Gid, Mode, OFlags, Uid, chownat, openat};
use rustix::io;
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The owner of the directories of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Owner {
    user: u32,
    group: u32,
}

impl Owner {
    /// The owner that new files in `dir` need. `None` if the files belong to the right user without a change.
    ///
    /// The first owner that is not root counts: that of `dir`, of its identity, of most of its other entries, and of its parent. A
    /// directory of root may be a mount point that Kafka writes through its group, or what an interrupted restore has created. If `dir`
    /// does not exist, the nearest two directories above it count, but not their entries.
    pub(crate) fn of(dir: &Path) -> Option<Owner> {
        if !rustix::process::geteuid().is_root() {
            return None;
        }
        let dir = std::path::absolute(dir).ok()?;
        let is_user = |owner: &Owner| owner.user != 0;

        let own = [dir.clone(), dir.join(META_PROPERTIES), dir.join(JOINING_IDENTITY)];
        let of_own = own.iter().filter_map(|path| read(path)).find(is_user);
        let of_above = || dir.ancestors().filter_map(read).take(2).find(is_user);
        of_own.or_else(|| of_most_entries(&dir)).or_else(of_above)
    }

    /// True if new files in `dir` belong to root.
    pub(crate) fn new_files_belong_to_root(dir: &Path) -> bool {
        rustix::process::geteuid().is_root() && Owner::of(dir).is_none()
    }

    /// Changes the owner of `path` and of everything in it, or prints a warning. Links are not followed.
    pub(crate) fn give(self, path: &Path) {
        if let Err((path, error)) = self.give_in(CWD, path, path) {
            say(format_args!(
                "warning: could not change the owner of {}: {error}; do this before you start Kafka",
                quote_path(&path)
            ));
        }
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

/// Entries of root do not count.
fn of_most_entries(dir: &Path) -> Option<Owner> {
    let entries = std::fs::read_dir(dir).ok()?.flatten();
    let mut counts: BTreeMap<Owner, usize> = BTreeMap::new();

    for about in entries.filter_map(|entry| entry.metadata().ok()).filter(|about| about.uid() != 0) {
        *counts.entry(Owner { user: about.uid(), group: about.gid() }).or_default() += 1;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(owner, _)| owner)
}

fn read(path: &Path) -> Option<Owner> {
    let about = std::fs::metadata(path).ok()?;
    Some(Owner { user: about.uid(), group: about.gid() })
}
