//! What surveys add to a restore. Each function is one point of [`RestorePlan`](super::RestorePlan) at which they matter; without the feature
//! `image`, those of `no_fitting.rs` do nothing.

use super::broker::BrokerJoin;
use super::broker::instructions::Instructions;
use super::copy::LogCopy;
use super::dirs::FIT;
use super::error::RestoreError;
use super::event::RestoreEvent;
use super::fit::{Fit, FitChoices, fit};
use super::fit_input;
use super::json_file::{self, VERSION};
use super::later::{self, LastState};
use super::quorum::QuorumKind;
use super::request::RestoreRequest;
use super::result::{self, Replayed};
use super::settings_script::SETTINGS_SCRIPT;
use super::snapshot_state;
use super::source::{Rebuild, RestoreSource};
use super::summary::{FitSummary, FittedBroker};
use super::transfer::copy_file;
use crate::files::snapshot::encode::Head;
use crate::files::steps::FILE_MODE;
use crate::node::ProcessRole;
use crate::offline::judge::no_log::has_partitions;
use crate::offline::place::real_path;
use crate::offline::progress::OnProgress;
use crate::offline::{Point, Survey};
use crate::values::ids::{Epoch, NodeId, Offset, SnapshotId, VoterSet};
use crate::values::plan_id::PlanId;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::Image;
use kraftlog_io::{Disk, IoError, Rt, atomic};
use serde_json::json;
use std::path::Path;
use std::sync::Arc;
use twox_hash::XxHash64;

/// An operator runs the script, so no umask lets others change it.
const SCRIPT_MODE: u32 = 0o644;

#[derive(Debug, Clone, Default)]
pub(super) struct Fitting {
    /// The state that is restored, if its records could be replayed.
    pub(super) image: Option<Image>,
    /// The last state that a copy has of the same cluster, if it is a later one.
    pub(super) later: LastState,
    /// True if that state is only the result of a fit that no controller has run on.
    pub(super) is_later_unused: bool,
    /// True if no files end with that state.
    is_made: bool,
    pub(super) fitted: Option<Arc<Fitted>>,
    /// The part of a node that is a broker, too.
    pub(super) broker: Option<BrokerJoin>,
}

#[derive(Debug)]
pub(super) struct Fitted {
    pub(super) fit: Fit,
    pub(super) summary: FitSummary,
    surveys: Arc<[Survey]>,
    /// The text of [`SETTINGS_SCRIPT`].
    script: String,
    /// The state with the records of the fit.
    image: Image,
}

/// What a plan has decided before the fit.
#[derive(Clone, Copy)]
pub(super) struct FitRequest<'a> {
    /// The chosen copy up to its end.
    pub(super) whole: &'a LogCopy,
    /// The same, as far as it is restored.
    pub(super) chosen: &'a LogCopy,
    pub(super) cluster_id: &'a str,
    pub(super) epoch: Epoch,
    pub(super) quorum: QuorumKind,
    pub(super) random: u64,
}

impl Fitting {
    /// Takes the state at the end of a copy.
    pub(super) async fn replay(&mut self, disk: &dyn Disk, copy: &LogCopy) -> Result<Replayed, RestoreError> {
        let (replayed, image) = result::replay(disk, copy).await?;
        self.image = image;
        Ok(replayed)
    }

    /// Takes the state at a point, and returns the copy as if it ended there.
    pub(super) async fn go_back(
        &mut self,
        disk: &dyn Disk,
        copy: &LogCopy,
        point: Point,
    ) -> Result<LogCopy, RestoreError> {
        let (earlier, image) = snapshot_state::at(disk, copy, point).await?;
        self.image = Some(image);
        self.is_made = true;
        Ok(earlier)
    }

    /// Takes the last state of a copy that goes on after the restored state.
    pub(super) async fn look_ahead(&mut self, disk: &dyn Disk, copy: &LogCopy) -> Result<(), RestoreError> {
        let restored_end = self.image.as_ref().map(|restored| Offset(restored.provenance().end_offset));
        self.later = later::last_state(disk, copy, restored_end).await?;
        self.is_later_unused = false;
        Ok(())
    }

    /// Takes the state before the fit at the end of a copy. That fit may have known later configs that no other log has.
    pub(super) async fn go_before_fit(
        &mut self,
        disk: &dyn Disk,
        copy: &LogCopy,
        point: Point,
    ) -> Result<LogCopy, RestoreError> {
        self.look_ahead(disk, copy).await?;
        self.is_later_unused = true;
        self.go_back(disk, copy, point).await
    }

