//! The five ways of a restore, each from its request to its plan. Everything that can be refused is refused here, before the first write.

use super::branches::BranchEnds;
use super::broker::BrokerJoin;
use super::choice::{self, Extent};
use super::copy::LogCopy;
use super::error::RestoreError;
use super::fitted::FitRequest;
use super::fitting::Fitting;
use super::later::Later;
use super::not_understood::refuse_incomplete_state;
use super::own_partitions;
use super::plan::RestorePlan;
use super::planner::{Decision, Numbers, Planner, refuse_needless, refuse_needless_for_only_voter};
use super::quorum::QuorumKind;
use super::repetition::check_repetition;
use super::request::RestoreRequest;
use super::result::Replayed;
use super::source::{Rebuild, RestoreSource};
use super::state::RestoredState;
use super::unused_fit::{go_back_in_cluster, refuse_left_out, sources_of_point, unused_fit_start};
use super::{snapshot_state, static_join};
use crate::offline::{Point, Progress, StateError};
use kraftlog_core::node::ProcessRole;
use kraftlog_image::Image;
use kraftlog_io::Disk;

impl RestorePlan {
    /// Decides. `random` is for the new directory id. Nothing is written.
    ///
    /// The future is `Send` if the closure is.
    ///
    /// # Errors
    /// [`RestoreError`], for everything that can be refused before the first write.
    pub async fn make(
        disk: &dyn Disk,
        request: &RestoreRequest,
        random: &mut (impl FnMut() -> u64 + ?Sized),
    ) -> Result<RestorePlan, RestoreError> {
        RestorePlan::make_with_progress(disk, request, random, &|_| {}).await
    }

    /// As [`make`](RestorePlan::make). `progress` follows the new survey of a node that is a broker, too, which can take minutes.
    ///
    /// # Errors
    /// Those of [`make`](RestorePlan::make).
    pub async fn make_with_progress(
        disk: &dyn Disk,
        request: &RestoreRequest,
        random: impl FnMut() -> u64,
        progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<RestorePlan, RestoreError> {
        let planner = Planner::new(disk, request, random, progress).await?;

        let has_surveys = !request.surveys.is_empty() || request.choices != Default::default();

        match &request.source {
            RestoreSource::Copy if request.join => planner.join().await,
            // A controller that joins must get the same log as the others.
            _ if request.join => Err(RestoreError::NotOneCopy),
            RestoreSource::Copy if has_surveys => planner.surveys().await,
            RestoreSource::Copy => planner.copy().await,
            RestoreSource::At(point) => planner.earlier(*point).await,
            RestoreSource::Rebuild(rebuild) => planner.rebuild(rebuild).await,
        }
    }
}

impl<R: FnMut() -> u64> Planner<'_, R> {
    /// The newest copy, or the one that the caller names.
    async fn copy(mut self) -> Result<RestorePlan, RestoreError> {
        let Planner { disk, request, .. } = self;
        let copy = choice::choose(disk, request, Extent::Whole).await?;
        let quorum = self.quorum(&copy, request.quorum).await?;

        let compared = choice::compare(disk, request, &copy).await?;
        let is_restored = static_join::check_restore(request, &copy, quorum)?;
        choice::refuse_loss(disk, request, &copy, &compared, Extent::Whole).await?;

        let cluster_id = self.cluster_id(&copy)?;
        let replayed = self.state.replay(disk, &copy).await?;

        // This error waits, because a missing disk or an empty copy has a better one.
        let partitions = own_partitions::compare(disk, request, &copy, self.state.image()).await;

        if is_restored && partitions.is_ok() {
            refuse_needless(request)?;
        } else if self.is_only_voter(&copy) && partitions.is_ok() {
            refuse_needless_for_only_voter(request)?;
        }

        let mut decision = Decision::new(copy, quorum, cluster_id, replayed);
        self.refuse_unusable(&decision).await?;
        decision.missing = choice::missing(disk, &decision.chosen, &self.state, &compared).await?;
        decision.add_doubts_about_end(request);
        decision.doubts.extend(partitions?);

        let numbers = self.new_numbers(&decision.chosen)?;
        let directory_id = self.directory_id(false).await?;
        self.finish(decision, numbers, directory_id)
    }

