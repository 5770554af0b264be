//! Which copy is restored. Unless the caller names one, it is the newest one, and only if nothing shows that records are missing in it.
//!
//! The newest copy is the one with the highest last epoch, and among these the highest end offset.
//!
//! A copy that the caller names is taken even if it lacks its last records, or if another copy is newer or damaged. If it is damaged itself,
//! it is refused, with two exceptions: it is the log of the restored node, or an earlier point is restored. Then its newest undamaged
//! snapshot is used, and the records after it up to the damage.

use super::copy::{LogCopy, read_for_node};
use super::difference::difference;
use super::error::RestoreError;
use super::missing::Missing;
use super::request::{CopyPosition, RestoreRequest};
use super::state::RestoredState;
use crate::offline::truncation::SelfElections;
use crate::offline::{Comparison, EpochStart, History, NodeReport, Relation, relation};
use kraftlog_codecs::epochs::EpochEntry;
use kraftlog_core::{Epoch, Offset};
use kraftlog_io::Disk;
use std::cmp::Reverse;

/// How much of the chosen copy is restored.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Extent {
    Whole,
    /// Up to an earlier point. Then it does not matter what comes after the end of the copy.
    Part,
}

/// The newest copy, or the one that the caller wants.
pub(super) async fn choose(
    disk: &dyn Disk,
    request: &RestoreRequest,
    extent: Extent,
) -> Result<LogCopy, RestoreError> {
    let usable = request.usable();
    if let Some(path) = &request.older_copy {
        let wanted = request.copies.iter().find(|found| found.path == *path);
        let unusable =
            |cause| RestoreError::UnusableCopy { dir: path.clone(), cause: Box::new(cause), next: None };
        return match wanted.map(|found| &found.copy) {
            Some(Ok(copy)) => Ok(copy.clone()),
            // A single node may have nothing else. Its files are kept. An earlier point may be before the damage.
            Some(Err(cause)) if path == request.config.metadata_dir() || extent == Extent::Part => {
                let directory = read_for_node(disk, &request.config, path).await.map_err(unusable)?;
                LogCopy::up_to_damage(disk, path, &directory).await.map_err(|_| unusable(cause.clone()))
            }
            Some(Err(cause)) => Err(unusable(cause.clone())),
            None => Err(RestoreError::NoOlderCopy { dir: path.clone() }),
        };
    }

    let next = usable.first().map(|copy| copy.path.clone());
    for found in &request.copies {
        if let Err(cause) = &found.copy {
            return Err(RestoreError::UnusableCopy {
                dir: found.path.clone(),
                cause: Box::new(cause.clone()),
                next,
            });
        }
    }
    usable.first().map(|copy| (*copy).clone()).ok_or(RestoreError::NoCopy)
}

/// The other usable copies, newest first, each with its comparison. The chosen copy is the first of each pair.
pub(super) async fn compare<'a>(
    disk: &dyn Disk,
    request: &'a RestoreRequest,
    chosen: &LogCopy,
) -> Result<Vec<(&'a LogCopy, Comparison)>, RestoreError> {
    let mut compared = Vec::new();
    for other in request.usable().into_iter().filter(|other| other.path != chosen.path) {
        if let Some(mut both) = relation(disk, &chosen.report, &other.report, &|_| {}).await? {
            both.relation = explain_by_restore(both.relation, chosen, &other.report.history);
            compared.push((other, both));
        }
    }
    Ok(compared)
}

/// The epochs of a log that begins with its restore do not show that restore. So they contradict a later snapshot of a log that it has
/// left out, as those of another history do.
fn explain_by_restore(relation: Relation, chosen: &LogCopy, other: &History) -> Relation {
    match (chosen.report.history.relation(other), chosen.restore_at_start()) {
        (Relation::DifferentHistories(_), Some(restore)) if restore.leaves_out(other.position()) => {
            Relation::Restored(restore.copy_end.min(other.end))
        }
        _ => relation,
    }
}

