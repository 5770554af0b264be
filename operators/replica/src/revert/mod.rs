//! Brings topics, configs, quotas, and ACLs of a running cluster back to an earlier state, with Kafka's own requests.
//!
//! An observer tells the present state, and reads the result back. Its copy keeps the state before the revert, so a revert to that is the undo.
//! The functions need a tokio runtime with I/O and time. `kraftlog_tools::offline::state_at` gives the earlier state, and for a backup, a `Reader` of
//! `kraftlog-backup` does.
//!
//! `source` checks that state and the cluster. `plan` finds the alterations, with `acls`, and with `loss` for those that may delete records.
//! Their effects come from `access` (who may do what), `mix` (which records stay), and `validation` (what a broker refuses, by `broker_rules`).
//! `stage` orders them, and `apply` sends them and tries again. Their bytes are in `wire/admin.rs`.
//!
//! [`Revert::apply`] sends only what its plan covers. If another process applies the plan that a person has read, compare [`Revert::plan_id`],
//! or use [`Revert::plan_within`]; both are in `binding`.
//!
//! ```no_run
//! use kraftlog_tools::offline::State;
//! use kraftlog_replica::revert::{Destination, Revert, Standing, Subject, live_state};
//! use kraftlog_replica::{ConnectionConfig, ObserverConfig};
//! use std::time::Duration;
//!
//! async fn revert_acls(earlier: State, connection: ConnectionConfig) -> Result<(), Box<dyn std::error::Error>> {
//!     // Refuses a point inside a batch, and a source that ends before the time.
//!     let is_acl = |subject: Subject<'_>| matches!(subject, Subject::Acl(_));
//!     let mut revert = Revert::from_state(&earlier, Destination::SameCluster, &is_acl)?;
//!     revert.accepted.removes_acl = true;
//!     for doubt in earlier.stopped_at.iter().chain(&earlier.doubts) {
//!         println!("the state may be older than you think: {doubt}");
//!     }
//!
//!     let patience = Duration::from_secs(60);
//!     let mut config = ObserverConfig::new("before", connection);
//!     config.cluster_id = revert.cluster_id.map(str::to_owned); // another cluster refuses it
//!     let plan = revert.plan(&live_state(config.clone(), patience, |_notice| {}).await?);
//!     println!("stays as it is: {:?}", plan.remarks);
//!
//!     config.dir = "temporary".into();
//!     let outcome = revert.apply(&plan, config, patience, |_accepted| {}).await;
//!     for (item, standing) in outcome.items.iter().filter(|(_, standing)| !matches!(standing, Standing::Done)) {
//!         println!("not done: {item:?}: {standing:?}");
//!     }
//!     Ok(outcome.read_back.map(drop)?)
//! }
//! ```

mod access;
mod acls;
mod apply;
mod binding;
mod broker_rules;
mod defaults;
mod effect;
mod examples;
mod live;
mod loss;
mod mix;
mod outcome;
mod placement;
mod plan;
mod planner;
mod requests;
mod secret_changes;
mod source;
mod stage;
mod target;
mod validation;

pub use crate::wire::{Alteration, NewPartitions};
pub use effect::Effect;
pub use live::{RevertError, live_state};
pub use outcome::{Outcome, Refusal, Standing};
pub use plan::{Item, Plan, Remark, Risks};
pub use planner::{Revert, Subject};
pub use source::{Destination, SourceError};
