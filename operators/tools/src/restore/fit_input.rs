//! Collects what the fit must know from a request, its copies, and the files of an earlier fit.

use super::copy::LogCopy;
use super::deletions::deleted_topics;
use super::error::RestoreError;
use super::fit::{Fit, FitInput, GuardRequest, LastFit, NewDirectoryId};
use super::later::Later;
use super::request::RestoreRequest;
use super::source::RestoreSource;
use super::summary::FitSummary;
use crate::offline::{Authorization, Replica, Survey};
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::{Epoch, Offset};
use kraftlog_image::Image;
use kraftlog_io::Disk;

/// `image` is the state that is restored, and `whole` its copy up to the end.
pub(super) async fn read<'a>(
    disk: &dyn Disk,
    request: &'a RestoreRequest,
    image: &'a Image,
    whole: &LogCopy,
    later: &'a Later,
) -> Result<FitInput<'a>, RestoreError> {
    let mut input = FitInput::new(image, &request.surveys);
    input.choices = request.choices.clone();
    input.is_earlier_state = matches!(request.source, RestoreSource::At(_));
    input.authorization = Authorization::of(&request.config);
    (input.later, input.branches) = later.images();

    let newest = request.usable().into_iter().take(1).chain([whole]).flat_map(|copy| copy.brokers.keys());
    input.other_brokers = newest.map(|id| id.0).chain(request.other_brokers.iter().map(|id| id.0)).collect();

    let end = (Epoch(image.provenance().epoch), Offset(image.provenance().end_offset));
    let not_later = request.broker_ends.iter().filter(|(_, own)| **own <= end);
    input.brokers_without_later_log = not_later.map(|(id, _)| *id).collect();

    let removals = whole.chain.records(disk, |_, record| {
        if let MetadataRecord::RemoveTopic(topic) = record {
            input.deleted_topics.insert(topic.topic_id);
        }
    });
    removals.await?;

    let mut replicas = request.surveys.iter().flat_map(Survey::replicas);
    let is_earlier = input.is_earlier_state || (request.older_copy.is_some() && later.has_log());
    if is_earlier || !input.choices.undelete.is_empty() || replicas.any(Replica::is_set_aside) {
        input.before_deletion = deleted_topics(disk, &request.usable()).await?;
    }

    if whole.report.log.is_some()
        && let Some(earlier) = FitSummary::read(disk, &whole.path).await?
    {
        input.deleted_topics.extend(earlier.removed_topics.iter().filter_map(|id| id.parse::<Uuid>().ok()));
        input.earlier_settings =
            earlier.topics.into_iter().map(|topic| (topic.name, topic.earlier_settings)).collect();
    }

    let own = FitSummary::read(disk, request.config.metadata_dir()).await?;
    input.last_fit = own.as_ref().map(|own| last_fit(own, request.own_copy())).unwrap_or_default();
    input.guard = Some(GuardRequest {
        restored_node: request.config.node_id().0,
        earlier_ids: own.map(|own| own.new_directory_ids).unwrap_or_default(),
    });
    Ok(input)
}

fn last_fit(summary: &FitSummary, log: Option<&LogCopy>) -> LastFit {
    let topics =
        summary.topics.iter().filter_map(|topic| Some((topic.id.as_ref()?.parse().ok()?, topic.clone())));
    let open_topics = summary.open_topics.iter().flat_map(|open| open.topics.iter().cloned());

    LastFit {
        epoch: summary.epoch,
        is_unused: log.is_some_and(|log| log.last_epoch.0 == summary.epoch),
        topics: topics.collect(),
        open_topics: open_topics.collect(),
    }
}

/// The ids that a broker can get from the files of this fit, or of an earlier one that it has not joined.
pub(super) fn given_ids(input: &FitInput<'_>, fit: &Fit) -> Vec<NewDirectoryId> {
    let is_surveyed = |id: Uuid| {
        input.surveys.iter().flat_map(|survey| &survey.directories).any(|dir| dir.directory_id == id)
    };

    let earlier = input.guard.iter().flat_map(|guard| &guard.earlier_ids);
    let unused = earlier.filter(|one| is_surveyed(one.old) && !fit.new_directory_ids().contains(one));
    unused.chain(fit.new_directory_ids()).copied().collect()
}
