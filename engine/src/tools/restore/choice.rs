//! Which copy is restored. Without a word of the caller it is the newest one, and only if nothing shows that records are missing in it.

use super::copy::{LogCopy, read_directory};
use super::difference::difference;
use super::error::RestoreError;
use super::join;
use super::missing::Missing;
use super::request::{CopyPosition, RestoreRequest};
use crate::offline::{Comparison, NodeReport, Relation, relation};
use kraftlog_io::Disk;

/// The newest copy, or the one that the caller wants.
pub(super) async fn choose(disk: &dyn Disk, request: &RestoreRequest) -> Result<LogCopy, RestoreError> {
    if request.join {
        return join::restored_log(request).cloned();
    }
    let usable = request.usable();
    if let Some(path) = &request.older_copy {
        let wanted = request.copies.iter().find(|found| found.path == *path);
        let unusable =
            |cause| RestoreError::UnusableCopy { dir: path.clone(), cause: Box::new(cause), next: None };
        return match wanted.map(|found| &found.copy) {
            Some(Ok(copy)) => Ok(copy.clone()),
            // A single node may have nothing else. Its files are kept.
            Some(Err(cause)) if path == request.config.metadata_dir() => {
                let directory = read_directory(disk, path).await.map_err(unusable)?;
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
        compared.extend(
            relation(disk, &chosen.report, &other.report, &|_| {})
                .await?
                .map(|comparison| (other, comparison)),
        );
    }
    Ok(compared)
}

/// Refuses unless the newest copy has the committed records of all others, and all that their files name.
pub(super) fn refuse_loss(
    request: &RestoreRequest,
    newest: &LogCopy,
    compared: &[(&LogCopy, Comparison)],
) -> Result<(), RestoreError> {
    let here = newest.path.clone();
    let local = compared.iter().map(|(other, both)| {
        (
            other.path.display().to_string(),
            Some(other.path.clone()),
            other.end,
            both.relation,
            both.own_topics.clone(),
        )
    });
    let is_same_cluster =
        |other: &&CopyPosition| other.cluster_id.is_none() || other.cluster_id == newest.report.cluster_id;
    let remote = request.elsewhere.iter().filter(is_same_cluster).filter_map(|other| {
        let relation = newest.report.history.relation(request.histories.get(&other.name)?);
        Some((other.name.clone(), None, other.end, relation, Default::default()))
    });
    for (name, other, to, relation, own_topics) in local.chain(remote) {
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
    if let Some(known) = newest.lost_end {
        return Err(RestoreError::Incomplete { dir: here, end: newest.end, known });
    }
    if let Some(finding) = newest.loss() {
        return Err(RestoreError::Unsound { dir: here, finding: Box::new(finding.clone()), is_lost: true });
    }
    if let Some((lost, reached)) =
        longer_losses(request, newest).find_map(|lost| Some((lost.path.clone(), lost.reached?)))
    {
        return Err(RestoreError::LostElsewhere { dir: here, end: newest.end, lost, reached });
    }
    refuse_newer_elsewhere(request, newest)
}

/// The other directories whose files prove that they had more records than `chosen`. Those of an earlier leader may never have been committed.
pub(super) fn longer_losses<'a>(
    request: &'a RestoreRequest,
    chosen: &'a LogCopy,
) -> impl Iterator<Item = &'a NodeReport> {
    request.lost.iter().filter(|lost| {
        let epoch =
            lost.map.last_recorded_epoch().max(Some(lost.history.position().0)).filter(|epoch| epoch.0 > 0);
        lost.part_dir != chosen.report.part_dir
            && lost.reached > Some(chosen.end)
            && epoch.is_none_or(|epoch| epoch >= chosen.last_epoch)
    })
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

/// What the chosen copy lacks. Refuses a join that loses records, unless the caller accepts that.
pub(super) async fn missing(
    disk: &dyn Disk,
    request: &RestoreRequest,
    chosen: &LogCopy,
    compared: &[(&LogCopy, Comparison)],
) -> Result<Option<Missing>, RestoreError> {
    let newer = if request.join {
        join::newer_own_log(request, chosen).map(|own| (own, Relation::Unknown))
    } else {
        let mut all = compared.iter().map(|(other, both)| (*other, both.relation));
        all.find(|(other, relation)| {
            (other.last_epoch, other.end) > (chosen.last_epoch, chosen.end) || !relation.is_one_history()
        })
    };
    let Some((newer, relation)) = newer else { return Ok(None) };
    let missing = difference(disk, newer, chosen, relation).await?;
    if request.join && !request.accept_loss {
        return Err(RestoreError::NewerOwnLog { missing: Box::new(missing) });
    }
    Ok(Some(missing))
}
