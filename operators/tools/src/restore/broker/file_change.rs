//! One change of a file in a replica, as the journal of a join has it. `closing.rs` finds the changes.

use crate::restore::transfer::copy_into;
use kraftlog_codecs::names::{self, Name, SegmentFile};
use kraftlog_codecs::producer_snapshot;
use kraftlog_core::internal::mode_of;
use kraftlog_io::disk::remove_if_exists;
use kraftlog_io::{Disk, IoError, OpenHow, atomic};
use serde::{Deserialize, Serialize};
use std::ops::Range;
use std::path::Path;

/// Both directions can be repeated. Only the journals of 0.1.1 and 0.1.2 have `Trim` and `Add`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub(super) enum FileChange {
    Rewrite(Rewrite),
    /// The bytes between the two lengths are zeros.
    Trim {
        base: u64,
        is_time_index: bool,
        len_before: u64,
        len_after: u64,
    },
    EmptySnapshot {
        offset: u64,
    },
    /// A file of the segment with the markers. It was empty, or did not exist.
    Add {
        base: u64,
        file: AddedFile,
        existed: bool,
        bytes: Vec<u8>,
    },
    /// `leader-epoch-checkpoint` gets the epoch of the markers. `before` is `None` if it did not exist.
    Epochs {
        before: Option<Vec<u8>>,
        after: String,
    },
}

/// A file keeps its first bytes, and gets another end. One that keeps nothing is replaced, so that a saved hard link stays as it was.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Rewrite {
    pub(super) name: String,
    /// `None` if it did not exist.
    pub(super) len_before: Option<u64>,
    pub(super) kept_bytes: u64,
    /// True if the join has a copy of the old end. Otherwise that end has only zeros.
    pub(super) is_saved: bool,
    /// `None` removes the file.
    pub(super) end: Option<Vec<u8>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum AddedFile {
    OffsetIndex,
    TimeIndex,
    TransactionIndex,
    Segment,
}

impl AddedFile {
    fn name(self, base: i64) -> String {
        match self {
            AddedFile::OffsetIndex => names::offset_index_name(base),
            AddedFile::TimeIndex => names::time_index_name(base),
            AddedFile::TransactionIndex => SegmentFile::TxnIndex.name(base),
            AddedFile::Segment => names::segment_name(base),
        }
    }
}

impl FileChange {
    pub(super) fn file_name(&self) -> String {
        match *self {
            FileChange::Rewrite(Rewrite { ref name, .. }) => name.clone(),
            FileChange::Trim { base, is_time_index, .. } => index_name(base, is_time_index),
            FileChange::EmptySnapshot { offset } => names::producer_snapshot_name(signed(offset)),
            FileChange::Add { base, file, .. } => file.name(signed(base)),
            FileChange::Epochs { .. } => names::LEADER_EPOCH_CHECKPOINT.to_owned(),
        }
    }

    /// Makes the change, or takes it back, durably. `saved` is the folder with the copies of old ends.
    pub(super) async fn apply(
        &self,
        disk: &dyn Disk,
        replica: &Path,
        saved: &Path,
        is_undo: bool,
    ) -> Result<(), IoError> {
        let path = replica.join(self.file_name());
        match *self {
            FileChange::Rewrite(ref rewrite) if is_undo => rewrite.undo(disk, replica, saved).await,
            FileChange::Rewrite(ref rewrite) => rewrite.apply(disk, replica).await,
            FileChange::Trim { len_before, len_after, .. } => {
                let file = disk.open(&path, OpenHow::Write).await?;
                file.set_len(if is_undo { len_before } else { len_after }).await?;
                file.sync_all().await
            }
            FileChange::Add { existed: true, .. } if is_undo => {
                atomic::replace(disk, &path, &[], mode_of(&path)).await
            }
            FileChange::Epochs { before: Some(ref bytes), .. } if is_undo => {
                atomic::replace(disk, &path, bytes, mode_of(&path)).await
            }
            FileChange::EmptySnapshot { .. } | FileChange::Add { .. } | FileChange::Epochs { .. }
                if is_undo =>
            {
                remove(disk, replica, &self.file_name()).await
            }
            FileChange::EmptySnapshot { .. } => {
                atomic::replace(disk, &path, &producer_snapshot::EMPTY, mode_of(&path)).await
            }
            FileChange::Add { ref bytes, .. } => atomic::replace(disk, &path, bytes, mode_of(&path)).await,
            FileChange::Epochs { ref after, .. } => {
                atomic::replace(disk, &path, after.as_bytes(), mode_of(&path)).await
            }
        }
    }

