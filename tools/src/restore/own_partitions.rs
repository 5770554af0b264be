//! Compares the chosen copy with the partitions of this node, for a restore without surveys.
//!
//! The copy must match them: it assigns each of them to this node, has their leader epochs, and assigns no other one to its disks. Otherwise
//! the partitions may be newer than the copy, and a start loses records. Only the log of the node itself can show that they are older.

use super::copy::LogCopy;
use super::error::RestoreError;
use super::old_files::old_files;
use super::reach::ends_with_fit;
use super::request::RestoreRequest;
use super::state::RestoredState;
use crate::offline::broker_disks::BrokerDisks;
use crate::offline::judge::partitions::{doubtful_move, lost_partitions};
use crate::offline::{Finding, Kind, Point, Remedy, StateError, state_at};
use kraftlog_core::internal::UnknownPartitions;
use kraftlog_core::node::{Ensemble, ProcessRole};
use kraftlog_io::Disk;

const FOR_RESTORE: Remedy = Remedy::Operator(
    "check log.dirs and the mounted disks. If another broker has a newer log, add its metadata directory with --from. Otherwise stop all brokers, survey each with `kraftlog info -c CONFIG --partitions --output json`, and add these files with --from",
);
pub(super) const FOR_JOIN: Remedy = Remedy::Operator(
    "check log.dirs and the mounted disks. To keep all records, if no restored controller has started: move __cluster_metadata-0 away on each controller that has the restored log, and begin the restore again, with a newer log or with surveys. To continue although records can be lost, add --accept-loss",
);

/// The partitions in the log directories of the restored node.
pub(super) struct OwnPartitions<'a> {
    pub(super) disk: &'a dyn Disk,
    pub(super) request: &'a RestoreRequest,
    pub(super) ensemble: &'a Ensemble,
}

/// How a log differs from the partitions.
#[derive(Default)]
struct Mismatch {
    findings: Vec<Finding>,
    /// The difference cannot have arisen while the node was down.
    rules_out_downtime: bool,
}

