//! Finds the mount option `volatile` of an overlayfs. Only `mountinfo` shows it.

use rustix::fs::{AtFlags, CWD, StatxFlags};
use std::path::Path;

/// True if the mount of `path` has the option. False if that is not known.
pub(super) fn is_volatile(path: &Path) -> bool {
    // The device of a file in an overlay can be that of a layer, so only the id identifies the mount. It is older than the option.
    let Ok(found) = rustix::fs::statx(CWD, path, AtFlags::empty(), StatxFlags::MNT_ID) else { return false };
    let Ok(mounts) = std::fs::read("/proc/thread-self/mountinfo") else { return false };

    found.stx_mask & StatxFlags::MNT_ID.bits() != 0
        && has_option(&String::from_utf8_lossy(&mounts), found.stx_mnt_id)
}

/// A line begins with the id of its mount, and ends with the options of the file system. Spaces and commas in paths are escaped.
fn has_option(mounts: &str, mount_id: u64) -> bool {
    let start = format!("{mount_id} ");
    let line = mounts.lines().find(|line| line.starts_with(&start));
    let Some((_, options)) = line.and_then(|line| line.rsplit_once(' ')) else { return false };

    // Newer kernels show the second form.
    options.split(',').any(|option| ["volatile", "fsync=volatile"].contains(&option))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_option_of_the_mount_itself_counts() {
        let mounts = "\
            410 1 0:50 / /a rw,relatime - overlay overlay rw,lowerdir=/l,upperdir=/u,workdir=/w,volatile\n\
            41 1 0:51 / /volatile rw shared:1 - overlay volatile rw,lowerdir=/l\\054volatile,workdir=/volatile\n\
            42 410 0:52 / /a/b rw - overlay overlay rw,lowerdir=/l,fsync=volatile,uuid=on\n";

        assert_eq!([410, 41, 42, 4].map(|id| has_option(mounts, id)), [true, false, true, false]);
    }
}
