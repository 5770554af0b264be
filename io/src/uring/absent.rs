//! Replaces the io_uring back end in builds without it: no ring is ever available.

#[expect(dead_code, reason = "no ring reads the calls or answers them")]
#[path = "call.rs"]
pub(crate) mod call;

use crate::refusal::UringRefusal;
use crate::rt::LocalFuture;
use call::{Answer, Call};
use std::future::Ready;
use std::sync::Arc;

pub(crate) const IS_BUILT: bool = false;

pub(crate) enum Ring {}

impl Ring {
    pub(crate) fn call(&self, _call: Call) -> Ready<Answer> {
        match *self {}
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
