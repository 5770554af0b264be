//! Replaces the io_uring back end in builds without it: no ring is ever available.

#[expect(dead_code, reason = "no ring reads the calls or answers them")]
#[path = "call.rs"]
pub(crate) mod call;

use crate::refusal::UringRefusal;
use crate::rt::LocalFuture;
use crate::timer::Timer;
use call::{Answer, Call};
use std::future::Ready;
use std::path::Path;
use std::sync::Arc;
use std::task::Context;

pub(crate) const IS_BUILT: bool = false;

pub(crate) enum Ring {}

impl Ring {
    pub(crate) fn call(&self, _call: Call, _path: &Arc<Path>) -> Ready<Answer> {
        match *self {}
    }

    pub(crate) fn call_by_name(&self, _call: Call) -> Ready<Answer> {
        match *self {}
    }

    pub(crate) fn give_up(&self) {
        match *self {}
    }

    pub(crate) fn is_driven_here(&self) -> bool {
        match *self {}
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum RingFd {}

pub(crate) struct CallersRing(RingFd);

impl CallersRing {
    pub(crate) fn new(fd: RingFd, _timer: Arc<Timer>) -> CallersRing {
        CallersRing(fd)
    }

    pub(crate) fn queue_if_busy(&self) -> Option<Arc<Ring>> {
        match self.0 {}
    }

    pub(crate) fn abandon_calls(self) {
        match self.0 {}
    }

    pub(crate) fn is_gone(&self) -> bool {
        match self.0 {}
    }

    pub(crate) fn serve(&mut self, _context: &mut Context<'_>, _poll_lane: impl FnOnce(&mut Context<'_>)) {
        match self.0 {}
    }

    pub(crate) fn leave(self) -> Ready<()> {
        match self.0 {}
    }
}

pub(crate) enum Driver {}

impl Driver {
    pub(crate) fn ring(&self) -> Arc<Ring> {
        match *self {}
    }

    pub(crate) fn run(self, _lane: LocalFuture<'static, ()>) {
        match self {}
    }
}

pub(crate) fn shared() -> Result<(Arc<Ring>, bool), UringRefusal> {
    Err(UringRefusal::NotBuilt)
}

pub(crate) fn own() -> Option<Driver> {
    None
}

pub(crate) fn test_kernel() -> Result<bool, UringRefusal> {
    Err(UringRefusal::NotBuilt)
}

pub(crate) fn of_task() -> Option<Arc<Ring>> {
    None
}

pub(crate) struct OpenRings;

pub(crate) fn open_rings() -> OpenRings {
    OpenRings
}

pub(crate) async fn ring_of_runtime(_rings: OpenRings, _timer: Arc<Timer>) -> Result<RingFd, String> {
    Err(UringRefusal::NotBuilt.to_string())
}
