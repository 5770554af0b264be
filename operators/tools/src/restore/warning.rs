//! The warnings about a plan. `risks` decides which of them apply.

use super::fit::{FittedTransaction, OpenTopics};
use crate::offline::Finding;
use kraftlog_core::Offset;
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::PathBuf;

/// What can make a restore worse than it must be. Show each one to the operator, also a variant that your program does not know.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(missing_docs, reason = "the comments of the variants describe the fields")]
pub enum RestoreWarning {
    /// If a majority of the controllers can still be started, that loses nothing, and no restore is needed.
    MajorityMayStart { majority: usize, controllers: usize },
    /// The newest record is less than a minute old, or from the future. A controller may still lead.
    RecentRecord,
    /// Too few brokers are left for `min.insync.replicas` of these partitions.
    BelowMinIsr { partitions: Vec<String> },
    /// A follower has records that retention has probably removed from the leader. Its join needs room to copy them.
    ExpiredRecords { partitions: Vec<String> },
    /// No ACL is left for these topics, so everybody may get access.
    OpenTopics { open: OpenTopics },
    /// Nothing ends these transactions. No plan has this warning, because a fit refuses that.
    EndlessTransactions { transactions: Vec<FittedTransaction> },
    /// These partitions had more records at the last restore.
    ShorterThanBefore { partitions: Vec<String> },
    /// An older release has made the survey of these partitions, so their open transactions are not known.
    UnseenTransactions { partitions: Vec<String> },
    /// The settings in the surveys need more brokers than have a survey. The others may have newer records.
    TooFewSurveys { expected: usize, surveyed: Vec<i32> },
    /// Clients have used a feature that the restored cluster lacks.
    MissingFeature { feature: String },
    /// A broker that starts without its join can empty these partitions, so each join copies them. `broker` copies the most `bytes`.
    UnguardedWithCopies { partitions: Vec<String>, broker: i32, bytes: u64 },
    /// A broker that starts without its join can empty these partitions, and the request skips their copies.
    UnguardedWithoutCopies { partitions: Vec<String> },
    /// This build does not understand a part of the copy, and keeps its bytes. There is one warning for each kind of finding.
    NotUnderstood { finding: Box<Finding> },
    /// See [`RestorePlan::later_changes_unknown_from`](super::RestorePlan::later_changes_unknown_from). `unread` has the names of the
    /// logs that may have other records from there on than those that were read. It is empty if the record at `offset` cannot be replayed.
    LaterChangesUnknown { offset: Offset, unread: Vec<String> },
    /// The log `name` has records from `from` up to `end`, where the chosen copy has those of a later epoch. An election leaves that, but
    /// so does a controller that has lost committed records. `is_here` is false if `name` is a report.
    ReplacedRecords { name: String, from: Offset, end: Offset, is_here: bool },
    /// The log in `dir` continues the chosen copy up to `end`, but [`missing`](super::RestorePlan::missing) describes another log.
    UnlistedContinuation { dir: PathBuf, end: Offset },
    /// The logs of these brokers may be newer. A start after the restore cuts such a log.
    BrokersNotCompared { brokers: BTreeSet<i32> },
    /// The logs of these controllers may be newer.
    ControllersNotCompared { controllers: BTreeSet<i32> },
    /// Not all records could be replayed, so it is not certain that a controller starts on them.
    NotReplayed,
    /// The controller listener has no host name, so other nodes will use the name of this machine.
    HostGuessed,
    /// The restored node was not one of the `controllers` of this cluster.
    NewController { id: i32, controllers: BTreeSet<i32> },
    /// The operator has chosen outcomes that differ from what the coordinators have last recorded.
    ChoiceAgainstCoordinator { transactions: Vec<FittedTransaction> },
    /// The point is inside the batch with these offsets. That state can have only a part of a request.
    PointInsideBatch { batch: Range<Offset> },
}

impl RestoreWarning {
    /// True if it still counts when the restore is done. The others help to decide whether to restore.
    pub fn outlasts_restore(&self) -> bool {
        match self {
            RestoreWarning::OpenTopics { .. }
            | RestoreWarning::EndlessTransactions { .. }
            | RestoreWarning::ChoiceAgainstCoordinator { .. }
            | RestoreWarning::ShorterThanBefore { .. }
            | RestoreWarning::UnseenTransactions { .. }
            | RestoreWarning::TooFewSurveys { .. }
            | RestoreWarning::MissingFeature { .. }
            | RestoreWarning::UnguardedWithCopies { .. }
            | RestoreWarning::UnguardedWithoutCopies { .. }
            | RestoreWarning::PointInsideBatch { .. }
            | RestoreWarning::LaterChangesUnknown { .. }
            | RestoreWarning::NotUnderstood { .. } => true,
            RestoreWarning::MajorityMayStart { .. }
            | RestoreWarning::RecentRecord
            | RestoreWarning::BelowMinIsr { .. }
            | RestoreWarning::ExpiredRecords { .. }
            | RestoreWarning::ReplacedRecords { .. }
            | RestoreWarning::UnlistedContinuation { .. }
            | RestoreWarning::BrokersNotCompared { .. }
            | RestoreWarning::ControllersNotCompared { .. }
            | RestoreWarning::NotReplayed
            | RestoreWarning::HostGuessed
            | RestoreWarning::NewController { .. } => false,
        }
    }
}
