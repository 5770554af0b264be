//! Brings back a controller quorum that has lost its majority.
//!
//! Every broker and every controller has a copy of the metadata log. The newest copy is taken, one controller becomes its
//! only voter, and it leads as soon as it starts. Others then join it with Kafka's own tools. Before Kafka 3.9 the voters cannot
//! change: there, every controller gets the same restored log ([`QuorumKind`]).
//!
//! - `copy`, `copy_parts`, `facts`: what a copy contains ([`LogCopy`]), by the judgement of [`offline`](crate::offline);
//! - `choice`: which copy is used; `difference/`, `missing`: what an older one lacks ([`Missing`]);
//! - `own_partitions`: whether the copy matches the partitions of the node;
//! - `request`: what the caller wants; `target`: whether the directories of the node may be written;
//! - `inputs`: a request from the paths that an operator names; `info_report/`: the copies on other machines;
//! - `quorum`: dynamic or static voters; `static_join`: the other controllers of a static quorum;
//! - `ways`: one function for each way from a request to a `plan` ([`RestorePlan::make`]), with the steps of `planner`. It refuses all
//!   that can be refused, and writes nothing; `state`: what it restores; `result`: judges the new log;
//! - `error`: why a restore is refused or fails; `advice`: what the operator can do then;
//! - `risks`, `warning`: what the operator must know about a plan that is not refused;
//! - `execute`: writes the new log, complete and durable, beside the files of the node;
//! - `install`: moves it to its final place, and the old files out of the way;
//! - `old_files`: removes the old files later; `reach`: how far a log goes; `distance`: new epochs and producer ids; `transfer`: copies and moves.
//!
//! A copy may be older than the disks of the brokers. With their surveys, the restore brings back what these have:
//!
//! - `fit/`: from an image and surveys to records, without I/O; `fit_input`: what it gets; `fitting`, `fitted`: its place in a plan;
//! - `repetition`: whether the node has the result of this fit already; `unused_fit`: what counts of a fit that no controller has led;
//! - `source`, `snapshot_state`: an earlier point, or no copy at all; `split_batch`: the points that are refused;
//! - `later`, `branches`, `deletions`: what the logs show beyond that state; `known_logs`: the copies together with the logs on other machines;
//! - `summary`, `settings_script`, `json_file`: the files beside the restored log;
//! - `broker/`: what each broker does before its start (`BrokerJoin`); `ends`: whether the running cluster has all records.
//!
//! The code runs on the caller's thread, except for the lanes of the new log. Writing and moving hold `.lock` of the metadata directory.
//! The comments of `execute` and `install` have the order of the writes.
//!
//! ```no_run
//! use kraftlog_core::codecs::properties::Properties;
//! use kraftlog_core::io::{BackendChoice, PortableDisk, ThreadRt, rt};
//! use kraftlog_core::node::NodeConfig;
//! use kraftlog_tools::restore::{RestoreError, RestorePlan, RestoreRequest, finish_interrupted};
//! use std::path::{Path, PathBuf};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let properties = Properties::parse(&std::fs::read("/etc/kafka/server.properties")?)?;
//! let config = NodeConfig::from_properties(&properties)?;
//! let disk = PortableDisk::new();
//! let (machine, backend) = ThreadRt::open(Path::new("."), BackendChoice::Portable)?;
//! rt::block_on(async {
//!     // An earlier restore may have stopped while it moved files.
//!     finish_interrupted(&*disk, &*machine, &config, &mut |_| {}).await?;
//!     let copies = [PathBuf::from("/copies/broker-1"), PathBuf::from("/copies/broker-2")];
//!     let request = RestoreRequest::find(&*disk, config, &copies, "controller-1".to_owned()).await?;
//!     let plan = match RestorePlan::make(&*disk, &request, &mut || machine.random()).await {
//!         Err(RestoreError::NotNeeded { .. }) => return Ok(()), // the restore is complete
//!         made => made?,
//!     };
//!     println!("node {} gets the log in {}", plan.voter().id, plan.chosen().path.display());
//!     plan.execute(&*disk, &machine, backend, &mut |_| {}).await
//! })?;
//! # Ok(())
//! # }
//! ```

mod advice;
mod branches;
mod broker;
mod choice;
mod controllers;
mod copy;
mod copy_parts;
mod deletions;
mod difference;
mod dirs;
mod distance;
mod ends;
mod error;
mod event;
mod execute;
mod facts;
mod fit;
mod fit_input;
mod fitted;
mod fitting;
mod info_report;
mod inputs;
mod install;
mod json_file;
mod known_logs;
mod later;
mod missing;
mod not_understood;
mod old_files;
mod own_partitions;
mod plan;
mod planner;
mod quorum;
mod reach;
mod repetition;
mod request;
mod result;
mod risks;
pub mod settings_script;
mod snapshot_state;
mod source;
mod split_batch;
mod state;
mod static_join;
mod summary;
mod target;
mod transfer;
mod unused_fit;
mod warning;
mod ways;

pub use crate::offline::history::{EPOCH_DISTANCE, LastRestore};
pub use advice::SURVEY_COMMAND;
pub use broker::{BrokerJoin, JoinState};
pub use copy::LogCopy;
pub use copy_parts::{CopiedSnapshot, OBSERVER_MARKER, TornEnd};
pub use dirs::{BROKER_FILE_PREFIX, is_incomplete, is_interrupted, is_join_interrupted};
pub use ends::{ComparedEnds, ShortPartition};
pub use error::{CopyError, RestoreError};
pub use event::RestoreEvent;
pub use facts::{CopyRole, GUARD_BROKER};
pub use fit::{
    AddedMarker, BrokerTask, DeletedTopic, Doubt, EarlierSettings, EndedBy, Fit, FitChoices, FitError,
    FitInput, FitReport, FittedTopic, FittedTransaction, KeptReplica, LastTransaction, OpenTopics,
    ReplicaAction, ReplicaChoice, ReplicaSide, SUSPENDED_SETTINGS, TopicPreference, TopicSide,
    TransactionChoice, TransactionFacts, fit,
};
pub use info_report::error::ReportError;
pub use info_report::fields::{LogReport, OwnerRole, SnapshotReport, TornReport, VoteReport, VoterReport};
pub use info_report::read::ReportFile;
pub use inputs::RestoreInputs;
pub use install::finish_interrupted;
pub use missing::Missing;
pub use old_files::{OldFilesRisk, discard_old_files, old_files, old_files_id, old_files_risk};
pub use plan::RestorePlan;
pub use quorum::QuorumKind;
pub use request::{CopyPosition, FoundCopy, RestoreRequest};
pub use risks::RestoreRisks;
pub use settings_script::SETTINGS_SCRIPT;
pub use source::{Rebuild, RestoreSource};
pub use summary::{FitSummary, FittedBroker};
pub use warning::RestoreWarning;
