//! Recognizes a restore with surveys that was made before, by hashes of the surveys and of the options, and by the ends of its logs.
//!
//! The hashes are stored beside the restored log, so the same request must give the same hashes in every release.

use super::branches::has_last_record;
use super::broker::BrokerJoin;
use super::copy::LogCopy;
use super::error::RestoreError;
use super::fit::FitChoices;
use super::old_files::OLD_DIR;
use super::quorum::QuorumKind;
use super::request::RestoreRequest;
use super::source::RestoreSource;
use super::static_join;
use super::summary::{FitSummary, FittedBroker, LogEnd, NewestCopy};
use crate::offline::place::real_path;
use crate::offline::{History, Point, Survey};
use crate::plan_id::PlanId;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::{Epoch, NodeId, Offset};
use kraftlog_io::Disk;
use serde_json::json;
use std::collections::BTreeSet;
use twox_hash::XxHash64;

/// True if the log of this node was restored with these surveys, options, and records. Refuses surveys from before its controller ran,
/// and new records for a log that the other voters of a static quorum may have.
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
    let may_differ =
        matches!(&request.source, RestoreSource::Rebuild(rebuild) if !rebuild.scram.is_empty() && !has_run);
    // The hashes of 0.1.1 do not have the end of the named copy.
    let has_options =
        [named_end(request), None].into_iter().any(|end| options_hash(request, end) == summary.options_hash);
    if summary.brokers == brokers && has_options && !may_differ && has_joined {
        if !may_have_new_records(request, &summary) {
            return Ok(true);
        }
        // The other controllers may have this log. The refusal advises to name it.
        if own.ends_with_static_restore && request.older_copy.as_ref() != Some(&own.path) {
            static_join::refuse_other_voters(request, own)?;
        }
    }

    match brokers.iter().find(|broker| has_run && summary.brokers.contains(broker)) {
        Some(broker) => Err(RestoreError::OldSurvey { node_id: NodeId(broker.id) }),
        None => Ok(false),
    }
}

/// True if a log may have records of the cluster that the earlier restore did not see. Such records can raise a retention, also if they
/// are not restored.
fn may_have_new_records(request: &RestoreRequest, summary: &FitSummary) -> bool {
    let Some(ends) = &summary.log_ends else { return false };
    // A damaged copy may have such records, and only a new plan warns of that.
    if !unusable_copy_hashes(request).is_subset(&summary.unusable_copy_hashes) {
        return true;
    }

    let is_known = |log: LogEnd| {
        let covers = |seen: &LogEnd| {
            seen.epoch == log.epoch && seen.end_offset >= log.end_offset && (seen.is_read || !log.is_read)
        };
        log.epoch >= summary.epoch || ends.iter().any(covers)
    };

    let known = Vec::from_iter(request.usable().into_iter().filter(|copy| is_known(end_of(copy))));
    let is_continued = |history: &History| known.iter().any(|copy| has_last_record(copy, history));
    logs(request).any(|(end, history)| !is_known(end) && !history.is_some_and(is_continued))
}

pub(super) fn log_ends(request: &RestoreRequest) -> BTreeSet<LogEnd> {
    logs(request).map(|(end, _)| end).collect()
}

/// A hash of how far each unusable copy reaches, because a newer one may take its name. The name counts if nothing else is known.
pub(super) fn unusable_copy_hashes(request: &RestoreRequest) -> BTreeSet<u64> {
    let named = request.copies.iter().filter(|found| found.path != request.config.metadata_dir());
    let mut hashes = BTreeSet::new();

    for found in named.filter(|found| found.copy.is_err()) {
        let identity = match request.unusable.get(&found.path) {
            Some(report) => {
                let extent = report.log.as_ref().map(|log| (log.last_epoch.0, log.end.0, log.bytes));
                json!([extent, report.reached.map(|offset| offset.0)])
            }
            None => json!(real_path(&found.path).display().to_string()),
        };
        hashes.insert(XxHash64::oneshot(0, identity.to_string().as_bytes()));
    }
    hashes
}

/// Each usable copy, and each log on another machine. Unlike `known_logs`, it also has those whose reports lack the epochs.
fn logs(request: &RestoreRequest) -> impl Iterator<Item = (LogEnd, Option<&History>)> {
    let here = request.usable().into_iter().map(|copy| (end_of(copy), Some(&copy.report.history)));
    let elsewhere = request.elsewhere.iter().map(|log| {
        let end = LogEnd { epoch: log.last_epoch.0, end_offset: log.end.0, is_read: false };
        (end, request.histories.get(&log.name))
    });

    here.chain(elsewhere)
}

fn end_of(copy: &LogCopy) -> LogEnd {
    LogEnd { epoch: copy.last_epoch.0, end_offset: copy.end.0, is_read: true }
}

/// Of the usable copies of this request.
pub(super) fn newest_copy(request: &RestoreRequest) -> Option<NewestCopy> {
    let copy = request.usable().into_iter().max_by_key(|copy| copy.last_change())?;
    let (epoch, end) = copy.last_change();

    // A later plan prints this name. By then, the node's own log is among the old files.
    let is_own = copy.path == request.config.metadata_dir();
    let path = if is_own { copy.report.part_dir.join(format!("{OLD_DIR}N")) } else { copy.path.clone() };
    Some(NewestCopy { name: path.display().to_string(), epoch: epoch.0, end_offset: end.0 })
}

/// The newest copy of an earlier restore on this node, if no copy of this request is as new.
pub(super) async fn omitted_copy(
    disk: &dyn Disk,
    request: &RestoreRequest,
) -> Result<Option<NewestCopy>, RestoreError> {
    let summary = FitSummary::read(disk, request.config.metadata_dir()).await?;
    let reached = newest_copy(request).map(|copy| (copy.epoch, copy.end_offset));

    Ok(summary
        .and_then(|summary| summary.newest_copy)
        .filter(|copy| Some((copy.epoch, copy.end_offset)) > reached))
}

pub(super) fn fitted_brokers(surveys: &[Survey]) -> Vec<FittedBroker> {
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
pub(super) fn named_end(request: &RestoreRequest) -> Option<(Epoch, Offset)> {
    let named = request.older_copy.as_deref().filter(|path| *path != request.config.metadata_dir())?;
    let copy = request.usable().into_iter().find(|copy| copy.path == named)?;

    Some((copy.last_epoch, copy.end))
}

/// Of everything that changes the result, except passwords.
pub(super) fn options_hash(request: &RestoreRequest, named_end: Option<(Epoch, Offset)>) -> u64 {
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
