//! The log without the rules of a quorum, for a KRaft node with a consensus of its own.
//!
//! Begin with [`MetadataLog`]. Its page names the usual call of each job, and the rules that your consensus must keep. Most
//! programs use a [`Member`](crate::Member) instead, which keeps these rules for them. With it, you need this module only for the
//! details of an [`OpenReport`](crate::OpenReport), or of the error inside an [`EngineError`](crate::EngineError).
//!
//! | operation | it takes or returns | its errors |
//! | --- | --- | --- |
//! | [open](MetadataLog::open) | [`MetadataDir`], [`LogConfig`](crate::LogConfig), [`OpenReport`](crate::OpenReport) | [`OpenError`] |
//! | [append](MetadataLog#which-append) | [`Ticket`], [`Appended`] | [`AppendError`] |
//! | [vote](MetadataLog#vote), [lead](MetadataLog#lead) | [`VoteOutcome`], [`QuorumStateFile`], [`FetchAnswer`] | [`ElectionError`] |
//! | [follow](MetadataLog#follow) | [`Leader`], [`EpochEnd`], [`FetchOutcome`] | [`LogError`] |
//! | [read](MetadataLog::read), [replay](MetadataLog::replay) | [`Fetched`], [`Replay`], [`Replayed`] | [`LogError`] |
//! | [wait](MetadataLog::watch), [clean](MetadataLog::clean), [close](MetadataLog::close) | [`Watch`], [`RetentionHold`], [`CloseReport`] | [`LogError`] |
//!
//! After a failed sync, each write fails with [`Fenced`] as its cause. The types for snapshots are in
//! [`snapshot`](crate::snapshot).

// The name of this module is not `log`: after `use kraftlog::*`, that name would hide the crate `log`.

pub use crate::files::dir::MetadataDir;
pub use crate::log::append_as_follower::FollowerAppend;
pub use crate::log::fetch::{FetchAnswer, FetchOutcome};
pub use crate::log::handle::MetadataLog;
pub use crate::log::replay::{Replay, ReplayBatch, Replayed};
#[doc(alias("completion handle"))]
pub use crate::log::ticket::Ticket;
pub use crate::log::vote::QuorumStateFile;
pub use crate::log_state::watch::Watch;
pub use crate::values::config::Role;
pub use crate::values::conflict::ReplayConflict;
#[doc(alias("poisoned", "fail-stop"))]
pub use crate::values::error::Fenced;
pub use crate::values::hold::RetentionHold;
pub use crate::values::ids::Leader;
pub use crate::values::kind::LogKind;
pub use crate::values::outcome::append::{AppendError, Appended};
pub use crate::values::outcome::close::CloseReport;
pub use crate::values::outcome::control::ControlFault;
pub use crate::values::outcome::election_error::ElectionError;
pub use crate::values::outcome::log_error::LogError;
pub use crate::values::outcome::open_error::{Evidence, OpenError, ValidAfter};
pub use crate::values::outcome::open_report::{
    LostEnd, NoSpace, OutdatedVote, Scanned, StateFault, TornTail,
};
pub use crate::values::outcome::read::{Fetched, Isolation};
pub use crate::values::outcome::vote::VoteOutcome;
pub use crate::values::position::{EpochEnd, Validity};
