//! The directory of the files of a bench. It must be on a disk, not on a file system in memory.

use kraftlog_io::FileSystem;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// Environment variable with the directory for the benches.
pub const DIR_ENV: &str = "KRAFTLOG_BENCH_DIR";

/// A new directory in `KRAFTLOG_BENCH_DIR`, or in `default` if the variable is not set
/// (`env!("CARGO_TARGET_TMPDIR")` in a bench). It is removed when the value is dropped.
///
/// # Panics
/// If the directory cannot be created, or is in memory, where a sync costs nothing and every ratio is
/// wrong.
pub fn fresh(default: impl Into<PathBuf>) -> TempDir {
    let base = std::env::var_os(DIR_ENV).map_or_else(|| default.into(), PathBuf::from);
    must(std::fs::create_dir_all(&base), &base);
    assert!(
        !must(FileSystem::at(&base), &base).is_in_memory(),
        "{} is a file system in memory; set {DIR_ENV} to a directory on a disk",
        base.display()
    );
    must(tempfile::Builder::new().prefix("kraftlog-bench-").tempdir_in(&base), &base)
}

/// Runs `work` in a new directory in `base`. Then it removes the directory durably, so that the next measurement does not pay for that.
///
/// # Panics
/// On any I/O error.
pub fn in_new_dir<T>(base: &Path, work: impl FnOnce(&Path) -> T) -> T {
    let dir = must(tempfile::tempdir_in(base), base);
    let result = work(dir.path());

    must(dir.close(), base);
    must(std::fs::File::open(base).and_then(|base| base.sync_all()), base);
    result
}

/// The directory of the running program, which is in the build's target directory.
///
/// # Panics
/// If the system does not know it.
pub fn beside_program() -> PathBuf {
    let program = must(std::env::current_exe(), Path::new("this program"));
    program.parent().unwrap_or(Path::new(".")).to_path_buf()
}

/// Returns the value, or panics, because a bench cannot continue without its files.
///
/// # Panics
/// On any error. The message contains the path.
pub fn must<T, E: std::fmt::Display>(result: Result<T, E>, path: &Path) -> T {
    match result {
        Ok(value) => value,
        Err(error) => panic!("{}: {error}", path.display()),
    }
}
