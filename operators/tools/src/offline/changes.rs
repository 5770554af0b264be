//! Each change that the files of a log have, from the oldest state on.
//!
//! A change is told only if the state before it is known. Where records are missing or damaged, the reading continues with the next
//! snapshot, and tells the net result of the gap. Whether the last records are committed is not known.

use super::chain::{Chain, Sequence, Stop};
use super::finding::Finding;
use super::load::Load;
use super::progress::{Progress, Task};
use super::state::{Point, StateError, damage_at, image_of, may_hide_records, time_ms};
use super::state_files::StateFiles;
use kraftlog_codecs::batch::Batch;
use kraftlog_core::{Epoch, EpochEnd, Offset, SnapshotId};
use kraftlog_image::{Event, Image, Journal, Provenance};
use kraftlog_io::Disk;
use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

/// Options of [`ChangeReader::new`].
#[derive(Debug, Clone, Copy)]
pub struct ChangeOptions {
    /// The first record to tell: the one with this offset, or the first one from this time on. `None`: the oldest one.
    pub since: Option<Point>,
    /// The last record to tell.
    pub until: Point,
    /// See [`Journal::compare_partitions`].
    pub compares_partitions: bool,
    /// As for [`state_at_with_threads`](super::state_at_with_threads).
    pub threads: NonZeroUsize,
}

/// What a [`ChangeReader`] has found.
#[derive(Debug)]
pub enum Passage<'a> {
    /// The state with which the reading begins. It comes once, before all else.
    Begin {
        /// Its place in the log.
        state: Provenance,
        /// If the log has older records: the first offset. They are not told, because the state before them is not known.
        older_records: Option<Offset>,
    },
    /// A change.
    Change {
        /// Of its first record.
        offset: Offset,
        /// Of its batch, in milliseconds since 1970.
        time_ms: i64,
        /// What has happened.
        event: Event<'a>,
    },
    /// The records between two states cannot be read. A part of them may be outside of `since` and `until`.
    Gap {
        /// The place of the state before it.
        from: Provenance,
        /// That state, unless a record that does not fit has spoiled it.
        before: Option<&'a Image>,
        /// The state with which the reading continues.
        after: &'a Image,
    },
    /// The files have damage, or could not be checked.
    Doubt(&'a Finding),
    /// A snapshot or a record cannot be used. The reading continues with a later snapshot.
    Skipped(&'a StateError),
}

/// Reads the changes of one history, from one directory or from several that follow each other. Its memory is that of the state.
///
/// ```no_run
/// use kraftlog_core::image::Event;
/// use kraftlog_core::io::{PortableDisk, rt::block_on};
/// use kraftlog_tools::offline::{ChangeOptions, ChangeReader, Passage};
///
/// let mut reader = ChangeReader::new(ChangeOptions::default());
/// block_on(reader.read(&*PortableDisk::new(), "/var/lib/kafka".as_ref(), None, &|_progress| {}, |passage| {
///     if let Passage::Change { offset, event: Event::TopicDeleted { topic, .. }, .. } = passage {
///         println!("{} was deleted at offset {offset}", topic.name());
///     }
///     std::ops::ControlFlow::Continue(())
/// }))?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct ChangeReader {
    options: ChangeOptions,
    /// `None` before the first state, and after a record that does not fit.
    journal: Option<Journal>,
    /// After the last batch or snapshot.
    position: Option<Provenance>,
    is_telling: bool,
    is_done: bool,
    damaged_end: Option<Finding>,
}

