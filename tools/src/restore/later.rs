//! What the logs show beyond the state that is restored: their last state, the logs that go on after it, and the topics that were deleted.
//!
//! This only adds to a fit. So a log that cannot be replayed is no error here; an error of the disk is.

use super::branches::BranchEnds;
use super::copy::{LogCopy, read_directory};
use super::error::{CopyError, RestoreError};
use super::fit::{DeletedTopic, TopicConfigs, configs_in, copy_of};
use super::reach::may_end_after;
use super::request::RestoreRequest;
use super::unused_fit::unused_fit_start;
use crate::offline::{ChangeOptions, ChangeReader, Passage, Point, StateError, state_at};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::{Epoch, Offset};
use kraftlog_image::{Change, ConfigResource, Difference, Event, Image};
use kraftlog_io::{Disk, IoError};
use std::collections::BTreeMap;
use std::ops::ControlFlow;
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
        Later { newest: None, unused_fit: None, branches: Vec::new(), unread: None };

    /// `is_whole_newest` is true if the restore takes `ends.newest`, and no earlier point of it.
    pub(super) async fn read(
        disk: &dyn Disk,
        request: &RestoreRequest,
        ends: &BranchEnds<'_>,
        restored_end: Option<Offset>,
        is_whole_newest: bool,
    ) -> Result<Later, RestoreError> {
        let mut later =
            Later { unread: unread_logs(disk, request, ends, restored_end).await?, ..Later::NOTHING };
        let mut branches = ends.branches.clone();

        let newest = match unused_fit_start(disk, ends.newest).await? {
            None => (!is_whole_newest).then_some((ends.newest, Point::End)),
            Some(start) => {
                later.unused_fit = Some(last_state(disk, ends.newest, Point::End, restored_end).await?);

                match take_newest(&mut branches, ends.newest.last_change()) {
                    Some(left_out) => Some((left_out, Point::End)),
                    None => (restored_end < Some(start)).then_some((ends.newest, Point::Offset(start - 1))),
                }
            }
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
async fn unread_logs(
    disk: &dyn Disk,
    request: &RestoreRequest,
    ends: &BranchEnds<'_>,
    restored_end: Option<Offset>,
) -> Result<Option<UnreadLogs>, IoError> {
    let position = ends.newest.last_change();
    let mut names = Vec::new();

    for found in &request.copies {
        let goes_on = match &found.copy {
            Ok(copy) if copy.loss().is_none() => {
                copy.last_change() > position && !ends.is_in_branch(&copy.report.history)
            }
            Ok(copy) => may_end_after(&copy.report, position) || copy.lost_end > Some(position.1),
            Err(_) => match read_directory(disk, &found.path).await {
                Ok(directory) => may_end_after(&directory.report, position),
                Err(error) => !matches!(error, CopyError::NoLog { .. }),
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
    Ok((!names.is_empty()).then_some(UnreadLogs { from, names }))
}

/// The last state of each topic whose deletion one of the copies has. The newest copy comes first.
pub(super) async fn deleted_topics(
    disk: &dyn Disk,
    copies: &[&LogCopy],
) -> Result<BTreeMap<Uuid, DeletedTopic>, IoError> {
    let (mut in_records, mut in_gaps) = (BTreeMap::new(), BTreeMap::new());

    for copy in copies.iter().rev() {
        let mut deletions = Deletions::default();
        let visit = |passage: Passage<'_>| {
            deletions.add(passage);
            ControlFlow::Continue(())
        };

        let mut reader = ChangeReader::new(ChangeOptions::default());
        if let Err(StateError::Io(error)) = reader.read(disk, &copy.path, None, &|_| {}, visit).await {
            return Err(error);
        }
        in_records.extend(deletions.in_records);
        in_gaps.extend(deletions.in_gaps);
    }

    // Another copy may have the records of a gap, and so the last configs.
    in_gaps.extend(in_records);
    Ok(in_gaps)
}

/// Those of one copy.
#[derive(Default)]
struct Deletions {
    in_records: BTreeMap<Uuid, DeletedTopic>,
    in_gaps: BTreeMap<Uuid, DeletedTopic>,
    /// The configs that the last records have removed from one topic. A fit does that before it removes the topic.
    cleared: Option<(ConfigResource, TopicConfigs)>,
}

impl Deletions {
    fn add(&mut self, passage: Passage<'_>) {
        let cleared = self.cleared.take();
        let cleared_of = |resource: &ConfigResource| {
            cleared.filter(|(owner, _)| owner == resource).map(|(_, configs)| configs).unwrap_or_default()
        };

        match passage {
            Passage::Change {
                event:
                    Event::Difference(Difference::Config(
                        resource,
                        key,
                        Change { before: Some(value), after: None },
                    )),
                ..
            } => {
                let mut configs = cleared_of(resource);
                configs.insert(key.into(), value.clone());
                self.cleared = Some((resource.clone(), configs));
            }
            Passage::Change { event: Event::TopicDeleted { topic, configs, .. }, .. } => {
                let mut configs = copy_of(configs);
                if configs.is_empty() {
                    configs = cleared_of(&ConfigResource::topic(topic.name()));
                }
                self.in_records.insert(topic.id(), DeletedTopic::at_deletion(topic, configs));
            }
            Passage::Gap { before: Some(before), after, .. } => {
                let gone = before.topics().iter().filter(|topic| after.topics().by_id(topic.id()).is_none());
                self.in_gaps.extend(gone.map(|topic| {
                    (topic.id(), DeletedTopic::before_deletion(topic, configs_in(before, topic.name())))
                }));
            }
            _ => {}
        }
    }
}
