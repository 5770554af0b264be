//! Compares the chosen copy with the partitions of this node, for a restore without surveys.

use super::copy::LogCopy;
use super::error::RestoreError;
use super::request::RestoreRequest;
use crate::offline::Finding;
use crate::offline::judge::partitions::{doubtful_move, lost_partitions};
use kraftlog_core::internal::UnknownPartitions;
use kraftlog_io::Disk;
#[cfg(feature = "image")]
use {
    crate::offline::missing_replicas::MissingReplicas,
    crate::offline::{Kind, Remedy},
    kraftlog_core::internal::partition_names,
    kraftlog_core::node::{Ensemble, ProcessRole},
    kraftlog_image::Image,
    std::collections::HashSet,
};

/// The partitions of this node that the chosen copy does not assign to it. Some may have been deleted or moved while the node was stopped.
///
/// Unless `accepts_loss`, two copies are refused: one that has none of their topics, because it probably began again, and one that cannot
/// help an only voter.
pub(super) async fn unknown_partitions(
    disk: &dyn Disk,
    request: &RestoreRequest,
    chosen: &LogCopy,
    accepts_loss: bool,
) -> Result<Option<Finding>, RestoreError> {
    let mut unknown =
        UnknownPartitions::in_dirs(disk, &request.config.all_dirs(), Some(request.config.node_id())).await;
    let all = unknown.missing_topics();
    if all > 0 {
        chosen.chain.records(disk, |_, record| unknown.apply(&record)).await?;
    }

    // The judgement of an only voter has also seen the deletions before the newest snapshot.
    let is_explained = request
        .own_copy()
        .is_some_and(|own| own.report.is_only_voter() && own.report.doubts().next().is_none());
    let cannot_help = !is_explained && adds_nothing_for_only_voter(request, chosen);
    let is_refused = !accepts_loss && (unknown.missing_topics() == all || cannot_help);

    // A note lists the same partitions in another form, so `found` can differ.
    let is_in_report =
        |finding: &Finding| chosen.report.doubts().any(|doubt| doubt.expected == finding.expected);
    match lost_partitions(&unknown, &chosen.report) {
        Some(finding) if is_refused => {
            // The advice of the finding leads to `repair`, which has no steps for a note.
            let note = request.own_copy().and_then(|own| doubtful_move(&own.report));
            Err(lacks_records(chosen, note.cloned().unwrap_or(finding)))
        }
        finding => Ok(finding.filter(|finding| !is_in_report(finding))),
    }
}

/// True if this node is the only voter, and the copy is its own log or no newer. False after a restore, which has accepted the loss.
fn adds_nothing_for_only_voter(request: &RestoreRequest, chosen: &LogCopy) -> bool {
    request.own_copy().is_some_and(|own| {
        // Without its vote, the files of a static voter do not name the voters.
        let is_only_voter = own.report.is_only_voter()
            || (own.report.voters.is_empty() && request.config.static_voters().len() == 1);

        is_only_voter && own.unused_restore().is_none() && chosen.last_change() <= own.last_change()
    })
}

/// Refuses the log of an only voter that may lack the move of a partition to other brokers, unless the log of another node was compared.
#[cfg(feature = "image")]
pub(super) async fn refuse_missing_replicas(
    disk: &dyn Disk,
    request: &RestoreRequest,
    ensemble: &Ensemble,
    chosen: &LogCopy,
    image: &Image,
) -> Result<(), RestoreError> {
    let config = &request.config;
    let is_of_other_node = |copy: &&LogCopy| copy.report.node_id.is_some_and(|id| id != config.node_id());
    let own_id = request.own_copy().and_then(|own| own.report.directory_id);
    let is_compared = request.elsewhere.iter().any(|other| other.directory_id != own_id)
        || request.usable().iter().any(is_of_other_node);
    if is_compared || !config.has_role(ProcessRole::Broker) || !adds_nothing_for_only_voter(request, chosen) {
        return Ok(());
    }

    let mut names = HashSet::new();
    for dir in config.log_dirs() {
        // A disk that cannot be read has none for the broker, either.
        names.extend(partition_names(disk, dir).await.unwrap_or_default());
    }
    let missing = MissingReplicas::find(image, config.node_id(), ensemble, |name| names.contains(name));
    let Some(first) = missing.maybe_moved.iter().min() else { return Ok(()) };

    let expected = format!("a directory for {}, or its move to other brokers", first.escape_debug());
    let found = format!("neither, for {} partition(s)", missing.maybe_moved.len());
    let remedy = Remedy::Operator(
        "check log.dirs and the mounted disks. The log may be an older copy, so stop another broker, and add its metadata directory with --from",
    );
    Err(lacks_records(
        chosen,
        Finding { remedy, ..Finding::new(Kind::LostRecords, &chosen.report.part_dir, expected, found) },
    ))
}

fn lacks_records(copy: &LogCopy, finding: Finding) -> RestoreError {
    RestoreError::Unsound { dir: copy.path.clone(), finding: Box::new(finding), lacks_records: true }
}
