//! What the lanes of a loader show to its handles.

use super::error::LoadError;
use super::snapshot_pause::SnapshotPause;
use crate::bootstrap::ReplayedState;
use crate::log::snapshot::write::Frozen;
use crate::sync::observed::View;
use crate::values::ids::{Offset, SnapshotId, VoterSet};
use kraftlog_image::Image;
use std::sync::Arc;
use std::time::Duration;

/// How far the loader has come, also if no image shows that yet. It changes with each batch that is read for the first time.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Position {
    /// The records below it are applied.
    pub(crate) offset: Offset,
    /// The end offset of the last snapshot that it has begun to load, and the furthest byte in it.
    pub(super) in_snapshot: (Offset, u64),
}

#[derive(Clone, Default)]
pub(super) struct Published {
    /// Its end offset only grows.
    pub(super) image: Image,
    /// One that ends at the end of a batch, if `image` does not.
    pub(super) earlier_image: Option<Image>,
    /// The voters at the end of the image.
    pub(super) voters: Option<Arc<VoterSet>>,
    /// It ends after the image while a transaction is open.
    pub(super) replayed: ReplayedState,
    pub(super) position: Position,
    pub(super) loaded_snapshot: Option<SnapshotId>,
    /// The first offset of a batch whose first record is a Begin marker: the one at the end of the newest snapshot, or else the last one.
    pub(super) begin_batch: Option<Offset>,
    /// The loader may rest after this image. It then publishes again, also if no record has come.
    /// A step that must be repeated clears it, so that nobody waits for that.
    pub(super) may_rest: bool,
    pub(super) is_writing: bool,
    /// When the last write of a snapshot ended, and its result. One that the loader has put off does not count.
    pub(super) written: Option<(Duration, Result<Frozen, LoadError>)>,
    pub(super) snapshot_pause: SnapshotPause,
    /// Why no more images follow.
    pub(super) ended: Option<LoadError>,
}

impl View for Published {
    type Seen = Published;

    fn view(&self) -> Published {
        self.clone()
    }
}
