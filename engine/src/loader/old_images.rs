//! Lets the loader free the images that its readers have dropped.
//!
//! Whoever drops an image last frees the nodes that no newer image shares. That costs a reader more than its comparison of the two,
//! and its thread competes with the loader for the lock of the allocator. So the loader keeps a clone until it is the last one.

use kraftlog_image::Image;
use kraftlog_image::internal::is_shared;
use std::collections::VecDeque;

/// A reader usually keeps two images. Beyond this limit, the reader frees the oldest one.
const IMAGES_MAX: usize = 8;

#[derive(Default)]
pub(super) struct OldImages(VecDeque<Image>);

impl OldImages {
    pub(super) fn push(&mut self, image: Image) {
        // An image is published again while a transaction is open. Two clones here would both look shared.
        self.0.retain(|kept| kept.provenance() != image.provenance());
        self.0.push_back(image);
        self.free_unused();

        if self.0.len() > IMAGES_MAX {
            self.0.pop_front();
        }
    }

    pub(super) fn free_unused(&mut self) {
        self.0.retain(is_shared);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kraftlog_image::SnapshotLoader;

    fn image(end_offset: i64) -> Image {
        SnapshotLoader::new(end_offset, 1).finish().unwrap()
    }

    #[test]
    fn an_image_is_kept_until_its_reader_has_dropped_it_also_if_it_was_published_twice() {
        let (mut old, of_reader) = (OldImages::default(), image(1));
        old.push(of_reader.clone());
        old.push(of_reader.clone());
        old.push(image(2));
        assert_eq!(Vec::from_iter(old.0.iter().map(|image| image.provenance().end_offset)), [1]);

        drop(of_reader);
        old.free_unused();
        assert!(old.0.is_empty());
    }

    #[test]
    fn a_reader_that_keeps_all_images_does_not_make_the_list_long() {
        let (mut old, of_reader) = (OldImages::default(), Vec::from_iter((0..100).map(image)));
        of_reader.iter().for_each(|image| old.push(image.clone()));
        assert_eq!(old.0.len(), IMAGES_MAX);
    }
}
