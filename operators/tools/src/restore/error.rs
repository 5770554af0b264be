//! Why a copy cannot be used, and why a restore was refused or failed. `advice` has what an operator can do about each error.

use super::missing::Missing;
use crate::offline::Finding;
use kraftlog_codecs::batch;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::meta_properties::MetaPropertiesError;
use kraftlog_codecs::quoted::Quoted;
use kraftlog_core::bare_log::{AppendError, ControlFault, ElectionError, LogError, OpenError};
use kraftlog_core::internal::io_kind;
use kraftlog_core::node::{IdentityError, LogDirError};
use kraftlog_core::{Epoch, ErrorKind, NodeId, Offset};
use kraftlog_io::{IoError, LockError, LockHolder};
use std::collections::BTreeSet;
use std::ops::Range;
use std::path::PathBuf;

/// Why a directory cannot be used as a copy of the metadata log.
#[derive(Debug, Clone, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum CopyError {
    #[error("{} has no metadata log: name a directory that contains __cluster_metadata-0", path.display())]
    NoLog { path: PathBuf },
    #[error("{} has neither records nor a snapshot", path.display())]
    Empty { path: PathBuf },
    #[error("{} is not valid", path.display())]
    Identity {
        path: PathBuf,
        #[source]
        cause: MetaPropertiesError,
    },
    #[error("{} is damaged at position {position}", path.display())]
    Damaged {
        path: PathBuf,
        position: u64,
        #[source]
        cause: DecodeError,
    },
    #[error(transparent)]
    Log(#[from] OpenError),
    #[error(transparent)]
    Control(#[from] ControlFault),
    #[error(transparent)]
    Io(#[from] IoError),
    #[error(transparent)]
    Unsound(Box<Finding>),
    /// A control record has a version that this build does not know, or the records are those of another program.
    #[error(transparent)]
    NotUnderstood(Box<Finding>),
}

impl CopyError {
    /// True if the refusal is no damage: the quorum is of a newer Kafka, or it migrates from ZooKeeper. No part of this copy is restored.
    pub fn is_limit_of_build(&self) -> bool {
        self.kind() == ErrorKind::Unsupported
            || matches!(
                self,
                CopyError::Log(
                    OpenError::MigrationUnfinished { .. }
                        | OpenError::Control(ControlFault::UnsupportedKRaftVersion { .. })
                )
            )
    }

    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            CopyError::NoLog { .. } | CopyError::Empty { .. } => ErrorKind::Invalid,
            CopyError::Identity { .. }
            | CopyError::Damaged { .. }
            | CopyError::Control(_)
            | CopyError::Unsound(_) => ErrorKind::Corrupt,
            CopyError::NotUnderstood(_) => ErrorKind::Unsupported,
            CopyError::Log(error) => error.kind(),
            CopyError::Io(cause) => io_kind(cause),
        }
    }
}

