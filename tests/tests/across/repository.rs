//! The files of this repository.

use std::path::{Path, PathBuf};

pub(crate) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// The files below `dir` whose names end with `suffix`, except in hidden folders and in `target`.
pub(crate) fn files(dir: &Path, suffix: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();

    for entry in std::fs::read_dir(dir).expect("the folder can be listed") {
        let entry = entry.expect("the folder can be listed");
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_dir = entry.file_type().expect("the entry has a type").is_dir();

        if is_dir && !name.starts_with('.') && name != "target" {
            found.extend(files(&entry.path(), suffix));
        } else if name.ends_with(suffix) {
            found.push(entry.path());
        }
    }
    found
}
