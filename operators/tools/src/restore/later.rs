//! What the logs show beyond the state that is restored: their last state, and the logs that go on after it.
//!
//! This only adds to a fit. So a log that cannot be replayed is no error here; an error of the disk is.

use super::branches::BranchEnds;
use super::copy::LogCopy;
use super::error::{CopyError, RestoreError};
use super::reach::may_end_after;
use super::repetition::omitted_copy;
use super::request::RestoreRequest;
use super::summary::NewestCopy;
use super::unused_fit::unused_fit_start;
use crate::offline::{Point, StateError, state_at};
use kraftlog_core::{Epoch, Offset};
use kraftlog_image::Image;
use kraftlog_io::{Disk, IoError};
use std::path::{Path, PathBuf};

/// How far a copy can be replayed.
#[derive(Debug, Clone)]
struct LastState {
    /// The state at its end, or before `unknown_from`.
    image: Option<Image>,
    /// Its first record that cannot be replayed, or is damaged or lost.
    unknown_from: Option<Offset>,
}

/// All that a fit knows about the time after the restored state.
#[derive(Debug, Clone)]
pub(super) struct Later {
    /// The last state that a copy has of the same cluster. The restore takes back what differs in it.
    newest: Option<LastState>,
    /// The result of a fit that no controller has led. That fit may have known later configs that no other log has.
    unused_fit: Option<LastState>,
    /// The logs that the newest one does not continue, each with its last state.
    branches: Vec<(PathBuf, LastState)>,
    pub(super) unread: Option<UnreadLogs>,
    /// A newer copy that only an earlier restore had. It is among the unread logs.
    pub(super) omitted: Option<NewestCopy>,
}

/// The logs that may have changes which no state has: damaged copies, copies of another history, and those on other machines.
#[derive(Debug, Clone)]
pub(super) struct UnreadLogs {
    /// The end of the last state that was read, or where one of the logs leaves its branch.
    pub(super) from: Offset,
    pub(super) names: Vec<String>,
}

impl Later {
    /// For a restore without a copy.
    pub(super) const NOTHING: Later =
        Later { newest: None, unused_fit: None, branches: Vec::new(), unread: None, omitted: None };

    /// `is_whole_newest` is true if the restore takes `ends.newest`, and no earlier point of it.
    pub(super) async fn read(
        disk: &dyn Disk,
        request: &RestoreRequest,
        ends: &BranchEnds<'_>,
        restored_end: Option<Offset>,
        is_whole_newest: bool,
    ) -> Result<Later, RestoreError> {
        let omitted = omitted_copy(disk, request).await?;
        let unread = unread_logs(request, ends, restored_end, omitted.as_ref());

        // The fit in the node's own log has the retentions of an omitted copy, also if it does not continue the chosen one.
        let fitted = request.own_copy().filter(|_| omitted.is_some()).unwrap_or(ends.newest);
        let mut later = Later { unread, omitted, ..Later::NOTHING };
        if unused_fit_start(disk, fitted).await?.is_some() {
            later.unused_fit = Some(last_state(disk, fitted, Point::End, restored_end).await?);
        }

        let mut branches = ends.branches.clone();
        let newest = match unused_fit_start(disk, ends.newest).await? {
            None => (!is_whole_newest).then_some((ends.newest, Point::End)),
            Some(start) => match take_newest(&mut branches, ends.newest.last_change()) {
                Some(left_out) => Some((left_out, Point::End)),
                None => (restored_end < Some(start)).then_some((ends.newest, Point::Offset(start - 1))),
            },
        };
        if let Some((copy, point)) = newest {
            later.newest = Some(last_state(disk, copy, point, restored_end).await?);
        }

        for copy in branches {
            later.branches.push((copy.path.clone(), last_state(disk, copy, Point::End, restored_end).await?));
        }
        Ok(later)
    }

    /// The newest one comes first.
    fn states(&self) -> impl Iterator<Item = &LastState> {
        self.newest.iter().chain(&self.unused_fit).chain(self.branches.iter().map(|(_, last)| last))
    }

    pub(super) fn has_log(&self) -> bool {
        self.states().next().is_some()
    }