/// Refuses unless the newest copy has the committed records of all others, and all that their files name. A caller that names a copy
/// has accepted its loss.
pub(super) async fn refuse_loss(
    disk: &dyn Disk,
    request: &RestoreRequest,
    newest: &LogCopy,
    compared: &[(&LogCopy, Comparison)],
    extent: Extent,
) -> Result<(), RestoreError> {
    if request.older_copy.is_some() {
        return Ok(());
    }

    refuse_other_history(disk, request, newest, compared).await?;
    if extent == Extent::Whole {
        refuse_incomplete(newest)?;
        refuse_lost_elsewhere(request, newest)?;
        refuse_newer_elsewhere(request, newest)?;
    }
    Ok(())
}

async fn refuse_other_history(
    disk: &dyn Disk,
    request: &RestoreRequest,
    newest: &LogCopy,
    compared: &[(&LogCopy, Comparison)],
) -> Result<(), RestoreError> {
    let mut others = Vec::from_iter(compared.iter().map(|(other, both)| {
        (
            other.path.display().to_string(),
            Some(other.path.clone()),
            other.end,
            both.relation,
            both.own_topics.clone(),
        )
    }));

    // A report has no batches. So only the elections in the newest copy can show a truncation.
    let (ours, mut elections) = (&newest.report.history, SelfElections::of(&newest.report));
    for (other, history) in Vec::from_iter(histories_elsewhere(request, newest)) {
        let relation = match ours.replaces(history) {
            Some(from) if elections.contains(disk, from).await? => Relation::DifferentHistories(from),
            _ => ours.relation(history),
        };
        let relation = explain_by_restore(relation, newest, history);
        others.push((other.name.clone(), None, other.end, relation, Default::default()));
    }

    let here = newest.path.clone();
    for (name, other, to, relation, own_topics) in others {
        let is_newer = request
            .elsewhere
            .iter()
            .any(|one| one.name == name && (one.last_epoch, one.end) > (newest.last_epoch, newest.end));
        match relation {
            Relation::Restored(from) if !is_newer => {
                return Err(RestoreError::RestoredFromOlder { here, name, other, from, to });
            }
            Relation::DifferentHistories(from) => {
                return Err(RestoreError::OtherHistory {
                    here,
                    name,
                    other,
                    from,
                    own_topics: Box::new(own_topics),
                });
            }
            _ => {}
        }
    }
    Ok(())
}

/// The copies on other machines that may be of the same cluster as `copy`, and whose epochs are known.
pub(super) fn histories_elsewhere<'a>(
    request: &'a RestoreRequest,
    copy: &'a LogCopy,
) -> impl Iterator<Item = (&'a CopyPosition, &'a History)> {
    request
        .elsewhere
        .iter()
        .filter(|other| other.cluster_id.is_none() || other.cluster_id == copy.report.cluster_id)
        .filter_map(|other| Some((other, request.histories.get(&other.name)?)))
}

/// Refuses if the files of another directory prove that it had records that the newest copy lacks.
fn refuse_lost_elsewhere(request: &RestoreRequest, newest: &LogCopy) -> Result<(), RestoreError> {
    let local = losses_elsewhere(request, newest)
        .filter_map(|lost| Some((lost.path.display().to_string(), lost.reached?)));
    let remote = request
        .lost_ends
        .iter()
        .filter(|(name, reached)| {
            let epochs = request.lost_epochs.get(*name).map_or(&[][..], Vec::as_slice);
            had_other_records(Some(**reached), epochs, newest)
        })
        .map(|(name, reached)| (name.clone(), *reached));

    match local.chain(remote).next() {
        Some((name, reached)) => {
            Err(RestoreError::LostElsewhere { dir: newest.path.clone(), end: newest.end, name, reached })
        }
        None => Ok(()),
    }
}

pub(super) fn refuse_incomplete(copy: &LogCopy) -> Result<(), RestoreError> {
    let dir = copy.path.clone();
    match (copy.lost_end, copy.loss()) {
        (Some(known), _) => Err(RestoreError::Incomplete { dir, end: copy.end, known }),
        (None, Some(finding)) => {
            Err(RestoreError::Unsound { dir, finding: Box::new(finding.clone()), lacks_records: true })
        }
        (None, None) => Ok(()),
    }
}