    /// The restored log of another controller of a static quorum, unchanged.
    async fn join(mut self) -> Result<RestorePlan, RestoreError> {
        let Planner { disk, request, progress, .. } = self;
        let restored = static_join::restored_log(request)?;
        let quorum = self.quorum(restored, Some(QuorumKind::Static)).await?;

        let has_joined = static_join::check_join(disk, request, restored).await?;
        if request.older_copy.is_none() {
            choice::refuse_incomplete(restored)?;
        }

        let cluster_id = self.cluster_id(restored)?;
        let replayed = self.state.replay(disk, restored).await?;
        if has_joined {
            // A node that has run since has newer partitions.
            if request.own_copy().is_some_and(|own| own.ends_with_static_restore) {
                own_partitions::compare(disk, request, restored, self.state.image()).await?;
            }
            refuse_needless(request)?;
        }

        let mut decision = Decision::new(restored.clone(), quorum, cluster_id, replayed);
        self.refuse_unusable(&decision).await?;
        decision.missing = static_join::own_loss(disk, request, restored, &self.state).await?;
        decision.add_doubts_about_end(request);

        let numbers = Numbers { epoch: restored.last_epoch, next_producer_id: restored.next_producer_id };
        let directory_id = self.directory_id(false).await?;
        self.fitting = Fitting::of_join(disk, request, restored, progress).await?;

        // With a survey of this node, the fit has decided about its partitions.
        if self.fitting.broker().is_none() {
            decision
                .doubts
                .extend(own_partitions::compare(disk, request, restored, self.state.image()).await?);
        }

        let directory_id =
            self.fitting.broker().and_then(BrokerJoin::new_id_of_metadata_dir).unwrap_or(directory_id);
        Ok(RestorePlan { is_join: true, ..self.finish(decision, numbers, directory_id)? })
    }

    /// A copy, made to fit the disks of the brokers.
    async fn surveys(mut self) -> Result<RestorePlan, RestoreError> {
        let Planner { disk, request, .. } = self;
        let whole = choice::choose(disk, request, Extent::Whole).await?;
        let quorum = self.quorum(&whole, request.quorum).await?;

        let compared = choice::compare(disk, request, &whole).await?;
        let is_fitted = check_fit(disk, request, &whole, quorum).await?;
        choice::refuse_loss(disk, request, &whole, &compared, Extent::Whole).await?;

        let cluster_id = self.cluster_id(&whole)?;
        let (chosen, replayed) = match unused_fit_start(disk, &whole).await? {
            Some(start) => {
                (self.state.go_back(disk, &whole, Point::Offset(start - 1)).await?, Replayed::COMPLETE)
            }
            None => (whole.clone(), self.state.replay(disk, &whole).await?),
        };
        if is_fitted {
            refuse_needless(request)?;
        }

        refuse_left_out(request, &whole)?;
        refuse_incomplete_state(disk, &whole, self.state.image()).await?;
        let mut decision = Decision::new(chosen, quorum, cluster_id, replayed);
        self.refuse_unusable(&decision).await?;
        decision.missing = choice::missing(disk, &decision.chosen, &self.state, &compared).await?;
        decision.add_doubts_about_end(request);

        let ends = BranchEnds::of(&whole, &compared);
        let later =
            Later::read(disk, request, &ends, self.state.end(), ends.newest.path == whole.path).await?;
        self.fit(decision, &whole, later).await
    }

