//! From a name to the log that has the state at a point.

use super::damage_rules::{Attempts, Candidate, download};
use super::error::ReadError;
use super::event::{OnRead, ReadEvent, tell_of_origin};
use super::kind::{Kind, from_root, has_name_of_archive};
use super::lines::{readable_lines, stored, tell_of_newer_archive, tell_of_other_lines};
use super::options::ReadOptions;
use super::summary::LineSummary;
use super::wrong_clock::{tell_of_backup, tell_of_log};
use crate::archive::unpack;
use crate::error::{ArchiveFault, BackupError, Obstacle, at};
use crate::line::Line;
use crate::source::{Source, WeakSource};
use crate::store::Store;
use kraftlog_core::io::Op;
use kraftlog_tools::offline::{Point, Progress, Task};
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

const STANDARD_INPUT: &str = "standard input";

/// Reads directories, archives, and stores by their names, as the commands of `kraftlog` do. All calls block.
///
/// ```no_run
/// use kraftlog_tools::offline::Point;
/// use kraftlog_backup::{ReadOptions, Reader};
/// use std::num::NonZeroUsize;
///
/// let mut reader = Reader::new(ReadOptions::new(std::env::temp_dir()));
/// let source = reader.open("/backups".as_ref(), Point::End, &|event| eprintln!("{event:?}"))?;
/// let state = source.state_at(Point::End, NonZeroUsize::MIN, &|_progress| {})?;
/// println!("{} has {} topics", source.path().display(), state.image.topics().iter().count());
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct Reader {
    pub(super) options: ReadOptions,
    /// A pipe can be read only once, and a writer may add a backup between two calls.
    opened: Vec<Opened>,
}

/// A backup that may still be unpacked.
#[derive(Debug)]
struct Opened {
    name: PathBuf,
    /// Only for a store.
    point: Option<Point>,
    source: WeakSource,
}

/// Reports the bytes that are read.
struct Counted<'a>(File, OnRead<'a>);

impl Reader {
    /// A reader with these keys and rules.
    pub fn new(options: ReadOptions) -> Reader {
        Reader { options, opened: Vec::new() }
    }

    /// The log for a path or a URL. Of a store, it is the backup with the state at `point`. A path that is neither an archive nor a store
    /// is returned as it is, also if it does not exist. The same arguments give the same source while the caller keeps it.
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn open(&mut self, name: &Path, point: Point, on: OnRead<'_>) -> Result<Source, ReadError> {
        let kind = Kind::of(name, &self.options)?;
        let is_store = matches!(kind, Kind::Store(_));

        let source = self.open_kind(name, kind, point, on)?;
        if !is_store {
            tell_of_log(&source, Some(point), on);
        }
        Ok(source)
    }

    fn open_kind(
        &mut self,
        name: &Path,
        kind: Kind,
        point: Point,
        on: OnRead<'_>,
    ) -> Result<Source, ReadError> {
        let full_name = from_root(name);
        let store_point = matches!(kind, Kind::Store(_)).then_some(point);

        let same = self.opened.iter().filter(|known| known.name == full_name && known.point == store_point);
        if let Some(source) = same.filter_map(|known| known.source.upgrade()).next_back() {
            return Ok(source);
        }

        let source = match kind {
            Kind::Files => return Ok(Source::files(name)),
            // A source would hide a directory with its name. No file has the name `-`.
            Kind::StandardInput if Path::new(STANDARD_INPUT).exists() => self.unpack("-", io::stdin())?,
            Kind::StandardInput => self.unpack(STANDARD_INPUT, io::stdin())?,
            Kind::Archive => self.unpack_file(name, on)?,
            Kind::Stored(place, file) => download(&place, &file, None, &self.options, on)?,
            Kind::Store(store) => self.pick(&store, point, on)?,
        };
        tell_of_origin(&source, on)?;

        self.opened.retain(|known| known.source.upgrade().is_some());
        self.opened.push(Opened { name: full_name, point: store_point, source: source.downgrade() });
        Ok(source)
    }

    fn unpack(&self, name: &str, input: impl Read) -> Result<Source, BackupError> {
        Source::unpacked(name, &self.options.scratch, |into| unpack(input, name, &self.options.keys, into))
    }

    fn unpack_file(&self, path: &Path, on: OnRead<'_>) -> Result<Source, BackupError> {
        let file = File::open(path).map_err(at(Op::Open, path))?;
        on(ReadEvent::Progress(Progress::Begin(Task::Read, file.metadata().map_or(0, |about| about.len()))));

        match self.unpack(&from_root(path).to_string_lossy(), Counted(file, on)) {
            // Another compressed file, such as a segment, is left to the caller.
            Err(BackupError::Archive { source: ArchiveFault::OtherFormat, .. })
                if !has_name_of_archive(path) =>
            {
                Ok(Source::files(path))
            }
            unpacked => unpacked,
        }
    }

    /// The best backup of the first line that has the point.
    fn pick(&self, store: &Store, point: Point, on: OnRead<'_>) -> Result<Source, ReadError> {
        let mut lines = readable_lines(store, &self.options, on)?;
        if let Point::Offset(offset) = point {
            lines.sort_by_key(|line| line.backups.last().is_none_or(|newest| newest.end <= offset));
        }

        for line in &lines {
            if let Some(mixed) = store.mixed_line(line) {
                return Err(ReadError::MixedLine(mixed));
            }
            let Some(source) = self.pick_in(store, line, point, on)? else { continue };

            on(ReadEvent::Picked(&source.path().to_string_lossy()));
            tell_of_other_lines(line, &lines, on);
            if point == Point::End {
                tell_of_newer_archive(store, line, on);
            }
            return Ok(source);
        }

        Err(ReadError::NoSuchPoint {
            store: store.location().to_string(),
            lines: LineSummary::of_all(store, &lines),
        })
    }

    /// `None` if no backup of the line has the point.
    fn pick_in(
        &self,
        store: &Store,
        line: &Line,
        point: Point,
        on: OnRead<'_>,
    ) -> Result<Option<Source>, ReadError> {
        let mut attempts = Attempts::default();
        for (backup, manifest) in store.backups_at(line, point) {
            let known = manifest.as_ref().ok().cloned();
            let candidate = Candidate { store, line, backup };
            let Some(source) = attempts.unpack(candidate, manifest, &self.options, on)? else { continue };

            if let Point::TimeMs(time_ms) = point {
                tell_of_backup(&source, line, (backup, known.as_ref()), time_ms, on)?;
            }
            return Ok(Some(source));
        }

        let Some((unread, cause)) = attempts.failure else { return Ok(None) };
        match line.present().rfind(|older| older.end < unread.end) {
            Some(older) if cause.obstacle() == Some(Obstacle::Damage) => {
                Err(ReadError::OnlyOlderBackup { older: stored(store, line, older), cause: Box::new(cause) })
            }
            _ => Err(cause.into()),
        }
    }
}

impl Read for Counted<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Counted(file, on) = self;
        let read = file.read(buffer)?;

        on(ReadEvent::Progress(Progress::Bytes(read as u64)));
        Ok(read)
    }
}
