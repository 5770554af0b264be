//! `observe`, with a leader on the engine. Real Kafkas are in `operators/tests/interop/observe`.

mod client_files;
mod copy;
mod listener;
mod logins;
mod output;
pub(crate) mod quorum;
