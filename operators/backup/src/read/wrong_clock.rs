//! Finds the signs that a time may lead to another state than the one that the cluster had then.
//!
//! The signs are times that go back by more than a minute, between two backups or inside the log that is read, and a jump that passes over
//! the time if less than half of it counts (`clock.rs`). A series of a store compares only the times at which its backups end, and only for
//! its start. Nothing shows a clock that is always wrong, and one that is wrong by less than the time between two backups may not be seen.

use super::event::{OnRead, ReadEvent, progress_to};
use crate::clock::{SKEW_MAX_S, TimeJump};
use crate::error::BackupError;
use crate::line::Line;
use crate::manifest::Manifest;
use crate::name::BackupName;
use crate::source::Source;
use kraftlog_core::Offset;
use kraftlog_core::io::rt::block_on;
use kraftlog_tools::offline::{Directory, Point, Target, VerifyOptions};

/// Tells the caller if the times in one log go back. One that cannot be read is left to the caller's own reading.
pub(super) fn tell_of_log(source: &Source, point: Option<Point>, on: OnRead<'_>) {
    if matches!(point, Some(Point::TimeMs(_)))
        && source.local_path().is_dir()
        && let Ok(Some(jump)) = first_set_back(source, &[], on)
    {
        on(ReadEvent::UnsureTime(jump));
    }
}

/// The same for a backup that was picked for a time, and for its line.
pub(super) fn tell_of_backup(
    source: &Source,
    line: &Line,
    (name, manifest): (&BackupName, Option<&Manifest>),
    time_ms: i64,
    on: OnRead<'_>,
) -> Result<(), BackupError> {
    let before =
        line.backups.iter().rfind(|one| one.end <= name.start).map(|one| (one.end, one.time_s * 1000));
    let start = manifest.and_then(|manifest| Some((name.start, manifest.start_time_ms?)));

    let inside = first_set_back(source, &Vec::from_iter(before.into_iter().chain(start)), on)?;
    if let Some(jump) = inside.or(line.jump_at(time_ms)) {
        on(ReadEvent::UnsureTime(jump));
    }
    Ok(())
}

/// `earlier` has offsets and times from before the first batch.
fn first_set_back(
    source: &Source,
    earlier: &[(Offset, i64)],
    on: OnRead<'_>,
) -> Result<Option<TimeJump>, BackupError> {
    let mut last_ms = None::<i64>;
    let mut found = None;
    let mut visit = |offset: Offset, to_ms: i64| {
        if let Some(from_ms) = last_ms.replace(to_ms)
            && from_ms.saturating_sub(to_ms) > SKEW_MAX_S * 1000
        {
            found.get_or_insert(TimeJump { offset, from_ms, to_ms });
        }
    };

    earlier.iter().for_each(|(offset, time_ms)| visit(*offset, *time_ms));
    let (disk, target) = (source.disk(), Target::dir(source.path()));
    let directory = block_on(Directory::read(&*disk, &target, VerifyOptions::default(), &progress_to(on)))?;
    block_on(directory.batch_times(&*disk, visit))?;
    Ok(found)
}
