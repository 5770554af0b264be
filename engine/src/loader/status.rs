//! What a loader knows at one moment.

use super::error::LoadError;
use crate::values::ids::{Leader, VoterSet};
use kraftlog_image::Image;

/// The newest image of a [`Loader`](super::Loader), with the quorum, and whether a node can act on it.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct LoaderStatus {
    /// As [`Loader::image`](super::Loader::image).
    pub image: Image,
    /// The voters at the end of the image, or the configured ones of a static quorum. Unlike
    /// [`MetadataLog::voters`](crate::MetadataLog::voters), it has no change that is not committed.
    pub voters: Option<VoterSet>,
    /// The leader that this node follows or is, from `quorum-state`. `None` during an election. Its epoch may be newer than the image.
    pub leader: Option<Leader>,
    /// True once [`Loader::caught_up`](super::Loader::caught_up) would return an image. Before, the image may be as old as the newest snapshot.
    pub is_caught_up: bool,
    /// Why no more images follow: [`LoadError::Closed`] after the close of the log.
    pub stopped: Option<LoadError>,
}
