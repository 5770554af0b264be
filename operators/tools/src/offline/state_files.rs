//! The snapshots and sound batches that a path stands for: a directory of a node, a folder with such files, or one file.

use super::directory::Directory;
use super::finding::Finding;
use super::judge::segments;
use super::kind::Kind;
use super::place::{Place, Target};
use super::progress::{OnProgress, Progress, Task};
use super::report::NodeReport;
use super::request::{Job, VerifyOptions};
use bytes::BytesMut;
use kraftlog_codecs::batch::{BATCH_BYTES_MAX, Batch, BatchHeader, HEADER_BYTES};
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::names::Name;
use kraftlog_core::bare_log::OpenError;
use kraftlog_core::internal::{FoundSegment, LogFiles, wrong_kind};
use kraftlog_core::{Epoch, Offset, SnapshotId};
use kraftlog_io::disk::list_through_links;
use kraftlog_io::{Disk, EntryKind, IoError, OpenHow, disk};
use std::path::{Path, PathBuf};

#[derive(Default)]
pub(super) struct StateFiles {
    /// The folder that has them.
    pub(super) dir: PathBuf,
    /// Oldest first, also damaged ones. A single file without an id in its name has the id 0-0.
    pub(super) snapshots: Vec<(SnapshotId, PathBuf)>,
    pub(super) report: NodeReport,
    pub(super) is_in_use: bool,
    /// There is no segment and no snapshot.
    pub(super) is_empty: bool,
    /// The files are those of a WAL or a Raft store, and were not read.
    pub(super) wrong_kind: Option<OpenError>,
}

impl StateFiles {
    pub(super) async fn read(
        disk: &dyn Disk,
        path: &Path,
        progress: OnProgress<'_>,
    ) -> Result<StateFiles, IoError> {
        let mut listed = Listed::default();
        let file = disk.stat(path).await?.filter(|entry| entry.kind != EntryKind::Dir);
        let named = if file.is_some() { disk::parent(path) } else { path.to_path_buf() };
        let place = if file.is_some() {
            Place::of_folder(&named)
        } else {
            Place::of(disk, &Target::dir(path)).await?
        };
        if let Some(error) = wrong_kind(disk, &place.part_dir).await? {
            return Ok(StateFiles { dir: named, wrong_kind: Some(error), ..StateFiles::default() });
        }

        let dir = if place.has_log(disk).await? { place.part_dir.clone() } else { named };
        match &file {
            Some(file) => listed.add_only_file(disk, path, file.len).await?,
            None => listed.add_folder(disk, &dir).await?,
        }
        let (is_in_use, is_empty) = (matches!(disk.lock_holder(&place.home), Ok(Some(_))), !listed.has_files);
        let options = VerifyOptions { live: is_in_use, ..VerifyOptions::default() };
        let mut report = NodeReport::default();
        let judged = if file.is_none() && !listed.has_other_names {
            Some(Directory::read(disk, &Target::dir(path), options, progress).await)
        } else {
            None
        };
        if let Some(Ok(directory)) = judged {
            report = directory.report;
        } else {
            // The state needs only some of the files, and the others may belong to another user.
            let unread = judged.and_then(Result::err);
            report.add_all(
                unread.map(|error| Finding::new(Kind::NotChecked, &dir, "files that can be read", error)),
            );
            progress(Progress::Begin(
                Task::Read,
                listed.segments.iter().map(|segment| segment.len).fold(0, u64::saturating_add),
            ));
            let found = LogFiles::of_segments(&dir, listed.segments);
            let log = segments::read(
                Job { disk, place: &Place::of_folder(&dir), options, progress },
                &found,
                &mut report,
            )
            .await?;
            report.add_all(log.torn);
        }
        Ok(StateFiles { dir, snapshots: listed.snapshots, report, is_in_use, is_empty, wrong_kind: None })
    }
}

