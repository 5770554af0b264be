//! Compares the chosen copy with the partitions of this node, for a restore without surveys.
//!
//! The copy must fit them: it assigns each of them to this node, and no other one to its disks. Otherwise the partitions may be newer than the
//! copy, and a start loses their records. Only the log of the node itself can prove that they are older.

use super::choice::lacks_records;
use super::copy::LogCopy;
use super::error::RestoreError;
use super::request::RestoreRequest;
use super::state::RestoredState;
use crate::offline::judge::partitions::{doubtful_move, lost_partitions};
use crate::offline::{Finding, Remedy};
use kraftlog_core::internal::UnknownPartitions;
use kraftlog_core::node::Ensemble;
use kraftlog_io::Disk;
#[cfg(feature = "image")]
use {crate::offline::Kind, crate::offline::missing_replicas::BrokerDisks, kraftlog_core::node::ProcessRole};

const FOR_RESTORE: Remedy = Remedy::Operator(
    "check log.dirs and the mounted disks. The partitions of this node may be newer than this log, and a start would then lose records. Fetch the log of another broker, and add its metadata directory with --from. If no newer log exists, stop all brokers, and restore with surveys",
);
const FOR_JOIN: Remedy = Remedy::Operator(
    "check log.dirs and the mounted disks. The partitions of this node may be newer than this log, and a start would then lose records. Restore the quorum again, from a newer log or with surveys. If this node was down while these partitions changed, or if you accept the loss, add --accept-loss",
);

/// The partitions in the log directories of the restored node.
pub(super) struct OwnPartitions<'a> {
    pub(super) disk: &'a dyn Disk,
    pub(super) request: &'a RestoreRequest,
    #[cfg_attr(not(feature = "image"), expect(dead_code, reason = "only an image names the disks"))]
    pub(super) ensemble: &'a Ensemble,
}

impl OwnPartitions<'_> {
    /// Returns the doubts for the plan. Unless `accepts_loss`, it refuses a copy that does not fit. `state` is that of `chosen`.
    pub(super) async fn compare(
        &self,
        chosen: &LogCopy,
        state: &RestoredState,
        accepts_loss: bool,
    ) -> Result<Vec<Finding>, RestoreError> {
        let config = &self.request.config;
        let mut unknown =
            UnknownPartitions::in_dirs(self.disk, &config.all_dirs(), Some(config.node_id())).await;
        let topics = unknown.missing_topics();
        if topics > 0 {
            chosen.chain.records(self.disk, |_, record| unknown.apply(&record)).await?;
        }
        let has_no_topic = topics > 0 && unknown.missing_topics() == topics;

        let unknown = lost_partitions(&unknown, &chosen.report);
        let mut missing = self.missing(chosen, state).await;
        let Some(first) = unknown.as_ref().or(missing.as_ref()) else { return Ok(Vec::new()) };

        if self.is_explained_by_own_log(chosen, has_no_topic).await? {
            missing = None;
        } else if !accepts_loss {
            return Err(self.refusal(chosen, first));
        }

        // A note lists the same partitions in another form, so `found` can differ.
        let is_new = |new: &Finding| chosen.report.doubts().all(|doubt| doubt.expected != new.expected);
        Ok(unknown.into_iter().chain(missing).filter(is_new).collect())
    }

    /// True if the log of the node fits its partitions, and `chosen` is the same log, or has what happened while the node was down.
    /// The judgement of that log has also seen the deletions before the newest snapshot.
    async fn is_explained_by_own_log(
        &self,
        chosen: &LogCopy,
        has_no_topic: bool,
    ) -> Result<bool, RestoreError> {
        let Some(own) = self.own_log() else { return Ok(false) };

        // Nothing happens while an only voter is down. A log without any topic of this node has probably begun again.
        let is_continued = chosen.last_change() > own.last_change() && !self.is_only_voter() && !has_no_topic;
        if own.report.has_unknown_partitions || !(is_continued || chosen.last_change() == own.last_change()) {
            return Ok(false);
        }

        let mut state = RestoredState::NotReplayed;
        match state.replay(self.disk, own).await {
            Ok(_) => Ok(self.missing(own, &state).await.is_none()),
            Err(RestoreError::NotReplayable { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// A directory that was only formatted has none.
    fn own_log(&self) -> Option<&LogCopy> {
        self.request.own_copy().filter(|own| own.has_metadata)
    }

    /// True if the node has a log, and no other voter is known for it.
    fn is_only_voter(&self) -> bool {
        self.own_log().is_some_and(|own| {
            // Without its vote, the files of a static voter do not name the voters.
            own.report.is_only_voter()
                || (own.report.voters.is_empty() && self.request.config.static_voters().len() <= 1)
        })
    }

    fn refusal(&self, chosen: &LogCopy, finding: &Finding) -> RestoreError {
        let remedy = if self.request.join { FOR_JOIN } else { FOR_RESTORE };

        // This note also has the steps for a partition that was really moved.
        let same_log = self.own_log().filter(|own| own.last_change() == chosen.last_change());
        let note = same_log.and_then(|own| doubtful_move(&own.report));
        lacks_records(chosen, note.cloned().unwrap_or_else(|| Finding { remedy, ..finding.clone() }))
    }

    /// The partitions that `copy` assigns to this node, and that may have been moved to other brokers since.
    #[cfg(feature = "image")]
    async fn missing(&self, copy: &LogCopy, state: &RestoredState) -> Option<Finding> {
        let config = &self.request.config;
        let image = state.image().filter(|_| config.has_role(ProcessRole::Broker))?;
        let disks = BrokerDisks::read(self.disk, config, self.ensemble, &[]).await;
        let names = disks.missing(image, self.is_only_voter()).maybe_moved;

        let first = names.iter().min()?.escape_debug();
        let expected = format!("a directory for {first}, or its move to other brokers");
        let found = format!("neither, for {} partition(s)", names.len());
        let finding = Finding::new(Kind::LostRecords, &copy.report.part_dir, expected, found);
        Some(Finding { remedy: Remedy::Restore, ..finding })
    }

    /// Without a replay, the assignments are not known.
    #[cfg(not(feature = "image"))]
    async fn missing(&self, _: &LogCopy, _: &RestoredState) -> Option<Finding> {
        None
    }
}