/// The other directories whose files prove that they had records that `chosen` lacks.
pub(super) fn losses_elsewhere<'a>(
    request: &'a RestoreRequest,
    chosen: &'a LogCopy,
) -> impl Iterator<Item = &'a NodeReport> {
    request.lost.iter().filter(|lost| {
        lost.part_dir != chosen.report.part_dir
            && had_other_records(lost.reached, lost.map.recorded_epochs(), chosen)
    })
}

/// True if a log that had reached this offset, with these epochs, had records that `chosen` lacks.
fn had_other_records(reached: Option<Offset>, epochs: &[EpochEntry], chosen: &LogCopy) -> bool {
    had_records_beyond(reached, epochs, chosen, (chosen.last_epoch, chosen.end))
}

/// The same for the part of `chosen` up to this epoch and end offset.
pub(super) fn had_records_beyond(
    reached: Option<Offset>,
    epochs: &[EpochEntry],
    chosen: &LogCopy,
    (last_epoch, end): (Epoch, Offset),
) -> bool {
    let has_later_epoch = epochs.last().is_some_and(|last| last.epoch > last_epoch.0);

    // In one history, an epoch begins at one offset. Only the first entry moves with the start of the log.
    let fixed = epochs.get(1..).unwrap_or_default();
    let begins_elsewhere = |start: &EpochStart| {
        let found = fixed.binary_search_by_key(&start.epoch.0, |entry| entry.epoch);
        start.is_first && found.is_ok_and(|index| fixed[index].start_offset != start.offset.0)
    };

    reached > Some(end) || has_later_epoch || chosen.report.history.starts.iter().any(begins_elsewhere)
}

/// Refuses if another machine has a newer copy, or if the owner of the newest one still follows a leader.
fn refuse_newer_elsewhere(request: &RestoreRequest, newest: &LogCopy) -> Result<(), RestoreError> {
    let position = (newest.last_epoch, newest.end);
    let directory = newest.identity.as_ref().and_then(|props| props.directory_id);
    // A directory with partitions keeps its id in a restore.
    let restored = newest
        .last_restore()
        .map(|restore| restore.epoch)
        .filter(|_| newest.path == request.config.metadata_dir());
    let is_same_log = |other: &&CopyPosition| {
        directory.is_some() && other.directory_id == directory && Some(other.last_epoch) >= restored
    };
    let mut same_log = request.elsewhere.iter().filter(is_same_log);
    if let Some(other) = same_log.find(|other| (other.last_epoch, other.end) != position) {
        return Err(RestoreError::TwoEnds {
            name: other.name.clone(),
            end: other.end,
            here: newest.path.clone(),
            here_end: newest.end,
        });
    }
    match request.elsewhere.iter().max_by_key(|other| (other.last_epoch, other.end)) {
        Some(other) if (other.last_epoch, other.end) > position => Err(RestoreError::NewerElsewhere {
            name: other.name.clone(),
            end: other.end,
            epoch: other.last_epoch,
            here: newest.path.clone(),
            here_end: newest.end,
            here_epoch: newest.last_epoch,
        }),
        _ => Ok(()),
    }
}

/// What the chosen copy lacks. `state` is that of this copy.
pub(super) async fn missing(
    disk: &dyn Disk,
    chosen: &LogCopy,
    state: &RestoredState,
    compared: &[(&LogCopy, Comparison)],
) -> Result<Option<Missing>, RestoreError> {
    let has_more = |(other, both): &&(&LogCopy, Comparison)| {
        (other.last_epoch, other.end) > (chosen.last_epoch, chosen.end) || !both.relation.may_be_one_history()
    };
    // The copy with the latest change of the cluster. On a tie, one that is no unused restore.
    let rank = |(other, _): &&(&LogCopy, Comparison)| {
        (Reverse(other.last_change()), other.unused_restore().is_some())
    };
    let Some((newer, both)) = compared.iter().filter(has_more).min_by_key(rank) else { return Ok(None) };

    Ok(Some(difference(disk, newer, chosen, state, both.relation).await?))
}
