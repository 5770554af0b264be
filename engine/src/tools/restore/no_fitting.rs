//! `fitting.rs` without the feature `image`: there are no surveys, and no record is replayed.
#![allow(clippy::unused_self, reason = "the functions are those of `fitting.rs`")]

use super::copy::LogCopy;
use super::error::RestoreError;
use super::event::RestoreEvent;
use super::request::RestoreRequest;
use super::result::Replayed;
use crate::offline::progress::OnProgress;
use crate::values::ids::{SnapshotId, VoterSet};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::{Disk, IoError, Rt};
use std::path::Path;

#[derive(Debug, Clone, Default)]
pub(super) struct Fitting {}

impl Fitting {
    pub(super) async fn replay(&mut self, _: &dyn Disk, _: &LogCopy) -> Result<Replayed, RestoreError> {
        Ok(Replayed::default())
    }

    /// A controller that joins a fitted restore may be a broker, too, and this build cannot do that part.
    pub(super) async fn join(
        &mut self,
        disk: &dyn Disk,
        _: &RestoreRequest,
        restored: &LogCopy,
        _: OnProgress<'_>,
    ) -> Result<(), RestoreError> {
        let path = restored.report.part_dir.join(super::dirs::FIT);
        if disk.stat(&path).await?.is_some() {
            return Err(RestoreError::BadFitFile {
                path,
                fault: "this program was built without the feature `image`".to_owned(),
            });
        }
        Ok(())
    }

    pub(super) fn new_directory_id(&self) -> Option<Uuid> {
        None
    }

    pub(super) fn next_producer_id(&self) -> Option<i64> {
        None
    }

    pub(super) fn records(&self) -> Vec<&[u8]> {
        Vec::new()
    }

    pub(super) async fn join_broker(
        &self,
        _: &dyn Disk,
        _: &dyn Rt,
        _: impl FnMut(RestoreEvent<'_>),
    ) -> Result<(), RestoreError> {
        Ok(())
    }

    pub(super) async fn write_state(
        &self,
        _: &dyn Disk,
        _: &LogCopy,
        _: &Path,
        _: i64,
    ) -> Result<bool, RestoreError> {
        Ok(false)
    }

    pub(super) async fn write_snapshot(
        &self,
        _: &dyn Disk,
        _: SnapshotId,
        _: Option<VoterSet>,
        _: &Path,
        _: i64,
    ) -> Result<(), RestoreError> {
        Ok(())
    }

    pub(super) async fn write_files(&self, _: &dyn Disk, _: Option<&Path>, _: &Path) -> Result<(), IoError> {
        Ok(())
    }
}
