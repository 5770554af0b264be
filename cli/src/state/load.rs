//! Builds the image of a file or directory: the newest snapshot up to a point, then the log.
//!
//! It writes nothing and takes no lock. The image is the result of consecutive records: if one is missing, there is no image. Only an
//! incomplete end of the log is accepted, because a node may be writing it. Whether the last records are committed is not known.

use super::files::{Files, Snapshot};
use super::names::printable;
use super::point::{Point, utc};
use crate::dump::{Source, Step, io_failure};
use crate::exit::{Exit, Failure, chain};
use crate::output::{bytes_bar, say};
use indicatif::{ProgressBar, ProgressFinish};
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::control::ControlRecord;
use kraftlog_image::{Image, Replayer, SnapshotLoader};
use kraftlog_io::DirLock;
use std::fmt::Display;
use std::fs::File;
use std::path::Path;

/// A running node can delete or truncate a file while it is read.
const ATTEMPTS: usize = 3;

/// The image at a point, or at the end. Says on standard error what it lacks.
pub(crate) fn load(path: &Path, at: Option<Point>) -> Result<Image, Failure> {
    let is_in_use = || [path, &path.join("..")].iter().any(|dir| matches!(DirLock::probe(dir), Ok(Some(_))));
    let mut result = attempt(path, at);
    for _ in 1..ATTEMPTS {
        if result.is_err() && is_in_use() {
            result = attempt(path, at);
        }
    }
    let Log { replayer, damage, is_after_time, .. } = result?;
    let image = replayer.image();
    let newest = image.provenance().timestamp_ms;
    let warnings = [
        // Otherwise a copy that nobody updates would say that nothing has changed.
        matches!(at, Some(Point::Time(time)) if !is_after_time && (0..time).contains(&newest)).then(|| {
            format!("the newest record is from {}; later changes are not in these files", utc(newest))
        }),
        damage.map(|damage| format!("{damage}; the state ends before offset {}", replayer.next_offset())),
        replayer
            .open_transaction()
            .map(|offset| format!("the transaction from offset {offset} has not ended and is left out")),
        image.incomplete().map(|incomplete| incomplete.to_string()),
        (*image == Image::default()).then(|| "there are no metadata records up to this point".to_owned()),
    ];
    warnings.iter().flatten().for_each(|warning| say(format_args!("warning: {}: {warning}", path.display())));
    Ok(image.clone())
}

fn attempt(path: &Path, at: Option<Point>) -> Result<Log, Failure> {
    let files = Files::find(path)?;
    let snapshot = newest_snapshot(&files, at)?;
    let unavailable = |at: Point, why: String| {
        Failure::new(
            Exit::USAGE,
            "PointNotAvailable",
            format!("{} does not have the state at {at}: {why}", path.display()),
        )
    };
    if let (Some(at), None, Some(oldest)) = (at, snapshot, files.snapshots.first())
        && !matches!(files.segments.first(), Some((0, _)))
    {
        let (offset, time) = (oldest.end_offset - 1, utc(time_ms(oldest)?));
        return Err(unavailable(
            at,
            format!("its oldest state is at offset {offset}, {time}; name a later point"),
        ));
    }
    let start = snapshot.map_or(0, |snapshot| snapshot.end_offset);
    let paths = files.segments_from(start).chain(snapshot.map(|snapshot| &*snapshot.path));
    let bar = bytes_bar(paths.filter_map(|path| Some(path.metadata().ok()?.len())).sum())
        .with_finish(ProgressFinish::AndClear);
    let image = snapshot.map(|snapshot| read_snapshot(snapshot, &bar)).transpose()?.unwrap_or_default();
    let mut log = Log { replayer: Replayer::new(image), at, is_after_time: false, damage: None };
    files.segments_from(start).try_for_each(|segment| log.read(segment, &bar))?;
    let next = log.replayer.next_offset();
    let has_later_snapshot = files.snapshots.last().is_some_and(|snapshot| snapshot.end_offset > next);
    match at {
        Some(at) if !log.is_at_point() && (has_later_snapshot || matches!(at, Point::Offset(_))) => {
            Err(unavailable(at, format!("its records end at offset {}; name an earlier point", next - 1))
                .with(log.damage))
        }
        _ => Ok(log),
    }
}

fn newest_snapshot(files: &Files, at: Option<Point>) -> Result<Option<&Snapshot>, Failure> {
    for snapshot in files.snapshots.iter().rev() {
        match at {
            Some(Point::Offset(offset)) if snapshot.end_offset > offset + 1 => {}
            Some(Point::Time(time)) if time_ms(snapshot)? > time => {}
            _ => return Ok(Some(snapshot)),
        }
    }
    Ok(None)
}

