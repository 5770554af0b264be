//! One directory with its judgement, whether a node uses it or not.

use super::chain::Chain;
use super::judge::node;
use super::judge::reading::Details;
use super::place::{Place, Target};
use super::progress::Progress;
use super::report::NodeReport;
use super::request::{Job, VerifyOptions};
use super::run::Attempts;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::Offset;
use kraftlog_io::{Disk, IoError};
use std::collections::HashMap;

/// A directory that was read completely.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Directory {
    /// Where its parts are.
    pub place: Place,
    /// What it contains, and what is wrong with it.
    pub report: NodeReport,
    pub(crate) details: Details,
}

impl Directory {
    /// Reads every byte of the metadata log. If a node holds the lock, this implies [`live`](VerifyOptions::live): it
    /// reads again, at most eight times, until two passes have the same findings.
    ///
    /// # Errors
    /// Those of the disk. Everything that is wrong with the content is in the report.
    ///
    /// # Cancel safety
    /// Dropping the future has no effect.
    pub async fn read(
        disk: &dyn Disk,
        target: &Target,
        mut options: VerifyOptions,
        progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<Directory, IoError> {
        let place = Place::of(disk, target).await?;
        options.live |= matches!(disk.lock_holder(&place.home), Ok(Some(_)));
        let mut attempts = Attempts::default();
        loop {
            let read = node::read(Job { disk, place: &place, options, progress }).await;
            if !options.live || attempts.is_last(read.as_ref().map(|(report, _)| report.findings.iter()))? {
                return read.map(|(report, details)| Directory { place, report, details });
            }
        }
    }

    /// Visits the metadata records of the newest sound snapshot, and then those of the log with their offsets, up to its end or its
    /// first damage. Returns the offset after the last batch. [`NodeReport::doubts`] says what is left out.
    /// The records of open and aborted transactions are visited, too.
    ///
    /// # Errors
    /// Those of the disk, also if a file has changed since it was read.
    pub async fn records(
        &self,
        disk: &dyn Disk,
        mut visit: impl FnMut(Option<Offset>, MetadataRecord<'_>),
    ) -> Result<Offset, IoError> {
        let chain = Chain::newest(disk, &self.report).await?;
        chain.records(disk, |place, record| visit(place.map(|(offset, _)| offset), record)).await?;
        Ok(chain.log_end.map_or(chain.start(), |end| end.end_offset))
    }

    /// The topics in the same records by their ids, with the name of each that was not removed.
    ///
    /// # Errors
    /// Those of [`records`](Directory::records).
    pub async fn topics(&self, disk: &dyn Disk) -> Result<HashMap<Uuid, Option<String>>, IoError> {
        if self.report.store.is_some() {
            return Ok(HashMap::new());
        }
        Chain::newest(disk, &self.report).await?.topics(disk).await
    }
}
