//! `fitting.rs` without the feature `image`: there are no surveys, and no record is replayed.
#![allow(clippy::unused_self, reason = "the functions are those of `fitting.rs`")]

use super::copy::LogCopy;
use super::error::RestoreError;
use super::event::RestoreEvent;
use super::quorum::QuorumKind;
use super::request::RestoreRequest;
use super::result::Replayed;
use crate::offline::Progress;
use crate::values::ids::{Epoch, SnapshotId, VoterSet};
use kraftlog_io::{Disk, IoError, Rt};
use std::path::Path;

#[derive(Debug, Clone, Default)]
pub(super) struct Fitting {}

impl Fitting {
    pub(super) fn rebuild(
        &mut self,
        _: &RestoreRequest,
        _: &mut dyn FnMut() -> u64,
    ) -> Result<Option<LogCopy>, RestoreError> {
        Ok(None)
    }

    pub(super) async fn replay(
        &mut self,
        _: &dyn Disk,
        _: &RestoreRequest,
        copy: &LogCopy,
    ) -> Result<(LogCopy, Replayed), RestoreError> {
        Ok((copy.clone(), Replayed::default()))
    }

    pub(super) async fn check_repetition(_: &dyn Disk, _: &RestoreRequest) -> Result<bool, RestoreError> {
        Ok(false)
    }

    /// A controller that joins a fitted restore may be a broker, too, and this build cannot do that part.
    pub(super) async fn fit(
        &mut self,
        disk: &dyn Disk,
        request: &RestoreRequest,
        whole: &LogCopy,
        _: (Epoch, QuorumKind),
        _: u64,
        _: &(dyn Fn(Progress) + Sync),
    ) -> Result<(), RestoreError> {
        let path = whole.report.part_dir.join(super::dirs::FIT);
        if request.join && disk.stat(&path).await?.is_some() {
            return Err(RestoreError::BadFitFile {
                path,
                fault: "this program was built without the feature `image`".to_owned(),
            });
        }
        Ok(())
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
