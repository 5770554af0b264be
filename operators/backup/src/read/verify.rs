//! The verdict on directories, archives, and stores. A store gets the same check alone and beside other names.
//!
//! Beside others, its newest backup is compared with their logs, too. If that backup cannot be opened, the result is an error.

use super::error::ReadError;
use super::event::{OnRead, progress_to};
use super::kind::Kind;
use super::open::Reader;
use super::store_check::StoreCheck;
use super::store_report::{StoreReport, StoreVerdict};
use crate::source::{Source, UnsoundOrigin};
use kraftlog_core::Offset;
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::{PortableDisk, Rt};
use kraftlog_tools::offline::{self, Age, Point, Report, Target, Verdict, VerifyOptions};
use kraftlog_tools::restore::LogCopy;
use kraftlog_tools::verify::verify;
use std::fmt;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

/// What [`Reader::verify`] checks.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct VerifyRequest {
    /// Directories, archives, and stores.
    pub names: Vec<PathBuf>,
    /// The directories of nodes, with their configurations.
    pub nodes: Vec<Target>,
    /// With a point, each store stands only for its backup with that state. The rest of the store is not checked.
    pub at: Option<Point>,
    /// Of a store, `deep` reads all backups, and not only the newest one of each line.
    pub options: VerifyOptions,
    /// A log or a store whose newest record is older is not sound.
    pub age_max: Option<Duration>,
    /// The gaps in stores that the caller knows. They are reported, but do not count for the verdict.
    pub accepted_gaps: Vec<Range<Offset>>,
}

/// What [`Reader::verify`] has found.
#[derive(Debug)]
pub struct Verification {
    /// One for each store, unless the request has a point.
    pub stores: Vec<StoreReport>,
    /// The nodes, then the names, and how their logs agree. One backup stands for each store. `None` for a store alone.
    pub logs: Option<Report>,
    /// With [`age_max`](VerifyRequest::age_max), one for each of these logs.
    pub ages: Vec<Age>,
    /// True if these logs were replayed: on request, or because all of them are backups. A store has its own numbers.
    pub is_replayed: bool,
    /// The backups among these logs whose directories were not sound. Each counts as [`StoreVerdict::NotSound`].
    pub unsound_origins: Vec<UnsoundOrigin>,
}

/// The verdict on all names. `Display` has the words of `kraftlog verify`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OverallVerdict {
    /// A log has findings, or two logs disagree. It is never [`Verdict::Sound`]. This comes first, because a node may run on them.
    OfLogs(Verdict),
    /// The worst verdict of the stores. A log that is not recent counts as [`StoreVerdict::TooOld`].
    OfBackups(StoreVerdict),
}

impl fmt::Display for OverallVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OverallVerdict::OfLogs(verdict) => verdict.fmt(f),
            OverallVerdict::OfBackups(verdict) => verdict.fmt(f),
        }
    }
}

impl VerifyRequest {
    /// For these names, with the default options.
    pub fn new(names: impl IntoIterator<Item = impl Into<PathBuf>>) -> VerifyRequest {
        VerifyRequest { names: names.into_iter().map(Into::into).collect(), ..VerifyRequest::default() }
    }
}

impl Verification {
    /// The worst that was found.
    pub fn verdict(&self) -> OverallVerdict {
        if let Some(verdict) =
            self.logs.as_ref().map(Report::verdict).filter(|verdict| *verdict != Verdict::Sound)
        {
            return OverallVerdict::OfLogs(verdict);
        }

        let too_old = self.ages.iter().filter(|age| age.is_too_old).map(|_| StoreVerdict::TooOld);
        let not_sound = self.unsound_origins.first().map(|_| StoreVerdict::NotSound);
        let worst = self.stores.iter().map(StoreReport::verdict).chain(too_old).chain(not_sound).max();
        OverallVerdict::OfBackups(worst.unwrap_or(StoreVerdict::Sound))
    }

    /// True if nothing wrong was found in any store or log. That includes [`StoreVerdict::NotReplayed`], where only hashes were compared.
    pub fn is_sound(&self) -> bool {
        matches!(self.verdict(), OverallVerdict::OfBackups(verdict) if verdict.is_sound())
    }
}

impl Reader {
    /// Checks each store, directory, and archive, and compares their logs. Nothing is changed. `rt` is the clock.
    ///
    /// # Errors
    /// [`ReadError`]. A log that must be compared, and cannot be unpacked, is an error, too: see
    /// [`is_damaged_or_newer`](ReadError::is_damaged_or_newer).
    pub fn verify(
        &mut self,
        request: &VerifyRequest,
        rt: &dyn Rt,
        on: OnRead<'_>,
    ) -> Result<Verification, ReadError> {
        let mut stores = Vec::new();
        for name in request.names.iter().filter(|_| request.at.is_none()) {
            if let Kind::Store(store) = Kind::of(name, &self.options)? {
                stores.push(store);
            }
        }

        // A store alone has no log to be compared with. So it needs no key, and may have several lines.
        let is_alone = stores.len() == 1 && request.names.len() == 1 && request.nodes.is_empty();
        let mut found = if is_alone {
            Verification {
                stores: Vec::new(),
                logs: None,
                ages: Vec::new(),
                is_replayed: false,
                unsound_origins: Vec::new(),
            }
        } else {
            self.verify_logs(request, rt, on)?
        };

        for store in &stores {
            let check = StoreCheck {
                store,
                read: &self.options,
                options: request.options,
                accepted_gaps: &request.accepted_gaps,
                on,
            };
            found.stores.push(check.run(request.age_max, rt)?);
        }
        Ok(found)
    }

    fn verify_logs(
        &mut self,
        request: &VerifyRequest,
        rt: &dyn Rt,
        on: OnRead<'_>,
    ) -> Result<Verification, ReadError> {
        let point = request.at.unwrap_or(Point::End);
        let sources: Vec<Source> =
            request.names.iter().map(|name| self.open(name, point, on)).collect::<Result<_, _>>()?;
        let disk = &*Source::disk_with(&sources, PortableDisk::new());

        let mut targets = request.nodes.clone();
        targets.extend(sources.iter().map(|source| Target::dir(source.path())));
        let mut options = request.options;
        options.deep |= request.nodes.is_empty() && sources.iter().all(Source::is_backup);
        let mut logs = block_on(verify(disk, rt, &targets, options, &progress_to(on)))?;

        // A backup has no indexes, and the free space is that of the temporary directory.
        for (node, source) in logs.nodes[request.nodes.len()..].iter_mut().zip(&sources) {
            if source.is_backup() {
                node.notes.retain(|note| {
                    !matches!(note.kind, offline::Kind::DerivedFileOutdated | offline::Kind::LittleSpace)
                });
            }
        }

        let mut ages = Vec::new();
        if let Some(age_max) = request.age_max {
            let now = rt.now();
            ages.extend(logs.nodes.iter().map(|node| block_on(LogCopy::age(disk, &node.path, age_max, now))));
        }

        let origins = sources.iter().filter_map(|source| source.unsound_origin().transpose());
        let unsound_origins = origins.collect::<Result<_, _>>()?;
        Ok(Verification {
            stores: Vec::new(),
            logs: Some(logs),
            ages,
            is_replayed: options.deep,
            unsound_origins,
        })
    }
}
