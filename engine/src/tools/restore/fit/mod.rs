//! Makes the metadata of a cluster fit the disks of its brokers: from an image and surveys to records. No I/O.
//!
//! - `input`: what the fit gets; `disks`: the replicas of all surveys by topic; `brokers`: who has no survey;
//!   `comparison`: who must read all batches;
//! - `identity`: which topic gets a name; `pair`: what two replicas have in common; `leader`: which one has all
//!   committed records; `placement`: the other replicas;
//! - `configs`: the settings that must not delete anything; `topic`: all of this for one topic; `run`: for the cluster;
//! - `records`, `tasks`, `report`: the results; `doubt`: the refusals.
//!
//! `docs/restore.md` has the rules, and what they cannot know.

mod brokers;
mod comparison;
mod configs;
mod disks;
mod doubt;
mod identity;
mod input;
mod leader;
mod pair;
mod placement;
mod records;
mod report;
mod run;
mod tasks;
mod topic;

pub use configs::{EarlierSettings, SUSPENDED_SETTINGS};
pub use doubt::{Doubt, FitError, ReplicaSide, TopicSide};
pub use input::{FitChoices, FitInput, ReplicaChoice};
pub use report::{FitReport, FittedTopic, KeptReplica};
pub use run::{Fit, fit};
pub use tasks::{BrokerTask, ReplicaAction};