/// The time of the last log record in a snapshot.
fn time_ms(Snapshot { path, .. }: &Snapshot) -> Result<i64, Failure> {
    if let Step::Batch(0, batch) = step(&mut open(path)?, path)?
        && let Some(ControlRecord::SnapshotHeader(header)) = control(&batch)
    {
        return Ok(header.last_contained_log_timestamp);
    }
    Err(damaged(path, "the file does not begin with a snapshot header"))
}

fn read_snapshot(snapshot: &Snapshot, bar: &ProgressBar) -> Result<Image, Failure> {
    let path = &snapshot.path;
    let mut loader =
        SnapshotLoader::new(snapshot.end_offset, snapshot.epoch).with_timestamp_ms(time_ms(snapshot)?);
    let (mut source, mut next, mut has_footer) = (open(path)?, 0, false);
    loop {
        let position = source.position();
        match step(&mut source, path)? {
            Step::Batch(_, batch) if !has_footer && batch.header().base_offset == next => {
                loader.apply_batch(&batch).map_err(|error| damaged(path, chain(&error)))?;
                has_footer = matches!(control(&batch), Some(ControlRecord::SnapshotFooter(_)));
                next = batch.header().next_offset();
                bar.inc(batch.header().size() as u64);
            }
            Step::End { .. } if has_footer => {
                return loader.finish().map_err(|error| damaged(path, chain(&error)));
            }
            _ => {
                return Err(damaged(
                    path,
                    format_args!("the snapshot is damaged or incomplete at byte {position}"),
                ));
            }
        }
    }
}

/// The replay of the segments.
struct Log {
    replayer: Replayer,
    at: Option<Point>,
    is_after_time: bool,
    /// The first damage after the last valid batch. It does no harm if the snapshot contains its records.
    damage: Option<String>,
}

impl Log {
    fn is_at_point(&self) -> bool {
        self.is_after_time || self.replayer.next_offset() >= self.end_offset()
    }

    fn end_offset(&self) -> i64 {
        if let Some(Point::Offset(offset)) = self.at { offset + 1 } else { i64::MAX }
    }

    fn read(&mut self, path: &Path, bar: &ProgressBar) -> Result<(), Failure> {
        let mut source = open(path)?;
        while !self.is_at_point() && source.position() < source.size() {
            let position = source.position();
            match step(&mut source, path)? {
                Step::Batch(_, batch) => self.apply(path, &batch)?,
                Step::End { zero: true, .. } | Step::End { trailing_bytes: 0, .. } => break,
                _ => {
                    self.damage.get_or_insert_with(|| {
                        format!("{} has no valid batch at byte {position}", path.display())
                    });
                }
            }
            bar.inc(source.position() - position);
        }
        Ok(())
    }

    fn apply(&mut self, path: &Path, batch: &Batch<'_>) -> Result<(), Failure> {
        let (header, next) = (batch.header(), self.replayer.next_offset());
        if header.last_offset() < next {
            self.damage = None;
            return Ok(());
        }
        if header.leader_epoch < self.replayer.image().provenance().epoch {
            // A follower has fetched a snapshot, and has not yet removed the log that diverged from it.
            self.damage.get_or_insert_with(|| {
                format!("{} continues with records of an older epoch", path.display())
            });
            return Ok(());
        }
        let damage = self.damage.take();
        if header.base_offset > next {
            let advice = match next {
                0 => "name a directory with a snapshot that contains them".to_owned(),
                _ => format!("the state up to offset {} can be shown, with --at or --to", next - 1),
            };
            return Err(damaged(
                path,
                format_args!("offsets {next} to {} are missing; {advice}", header.base_offset - 1),
            )
            .with(damage));
        }
        self.is_after_time = matches!(self.at, Some(Point::Time(time)) if header.max_timestamp > time);
        if self.is_after_time {
            return Ok(());
        }
        self.replayer
            .apply_batch_before(batch, self.end_offset())
            .map_err(|error| damaged(path, chain(&error)))
    }
}

fn open(path: &Path) -> Result<Source, Failure> {
    File::open(path).and_then(Source::open).map_err(|error| io_failure(path, "open", &error))
}

fn step<'s>(source: &'s mut Source, path: &Path) -> Result<Step<'s>, Failure> {
    source.step().map_err(|error| io_failure(path, "read", &error))
}

/// The first record of a control batch.
fn control<'b>(batch: &Batch<'b>) -> Option<ControlRecord<'b>> {
    let record = batch.records().ok().filter(|_| batch.header().is_control())?.next()?.ok()?;
    ControlRecord::decode(record.key?, record.value?).ok()
}

fn damaged(path: &Path, what: impl Display) -> Failure {
    let next = "`kraftlog dump` shows what the file contains, and `kraftlog verify` what helps".to_owned();
    Failure::new(Exit::IO, "StateNotReadable", printable(&format!("{}: {what}", path.display()))).with([next])
}
