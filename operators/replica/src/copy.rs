//! The open copy: does the [`Operation`]s of the protocol with the engine. Each one is durable when it ends.
//!
//! No leader can make a log truncate records below the offset that the log knows as committed. Whenever that offset has risen,
//! the observer makes it durable before its next Fetch request. On a full disk, that step may store nothing.

use crate::error::{ControllerFault, ObserveError};
use crate::protocol::{CopyState, Event, Operation};
use crate::wire::Replica;
use kraftlog_core::bare_log::{AppendError, ControlFault, FetchOutcome, Isolation, LogError};
use kraftlog_core::codecs::batch::{BatchHeader, Batches};
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::image::Image;
use kraftlog_core::node::Node;
use kraftlog_core::snapshot::{SnapshotBytes, SnapshotError, SnapshotReceiver};
use kraftlog_core::{EpochEnd, ErrorKind, FetchAnswer, Leader, LogConfig, MetadataLog, Offset, OpenReport};
use std::sync::Arc;

pub(crate) struct MetadataCopy {
    pub(crate) log: MetadataLog,
    pub(crate) node: Node,
    config: LogConfig,
    cluster_id: String,
    replica: Replica,
    /// Also after a crash, everything below is known to be committed.
    recorded: Offset,
    receiver: Option<SnapshotReceiver>,
}

impl MetadataCopy {
    pub(crate) async fn open(
        node: Node,
        mut config: LogConfig,
    ) -> Result<(MetadataCopy, OpenReport), ObserveError> {
        let identity = node.identity();
        let (Some(cluster_id), Some((_, directory))) =
            (node.log_config().cluster_id, identity.directories().next())
        else {
            unreachable!("a copy has a cluster id and a directory")
        };
        let replica = Replica { node: identity.node_id(), directory };
        config.role = node.log_config().role;
        // The cluster may be newer than this build.
        config.check_records = false;
        (config.node_id, config.cluster_id) = (Some(replica.node), Some(cluster_id.clone()));
        let (log, report) = MetadataLog::open(node.metadata_dir(), config.clone())
            .await
            .map_err(|cause| ObserveError::storage(cause.kind(), cause))?;
        let recorded = log.update_high_watermark(log.committed_end());
        Ok((MetadataCopy { log, node, config, cluster_id, replica, recorded, receiver: None }, report))
    }

    pub(crate) fn state(&self, image: Image) -> CopyState {
        let voters = self.log.voters().into_iter().flat_map(|set| set.voters);
        CopyState {
            cluster_id: self.cluster_id.clone(),
            replica: self.replica,
            start: self.log.start_offset(),
            position: self.log.durable_position(),
            committed: self.log.high_watermark(),
            snapshot: self.log.latest_snapshot(),
            election: self.log.election(),
            image,
            voters: voters.map(|voter| voter.directory_id).filter(|id| *id != Uuid::ZERO).collect(),
        }
    }

    /// Closes and opens the log, which then forgets a conflict, and removes what is older than the retention.
    pub(crate) async fn open_again(&mut self) -> Result<(), ObserveError> {
        self.close().await?;
        let opened = MetadataLog::open(self.node.metadata_dir(), self.config.clone()).await;
        (self.log, _) = opened.map_err(|cause| ObserveError::storage(cause.kind(), cause))?;
        self.recorded = self.log.update_high_watermark(self.log.committed_end());
        // The new loader may meet a conflict at once, which would stop the cleaning again. If this fails, the log tries again later.
        let _ = self.log.clean().await;
        Ok(())
    }

    pub(crate) async fn run(&mut self, operation: Operation) -> Event {
        let (Ok(event) | Err(event)) = match operation {
            Operation::Read(offset) => self.read(offset).await,
            Operation::Apply { leader, asked, answer } => self.apply(leader, asked, answer).await,
            Operation::Write(part) => self.write(part).await,
        };
        event
    }

    /// Makes the high watermark durable. The log does so only after its appends, and after a crash a quorum that has lost records could
    /// then remove them from the copy as if they were not committed.
    pub(crate) async fn record_committed(&mut self) -> Result<(), ObserveError> {
        let committed = self.log.high_watermark();
        if self.recorded < committed {
            self.log.record_committed().await.map_err(|cause| ObserveError::storage(cause.kind(), cause))?;
            self.recorded = committed;
        }
        Ok(())
    }

    /// Removes what is older than the retention, unless a conflict keeps the records.
    pub(crate) async fn clean(&self) -> Result<(), ObserveError> {
        if self.log.conflict().is_some() {
            return Ok(());
        }
        match self.log.clean().await {
            // The loader can meet a conflict meanwhile.
            Ok(_) | Err(LogError::Conflict(_)) => Ok(()),
            Err(cause) => Err(ObserveError::storage(cause.kind(), cause)),
        }
    }

    /// Removes the file of an unfinished snapshot.
    pub(crate) async fn close(&mut self) -> Result<(), ObserveError> {
        self.receiver = None;
        match self.log.clone().close().await {
            // A stop can abandon an append that then meets a full disk. The next run fetches these records again.
            Err(LogError::AppendLost(cause)) if cause.kind() == ErrorKind::Retry => Ok(()),
            closed => closed.map(drop).map_err(|cause| ObserveError::storage(cause.kind(), cause)),
        }
    }

