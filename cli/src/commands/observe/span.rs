//! The changes that arrive together, on their way to the output.

use super::printed::Printed;
use crate::base::output::{MessageTime, message_time};
use kraftlog_image::Image;

/// The changes up to an image.
pub(super) struct Span {
    pub(super) from: Start,
    pub(super) to: Image,
    /// The batches with these changes. Empty if they are not available.
    pub(super) batches: Vec<u8>,
    /// Later spans were added to it, because the queue was full.
    pub(super) is_merged: bool,
    /// When it has arrived, with `--timestamps`.
    pub(super) time: Option<MessageTime>,
}

pub(super) enum Start {
    Image(Image),
    /// Where an earlier run has ended.
    Stored(Printed),
}

impl Span {
    pub(super) fn new(from: Start, to: Image, batches: Vec<u8>) -> Span {
        Span { from, to, batches, is_merged: false, time: message_time() }
    }

    pub(super) fn extend(&mut self, next: &Span) {
        self.to = next.to.clone();
        self.is_merged = true;
        self.batches = Vec::new();
    }
}
