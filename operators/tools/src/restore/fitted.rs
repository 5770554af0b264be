//! A fit as a part of a plan, and the files that it adds to the restored log.

use super::broker::instructions::Instructions;
use super::copy::LogCopy;
use super::error::RestoreError;
use super::fit::{Fit, fit};
use super::fit_input;
use super::json_file::{self, VERSION};
use super::later::Later;
use super::quorum::QuorumKind;
use super::repetition::{
    fitted_brokers, log_ends, named_end, newest_copy, options_hash, unusable_copy_hashes,
};
use super::request::RestoreRequest;
use super::settings_script::{SETTINGS_SCRIPT, ScriptPaths};
use super::snapshot_state;
use super::state::RestoredState;
use super::summary::FitSummary;
use super::transfer::copy_file;
use crate::offline::Survey;
use crate::offline::fit_file::FIT;
use crate::plan_id::PlanId;
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::internal::Head;
use kraftlog_core::{Epoch, NodeId, SnapshotId, VoterSet};
use kraftlog_image::Image;
use kraftlog_io::access::FILE_MODE;
use kraftlog_io::{Disk, IoError, atomic};
use std::path::Path;
use std::sync::Arc;

/// An operator runs the script, so no umask lets others change it.
const SCRIPT_MODE: u32 = 0o640;

#[derive(Debug)]
pub(super) struct Fitted {
    pub(super) fit: Fit,
    pub(super) summary: FitSummary,
    pub(super) later: Later,
    surveys: Arc<[Survey]>,
    /// The text of [`SETTINGS_SCRIPT`].
    script: String,
    /// The state with the records of the fit.
    image: Image,
}

/// What a plan has decided before the fit.
pub(super) struct FitRequest<'a> {
    /// The chosen copy up to its end.
    pub(super) whole: &'a LogCopy,
    /// The same, as far as it is restored.
    pub(super) chosen: &'a LogCopy,
    pub(super) state: &'a RestoredState,
    pub(super) later: Later,
    pub(super) cluster_id: &'a str,
    pub(super) epoch: Epoch,
    /// Far above the producer ids of all copies. The surveys may need a higher one.
    pub(super) next_producer_id: i64,
    pub(super) quorum: QuorumKind,
    pub(super) random: u64,
}

impl Fitted {
    /// Makes the state fit the surveys.
    pub(super) async fn make(
        disk: &dyn Disk,
        request: &RestoreRequest,
        wanted: FitRequest<'_>,
    ) -> Result<Fitted, RestoreError> {
        let FitRequest { whole, chosen, state, later, epoch, quorum, .. } = wanted;

        // The fit refuses an image without a metadata.version.
        let image = state.image().cloned().unwrap_or_default();
        let mut input = fit_input::read(disk, request, &image, whole, &later).await?;
        input.random = wanted.random;

        let fit = fit(&input).map_err(RestoreError::Fit)?;
        let later_end = input.later.map(|later| later.provenance().end_offset);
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
            log_ends: Some(log_ends(request)),
            unusable_copy_hashes: unusable_copy_hashes(request),
            newest_copy: later.omitted.clone().or_else(|| newest_copy(request)),
        };

        let log = std::path::absolute(request.config.metadata_dir().join(METADATA_PARTITION_DIR)).ok();
        Ok(Fitted {
            image: snapshot_state::with_fit(&image, &fit)?,
            script: summary.settings_script(
                wanted.cluster_id,
                wanted.next_producer_id.max(fit.next_producer_id()),
                ScriptPaths {
                    config: request.config_file.as_deref(),
                    program: request.program.as_deref(),
                    log: log.as_deref(),
                },
            ),
            fit,
            summary,
            later,
            surveys: Arc::clone(&request.surveys),
        })
    }

    /// `None` if this node has no survey.
    pub(super) fn instructions_of(&self, node_id: NodeId) -> Option<Instructions> {
        let survey = self.surveys.iter().find(|survey| survey.node_id == node_id.0)?;
        Some(self.instructions(survey))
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
        if self.fit.records().next().is_none() {
            return Ok(());
        }

        let head =
            Head { last_contained_log_timestamp: now_ms, kraft_version: voters.is_some().into(), voters };
        snapshot_state::write_snapshot(disk, id, &head, &self.image, to).await
    }

    /// Writes the instructions for each broker, the script, and the summary.
    pub(super) async fn write_files(&self, disk: &dyn Disk, to: &Path) -> Result<(), IoError> {
        for survey in self.surveys.iter() {
            json_file::write(disk, &Instructions::path(to, survey.node_id), &self.instructions(survey))
                .await?;
        }

        atomic::replace(disk, &to.join(SETTINGS_SCRIPT), self.script.as_bytes(), SCRIPT_MODE).await?;
        json_file::write(disk, &to.join(FIT), &self.summary).await
    }

    fn instructions(&self, survey: &Survey) -> Instructions {
        let new_ids = self.fit.new_directory_ids().iter().filter(|one| one.broker == survey.node_id);
        let tasks = self.fit.tasks(survey.node_id).to_vec();
        let unseen_leaders = self.fit.unseen_leaders(survey.node_id);

        Instructions::new(&self.summary, survey.clone(), tasks, new_ids.copied().collect(), unseen_leaders)
    }
}

/// Copies what [`Fitted::write_files`] has written on another controller, if anything.
pub(super) async fn copy_fit_files(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), IoError> {
    for entry in disk.list(from).await? {
        let mode = match entry.name.as_str() {
            SETTINGS_SCRIPT => SCRIPT_MODE,
            name if name.starts_with(FIT) => FILE_MODE,
            _ => continue,
        };
        copy_file(disk, &from.join(&entry.name), 0..entry.len, &to.join(&entry.name), mode, &mut |_| {})
            .await?;
    }

    disk.sync_dir(to).await
}