/// Why a restore was refused or failed. Until the new log is complete, the files of the node are not changed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum RestoreError {
    #[error("node {node_id} has no role controller in process.roles; only a controller can be restored")]
    NotAController { node_id: NodeId },
    #[error(
        "a running node uses {}{}; stop it first: an old controller must not vote again",
        dir.display(),
        holder.pid.map_or_else(String::new, |pid| format!(" (process {pid})"))
    )]
    Running { dir: PathBuf, holder: LockHolder },
    #[error("{} has no meta.properties, but contains {found}; nothing is written into a directory that is not empty", dir.display())]
    NotEmpty { dir: PathBuf, found: String },
    #[error(
        "{} has no meta.properties, but another log directory of this node has one; mount its disk, or take the directory out of log.dirs if the disk is lost",
        dir.display()
    )]
    DiskMissing { dir: PathBuf },
    #[error(
        "Kafka would not start: {} is a metadata log, but the metadata directory is {}; move this log to a place outside of log.dirs, or set metadata.log.dir to the directory that has it",
        found.display(), metadata_dir.display()
    )]
    MisplacedLog { found: PathBuf, metadata_dir: PathBuf },
    #[error(
        "{} is a mount point, a subvolume, or a link to another file system, so files cannot be moved between it and {}; put an ordinary directory with the same files in its place",
        part.display(), home.display()
    )]
    OtherMount { home: PathBuf, part: PathBuf },
    #[error("an earlier restore of {} was interrupted while it moved files; it must be finished first", dir.display())]
    Interrupted { dir: PathBuf },
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    LogDir(LogDirError),
    #[error("{first} belongs to cluster {first_id}, and {second} to cluster {second_id}")]
    TwoClusters { first: String, first_id: String, second: String, second_id: String },
    #[error("the given cluster id is {given}, but {name} belongs to cluster {found}")]
    OtherCluster { given: String, name: String, found: String },
    #[error("{} does not say to which cluster it belongs", dir.display())]
    NoClusterId { dir: PathBuf },
    #[error("{} is what an unfinished restore has left, and would be deleted; move it to another place first", dir.display())]
    Unfinished { dir: PathBuf },
    #[error(
        "{} appeared while a restore was interrupted, and {} exists already; move one of them away and try again",
        from.display(), to.display()
    )]
    InTheWay { from: PathBuf, to: PathBuf },
    #[error("node {node_id} is already the only voter of the newest log, in {}, or has the restored log of its static quorum there; start it, nothing must be restored", dir.display())]
    NotNeeded { node_id: NodeId, dir: PathBuf },
    #[error("there is no copy of the metadata log")]
    NoCopy,
    /// `next` is the newest copy that can be used.
    #[error("the copy {} cannot be used", dir.display())]
    UnusableCopy {
        dir: PathBuf,
        #[source]
        cause: Box<CopyError>,
        next: Option<PathBuf>,
    },
    /// `known` is where the log ended when the other files of the copy were written.
    #[error(
        "the copy {} is not complete: it ends at offset {end}, but its other files say that the log reached offset {known}",
        dir.display()
    )]
    Incomplete { dir: PathBuf, end: Offset, known: Offset },
    #[error(
        "{name} and {} are about the same log, but it ends at offset {end} in one and at {here_end} in the other: a controller still leads this cluster, or the copy is not complete",
        here.display()
    )]
    TwoEnds { name: String, end: Offset, here: PathBuf, here_end: Offset },
    #[error(
        "the copy in {name} is newer: it ends at offset {end} in epoch {epoch}, and {} at offset {here_end} in epoch {here_epoch}",
        here.display()
    )]
    NewerElsewhere {
        name: String,
        end: Offset,
        epoch: Epoch,
        here: PathBuf,
        here_end: Offset,
        here_epoch: Epoch,
    },
    /// [`RestoreRequest::older_copy`](super::RestoreRequest::older_copy) is not one of the copies that were found.
    #[error("{} contains no metadata log", dir.display())]
    NoOlderCopy { dir: PathBuf },
    #[error("the copies know epochs near the largest possible one; no higher epoch is left")]
    NoEpochLeft,
    #[error("controller listener has port {port}; other nodes need a port from 1 to 65535")]
    Port { port: i32 },
    #[error(
        "the log in {} has changed since it was read: a controller still leads this cluster, so nothing may be restored; find it with kafka-metadata-quorum.sh describe --status",
        dir.display()
    )]
    LogChanged { dir: PathBuf },
    #[error("the new log ends at {found} instead of {expected}; the copy was damaged on its way, try again")]
    CopyDiffers { found: Offset, expected: Offset },
    #[error(transparent)]
    Copy(#[from] CopyError),
    #[error("the new log cannot be opened")]
    Open(#[from] OpenError),
    #[error("the record of the new voter cannot be written")]
    Encode(#[from] batch::AppendError),
    #[error("the new log cannot be written")]
    Append(#[from] AppendError),
    #[error("the new log cannot be written")]
    Epoch(#[source] ElectionError),
    #[error("the vote cannot be written")]
    Vote(#[source] ElectionError),
    #[error("the new log cannot be closed")]
    Close(#[source] LogError),
    #[error(transparent)]
    Locked(#[from] LockError),
    #[error(transparent)]
    Dir(OpenError),
    #[error(transparent)]
    Io(#[from] IoError),
    #[error("the quorum in {} is dynamic, and cannot become static again; restore a dynamic quorum, for Kafka 3.9 or later", dir.display())]
    AlreadyDynamic { dir: PathBuf },
    #[error(
        "the log in {} is for a static quorum, but the configuration has no controller.quorum.voters; take this line from a broker. A dynamic quorum needs Kafka 3.9 or later on every node",
        dir.display()
    )]
    NoStaticVoters { dir: PathBuf },
    #[error(
        "controller.quorum.voters has the ids {}, but quorum-state of {} has {}; a static quorum keeps its voters, so take this line from a broker. Other voters need a dynamic quorum, and Kafka 3.9 or later on every node",
        ids(configured), dir.display(), ids(recorded)
    )]
    OtherVoters { dir: PathBuf, recorded: BTreeSet<NodeId>, configured: BTreeSet<NodeId> },
    #[error("a controller joins with exactly one copy: the log of the restored controller")]
    NotOneCopy,
    #[error(
        "the log in {} does not end with the restore of a static quorum; use a complete copy of the restored controller, from before its start",
        dir.display()
    )]
    NotRestored { dir: PathBuf },
    #[error("the log in {} is already restored; the other controllers of a static quorum must get it unchanged", dir.display())]
    AlreadyRestored { dir: PathBuf },
    #[error(
        "{} knows epoch {known}, which is after epoch {restored} of the restored log; if this node has followed the restored quorum, start it. If it was restored separately and never started, move its __cluster_metadata-0 away and try again",
        dir.display()
    )]
    LaterEpoch { dir: PathBuf, known: Epoch, restored: Epoch },
    #[error(
        "the log in {} cannot be read and no quorum-state shows its epoch, so it may have records of the restored quorum",
        dir.display()
    )]
    UnknownEpoch {
        dir: PathBuf,
        #[source]
        cause: Box<CopyError>,
    },
    #[error(
        "the log in {} is newer than the copy that was restored, and a join loses its records from offset {} on; restore the quorum from this log instead, or accept the loss",
        missing.newer.display(), missing.from
    )]
    NewerOwnLog { missing: Box<Missing> },
    /// `lacks_records` is true if the copy can be used, but lacks records, or may lack them.
    #[error("the log in {} {}", dir.display(), if finding.is_partition_mismatch { "does not match the partitions" } else { "is not sound" })]
    Unsound {
        dir: PathBuf,
        #[source]
        finding: Box<Finding>,
        lacks_records: bool,
    },
    #[error("no controller could replay the log in {}, so it is not restored", dir.display())]
    NotReplayable {
        dir: PathBuf,
        #[source]
        finding: Box<Finding>,
    },
    /// `name` is a directory or a report. Its log has lost its end, which had a later offset, a later epoch, or another history.
    #[error(
        "the log in {name} had reached offset {reached}, with records that the newest copy lacks; that is {}, which ends at offset {end}{}",
        dir.display(),
        if reached <= end { ", but has other leader epochs, and so another history" } else { "" }
    )]
    LostElsewhere { dir: PathBuf, end: Offset, name: String, reached: Offset },
    /// `other` is `None` for a copy on another machine, whose topics are not known.
    #[error(
        "the logs in {} and {name} differ from offset {from} on, and do not come from one quorum, so neither is the newer one; probably a controller was formatted again with the same cluster id, or restored separately, or has lost the end of its log",
        here.display()
    )]
    OtherHistory {
        here: PathBuf,
        name: String,
        other: Option<PathBuf>,
        from: Offset,
        own_topics: Box<[Vec<String>; 2]>,
    },
    /// `other` is `None` for a copy on another machine.
    #[error(
        "{name} has {} records, from offset {from} on, that the restored log in {} lacks; start no broker, because it would drop them",
        *to - *from, here.display()
    )]
    RestoredFromOlder { here: PathBuf, name: String, other: Option<PathBuf>, from: Offset, to: Offset },
    #[error("the new log is damaged, so the copy was damaged on its way; try again")]
    ResultDamaged(#[source] Box<Finding>),
    #[error("{} has no metadata of a cluster; name the log of a broker or a backup", dir.display())]
    NothingLeft { dir: PathBuf },
    #[error(transparent)]
    Fit(super::fit::FitError),
    #[error("{} does not have the state at this point", dir.display())]
    NoSuchPoint {
        dir: PathBuf,
        #[source]
        cause: Box<crate::offline::StateError>,
    },
    #[error(
        "the point is inside the creation of the topic {}, which then lacks configs, and can lose records to retention; use --at {} for the state before that batch, or --at {} for the state after it",
        Quoted(topic), batch.start - 1, batch.end - 1
    )]
    PointInsideCreation { topic: String, batch: Range<Offset> },
    #[error(
        "the point is inside a change of ACLs, and its state grants access that neither end of its batch grants\n  use --at {} for the state before that batch, and repeat the good changes that kraftlog history shows in it\n  or use --at {} for the state after it",
        batch.start - 1, batch.end - 1
    )]
    PointInsideAclChange { batch: Range<Offset> },
    #[error(
        "the restored state cannot be written as a snapshot: {cause}; name another copy or another point"
    )]
    StateNotWritable { cause: String },
    #[error("the first records of the rebuilt cluster cannot be made")]
    Rebuild(#[source] Box<kraftlog_core::format::FormatError>),
    #[error(
        "the survey of broker {node_id} was used for the last restore, and the controller has run since; stop all brokers, and survey them again"
    )]
    OldSurvey { node_id: NodeId },
    #[error("{} cannot be used: {fault}; copy it again, and use the same release of kraftlog on all machines", path.display())]
    BadFitFile { path: PathBuf, fault: String },
    #[error("{} was not restored with surveys, so it has no tasks for a broker; name the log of the restored controller, or follow the plan of its restore", dir.display())]
    NotFitted { dir: PathBuf },
    #[error(
        "the restore had no survey of broker {node_id}, so a start could remove its records; if it has partitions, stop all nodes, survey all brokers, and restore again"
    )]
    NotSurveyed { node_id: NodeId },
    #[error("broker {node_id} is not as its survey says: {change}; start no broker")]
    BrokerChanged { node_id: NodeId, change: String },
    #[error("{} is from an earlier join of this restore; move it out of the log directory, and try again", folder.display())]
    KeptEarlier { folder: PathBuf },
    #[error("broker {node_id} has no join that can be undone")]
    NothingToUndo { node_id: NodeId },
    #[error(
        "broker {node_id} has run since its join, so the join cannot be undone: {change}; what it has kept is still there"
    )]
    StartedSinceJoin { node_id: NodeId, change: String },
    #[error("{} is from the restore of epoch {restored}, but this node has a later one, of epoch {known}; name the log of the last restore", dir.display())]
    OlderRestore { dir: PathBuf, known: Epoch, restored: Epoch },
    #[error(
        "the restored quorum is dynamic, but node {node_id} still has controller.quorum.voters, and could elect a leader without the restored log; change its configuration first, as the plan says"
    )]
    StillStatic { node_id: NodeId },
    #[error(
        "{} appeared while a join was interrupted. If the broker has not run since, move this file away and try again. Otherwise move it away, rename kraftlog.joining to meta.properties, move kraftlog.join away, and restore again with new surveys of all brokers",
        path.display()
    )]
    IdentityDuringJoin { path: PathBuf },
    #[error("{} cannot be used", path.display())]
    Report {
        path: PathBuf,
        #[source]
        cause: super::info_report::error::ReportError,
    },
    #[error("{} is a copy, and a rebuild takes only surveys; a copy brings back more, so restore from it", dir.display())]
    CopyInRebuild { dir: PathBuf },
    #[error(
        "broker {node_id} has joined the restore of epoch {epoch}, and has run since: {change}. If that was the last restore, it needs no other join. Otherwise these files are old: start no broker, and join with those of the last restore"
    )]
    #[non_exhaustive]
    RunSinceJoin { node_id: NodeId, epoch: Epoch, change: String },
    #[error("{} has the tasks of broker {found}; name the file kraftlog.fit-{node_id}", path.display())]
    #[non_exhaustive]
    OtherBroker { path: PathBuf, found: NodeId, node_id: NodeId },
    #[error(
        "{} has no file kraftlog.fit-{node_id}; copy it from the restored controller. If that has none, the restore had no survey of this broker: stop all nodes, survey all brokers, and restore again",
        dir.display()
    )]
    #[non_exhaustive]
    NoOwnTasks { dir: PathBuf, node_id: NodeId },
    /// No join returns this, because it saves such a file and replaces it.
    #[error(
        "{} is not empty, so the marker of an open transaction cannot be added there; move this file out of the log directory, survey the broker, and restore again",
        path.display()
    )]
    #[non_exhaustive]
    MarkerInTheWay { path: PathBuf },
    #[error("{} does not have the line directory.id={id}; write it in this form, without escapes, and try again", path.display())]
    #[non_exhaustive]
    DirectoryIdNotFound { path: PathBuf, id: String },
    /// `known_up_to` is the last offset before the record at which the copy has a complete state.
    #[error(
        "a restore with surveys or to an earlier point needs the complete state, but this build does not understand all records in {}",
        dir.display()
    )]
    #[non_exhaustive]
    NotUnderstood { dir: PathBuf, finding: Box<Finding>, known_up_to: Option<Offset> },
    #[error(
        "{replica} of broker {node_id} has an open transaction that this restore does not end, because an older kraftlog has made the survey or the plan; consumers could read aborted records"
    )]
    #[non_exhaustive]
    TransactionLeftOpen { node_id: NodeId, replica: String },
}

fn ids(nodes: &BTreeSet<NodeId>) -> String {
    nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")
}

impl RestoreError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            RestoreError::Running { .. } => ErrorKind::Locked,
            RestoreError::Locked(LockError::Io(cause)) | RestoreError::Io(cause) => io_kind(cause),
            RestoreError::Locked(_) => ErrorKind::Locked,
            RestoreError::Dir(error) => error.kind(),
            RestoreError::Open(error) => error.kind(),
            RestoreError::Append(error) => error.kind(),
            RestoreError::Epoch(error) => error.kind(),
            RestoreError::Vote(error) => error.kind(),
            RestoreError::Close(error) => error.kind(),
            RestoreError::Copy(cause) => cause.kind(),
            RestoreError::UnusableCopy { cause, .. } => cause.kind(),
            RestoreError::CopyDiffers { .. } | RestoreError::ResultDamaged(_) => ErrorKind::Retry,
            _ => ErrorKind::Refused,
        }
    }
}
