//! Makes the metadata of a cluster fit the disks of its brokers: from an image and surveys to records. No I/O.
//!
//! - `input`: what the fit gets; `replica_log`: one replica of a survey; `disks`: all of them by topic; `brokers`: who has no survey;
//!   `comparison`: who must read all batches;
//! - `identity`: which topic gets a name; `pair`: what two replicas have in common; `leader`: which one has all
//!   committed records; `placement`: the other replicas; `directories`: what becomes of each directory;
//! - `configs`: the settings that must not delete anything; `later_settings`: those of a later state; `transactions`: how open ones end;
//! - `guard`, `guard_ids`: what keeps a broker out before its join; `cautions`: what the restored state lacks;
//! - `partition`, `topic`, `run`: all of this for one partition, one topic, and the cluster; `fitter`: what they add to;
//! - `records`, `tasks`, `report`: the results; `doubt`: the refusals.
//!
//! `docs/restore-reference.md` has the rules, and what they cannot know.

mod brokers;
mod cautions;
mod comparison;
mod configs;
mod directories;
mod disks;
mod doubt;
mod fitter;
mod guard;
mod guard_ids;
mod identity;
mod input;
mod later_settings;
mod leader;
mod outcomes;
mod pair;
mod partition;
mod placement;
mod records;
mod replica_log;
mod report;
mod run;
mod tasks;
mod topic;
mod transactions;

pub use configs::{EarlierSettings, SUSPENDED_SETTINGS};
pub(super) use configs::{TopicConfigs, configs_in, copy_of};
pub use doubt::{Doubt, FitError, ReplicaSide, TopicSide};
pub(super) use guard_ids::{GuardRequest, NewDirectoryId};
pub(super) use input::LastFit;
pub use input::{DeletedTopic, FitChoices, FitInput, ReplicaChoice, TopicPreference, TransactionChoice};
pub use report::{
    EndedBy, FitReport, FittedTopic, FittedTransaction, KeptReplica, LastTransaction, OpenTopics,
    TransactionFacts,
};
pub use run::{Fit, fit};
pub use tasks::{AddedMarker, BrokerTask, ReplicaAction};