type Visit<'v> = &'v mut dyn FnMut(Passage<'_>) -> ControlFlow<()>;

impl Default for ChangeOptions {
    fn default() -> ChangeOptions {
        ChangeOptions {
            since: None,
            until: Point::End,
            compares_partitions: false,
            threads: NonZeroUsize::MIN,
        }
    }
}

impl ChangeReader {
    /// Nothing is read yet.
    pub fn new(options: ChangeOptions) -> ChangeReader {
        ChangeReader {
            options,
            journal: None,
            position: None,
            is_telling: options.since.is_none(),
            is_done: false,
            damaged_end: None,
        }
    }

    /// The place after the last record that was read.
    pub fn position(&self) -> Option<Provenance> {
        self.position
    }

    /// True if the reading has passed [`until`](ChangeOptions::until), or the visitor has ended it.
    pub fn is_done(&self) -> bool {
        self.is_done
    }

    /// The damaged batch at which the last [`read`](ChangeReader::read) has ended, as [`State::damaged_end`](super::State::damaged_end).
    pub fn damaged_end(&self) -> Option<&Finding> {
        self.damaged_end.as_ref().filter(|_| !self.is_done)
    }

    /// The offset at which a transaction begins that has not ended. Its changes were not told.
    pub fn open_transaction(&self) -> Option<Offset> {
        self.journal.as_ref()?.open_transaction().map(Offset)
    }

    /// Continues with the files at `path`, which is as for [`state_at`](super::state_at). With `end`, it leaves the batches from that offset
    /// on to the next call.
    ///
    /// # Errors
    /// [`StateError`], if the files have no state, or no snapshot follows records that are missing or do not fit. What was visited before is valid.
    ///
    /// # Cancel safety
    /// Dropping the future has no effect on the files.
    pub async fn read(
        &mut self,
        disk: &dyn Disk,
        path: &Path,
        end: Option<Offset>,
        progress: &(dyn Fn(Progress) + Sync),
        mut visit: impl FnMut(Passage<'_>) -> ControlFlow<()>,
    ) -> Result<(), StateError> {
        let (files, load) = (
            StateFiles::read(disk, path, progress).await?,
            Load { disk, threads: self.options.threads, progress },
        );
        for doubt in &files.doubts()? {
            self.is_done |= visit(Passage::Doubt(doubt)).is_break();
        }
        if self.position.is_none() {
            self.begin(load, &files, &mut visit).await?;
        }
        // The log of a follower that has fetched a snapshot may have records after it that were never committed.
        let replaced = files.report.map.snapshots.last().filter(|_| files.report.is_replaced);
        let log_end =
            end.into_iter().chain(replaced.map(|id| id.end_offset)).min().unwrap_or(Offset(i64::MAX));
        let mut snapshots =
            files.snapshots.iter().filter(|(id, _)| end.is_none_or(|end| id.end_offset <= end));
        while !self.is_done {
            let mut failure = None;
            if !files.snapshots.iter().any(|(id, _)| self.contradicts(*id)) {
                failure = self.read_log(load, &files, log_end, &mut visit).await.err();
            }
            while !self.is_done {
                let next =
                    snapshots.find(|(id, _)| self.contradicts(*id) || id.end_offset > self.next_offset());
                let (id, path) = match (next, failure.take()) {
                    (_, Some(error @ StateError::Io(_))) | (None, Some(error)) => return Err(error),
                    (None, None) => {
                        self.damaged_end = damage_at(&files, self.next_offset()).filter(may_hide_records);
                        return Ok(());
                    }
                    // The gap says it.
                    (Some(next), Some(StateError::Missing { .. })) => next,
                    (Some(next), skipped) => {
                        self.is_done |=
                            skipped.is_some_and(|error| visit(Passage::Skipped(&error)).is_break());
                        next
                    }
                };
                match image_of(load, *id, path).await {
                    Ok(image) => {
                        self.jump(image, &mut visit);
                        break;
                    }
                    Err(error) => failure = Some(error),
                }
            }
        }
        Ok(())
    }

    /// Takes the last state before `since` that can be loaded, or else the first one after it.
    async fn begin(
        &mut self,
        load: Load<'_>,
        files: &StateFiles,
        visit: &mut impl FnMut(Passage<'_>) -> ControlFlow<()>,
    ) -> Result<(), StateError> {
        let log_start = files.report.map.runs().first().map(|run| run.segment);
        let (mut earlier, mut later) =
            (Vec::from_iter((log_start == Some(Offset::ZERO)).then_some(None)), Vec::new());
        for snapshot @ (id, path) in &files.snapshots {
            let is_earlier = match self.options.since {
                None => false,
                Some(Point::End) => true,
                Some(Point::Offset(offset)) => id.end_offset <= offset,
                Some(Point::TimeMs(since)) => time_ms(load.disk, path).await.is_ok_and(|time| time < since),
            };
            if is_earlier { &mut earlier } else { &mut later }.push(Some(snapshot));
        }
        let mut failure: Option<StateError> = None;
        for snapshot in earlier.into_iter().rev().chain(later) {
            self.is_done |= failure.take().is_some_and(|error| visit(Passage::Skipped(&error)).is_break());
            let image = match snapshot {
                Some((id, path)) => image_of(load, *id, path).await,
                None => Ok(Image::default()),
            };
            match image {
                Ok(image) => {
                    let state = image.provenance();
                    let older_records = log_start.filter(|start| start.0 < state.end_offset);
                    self.is_done |= visit(Passage::Begin { state, older_records }).is_break();
                    self.continue_after(image);
                    return Ok(());
                }
                Err(error @ StateError::Io(_)) => return Err(error),
                Err(error) => failure = Some(error),
            }
        }
        match (failure, files.report.map.runs().first()) {
            (Some(error), _) => Err(error),
            (None, Some(run)) => {
                let damage = damage_at(files, Offset::ZERO).map(Box::new);
                Err(StateError::Missing {
                    path: run.path.clone(),
                    offsets: Offset::ZERO..run.segment,
                    damage,
                })
            }
            (None, None) => Err(StateError::NoFiles { dir: files.dir.clone(), doubts: Vec::new() }),
        }
    }

    fn continue_after(&mut self, image: Image) {
        let state = image.provenance();
        self.is_done |= self.is_after_until(state.end_offset, state.timestamp_ms);
        self.position = Some(state);
        let journal = self.journal.insert(Journal::new(image));
        if self.options.compares_partitions {
            journal.compare_partitions();
        }
    }

    fn jump(&mut self, after: Image, visit: Visit<'_>) {
        let (from, to) = (self.position.unwrap_or_default(), after.provenance());
        if self.reaches_since(to.end_offset - 1, to.timestamp_ms) {
            let before = self.journal.as_mut().and_then(|journal| journal.image().ok());
            self.is_done |= visit(Passage::Gap { from, before, after: &after }).is_break();
        }
        self.continue_after(after);
    }

    /// Reads up to `end`, or to the first batch that is missing.
    async fn read_log(
        &mut self,
        load: Load<'_>,
        files: &StateFiles,
        end: Offset,
        visit: &mut impl FnMut(Passage<'_>) -> ControlFlow<()>,
    ) -> Result<(), StateError> {
        let chain = Chain::continuing(self.next_offset(), files.report.map.runs());
        (load.progress)(Progress::Begin(
            Task::Replay,
            chain.runs.iter().map(|run| run.bytes.end - run.bytes.start).sum(),
        ));
        let (mut segment, mut missing) = (PathBuf::new(), None);
        let read = chain.read_log(load.disk, load.progress, |path, _, batch| {
            let at = self.position.unwrap_or_default();
            let state = EpochEnd { epoch: Epoch(at.epoch), end_offset: Offset(at.end_offset) };
            match Sequence::of(batch.header(), state) {
                Sequence::Passed => return Ok(()),
                _ if state.end_offset >= end => return Err(None),
                Sequence::Next => {}
                Sequence::AfterGap(offsets) => {
                    let damage = damage_at(files, offsets.start).map(Box::new);
                    missing = Some(StateError::Missing { path: path.to_path_buf(), damage, offsets });
                    return Err(None);
                }
            }

            if path.as_os_str() != segment {
                path.clone_into(&mut segment);
            }
            self.batch(batch, visit).map_err(Some)?;
            if self.is_done { Err(None) } else { Ok(()) }
        });
        let failure = match read.await {
            Ok(()) | Err(Stop::Visitor(None)) => {
                self.journal.as_mut().and_then(|journal| journal.image().err())
            }
            Err(Stop::Visitor(failure)) => failure,
            Err(stop) => return Err(stop.into_io(&chain).into()),
        };
        failure.map_or(missing.map_or(Ok(()), Err), |source| {
            self.journal = None;
            Err(StateError::Replay { path: segment, source })
        })
    }

    #[inline]
    fn batch(
        &mut self,
        batch: &Batch<'_>,
        visit: &mut impl FnMut(Passage<'_>) -> ControlFlow<()>,
    ) -> Result<(), kraftlog_image::ReplayError> {
        let (header, ChangeOptions { since, until, .. }) = (batch.header(), self.options);
        let time_ms = header.max_timestamp;
        self.is_done |= self.is_after_until(header.base_offset, time_ms);
        let is_telling = self.reaches_since(header.last_offset(), time_ms);
        let (false, Some(journal)) = (self.is_done, &mut self.journal) else { return Ok(()) };
        let offset_of = |point| if let Some(Point::Offset(offset)) = point { Some(offset.0) } else { None };
        let wanted = offset_of(since).unwrap_or(0)..=offset_of(Some(until)).unwrap_or(i64::MAX);
        if is_telling {
            journal.tell(batch, |offset, event| {
                if wanted.contains(&offset) && !self.is_done {
                    self.is_done =
                        visit(Passage::Change { offset: Offset(offset), time_ms, event }).is_break();
                }
            })?;
        } else {
            journal.skip(batch)?;
        }
        let position = self.position.get_or_insert_default();
        (position.end_offset, position.epoch, position.timestamp_ms) =
            (header.next_offset(), header.leader_epoch, time_ms);
        self.is_done |= self.is_after_until(header.next_offset(), time_ms);
        Ok(())
    }

    /// The clock of a new leader may be behind, so it stays true.
    fn reaches_since(&mut self, last_offset: i64, time_ms: i64) -> bool {
        self.is_telling |= match self.options.since {
            Some(Point::Offset(offset)) => last_offset >= offset.0,
            Some(Point::TimeMs(since)) => time_ms >= since,
            Some(Point::End) | None => false,
        };
        self.is_telling
    }

    fn is_after_until(&self, offset: i64, time_ms: i64) -> bool {
        match self.options.until {
            Point::Offset(last) => offset > last.0,
            Point::TimeMs(until) => time_ms > until,
            Point::End => false,
        }
    }

    fn next_offset(&self) -> Offset {
        Offset(self.position.map_or(0, |position| position.end_offset))
    }

    /// True if the snapshot ends here in a later epoch: an election has replaced the last records that were read.
    fn contradicts(&self, id: SnapshotId) -> bool {
        self.position.is_some_and(|at| at.end_offset == id.end_offset.0 && at.epoch < id.epoch.0)
    }
}