    /// Takes the state of a new cluster, and returns a copy that stands for it.
    pub(super) fn rebuild(
        &mut self,
        request: &RestoreRequest,
        rebuild: &Rebuild,
        random: &mut dyn FnMut() -> u64,
    ) -> Result<LogCopy, RestoreError> {
        let (copy, image) = snapshot_state::rebuilt(request, rebuild, random)?;
        self.image = Some(image);
        self.is_made = true;
        Ok(copy)
    }

    /// True if the log of this node was restored with these surveys and options. Refuses surveys from before its controller ran.
    pub(super) async fn check_repetition(
        disk: &dyn Disk,
        request: &RestoreRequest,
    ) -> Result<bool, RestoreError> {
        let Some(own) = request.own_copy() else { return Ok(false) };
        let Some(summary) = FitSummary::read(disk, &own.path).await? else { return Ok(false) };
        let brokers = fitted_brokers(&request.surveys);
        let has_run = own.last_epoch > Epoch(summary.epoch);

        let last_join = BrokerJoin::last(disk, &request.config).await?;
        // The join of a node that is a broker, too, may have been undone.
        let has_joined =
            last_join.is_some() || brokers.iter().all(|broker| broker.id != request.config.node_id().0);
        // The hash has no passwords, so they may be other ones.
        let may_differ = matches!(&request.source, RestoreSource::Rebuild(rebuild) if !rebuild.scram.is_empty() && !has_run);
        // The hashes of 0.1.1 do not have the end of the named copy.
        let has_options = [named_end(request), None]
            .into_iter()
            .any(|end| options_hash(request, end) == summary.options_hash);
        if summary.brokers == brokers && has_options && !may_differ && has_joined {
            return Ok(true);
        }

        match brokers.iter().find(|broker| has_run && summary.brokers.contains(broker)) {
            Some(broker) => Err(RestoreError::OldSurvey { node_id: NodeId(broker.id) }),
            None => Ok(false),
        }
    }

    /// Makes the state fit the surveys.
    pub(super) async fn fit(
        &mut self,
        disk: &dyn Disk,
        request: &RestoreRequest,
        wanted: FitRequest<'_>,
        progress: OnProgress<'_>,
    ) -> Result<(), RestoreError> {
        let fitted = self.make_fit(disk, request, wanted).await?;
        let own_survey = fitted.surveys.iter().find(|survey| survey.node_id == request.config.node_id().0);
        let instructions = own_survey.map(|survey| fitted.instructions(survey));

        self.fitted = Some(Arc::new(fitted));
        self.plan_broker(disk, request, instructions, progress).await
    }

    /// For a controller that joins a static quorum: takes its part of the fit of `restored`, if that has one.
    pub(super) async fn join(
        &mut self,
        disk: &dyn Disk,
        request: &RestoreRequest,
        restored: &LogCopy,
        progress: OnProgress<'_>,
    ) -> Result<(), RestoreError> {
        if FitSummary::read(disk, &restored.path).await?.is_none() {
            return Ok(());
        }

        let instructions =
            Instructions::read(disk, &restored.report.part_dir, request.config.node_id().0).await?;
        self.plan_broker(disk, request, instructions, progress).await
    }

    /// Plans what this node does as a broker. One with partitions needs instructions.
    async fn plan_broker(
        &mut self,
        disk: &dyn Disk,
        request: &RestoreRequest,
        instructions: Option<Instructions>,
        progress: OnProgress<'_>,
    ) -> Result<(), RestoreError> {
        let config = &request.config;
        if let Some(instructions) = instructions {
            self.broker = Some(BrokerJoin::of(disk, config, instructions, false, progress).await?);
        } else if config.has_role(ProcessRole::Broker) {
            for dir in config.log_dirs() {
                if has_partitions(disk, dir).await? {
                    return Err(RestoreError::NotSurveyed { node_id: config.node_id() });
                }
            }
        }
        Ok(())
    }

