//! Tests the fit of a restore on a model of Kafka's replicated partitions. The model knows what was acknowledged, and shares no code
//! with the fit.
//!
//! - the model: `log` (one directory), `broker`, `metadata`, `cluster` (elections), `replication`, `ledger` (what was acknowledged);
//! - `history`: random steps; `survey` and `copy`: what the fit gets; `operator`: answers its refusals; [`case`]: all of this for a seed;
//! - `judge`, `restart`: what must hold for the records, and after the start of the brokers.
//!
//! A batch has one record. The model has no unclean elections, no transactions, no lost log directories, no earlier fit, and no
//! damage that a survey does not read.

mod broker;
pub mod case;
mod cluster;
mod copy;
mod history;
#[cfg(test)]
mod judge;
mod ledger;
mod log;
mod metadata;
#[cfg(test)]
mod model_tests;
mod operator;
#[cfg(test)]
mod replica_tests;
mod replication;
#[cfg(test)]
mod restart;
mod survey;
