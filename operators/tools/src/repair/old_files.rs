//! Removes what a sound snapshot has made unnecessary, as the cleaning of a node does.

use super::journal::is_plain;
use super::view::View;
use crate::offline::progress::OnProgress;
use crate::offline::walk::Walk;
use crate::offline::{Kind, NodeReport};
use kraftlog_codecs::names;
use kraftlog_core::internal::checkpoint_path;
use kraftlog_core::{Offset, SnapshotId};
use kraftlog_io::IoError;
use std::path::{Path, PathBuf};

/// The files that can leave a full disk before anything else changes. `node` has no finding that prevents a repair.
pub(super) fn removable(view: &View<'_>, part_dir: &Path, node: &NodeReport) -> Vec<PathBuf> {
    let left_overs = node.notes.iter().filter(|note| note.kind == Kind::LeftOver && note.fix.is_some());
    let mut paths = Vec::from_iter(left_overs.map(|note| note.path.clone()));
    paths.retain(|path| path.file_name().and_then(|name| name.to_str()).is_some_and(is_plain));
    let is_on_disk = |id: &&SnapshotId| !view.edits.contains_key(&checkpoint_path(part_dir, **id));
    // If records could not be replayed, the snapshot after them may be wrong. So they stay.
    if let Some(id) = node.map.snapshots.iter().rfind(is_on_disk)
        && node.findings.iter().all(|finding| finding.kind != Kind::ReplayConflict)
    {
        let first =
            node.map.segments.iter().map(|(segment, _)| segment.base).rfind(|base| *base <= id.end_offset);
        paths.extend(files_before(part_dir, node, first.unwrap_or_default(), *id));
    }
    paths
}

/// Lets the log begin at the end of its newest snapshot, if all damage is before that. Returns true if it has changed the view.
pub(super) async fn start_at_snapshot(
    view: &mut View<'_>,
    part_dir: &Path,
    node: &NodeReport,
    progress: OnProgress<'_>,
) -> Result<bool, IoError> {
    // An interrupted repair leaves the new first segment beside the old one.
    let is_damaged =
        !node.map.gaps.is_empty() || node.findings.iter().any(|finding| finding.kind == Kind::SegmentOverlap);
    let (true, Some(id), Some(log)) = (is_damaged, node.map.snapshot_after_gaps(), &node.log) else {
        return Ok(false);
    };
    let start = id.end_offset;
    // The last place where a batch begins or ends at the new start, and the end of the highest batch.
    let (mut border, mut highest) = (None, 0);
    let mut walk = Walk::new(view, node.map.runs(), progress).await?;
    while let Some((batch, run)) = walk.current() {
        let header = batch.header();
        if header.next_offset() == start.0 && header.leader_epoch != id.epoch.0 {
            return Ok(false);
        }
        if header.base_offset == start.0 || header.next_offset() == start.0 {
            let before = if header.base_offset == start.0 { 0 } else { header.size() as u64 };
            border = Some((run.path.clone(), run.bytes.start + before));
        }
        highest = header.next_offset().max(highest);
        walk.advance().await?;
    }
    let first = part_dir.join(names::segment_name(start.0));
    match (view.content(&first).await?, border) {
        _ if highest > log.end.0 => return Ok(false),
        (None, None) => return Ok(false),
        (None, Some((path, position))) => {
            let rest = view.content(&path).await?.map(|old| old.slice(position..u64::MAX));
            view.set(&first, rest, format!("the batches from offset {start} on"));
        }
        (Some(_), _) => {}
    }
    for path in files_before(part_dir, node, start, id) {
        view.set(&path, None, format!("the log starts at snapshot {id}"));
    }
    Ok(true)
}

/// The segments before `first` with their indexes, and the snapshots before `id`. The zero checkpoint is small, and stays.
fn files_before(part_dir: &Path, node: &NodeReport, first: Offset, id: SnapshotId) -> Vec<PathBuf> {
    let segments = node.map.segments.iter().map(|(segment, _)| segment.base.0).filter(|base| *base < first.0);
    let names = segments.flat_map(|base| {
        [names::segment_name(base), names::offset_index_name(base), names::time_index_name(base)]
    });
    let snapshots =
        node.map.snapshots.iter().filter(|older| (Offset(1)..id.end_offset).contains(&older.end_offset));
    names
        .map(|name| part_dir.join(name))
        .chain(snapshots.map(|older| checkpoint_path(part_dir, *older)))
        .collect()
}
