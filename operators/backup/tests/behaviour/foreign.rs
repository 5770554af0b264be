//! Things in the folder of a store that kraftlog has not written.

use crate::support::{Folder, Node};
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;

#[test]
fn foreign_files_change_no_listing_and_stop_no_backup() {
    let (folder, mut node) = (Folder::new(), Node::formatted(1));
    node.add_topics(1);
    let first = folder.back_up(node.path());
    let line = folder.only_line();

    std::fs::write(folder.path("line-00000000"), "a note").unwrap();
    std::fs::write(folder.path("").join(OsStr::from_bytes(b"\xff\n")), "").unwrap();
    symlink("loop", folder.path("loop")).unwrap();
    // A folder and a pipe with the names of manifests.
    let manifest = |cluster| folder.path(&line.key(format_args!("{cluster}{}.json", first.name)));
    std::fs::create_dir(manifest("a")).unwrap();
    assert!(std::process::Command::new("mkfifo").arg(manifest("b")).status().unwrap().success());

    assert_eq!(folder.only_line(), line);
    assert_eq!(folder.store.listing().unwrap().taken_names, ["line-00000000"]);

    node.add_topics(1);
    folder.back_up(node.path());
    assert_eq!(folder.only_line().backups.len(), 2);
}

/// Links stand for a folder without permission, which root could list.
#[test]
fn a_line_that_cannot_be_listed_is_named_beside_the_others() {
    let (folder, node) = (Folder::new(), Node::formatted(1));
    folder.back_up(node.path());
    let line = folder.only_line();

    symlink("line-00000001", folder.path("line-00000001")).unwrap();
    symlink("not/mounted", folder.path("line-00000002")).unwrap();

    let listing = folder.store.listing().unwrap();
    assert_eq!(listing.lines, [line]);
    assert_eq!(
        Vec::from_iter(listing.unlisted.iter().map(|(name, _)| name)),
        ["line-00000001", "line-00000002"]
    );
}
