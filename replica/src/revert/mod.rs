//! Brings topics, configs, quotas, and ACLs of a running cluster back to an earlier state, with Kafka's own requests.
//!
//! An observer tells the present state, and reads the result back. Its copy keeps the state before the revert, so a revert to that is the undo.
//! The functions need a tokio runtime with I/O and time. `kraftlog::offline::state_at` gives the earlier image and the id of its cluster.
//!
//! ```no_run
//! use kraftlog::offline::State;
//! use kraftlog_replica::revert::{Revert, Standing, Subject, live_state};
//! use kraftlog_replica::{ConnectionConfig, ObserverConfig};
//! use std::time::Duration;
//!
//! async fn revert_acls(earlier: State, connection: ConnectionConfig) -> Result<(), Box<dyn std::error::Error>> {
//!     let (mut config, patience) = (ObserverConfig::new("before", connection), Duration::from_secs(60));
//!     config.cluster_id = earlier.cluster_id; // another cluster refuses it
//!     let mut revert = Revert::new(&earlier.image, &|subject| matches!(subject, Subject::Acl(_)));
//!     revert.accepted.removes_acl = true;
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

mod acls;
mod apply;
mod live;
mod loss;
mod outcome;
mod placement;
mod plan;
mod requests;
mod stage;
mod target;

pub use crate::wire::{Alteration, NewPartitions};
pub use live::{RevertError, live_state};
pub use outcome::{Outcome, Refusal, Standing};
pub use plan::{Item, Plan, Remark, Revert, Risks, Subject};