    async fn read(&self, offset: Offset) -> Result<Event, Event> {
        let read = self.log.read(offset, Isolation::Uncommitted, 1).await.map_err(|cause| {
            let was_cleaned = offset < self.log.start_offset();
            failed(if was_cleaned { ErrorKind::Retry } else { cause.kind() }, cause)
        })?;
        BatchHeader::parse(&read.bytes).map(Event::Batch).map_err(|cause| failed(ErrorKind::Corrupt, cause))
    }

    async fn apply(&mut self, leader: Leader, asked: EpochEnd, answer: FetchAnswer) -> Result<Event, Event> {
        if self.log.election().known_leader() != Some(leader) {
            self.log.follow(leader.epoch, leader.node).await.map_err(|cause| failed(cause.kind(), cause))?;
        }
        // Snapshots with one id have other bytes on each node, so a transfer continues only with its leader.
        match (self.receiver.take().filter(|begun| begun.leader() == leader), &answer) {
            (Some(begun), FetchAnswer::Snapshot(id)) if begun.id() == *id => {
                return Ok(self.continue_transfer(begun));
            }
            // A copy that wants a snapshot of its own records catches up before it asks again.
            (Some(begun), FetchAnswer::Records { .. }) if Some(begun.id()) > self.log.latest_snapshot() => {
                self.receiver = Some(begun);
            }
            _ => {}
        }
        let outcome = match (self.log.apply_fetch(leader, asked, answer.clone()).await, answer) {
            (Err(LogError::Append(error)), FetchAnswer::Records { bytes, high_watermark }) => {
                let good =
                    good_bytes(&error, &bytes).filter(|good| *good > 0).ok_or_else(|| refused(error))?;
                self.log
                    .apply_fetch(
                        leader,
                        asked,
                        FetchAnswer::Records { bytes: bytes.slice(..good), high_watermark },
                    )
                    .await
            }
            (outcome, _) => outcome,
        };
        match outcome.map_err(refused)? {
            FetchOutcome::Queued(ticket) => drop(ticket.durable().await.map_err(refused)?),
            FetchOutcome::Snapshot(receiver) => return Ok(self.continue_transfer(receiver)),
            FetchOutcome::Truncated(_) | FetchOutcome::Nothing => {}
        }
        Ok(Event::Done)
    }

    async fn write(&mut self, part: SnapshotBytes) -> Result<Event, Event> {
        let Some(mut receiver) = self.receiver.take() else {
            unreachable!("a part is fetched only during a transfer")
        };
        receiver.write(receiver.leader(), part).await.map_err(refused)?;
        if !receiver.is_complete() {
            return Ok(self.continue_transfer(receiver));
        }
        let stored = receiver.finish().await.map_err(|cause| match refused(cause) {
            Event::ControllerFailed(ControllerFault::Invalid(cause)) => {
                Event::ControllerFailed(ControllerFault::Snapshot(cause))
            }
            event => event,
        })?;
        if !stored.has_replaced_log && self.log.conflict().is_none() {
            // It takes the place of an own snapshot, so the retention decides what goes, with its hold for backups. After a
            // conflict, it does so when the log is open again.
            self.log.update_high_watermark(stored.id.end_offset);
            self.clean().await.map_err(Event::StorageFailed)?;
        }
        Ok(Event::Done)
    }

    fn continue_transfer(&mut self, receiver: SnapshotReceiver) -> Event {
        let receiver = self.receiver.insert(receiver);
        Event::NeedsPart { id: receiver.id(), position: receiver.position() }
    }
}

/// The length of the batches before one that is damaged, or that has a control record of a newer Kafka.
fn good_bytes(error: &AppendError, bytes: &[u8]) -> Option<usize> {
    match error {
        AppendError::BadBatch { position, .. } => Some(*position),
        AppendError::BadControl(
            ControlFault::Undecodable { offset, .. } | ControlFault::UnsupportedKRaftVersion { offset, .. },
        ) => {
            let batches = Batches::new(bytes).map_while(|(_, batch)| batch.ok());
            Some(
                batches
                    .take_while(|batch| batch.header().next_offset() <= offset.0)
                    .map(|batch| batch.bytes().len())
                    .sum(),
            )
        }
        _ => None,
    }
}

fn failed(kind: ErrorKind, cause: impl std::error::Error + Send + Sync + 'static) -> Event {
    Event::StorageFailed(ObserveError::storage(kind, cause))
}

/// Tells a failure of the disk from an answer that does not fit the log.
fn refused(cause: impl Into<LogError>) -> Event {
    let cause = cause.into();
    let is_of_disk = matches!(cause.kind(), ErrorKind::Retry | ErrorKind::Fenced)
        || matches!(
            cause,
            LogError::Append(AppendError::Io(_))
                | LogError::NotTruncated(_)
                | LogError::Damaged(_)
                | LogError::Snapshot(SnapshotError::Io(_))
        );
    if is_of_disk {
        failed(cause.kind(), cause)
    } else if let LogError::Append(AppendError::BadControl(
        newer @ ControlFault::UnsupportedKRaftVersion { .. },
    )) = cause
    {
        Event::ControllerFailed(ControllerFault::Newer(Arc::new(newer)))
    } else {
        Event::ControllerFailed(ControllerFault::invalid(cause))
    }
}