impl OwnPartitions<'_> {
    /// Returns the doubts for the plan. Unless `accepts_loss`, it refuses a copy that does not match. `state` is that of `chosen`.
    pub(super) async fn compare(
        &self,
        chosen: &LogCopy,
        state: &RestoredState,
        accepts_loss: bool,
    ) -> Result<Vec<Finding>, RestoreError> {
        let unassigned = self.unassigned(chosen).await?;
        let assigned = self.assigned(chosen, state).await?;

        if let Some(first) = unassigned.findings.first().or(assigned.findings.first())
            && !accepts_loss
            && !self.is_repetition(chosen).await?
            && !self.is_explained_by_own_log(chosen, &unassigned, &assigned).await?
        {
            return Err(self.refusal(chosen, first));
        }

        // A note lists the same partitions in another form, so `found` can differ.
        let is_new = |new: &Finding| chosen.report.doubts().all(|doubt| doubt.expected != new.expected);
        Ok(unassigned.findings.into_iter().chain(assigned.findings).filter(is_new).collect())
    }

    /// True if a restore has put this log here, and has had more to judge by: surveys, or the old log of the node.
    async fn is_repetition(&self, chosen: &LogCopy) -> Result<bool, RestoreError> {
        let is_same = |own: &&LogCopy| own.report.position() == chosen.report.position();
        let Some(own) = self.own_log().filter(is_same) else { return Ok(false) };

        Ok(ends_with_fit(self.disk, &own.report).await
            || (own.unused_restore().is_some() && !old_files(self.disk, &own.path).await?.is_empty()))
    }

    /// True if the log of the node is whole and matches its partitions, and `chosen` is the same log, or adds what happened while the node
    /// was down.
    async fn is_explained_by_own_log(
        &self,
        chosen: &LogCopy,
        unassigned: &Mismatch,
        assigned: &Mismatch,
    ) -> Result<bool, RestoreError> {
        // Its judgement has also seen the deletions before the newest snapshot.
        let is_usable = |own: &&LogCopy| own.loss().is_none() && !own.report.has_unknown_partitions;
        let Some(own) = self.own_log().filter(is_usable) else { return Ok(false) };
        if chosen.last_change() == own.last_change() {
            return Ok(assigned.findings.is_empty());
        }

        // Nothing happens while an only voter is down.
        let may_have_been_down = chosen.last_change() > own.last_change()
            && !self.has_led_alone()
            && !unassigned.rules_out_downtime
            && !assigned.rules_out_downtime;
        Ok(may_have_been_down && self.assigned(own, &RestoredState::NotReplayed).await?.findings.is_empty())
    }

    /// A directory that was only formatted has none.
    fn own_log(&self) -> Option<&LogCopy> {
        self.request.own_copy().filter(|own| own.has_metadata)
    }

    /// True if a leader has written the end of the log of this node, and no other voter is known.
    fn has_led_alone(&self) -> bool {
        self.own_log().filter(|own| own.unused_restore().is_none()).is_some_and(|own| {
            // Without its vote, the files of a static voter do not name the voters. Bootstrap servers can be those of the new quorum.
            own.report.is_only_voter()
                || (own.report.voters.is_empty() && self.request.config.static_voters().len() <= 1)
        })
    }

    fn refusal(&self, chosen: &LogCopy, finding: &Finding) -> RestoreError {
        let remedy = if self.request.join { FOR_JOIN } else { FOR_RESTORE };

        // This note also has the steps for a partition that was really moved.
        let same_log = self.own_log().filter(|own| own.last_change() == chosen.last_change());
        let note = same_log.and_then(|own| doubtful_move(&own.report));

        let finding = Box::new(note.cloned().unwrap_or_else(|| Finding { remedy, ..finding.clone() }));
        RestoreError::Unsound { dir: chosen.path.clone(), finding, lacks_records: true }
    }

    /// The partitions that `copy` does not assign to this node.
    async fn unassigned(&self, copy: &LogCopy) -> Result<Mismatch, RestoreError> {
        let config = &self.request.config;
        let mut unknown =
            UnknownPartitions::in_dirs(self.disk, &config.all_dirs(), Some(config.node_id())).await;
        let topics = unknown.missing_topics();
        if topics == 0 {
            return Ok(Mismatch::default());
        }

        copy.chain.records(self.disk, |_, record| unknown.apply(&record)).await?;
        Ok(Mismatch {
            findings: Vec::from_iter(lost_partitions(&unknown, &copy.report)),
            // A log without any topic of this node has probably begun again.
            rules_out_downtime: unknown.missing_topics() == topics,
        })
    }

    /// The partitions that `copy` assigns to this node, and that are missing or newer.
    async fn assigned(&self, copy: &LogCopy, state: &RestoredState) -> Result<Mismatch, RestoreError> {
        let (config, part_dir) = (&self.request.config, &copy.report.part_dir);
        if !config.has_role(ProcessRole::Broker) {
            return Ok(Mismatch::default());
        }

        let image = match state.image() {
            Some(image) => image.clone(),
            // Unlike the replay of a restore, this passes records of unknown types.
            None => match state_at(self.disk, &copy.path, Point::End, &|_| {}).await {
                Ok(state) => state.image,
                Err(StateError::Io(error)) => return Err(error.into()),
                Err(_) => return Ok(Mismatch::default()),
            },
        };

        // A restore refuses an offline directory.
        let disks = BrokerDisks::read(self.disk, config, self.ensemble, &[]).await;
        let newer = disks.newer_epochs(&image, part_dir);
        let mut missing = disks.missing(&image, self.has_led_alone());
        missing.retain(|replica| replica.may_lose_records);

        let of_missing = missing.first().map(|first| {
            let expected =
                format!("a directory for {}, or its move to other brokers", first.name.escape_debug());
            let found = format!("neither, for {} partition(s)", missing.len());
            Finding { remedy: Remedy::Restore, ..Finding::new(Kind::LostRecords, part_dir, expected, found) }
        });
        Ok(Mismatch {
            rules_out_downtime: newer.is_some() || missing.iter().any(|replica| replica.can_lead),
            findings: of_missing.into_iter().chain(newer).collect(),
        })
    }
}
