//! Finds the signs that a time may lead to another state than the one that the cluster had then.

use super::event::{OnRead, progress_to};
use crate::clock::{SKEW_MAX_S, TimeJump};
use crate::error::BackupError;
use crate::line::Line;
use crate::manifest::Manifest;
use crate::name::BackupName;
use crate::source::Source;
use kraftlog::Offset;
use kraftlog::io::rt::block_on;
use kraftlog::offline::{Directory, Target, VerifyOptions};

/// The first place where the time goes back in a backup. It begins with the time of the backup that ends before it.
pub(super) fn set_back_in(
    source: &Source,
    line: &Line,
    (name, manifest): (&BackupName, Option<&Manifest>),
    on: OnRead<'_>,
) -> Result<Option<TimeJump>, BackupError> {
    let before = line.backups.iter().rfind(|one| one.end <= name.start);
    let mut last_ms = before.map(|one| one.time_s * 1000);
    let mut found = None;
    let mut visit = |offset: Offset, to_ms: i64| {
        if let Some(from_ms) = last_ms.replace(to_ms)
            && from_ms.saturating_sub(to_ms) > SKEW_MAX_S * 1000
        {
            found.get_or_insert(TimeJump { offset, from_ms, to_ms });
        }
    };

    if let Some(start_ms) = manifest.and_then(|manifest| manifest.start_time_ms) {
        visit(name.start, start_ms);
    }
    let (disk, target) = (source.disk(), Target::dir(source.path()));
    let directory = block_on(Directory::read(&*disk, &target, VerifyOptions::default(), &progress_to(on)))?;
    block_on(directory.batch_times(&*disk, visit))?;
    Ok(found)
}
