//! Brings topics, configs, quotas, and ACLs of a running cluster back to an earlier state, with Kafka's own requests.
//!
//! An observer tells the present state, and reads the result back. Its copy keeps the state before the revert, so a revert to that is the undo.
//!
//! ```no_run
//! # async fn example(earlier: &kraftlog::image::Image, config: kraftlog_replica::ObserverConfig) -> Result<(), Box<dyn std::error::Error>> {
//! use kraftlog_replica::revert::{Revert, Subject, live_state};
//! use std::time::Duration;
//!
//! let revert = Revert::new(earlier, &|subject| matches!(subject, Subject::Acl(_)));
//! let patience = Duration::from_secs(60);
//! let plan = revert.plan(&live_state(config.clone(), patience, |_notice| {}).await?);
//! let outcome = revert.apply(&plan, config, patience, |_accepted| {}).await;
//! println!("{:?}", outcome.items);
//! # Ok(())
//! # }
//! ```

mod apply;
mod live;
mod loss;
mod outcome;
mod placement;
mod plan;
mod requests;
mod target;

pub use crate::wire::{Alteration, NewPartitions};
pub use live::{RevertError, live_state};
pub use outcome::{Outcome, Refusal, Standing};
pub use plan::{Item, Plan, Remark, Revert, Risks, Subject};