    /// An earlier state of a copy, made to fit the disks.
    async fn earlier(mut self, point: Point) -> Result<RestorePlan, RestoreError> {
        let Planner { disk, request, .. } = self;
        let whole = choice::choose(disk, request, Extent::Part).await?;
        let quorum = self.quorum(&whole, request.quorum).await?;

        let compared = choice::compare(disk, request, &whole).await?;
        if check_fit(disk, request, &whole, quorum).await? {
            refuse_needless(request)?;
        }
        choice::refuse_loss(disk, request, &whole, &compared, Extent::Part).await?;

        let cluster_id = self.cluster_id(&whole)?;
        let sources = sources_of_point(&whole, if request.older_copy.is_none() { &compared } else { &[] });
        let mut source = sources[0];
        let mut chosen = go_back_in_cluster(disk, &mut self.state, source, point).await;
        for next in &sources[1..] {
            if !matches!(chosen, Err(RestoreError::NoSuchPoint { .. })) {
                break;
            }
            match go_back_in_cluster(disk, &mut self.state, next, point).await {
                Err(RestoreError::NoSuchPoint { .. }) => {}
                found => (chosen, source) = (found, next),
            }
        }
        // An empty state is before the first records, and a later point helps.
        let has_records = match &chosen {
            Ok(_) => self.state.image().is_some_and(|image| *image != Image::default()),
            Err(RestoreError::NoSuchPoint { cause, .. }) => matches!(**cause, StateError::Replay { .. }),
            Err(_) => false,
        };
        if has_records {
            refuse_incomplete_state(disk, source, self.state.image()).await?;
        }
        let chosen = chosen?;

        let ends = BranchEnds::of(&whole, &compared);
        let later = Later::read(disk, request, &ends, self.state.end(), false).await?;

        let decision = Decision::new(chosen, quorum, cluster_id, Replayed::COMPLETE);
        self.refuse_unusable(&decision).await?;
        self.fit(decision, &whole, later).await
    }

    /// The state of a new cluster, made to fit the disks. It needs no copy.
    async fn rebuild(mut self, rebuild: &Rebuild) -> Result<RestorePlan, RestoreError> {
        let Planner { disk, request, .. } = self;
        let (new, image) = snapshot_state::rebuilt(request, rebuild, &mut self.random)?;
        self.state = RestoredState::Made { image, split_batch: None };
        let quorum = self.quorum(&new, request.quorum).await?;

        if check_repetition(disk, request).await? {
            refuse_needless(request)?;
        }

        let decision = Decision::new(new.clone(), quorum, self.cluster_id(&new)?, Replayed::COMPLETE);
        self.refuse_unusable(&decision).await?;
        self.fit(decision, &new, Later::NOTHING).await
    }

    /// The end of each way with surveys. `whole` is the chosen copy up to its end.
    async fn fit(
        mut self,
        decision: Decision,
        whole: &LogCopy,
        later: Later,
    ) -> Result<RestorePlan, RestoreError> {
        let Planner { disk, request, progress, .. } = self;
        let numbers = self.new_numbers(whole)?;
        let directory_id = self.directory_id(request.config.has_role(ProcessRole::Broker)).await?;

        let wanted = FitRequest {
            whole,
            chosen: &decision.chosen,
            state: &self.state,
            later,
            cluster_id: &decision.cluster_id,
            epoch: numbers.epoch,
            next_producer_id: numbers.next_producer_id,
            quorum: decision.quorum,
            random: (self.random)(),
        };
        self.fitting = Fitting::of_surveys(disk, request, wanted, progress).await?;
        self.finish(decision, numbers, directory_id)
    }
}

/// Refuses a fit that would break a static quorum. Returns true if this node has the result of this fit already.
async fn check_fit(
    disk: &dyn Disk,
    request: &RestoreRequest,
    copy: &LogCopy,
    quorum: QuorumKind,
) -> Result<bool, RestoreError> {
    if check_repetition(disk, request).await? {
        return Ok(true);
    }

    if copy.path != request.config.metadata_dir() {
        // Surveys make a new restore, also if the node has this log from an earlier one.
        static_join::check_restore(request, copy, quorum)?;
    } else if request.older_copy.is_none() && copy.ends_with_static_restore {
        static_join::refuse_other_voters(request, copy)?;
    }
    Ok(false)
}
