//! Refuses a fit of a state that this build does not know completely, and finds the last point that it does know.
//!
//! A fit writes the state as a new snapshot, which would lack all that is not understood. A plain restore copies the bytes, and needs no state.

use super::copy::{LogCopy, is_passed_by_replay};
use super::error::RestoreError;
use crate::offline::{Point, state_at};
use kraftlog_core::Offset;
use kraftlog_image::Image;
use kraftlog_io::Disk;

/// `image` is the state of `copy` that would be fitted, if its records could be replayed. Other causes are left to the fit.
pub(super) async fn refuse_incomplete_state(
    disk: &dyn Disk,
    copy: &LogCopy,
    image: Option<&Image>,
) -> Result<(), RestoreError> {
    if image.is_some_and(Image::is_understood) {
        return Ok(());
    }

    let in_log =
        copy.report.not_understood().filter(|finding| finding.path.starts_with(&copy.report.part_dir));
    let first =
        in_log.min_by_key(|finding| (is_passed_by_replay(finding), finding.offset.is_none(), finding.offset));
    let Some(finding) = first else { return Ok(()) };

    let known_up_to = match finding.offset {
        Some(offset) => last_known_point(disk, copy, offset).await,
        None => None,
    };
    Err(RestoreError::NotUnderstood {
        dir: copy.path.clone(),
        finding: Box::new(finding.clone()),
        known_up_to,
    })
}

/// The last offset before the batch with this record, if the copy has a complete state there.
async fn last_known_point(disk: &dyn Disk, copy: &LogCopy, record: Offset) -> Option<Offset> {
    let before = |offset: Offset| state_at(disk, &copy.path, Point::Offset(offset - 1), &|_| {});

    let mut state = before(record).await.ok()?;
    if let Some(batch) = state.split_batch.clone() {
        state = before(batch.start).await.ok()?;
    }
    state.image.is_understood().then_some(state.end - 1)
}