    /// True if this direction may write a new file under its name.
    pub(super) fn leaves_file(&self, is_undo: bool) -> bool {
        match self {
            FileChange::Rewrite(rewrite) if is_undo => rewrite.len_before.is_some(),
            FileChange::Rewrite(rewrite) => rewrite.end.is_some(),
            FileChange::Add { existed: true, .. } | FileChange::Epochs { before: Some(_), .. } => true,
            _ => !is_undo,
        }
    }

    /// The part of its file that must be copied first.
    pub(super) fn saved_part(&self) -> Option<Range<u64>> {
        let FileChange::Rewrite(rewrite) = self else { return None };
        rewrite.is_saved.then(|| rewrite.old_end())
    }

    /// The bytes that it removes from the segments of its replica.
    pub(super) fn cut_bytes(&self) -> u64 {
        match self {
            FileChange::Rewrite(rewrite) if matches!(Name::parse(&rewrite.name), Name::Segment(_)) => {
                rewrite.old_end().end - rewrite.kept_bytes
            }
            _ => 0,
        }
    }

    /// The journal may be damaged, and the name becomes a path.
    pub(super) fn is_valid(&self) -> bool {
        let FileChange::Rewrite(rewrite) = self else { return true };
        base_of(&rewrite.name).is_some() && rewrite.kept_bytes <= rewrite.old_end().end
    }
}

impl Rewrite {
    fn old_end(&self) -> Range<u64> {
        self.kept_bytes..self.len_before.unwrap_or(0)
    }

    async fn apply(&self, disk: &dyn Disk, replica: &Path) -> Result<(), IoError> {
        let path = replica.join(&self.name);
        let Some(end) = &self.end else { return remove(disk, replica, &self.name).await };
        if self.kept_bytes == 0 {
            return atomic::replace(disk, &path, end, mode_of(&path)).await;
        }

        let file = disk.open(&path, OpenHow::Write).await?;
        file.set_len(self.kept_bytes).await?;
        if !end.is_empty() {
            file.write_at(self.kept_bytes, vec![end.clone().into()]).await?;
        }
        file.sync_all().await
    }

    async fn undo(&self, disk: &dyn Disk, replica: &Path, saved: &Path) -> Result<(), IoError> {
        let path = replica.join(&self.name);
        let Some(len_before) = self.len_before else { return remove(disk, replica, &self.name).await };

        // Without the copy, this fails before the file is changed.
        let copy =
            if self.is_saved { Some(disk.open(&saved.join(&self.name), OpenHow::Read).await?) } else { None };
        if self.kept_bytes == 0 {
            atomic::replace(disk, &path, &[], mode_of(&path)).await?;
        }

        let file = disk.open(&path, OpenHow::Write).await?;
        file.set_len(self.kept_bytes).await?;
        if let Some(copy) = copy {
            copy_into(&*copy, 0..len_before - self.kept_bytes, &*file, self.kept_bytes, &mut |_| {}).await?;
        }
        file.set_len(len_before).await?;
        file.sync_all().await
    }
}

/// The offset in the name of a segment, of one of its indexes, or of a producer snapshot.
pub(super) fn base_of(name: &str) -> Option<i64> {
    match Name::parse(name) {
        Name::Segment(base)
        | Name::OffsetIndex(base)
        | Name::TimeIndex(base)
        | Name::TxnIndex(base)
        | Name::ProducerSnapshot(base) => Some(base),
        _ => None,
    }
}

async fn remove(disk: &dyn Disk, replica: &Path, name: &str) -> Result<(), IoError> {
    let path = replica.join(name);
    remove_if_exists(disk, &atomic::temporary(&path)).await?;
    remove_if_exists(disk, &path).await?;
    disk.sync_dir(replica).await
}

fn index_name(base: u64, is_time_index: bool) -> String {
    if is_time_index { names::time_index_name(signed(base)) } else { names::offset_index_name(signed(base)) }
}

/// The journal may be damaged, and no name has a negative offset.
fn signed(offset: u64) -> i64 {
    i64::try_from(offset).unwrap_or(i64::MAX)
}
