//! The state that a plan restores, and whether the files of a copy have it.

use super::copy::LogCopy;
use super::error::RestoreError;
use super::result::Replayed;
use super::{result, snapshot_state};
use crate::offline::Point;
use kraftlog_core::Offset;
use kraftlog_image::Image;
use kraftlog_io::Disk;
use std::ops::Range;

/// The state before the records of the restore.
#[derive(Debug, Clone)]
pub(super) enum RestoredState {
    /// The files of the copy end with it, but their records were not replayed.
    NotReplayed,
    /// The files of the copy end with it.
    Replayed(Image),
    /// No files end with it: it is that of an earlier point, or of a new cluster.
    Made { image: Image, split_batch: Option<Range<Offset>> },
}

impl RestoredState {
    /// Takes the state at the end of a copy.
    pub(super) async fn replay(&mut self, disk: &dyn Disk, copy: &LogCopy) -> Result<Replayed, RestoreError> {
        let (replayed, image) = result::replay(disk, copy).await?;
        *self = image.map_or(RestoredState::NotReplayed, RestoredState::Replayed);
        Ok(replayed)
    }

    /// Takes the state at a point, and returns the copy as if it ended there.
    pub(super) async fn go_back(
        &mut self,
        disk: &dyn Disk,
        copy: &LogCopy,
        point: Point,
    ) -> Result<LogCopy, RestoreError> {
        let (earlier, image, split_batch) = snapshot_state::at(disk, copy, point).await?;
        *self = RestoredState::Made { image, split_batch };
        Ok(earlier)
    }

    pub(super) fn image(&self) -> Option<&Image> {
        match self {
            RestoredState::NotReplayed => None,
            RestoredState::Replayed(image) | RestoredState::Made { image, .. } => Some(image),
        }
    }

    /// The offsets of the batch of which the image has only the first records.
    pub(super) fn split_batch(&self) -> Option<Range<Offset>> {
        match self {
            RestoredState::NotReplayed | RestoredState::Replayed(_) => None,
            RestoredState::Made { split_batch, .. } => split_batch.clone(),
        }
    }

    /// The offset after the last record in the image.
    pub(super) fn end(&self) -> Option<Offset> {
        self.image().map(|image| Offset(image.provenance().end_offset))
    }
}
