//! The place of a record, which each line about a change has.

use crate::base::clock::rfc_3339;
use kraftlog_image::Image;
use serde::Serialize;

#[derive(Clone, Copy, Default)]
pub(crate) struct At {
    pub(crate) offset: i64,
    pub(crate) time_ms: i64,
}

#[derive(Serialize)]
pub(crate) struct AtView {
    offset: i64,
    timestamp: i64,
    pub(crate) time: Option<String>,
}

impl At {
    /// The last record of an image.
    pub(crate) fn end_of(image: &Image) -> At {
        At { offset: image.provenance().end_offset - 1, time_ms: image.provenance().timestamp_ms }
    }

    pub(crate) fn view(self) -> AtView {
        AtView { offset: self.offset, timestamp: self.time_ms, time: rfc_3339(self.time_ms) }
    }
}