    async fn make_fit(
        &self,
        disk: &dyn Disk,
        request: &RestoreRequest,
        wanted: FitRequest<'_>,
    ) -> Result<Fitted, RestoreError> {
        let FitRequest { whole, chosen, epoch, quorum, .. } = wanted;

        // The fit refuses an image without a metadata.version.
        let image = self.image.clone().unwrap_or_default();
        let mut input = fit_input::read(disk, request, &image, whole).await?;
        input.random = wanted.random;
        input.later = self.later.image.as_ref();

        let fit = fit(&input).map_err(RestoreError::Fit)?;
        let later_end = self.later.image.as_ref().map(|later| later.provenance().end_offset);
        let summary = FitSummary {
            version: VERSION,
            epoch: epoch.0,
            is_static: quorum == QuorumKind::Static,
            options_hash: options_hash(request, named_end(request)),
            removed_topics: input.deleted_topics.iter().map(Uuid::to_string).collect(),
            brokers: fitted_brokers(&request.surveys),
            lost_brokers: fit.report().lost_brokers.clone(),
            topics: fit.report().topics.clone(),
            plan: Some(PlanId::of(&(fit.id(), chosen.last_epoch, chosen.end, later_end, quorum.name()))),
            has_guard: fit.has_guard(),
            open_topics: fit.report().open_topics.clone(),
            new_directory_ids: fit_input::given_ids(&input, &fit),
        };
        Ok(Fitted {
            image: snapshot_state::with_fit(&image, &fit)?,
            script: summary.settings_script(
                wanted.cluster_id,
                request.config_file.as_deref(),
                request.program.as_deref(),
            ),
            fit,
            summary,
            surveys: Arc::clone(&request.surveys),
        })
    }

    /// The id that the join of this node gives its metadata directory.
    pub(super) fn new_directory_id(&self) -> Option<Uuid> {
        self.broker.as_ref()?.new_id_of_metadata_dir()
    }

    pub(super) fn next_producer_id(&self) -> Option<i64> {
        self.fitted.as_ref().map(|fitted| fitted.fit.next_producer_id())
    }

    pub(super) fn records(&self) -> Vec<&[u8]> {
        self.fitted.iter().flat_map(|fitted| fitted.fit.records()).collect()
    }

