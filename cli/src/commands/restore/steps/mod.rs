//! What an operator must do before and after a restore.
//!
//! `all` lists the steps in their order, `step` is one of them, and `situation` is what they depend on. `configure` has the step for a
//! dynamic quorum, `join` those for a static one, and `fit` those with surveys. `clients` has those before clients connect, and
//! `keep` has the commands that keep files.

mod all;
mod clients;
mod configure;
mod fit;
mod join;
mod keep;
mod situation;
mod step;

pub(super) use all::{steps, steps_after_join};
pub(super) use situation::{Situation, own_address};
pub(super) use step::Step;
