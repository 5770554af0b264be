//! The next step if a file or a folder in a store may not be used. It depends on who owns it.

use crate::base::quoting::quote_absolute;
use kraftlog_backup::Location;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// `None` if `path` is not in a store.
pub(super) fn next_step_in_store(path: &Path) -> Option<String> {
    // A file is in the folder of its line, and that is in the store.
    let above = path.ancestors().skip(1).take(2);
    let store = above.filter(|dir| Location::Local(dir.to_path_buf()).is_store()).last()?;
    let store_owner = store.metadata().ok()?;

    // If the file is new or cannot be reached, its folder is the obstacle.
    let (obstacle, owner) = path.ancestors().find_map(|path| Some((path, path.metadata().ok()?.uid())))?;
    let (obstacle, store) = (quote_absolute(obstacle), quote_absolute(store));
    let user = rustix::process::geteuid().as_raw();

    Some(if owner == user {
        format!("allow the owner to use the files of the store: chmod -R u+rwX {store}")
    } else if store_owner.uid() == user {
        format!(
            "{obstacle} belongs to user {owner}, and the store to you. As root, run: chown -R {user}:{} {store}",
            store_owner.gid()
        )
    } else {
        format!(
            "run the command as user {owner}, who owns {obstacle}; or, as root, give the store to your user: chown -R {user} {store}"
        )
    })
}