#[derive(Default)]
struct Listed {
    snapshots: Vec<(SnapshotId, PathBuf)>,
    segments: Vec<FoundSegment>,
    /// A node would not read one of them, because its number has not all digits.
    has_other_names: bool,
    has_files: bool,
}

impl Listed {
    async fn add_folder(&mut self, disk: &dyn Disk, dir: &Path) -> Result<(), IoError> {
        for entry in
            list_through_links(disk, dir).await?.into_iter().filter(|entry| entry.kind == EntryKind::File)
        {
            let path = dir.join(&entry.name);
            if let Some(base) = entry.name.strip_suffix(".log").and_then(number) {
                self.segments.push(FoundSegment::new(Offset(base), path, entry.len));
            } else if let Some(id) = snapshot_id(&entry.name) {
                // The records of the zero checkpoint become state only when a leader appends them to the log.
                self.snapshots.extend((id.end_offset > Offset::ZERO).then_some((id, path)));
            } else {
                continue;
            }
            self.has_other_names |=
                !matches!(Name::parse(&entry.name), Name::Segment(_) | Name::Checkpoint { .. });
            self.has_files = true;
        }
        self.snapshots.sort();
        Ok(())
    }

    /// The name counts if it is that of a node's file. With another name, the first batch says what the file is. If that batch is
    /// damaged, the file is taken for a snapshot, unless its name ends with `.log`.
    async fn add_only_file(&mut self, disk: &dyn Disk, path: &Path, len: u64) -> Result<(), IoError> {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let name = name.strip_suffix(".deleted").unwrap_or(&name);
        let first = first_batch(disk, path).await?;

        let stem = name.strip_suffix(".log");
        let has_own_name = snapshot_id(name).is_some() || stem.and_then(number).is_some();
        let is_segment = match begins_snapshot(&first) {
            Some(is_snapshot) if !has_own_name => !is_snapshot,
            _ => stem.is_some(),
        };

        if is_segment {
            let base = Offset(BatchHeader::parse(&first).map_or(0, |header| header.base_offset.max(0)));
            self.segments.push(FoundSegment::new(base, path.to_path_buf(), len));
        } else {
            let zero = SnapshotId { end_offset: Offset::ZERO, epoch: Epoch::ZERO };
            self.snapshots.push((snapshot_id(name).unwrap_or(zero), path.to_path_buf()));
        }
        self.has_files = true;
        Ok(())
    }
}

/// The bytes of the first batch of a file, as far as it has them. Only those of the header, if its length is invalid.
async fn first_batch(disk: &dyn Disk, path: &Path) -> Result<BytesMut, IoError> {
    let file = disk.open(path, OpenHow::Read).await?;
    let head = file.read_at(0, HEADER_BYTES, BytesMut::new()).await?;

    match BatchHeader::parse(&head).map(|header| header.size()) {
        Ok(size @ ..=BATCH_BYTES_MAX) => file.read_at(0, size, BytesMut::new()).await,
        _ => Ok(head),
    }
}

/// Whether the batch has the header of a snapshot. `None` if it is damaged.
fn begins_snapshot(bytes: &[u8]) -> Option<bool> {
    let batch = Batch::check(bytes).ok()?;
    if !batch.header().is_control() {
        return Some(false);
    }

    let record = batch.records().ok()?.next()?.ok()?;
    let control = ControlRecord::decode(record.key?, record.payload()).ok()?;
    Some(matches!(control, ControlRecord::SnapshotHeader(_)))
}

fn snapshot_id(name: &str) -> Option<SnapshotId> {
    let (end, epoch) = name.strip_suffix(".checkpoint")?.split_once('-')?;
    Some(SnapshotId { end_offset: Offset(number(end)?), epoch: Epoch(number(epoch)?.try_into().ok()?) })
}

fn number(text: &str) -> Option<i64> {
    text.parse().ok().filter(|_| text.bytes().all(|byte| byte.is_ascii_digit()))
}
