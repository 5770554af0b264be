//! When the loader makes its next image.
//!
//! A published image is shared, so the next one copies each node that it changes. One image for a thousand
//! commits costs much less than a thousand images. So after each image, the loader rests for a multiple of the
//! time that it has worked, unless somebody asks for an image.

use crate::sync::queue::Queue;
use futures_util::future::select;
use kraftlog_io::Rt;
use std::collections::VecDeque;
use std::pin::pin;
use std::time::Duration;

/// After a single small commit, the rest takes about a millisecond.
const REST_TO_WORK_RATIO: u32 = 32;
/// The documentation of `Loader::image` promises this.
const REST_MAX: Duration = Duration::from_millis(100);

/// Whether somebody has asked for an image since the last rest.
pub(super) struct Demand(Queue<()>);

impl Demand {
    pub(super) fn new() -> Demand {
        Demand(Queue::new(()))
    }

    /// Ends the current rest, or else the next one.
    pub(super) fn raise(&self) {
        self.0.nudge();
    }

    pub(super) async fn rest(&self, rt: &dyn Rt, worked: Duration) {
        if !worked.is_zero() {
            let time = async { rt.sleep(worked.saturating_mul(REST_TO_WORK_RATIO).min(REST_MAX)).await };
            select(pin!(self.0.take(&mut VecDeque::new())), pin!(time)).await;
        }
    }
}
