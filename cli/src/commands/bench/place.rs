//! Where the files of a measurement are, and which directories cannot be measured.

use crate::base::exit::{Exit, Failure, next_step};
use kraftlog_codecs::names::{META_PROPERTIES, METADATA_PARTITION_DIR};
use kraftlog_io::FileSystem;
use std::io;
use std::path::{Path, PathBuf};

/// Enough for the measurement, and for a node that writes to the same disk.
pub(super) const FREE_BYTES_MIN: u64 = 1 << 30;

/// The directory in which the temporary directory is created.
///
/// A broker does not start if it finds an unknown directory in a log directory, but ignores one in the metadata partition.
pub(crate) fn parent_of_files(dir: &Path) -> Result<PathBuf, Failure> {
    let found = std::fs::metadata(dir).map_err(|error| failure(dir, &error))?;
    if !found.is_dir() {
        let text = format!("could not measure {}: it is a file; name a directory on the disk", dir.display());
        return Err(Failure::new(Exit::IO, "IoError", text));
    }

    let partition = dir.join(METADATA_PARTITION_DIR);
    let parent = if partition.is_dir() {
        partition
    } else if dir.join(META_PROPERTIES).exists() {
        let text = format!(
            "{} belongs to a broker, which does not start while another directory is in it",
            dir.display()
        );
        let next = "name another directory on the same disk".to_owned();
        return Err(Failure::new(Exit::REFUSED, "DirOfBroker", text).with([next]));
    } else {
        dir.to_path_buf()
    };

    let file_system = FileSystem::at(&parent).map_err(|error| failure(dir, &error.cause))?;
    if file_system.is_in_memory() {
        let place = if file_system.ignores_syncs() {
            "on an overlay with the mount option `volatile`, which ignores syncs"
        } else {
            "in memory, not on a disk"
        };
        let text = format!(
            "{} is {place}: a controller there loses its data when the machine restarts",
            dir.display()
        );
        let next = "name a directory on a disk".to_owned();
        return Err(Failure::new(Exit::FINDINGS, "InMemory", text).with([next]));
    }
    Ok(parent)
}

/// Refuses a disk that a measurement could fill.
pub(crate) fn check_free_space(dir: &Path) -> Result<(), Failure> {
    let found = rustix::fs::statvfs(dir).map_err(|error| failure(dir, &error.into()))?;
    enough(dir, found.f_bavail.saturating_mul(found.f_frsize))
}

fn enough(dir: &Path, free_bytes: u64) -> Result<(), Failure> {
    if free_bytes >= FREE_BYTES_MIN {
        return Ok(());
    }
    let text = format!(
        "could not measure {}: {} MiB are free, and {} MiB are needed, so that a node on this disk does not run out of space",
        dir.display(),
        free_bytes >> 20,
        FREE_BYTES_MIN >> 20
    );
    let next = "free some space there, or name a directory on another disk".to_owned();
    Err(Failure::new(Exit::REFUSED, "DiskAlmostFull", text).with([next]))
}

fn failure(dir: &Path, error: &io::Error) -> Failure {
    let text = format!("could not measure {}: {error}", dir.display());
    Failure::new(Exit::IO, "IoError", text).with(next_step(error))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::bench::measure::WRITTEN_BYTES_MAX;

    /// A measurement filled the disk of a running Kafka, which then stopped.
    #[test]
    fn a_disk_that_is_almost_full_is_refused() {
        assert!(enough(Path::new("d"), FREE_BYTES_MIN).is_ok());
        let refused = enough(Path::new("d"), FREE_BYTES_MIN - 1).expect_err("too little space");
        assert_eq!(refused.exit, Exit::REFUSED);
        assert!(
            refused.sentence.contains("1023 MiB are free, and 1024 MiB are needed"),
            "{}",
            refused.sentence
        );
    }

    const _: () = assert!(WRITTEN_BYTES_MAX <= FREE_BYTES_MIN / 4);
}