    /// Comes before the new log: with that log, and with its partitions under the wrong names, a node would lose records.
    pub(super) async fn join_broker(
        &self,
        disk: &dyn Disk,
        rt: &dyn Rt,
        on_event: impl FnMut(RestoreEvent<'_>),
    ) -> Result<(), RestoreError> {
        let Some(broker) = &self.broker else { return Ok(()) };
        broker.execute(disk, rt, on_event).await
    }

    /// Returns false if the state is in the files of the copy.
    pub(super) async fn write_state(
        &self,
        disk: &dyn Disk,
        copy: &LogCopy,
        to: &Path,
        now_ms: i64,
    ) -> Result<bool, RestoreError> {
        let Some(image) = self.image.as_ref().filter(|_| self.is_made) else { return Ok(false) };
        snapshot_state::write(disk, copy, image, to, now_ms).await.map(|()| true)
    }

    /// A broker without a log gets the newest snapshot, and may compare its partitions with that state before it has fetched the rest. It
    /// would set aside all that only the fit knows. So the newest snapshot has the fit.
    pub(super) async fn write_snapshot(
        &self,
        disk: &dyn Disk,
        id: SnapshotId,
        voters: Option<VoterSet>,
        to: &Path,
        now_ms: i64,
    ) -> Result<(), RestoreError> {
        let Some(fitted) = self.fitted.as_ref().filter(|fitted| fitted.fit.records().next().is_some()) else {
            return Ok(());
        };
        let head =
            Head { last_contained_log_timestamp: now_ms, kraft_version: voters.is_some().into(), voters };
        snapshot_state::write_snapshot(disk, id, &head, &fitted.image, to).await
    }

    /// Writes the files for the brokers and the operator beside the new log. A controller that joins gets those of `joined`.
    pub(super) async fn write_files(
        &self,
        disk: &dyn Disk,
        joined: Option<&Path>,
        to: &Path,
    ) -> Result<(), IoError> {
        if let Some(from) = joined {
            for entry in disk
                .list(from)
                .await?
                .iter()
                .filter(|entry| entry.name.starts_with(FIT) || entry.name == SETTINGS_SCRIPT)
            {
                copy_file(
                    disk,
                    &from.join(&entry.name),
                    0..entry.len,
                    &to.join(&entry.name),
                    if entry.name == SETTINGS_SCRIPT { SCRIPT_MODE } else { FILE_MODE },
                    &mut |_| {},
                )
                .await?;
            }
            return disk.sync_dir(to).await;
        }
        let Some(fitted) = &self.fitted else { return Ok(()) };
        for survey in fitted.surveys.iter() {
            json_file::write(disk, &Instructions::path(to, survey.node_id), &fitted.instructions(survey))
                .await?;
        }
        atomic::replace(disk, &to.join(SETTINGS_SCRIPT), fitted.script.as_bytes(), SCRIPT_MODE).await?;
        json_file::write(disk, &to.join(FIT), &fitted.summary).await
    }
}

impl Fitted {
    fn instructions(&self, survey: &Survey) -> Instructions {
        let new_ids = self.fit.new_directory_ids().iter().filter(|one| one.broker == survey.node_id);
        let tasks = self.fit.tasks(survey.node_id).to_vec();

        Instructions::new(&self.summary, survey.clone(), tasks, new_ids.copied().collect())
    }
}

/// A fit that no controller has run on may have been wrong, for example without one of the surveys. A new one begins before it.
pub(super) async fn before_unused_fit(
    disk: &dyn Disk,
    copy: &LogCopy,
) -> Result<Option<Point>, RestoreError> {
    let Some(restore) = copy.last_restore().filter(|restore| restore.epoch == copy.last_epoch) else {
        return Ok(None);
    };

    let is_fitted = FitSummary::read(disk, &copy.path).await?.is_some();
    Ok(is_fitted.then_some(Point::Offset(restore.copy_end - 1)))
}

fn fitted_brokers(surveys: &[Survey]) -> Vec<FittedBroker> {
    let mut brokers: Vec<_> = surveys
        .iter()
        .map(|survey| FittedBroker {
            id: survey.node_id,
            is_controller: survey.settings.is_controller,
            address: survey.settings.address.clone(),
            survey_hash: XxHash64::oneshot(0, &serde_json::to_vec(survey).expect("all keys are texts")),
        })
        .collect();
    brokers.sort_by_key(|broker| broker.id);
    brokers
}

/// Where the copy ends that the caller has named. A newer one may take its name. `None` for the node's own log, which a restore changes.
fn named_end(request: &RestoreRequest) -> Option<(Epoch, Offset)> {
    let named = request.older_copy.as_deref().filter(|path| *path != request.config.metadata_dir())?;
    let copy = request.usable().into_iter().find(|copy| copy.path == named)?;

    Some((copy.last_epoch, copy.end))
}

/// Of everything that changes the result, except passwords.
fn options_hash(request: &RestoreRequest, named_end: Option<(Epoch, Offset)>) -> u64 {
    let FitChoices {
        lost_brokers,
        lost_directories,
        undelete,
        topics,
        replicas,
        accepts_uncompared,
        drops_expired,
        preferred_topics,
        left_out,
        transactions,
        skips_copies,
    } = &request.choices;
    let source = match &request.source {
        RestoreSource::Copy | RestoreSource::At(Point::End) => json!(null),
        RestoreSource::At(Point::Offset(offset)) => json!({ "offset": offset.0 }),
        RestoreSource::At(Point::TimeMs(time_ms)) => json!({ "timeMs": time_ms }),
        RestoreSource::Rebuild(rebuild) => json!([rebuild.release_version, rebuild.features]),
    };
    let ids = [lost_directories, topics].map(|ids| ids.iter().map(Uuid::to_string).collect::<Vec<_>>());
    let replicas: Vec<_> = replicas.iter().map(|choice| (choice.broker, &choice.name)).collect();
    let older = request.older_copy.as_deref().map(|path| real_path(path).display().to_string());
    let older = match named_end {
        Some((epoch, end)) => json!([older, epoch.0, end.0]),
        None => json!(older),
    };
    let quorum = request.quorum.map(QuorumKind::name);

    let mut options = json!([
        source,
        lost_brokers,
        undelete,
        ids,
        replicas,
        accepts_uncompared,
        drops_expired,
        older,
        quorum
    ]);
    // Without these, the hash is that of 0.1.1.
    if preferred_topics.is_some() || !left_out.is_empty() || !transactions.is_empty() || *skips_copies {
        options = json!([options, PlanId::of(&(preferred_topics, left_out, transactions, skips_copies))]);
    }
    XxHash64::oneshot(0, options.to_string().as_bytes())
}