    /// The state from which a fit first takes later configs, and the others.
    pub(super) fn images(&self) -> (Option<&Image>, Vec<&Image>) {
        let mut newest = self.newest.iter().chain(&self.unused_fit).filter_map(|last| last.image.as_ref());
        (newest.next(), newest.chain(self.branch_images().map(|(_, image)| image)).collect())
    }

    pub(super) fn taken_back(&self) -> Option<&Image> {
        self.newest.as_ref()?.image.as_ref()
    }

    /// The record at which one of the states stops, although its log goes on.
    pub(super) fn stopped_at(&self) -> Option<Offset> {
        self.states().find_map(|last| last.unknown_from)
    }

    pub(super) fn branch_images(&self) -> impl Iterator<Item = (&Path, &Image)> {
        self.branches.iter().filter_map(|(path, last)| Some((path.as_path(), last.image.as_ref()?)))
    }
}

/// Removes the newest log that the cluster has written, if it ends after `position`.
fn take_newest<'a>(logs: &mut Vec<&'a LogCopy>, position: (Epoch, Offset)) -> Option<&'a LogCopy> {
    let newer = logs
        .iter()
        .enumerate()
        .filter(|(_, log)| log.unused_restore().is_none() && log.last_change() > position);
    let (index, _) = newer.max_by_key(|(_, log)| log.last_change())?;

    Some(logs.remove(index))
}

/// `restored_end` is the end of the state that is restored. If the copy gives no state, nothing is known from there on.
async fn last_state(
    disk: &dyn Disk,
    copy: &LogCopy,
    end: Point,
    restored_end: Option<Offset>,
) -> Result<LastState, IoError> {
    let mut state = state_at(disk, &copy.path, end, &|_| {}).await;
    let stopped_at = match &state {
        Err(StateError::Replay { source, .. }) => Some(Offset(source.offset)),
        Err(StateError::Missing { offsets, .. }) => Some(offsets.start),
        _ => None,
    };
    if let Some(offset) = stopped_at.filter(|offset| *offset > Offset::ZERO) {
        state = state_at(disk, &copy.path, Point::Offset(offset - 1), &|_| {}).await;
    }

    let unknown_from = stopped_at.or(copy.loss().map(|_| copy.end));
    match state {
        Ok(state) => Ok(LastState { image: Some(state.image), unknown_from }),
        Err(StateError::Io(error)) => Err(error),
        Err(_) => Ok(LastState { image: None, unknown_from: restored_end.or(unknown_from) }),
    }
}

/// The plan has read the last states of `ends`.
fn unread_logs(
    request: &RestoreRequest,
    ends: &BranchEnds<'_>,
    restored_end: Option<Offset>,
    omitted: Option<&NewestCopy>,
) -> Option<UnreadLogs> {
    let position = ends.newest.last_change();
    let mut names =
        Vec::from_iter(omitted.map(|copy| format!("{} (a copy of the earlier restore)", copy.name)));

    for found in &request.copies {
        let goes_on = match &found.copy {
            Ok(copy) if copy.loss().is_none() => {
                copy.last_change() > position && !ends.is_in_branch(&copy.report.history)
            }
            Ok(copy) => may_end_after(&copy.report, position) || copy.lost_end > Some(position.1),
            Err(error) => match request.unusable.get(&found.path) {
                Some(report) => may_end_after(report, position),
                None => !matches!(error, CopyError::NoLog { .. }),
            },
        };
        names.extend(goes_on.then(|| found.path.display().to_string()));
    }

    for other in &request.elsewhere {
        let had_more = request.lost_ends.get(&other.name) > Some(&position.1);
        let is_read = request.histories.get(&other.name).is_some_and(|history| ends.is_in_branch(history));
        let goes_on = (other.last_epoch, other.end) > position && !is_read;
        names.extend((goes_on || had_more).then(|| other.name.clone()));
    }

    // Records that were replaced before the restored end have a warning of their own.
    let mut from = position.1;
    for (log, replaced) in
        ends.unread_branches(request).filter(|(_, replaced)| Some(*replaced) >= restored_end)
    {
        from = from.min(replaced);
        if !names.contains(&log.name) {
            names.push(log.name);
        }
    }
    (!names.is_empty()).then_some(UnreadLogs { from, names })
}
