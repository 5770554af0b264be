//! The loader of the engine, which writes the snapshots of the copy, and what the observer reports of its images.
//!
//! A record that this build cannot apply never stops the copy. A file that cannot be read does, because the copy is then no backup.
//!
//! While the observer cannot write snapshots, as with the records of a newer Kafka or without a metadata.version, it takes each new snapshot
//! of the leader, and removes old records as usual. A backup then begins at such a snapshot, and can be larger.
//!
//! After a record that does not fit the state before it, it removes no old record and reports no change until the leader has a
//! snapshot after that record.
//!
//! Its own snapshots keep the state of an unfinished migration from ZooKeeper. A Kafka controller cannot start from a snapshot that ends
//! directly before a transaction, so the loader avoids that offset. If it has written one there before the transaction arrived, it writes
//! another one when the transaction has ended.

use crate::error::ObserveError;
use crate::status::Notice;
use kraftlog_core::bare_log::Isolation;
use kraftlog_core::codecs::features::MetadataVersion;
use kraftlog_core::image::Image;
use kraftlog_core::loader::{LoadError, Loader};
use kraftlog_core::node::Node;
use kraftlog_core::{ErrorKind, MetadataLog, NodeId, Offset};
use std::error::Error;

const REPORTED_BYTES_MAX: usize = 16 << 20;

#[derive(Debug, thiserror::Error)]
#[error(
    "the log has no record of metadata.version, as in a cluster from before Kafka 3.3, or of another distribution"
)]
struct NoVersion;

pub(crate) struct Images {
    log: MetadataLog,
    loader: Loader,
    /// The last image of an earlier loader. A new one has none at first.
    before_restart: Image,
    node: NodeId,
    version: Option<MetadataVersion>,
    /// Changes are reported from this image on.
    reported: Option<Image>,
    writes_snapshots: bool,
    is_stale: bool,
    reports_batches: bool,
}

impl Images {
    pub(crate) fn start(
        node: &Node,
        log: &MetadataLog,
        reports_batches: bool,
    ) -> Result<Images, ObserveError> {
        let (loader, node) = (Loader::start(node, log).map_err(failed)?, node.identity().node_id());
        Ok(Images {
            log: log.clone(),
            loader,
            before_restart: Image::default(),
            node,
            version: None,
            reported: None,
            writes_snapshots: true,
            is_stale: false,
            reports_batches,
        })
    }

    /// Continues with a new loader, from the newest snapshot.
    pub(crate) fn start_again(&mut self, node: &Node, log: &MetadataLog) -> Result<(), ObserveError> {
        self.before_restart = self.newest();
        (self.loader, self.log) = (Loader::start(node, log).map_err(failed)?, log.clone());
        Ok(())
    }

    pub(crate) fn newest(&self) -> Image {
        std::cmp::max_by_key(self.before_restart.clone(), self.loader.image(), |image| {
            image.provenance().end_offset
        })
    }

    /// True if the loader had stopped at the last update.
    pub(crate) fn is_stale(&self) -> bool {
        self.is_stale
    }

    pub(crate) fn writes_snapshots(&self) -> bool {
        self.writes_snapshots
    }

    /// True if only the leader can make the snapshots of this log. A full disk, in contrast, is no reason to fetch one.
    pub(crate) fn is_not_understood(&self) -> bool {
        self.is_stale || !self.newest().is_understood()
    }

    /// Waits for the image of all committed records. Changes are reported after the first call with `begins_changes`.
    pub(crate) async fn update(
        &mut self,
        begins_changes: bool,
        notify: &mut impl FnMut(Notice<'_>),
    ) -> Result<(), ObserveError> {
        let stopped = self.loader.replayed(self.committed_batches_end().await).await.err();
        if let Some(error) = &stopped
            && !matches!(error, LoadError::Conflict { .. } | LoadError::History(_))
            && error.kind() != ErrorKind::Unsupported
        {
            return Err(failed(error.clone()));
        }
        let image = self.newest();
        // The leader lists only the members that run.
        if image.brokers().get(&self.node.0).is_some() || image.controllers().get(&self.node.0).is_some() {
            return Err(ObserveError::NodeIdInUse(self.node));
        }
        if let Some(version) = image.metadata_version()
            && self.version.replace(version) != Some(version)
        {
            notify(Notice::MetadataVersion(version));
        }
        let was_stale = std::mem::replace(&mut self.is_stale, stopped.is_some());
        if was_stale && !self.is_stale {
            notify(Notice::Resumed);
        }
        match (stopped, image.incomplete(), self.loader.snapshot_failure()) {
            (Some(_), _, _) if was_stale => {}
            // Also after another cause, because changes are no longer reported.
            (Some(error), _, _) => {
                self.writes_snapshots = false;
                notify(Notice::NoSnapshots(&error));
            }
            (_, Some(incomplete), _) => self.without_snapshots(&incomplete, notify),
            // A new cluster has only control records at first.
            _ if image.metadata_version().is_none() && image != Image::default() => {
                self.without_snapshots(&NoVersion, notify)
            }
            // A snapshot of the leader has overtaken it.
            (_, _, Some(LoadError::Snapshot(error))) if error.kind() == ErrorKind::Refused => {}
            (_, _, Some(error)) => self.without_snapshots(&error, notify),
            (None, None, None) => self.writes_snapshots = true,
        }
        match &self.reported {
            Some(before) if before.provenance() != image.provenance() => {
                let [from, end] = [before, &image].map(|image| Offset(image.provenance().end_offset));
                let batches = if self.reports_batches { self.batches(from, end).await } else { None };
                notify(Notice::Changed { before, after: &image, batches: &batches.unwrap_or_default() })
            }
            None if begins_changes => notify(Notice::ChangesBegin(&image)),
            _ => return Ok(()),
        }
        self.reported = Some(image);
        Ok(())
    }

    /// Reports the changes of an answer that was stored when the run ended.
    pub(crate) async fn report_rest(&mut self, notify: &mut impl FnMut(Notice<'_>)) {
        if self.reported.is_some() {
            // The run has its result already.
            let _ = self.update(false, notify).await;
        }
    }

    /// Writes the snapshots that a longer run would write in the background.
    pub(crate) async fn finish(&mut self, notify: &mut impl FnMut(Notice<'_>)) -> Result<(), ObserveError> {
        self.loader.finish_snapshots().await;
        self.update(false, notify).await
    }

    async fn batches(&self, mut from: Offset, end: Offset) -> Option<Vec<u8>> {
        let mut batches = Vec::new();
        while from < end {
            let room = REPORTED_BYTES_MAX.checked_sub(batches.len())?;
            let read = self
                .log
                .read(from, Isolation::Committed, room.clamp(1, 1 << 20))
                .await
                .ok()
                .filter(|read| read.next > from)?;
            batches.extend_from_slice(&read.bytes);
            from = read.next;
        }
        Some(batches).filter(|batches| batches.len() <= REPORTED_BYTES_MAX)
    }

    /// The loader would never reach a high watermark that a faulty leader has put inside a batch.
    async fn committed_batches_end(&self) -> Offset {
        let end = self.log.high_watermark();
        self.log.read(end, Isolation::Uncommitted, 1).await.map_or(end, |next| next.start.min(end))
    }

    fn without_snapshots(&mut self, cause: &(dyn Error + 'static), notify: &mut impl FnMut(Notice<'_>)) {
        if std::mem::take(&mut self.writes_snapshots) {
            notify(Notice::NoSnapshots(cause));
        }
    }
}

fn failed(cause: LoadError) -> ObserveError {
    ObserveError::storage(cause.kind(), cause)
}
