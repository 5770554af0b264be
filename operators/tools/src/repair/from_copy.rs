//! Takes batches and snapshots from another copy of the log.
//!
//! Raft's rule: if two logs of one quorum have a record with the same offset and epoch, they are equal up to it. So batches are
//! taken only if the damaged directory proves the epoch of the last of them, or of the batch after them.
//!
//! For a lost end, suppose that the log ends at 184, and a producer snapshot shows that it had reached 195. The repair takes the records 184 to 194,
//! and any later records with the epoch of record 194. If the files of the node name later epochs, it takes their records, too. It also adds the
//! records that a log lacks before a snapshot with the note `SnapshotAhead`.

use super::error::RepairError;
use super::view::{Pieces, View};
use crate::offline::log_map::{Gap, Run};
use crate::offline::progress::{OnProgress, Progress, Task};
use crate::offline::walk::Walk;
use crate::offline::{Agreement, Kind, NodeReport, Remedy, compare};
use bytes::BytesMut;
use kraftlog_codecs::batch::{BatchHeader, CRC_FROM};
use kraftlog_codecs::names;
use kraftlog_core::internal::{SEGMENT_BYTES_MAX, checkpoint_path, data_len, epoch_at};
use kraftlog_core::{Epoch, Offset, SnapshotId};
use kraftlog_io::{Disk, File, IoError, OpenHow};
use std::collections::BTreeSet;
use std::path::Path;

/// Refuses a copy unless something shows that it comes from the same quorum, and nothing shows that it does not.
pub(super) async fn require_same_quorum(
    disk: &dyn Disk,
    node: &NodeReport,
    copy: &NodeReport,
    progress: OnProgress<'_>,
) -> Result<(), RepairError> {
    let compared = compare::all(disk, &mut [node.clone(), copy.clone()], progress).await?;
    let has_same_id = node.cluster_id.is_some() && node.cluster_id == copy.cluster_id;
    let reason = match compared.first().map(|pair| &pair.agreement) {
        _ if copy.log.is_none() || node.log.is_none() => "one of the two directories has no metadata log",
        None => "it has another cluster id",
        _ if compared.iter().any(|pair| pair.is_truncated) => {
            "one of the two logs has lost records and then continued (if it is that of this node, use `kraftlog restore --from COPY`)"
        }
        Some(Agreement::Conflict(_)) => {
            "its log has another history (`kraftlog verify` with both directories shows where)"
        }
        Some(Agreement::Equal(_)) => return Ok(()),
        Some(_) if has_same_id => return Ok(()),
        Some(_) => "neither a cluster id nor equal logs show that it belongs to this cluster",
    };
    Err(RepairError::WrongCopy { path: copy.path.clone(), reason })
}

/// A damaged log and one copy.
pub(super) struct Source<'a> {
    pub(super) part_dir: &'a Path,
    pub(super) node: &'a NodeReport,
    pub(super) copy_dir: &'a Path,
    pub(super) copy: &'a NodeReport,
    pub(super) progress: OnProgress<'a>,
}

/// Batches of the copy that follow each other.
struct Taken {
    content: Pieces,
    last: Option<BatchHeader>,
    end: Offset,
    /// The CRCs of the intact batches of the gap that are not among them.
    missing: Vec<u32>,
}

impl Taken {
    /// Takes batches while `wanted` says so. Returns false if the copy lacks one of them.
    async fn take_while(
        &mut self,
        walk: &mut Walk<'_>,
        wanted: impl Fn(&Taken, Option<BatchHeader>) -> bool,
    ) -> Result<bool, IoError> {
        while wanted(self, walk.header()) {
            let Some((batch, run)) =
                walk.current().filter(|(batch, _)| batch.header().base_offset == self.end.0)
            else {
                return Ok(false);
            };
            let header = *batch.header();
            let bytes = run.bytes.start..run.bytes.start + header.size() as u64;
            self.content = std::mem::take(&mut self.content).then(Pieces::of_file(&run.path, bytes));
            (self.last, self.end) = (Some(header), Offset(header.next_offset()));
            self.missing.retain(|crc| *crc != header.crc);
            walk.advance().await?;
        }
        Ok(true)
    }
}

impl Source<'_> {
    /// Fills all gaps that it can. Returns true if it has changed the view.
    pub(super) async fn fill_gaps(&self, view: &mut View<'_>) -> Result<bool, IoError> {
        (self.progress)(Progress::Begin(
            Task::Compare,
            self.copy.map.segments.iter().map(|(_, end)| end).sum(),
        ));
        let mut walk = Walk::new(view.disk, self.copy.map.runs(), self.progress).await?;
        let (runs, mut found) = (self.node.map.runs(), Vec::new());
        let short_end = self.node.map.short_end.iter().filter(|gap| self.continues(gap));
        for gap in self.node.map.gaps.iter().chain(short_end) {
            walk.skip_to(gap.from.0).await?;
            if let Some(taken) = self.batches_for(view, &runs, gap, &mut walk).await? {
                found.push((gap, taken));
            }
        }
        // The last gap is first, so that the positions of the others stay valid.
        for (gap, Taken { content, end, .. }) in found.iter().rev() {
            let reason = match *end - gap.from {
                0 => format!(
                    "without the bytes from {} to {}, which belong to no offset",
                    gap.bytes.start, gap.bytes.end
                ),
                _ => format!("offsets {} to {} from {}", gap.from, *end - 1, self.copy.path.display()),
            };
            view.splice(
                &self.part_dir.join(names::segment_name(gap.segment.0)),
                gap.bytes.clone(),
                content.clone(),
                reason,
            )
            .await?;
        }
        Ok(!found.is_empty())
    }

    /// A log that a snapshot replaces may have diverged. Then the batches of the copy do not continue it.
    fn continues(&self, gap: &Gap) -> bool {
        let [own, other] = [self.node, self.copy].map(|one| epoch_at(&one.map.epochs, gap.from - 1));
        let has_one_leader = own == self.node.map.snapshots.last().map(|id| id.epoch);
        !self.node.is_replaced || own == other || has_one_leader
    }

    /// `None` if the copy lacks some of them, or if nothing proves that they belong to this log.
    async fn batches_for(
        &self,
        view: &View<'_>,
        runs: &[Run],
        gap: &Gap,
        walk: &mut Walk<'_>,
    ) -> Result<Option<Taken>, IoError> {
        let (next, to) = self.after(view, runs, gap).await?;
        let path = self.part_dir.join(names::segment_name(gap.segment.0));
        let file = if gap.bytes.is_empty() { None } else { Some(view.open(&path, OpenHow::Read).await?) };
        let mut taken =
            Taken { content: Pieces::default(), last: None, end: gap.from, missing: gap.intact.clone() };
        let is_complete = if let Some(to) = to {
            taken.take_while(walk, |taken, _| taken.end < to).await? && taken.end == to
        } else {
            // At the end of the log, the new batches must stand for all damaged bytes.
            let mut len = 0;
            if let Some(file) = &file {
                len = data_len(&**file, gap.bytes.clone()).await?;
            }
            let is_short = |taken: &Taken, _| {
                taken.content.len() < len || Some(taken.end) < gap.reached || !taken.missing.is_empty()
            };
            taken.take_while(walk, is_short).await?
        };
        let has_next_batch = next.is_some() && next == walk.header();
        let is_usable = is_complete
            && (has_next_batch || self.proves_last_epoch(gap, &taken, file.as_deref()).await?)
            && (gap.reached.is_none() || self.extend_lost_end(&mut taken, walk).await?);
        Ok((is_usable && gap.bytes.start + taken.content.len() <= SEGMENT_BYTES_MAX).then_some(taken))
    }

    /// The first sound batch after a gap, and the offset at which the gap ends, unless the log ends with it.
    async fn after(
        &self,
        view: &View<'_>,
        runs: &[Run],
        gap: &Gap,
    ) -> Result<(Option<BatchHeader>, Option<Offset>), IoError> {
        let after = runs
            .get(runs.partition_point(|run| (run.segment, run.bytes.start) < (gap.segment, gap.bytes.end)));
        let continues = after.is_some_and(|run| run.segment == gap.segment);
        let next = Walk::new(view, Vec::from_iter(after.cloned()), &|_| {}).await?.header();
        let segments = &self.node.map.segments;
        let later = segments.partition_point(|(segment, _)| segment.base <= gap.segment);
        let next_segment = segments.get(later).map(|(segment, _)| segment.base);
        Ok((next, next.filter(|_| continues).map(|header| Offset(header.base_offset)).or(next_segment)))
    }

    /// True if the damaged directory shows that its log had the last batch that was taken. `file` is the damaged segment.
    async fn proves_last_epoch(
        &self,
        gap: &Gap,
        taken: &Taken,
        file: Option<&dyn File>,
    ) -> Result<bool, IoError> {
        let Some(last) = taken.last.filter(|_| taken.missing.is_empty()) else { return Ok(false) };
        if gap.intact.contains(&last.crc) {
            return Ok(true);
        }
        Ok(match (self.node.map.recorded_epoch(taken.end - 1), file) {
            (Some(recorded), _) => recorded == Epoch(last.leader_epoch),
            (None, Some(file)) => {
                let position = gap.bytes.start + taken.content.len() - last.size() as u64;
                has_header_of(&file.read_at(position, CRC_FROM, BytesMut::new()).await?, &last)
            }
            (None, None) => false,
        })
    }

    /// The node may have acknowledged more than its files prove. More records of the leaders that it had do no harm.
    /// Returns false if the copy does not reach the last of these leaders.
    async fn extend_lost_end(&self, taken: &mut Taken, walk: &mut Walk<'_>) -> Result<bool, IoError> {
        let (map, epoch) =
            (&self.node.map, |header: Option<BatchHeader>| header.map(|header| Epoch(header.leader_epoch)));
        let is_of_known_leader =
            |taken: &Taken, next| epoch(next) == map.recorded_epoch(taken.end).or(epoch(taken.last));
        taken.take_while(walk, is_of_known_leader).await?;
        Ok(epoch(taken.last).max(epoch(walk.header())) >= map.last_recorded_epoch())
    }

    /// Takes the same snapshot for an unusable one. If the log still cannot start, takes the newest one that it continues.
    /// Returns true if it has changed the view.
    pub(super) async fn take_snapshot(&self, view: &mut View<'_>) -> Result<bool, IoError> {
        let kinds = [Kind::SnapshotInvalid, Kind::SnapshotContent, Kind::MissingSnapshot];
        let findings =
            Vec::from_iter(self.node.findings.iter().filter(|finding| kinds.contains(&finding.kind)));
        let (map, own) = (&self.node.map, |id: &SnapshotId| checkpoint_path(self.part_dir, *id));
        // Each directory is formatted with a zero checkpoint of its own, so only its backup has the same one.
        let is_backup = self.node.directory_id.is_some() && self.node.directory_id == self.copy.directory_id;
        let mut offered = self.copy.map.snapshots.clone();
        offered
            .retain(|id| (id.end_offset > Offset::ZERO || is_backup) && !view.edits.contains_key(&own(id)));
        let damaged = BTreeSet::from_iter(findings.iter().map(|finding| &finding.path));
        let mut ids = Vec::from_iter(offered.iter().filter(|id| damaged.contains(&own(id))));
        if let (true, Some(log)) =
            (ids.is_empty() && findings.iter().any(|finding| finding.remedy == Remedy::Copy), &self.node.log)
        {
            // The records before the start of a log are committed, so all copies agree on them.
            let fits = |id: &SnapshotId| {
                id.end_offset == log.start
                    || (id.end_offset <= log.end
                        && epoch_at(&map.epochs, id.end_offset - 1) == Some(id.epoch))
            };
            ids.extend(
                offered
                    .iter()
                    .rfind(|id| id.end_offset > Offset::ZERO && fits(id) && map.snapshots.last() < Some(id)),
            );
        }
        for id in &ids {
            let path = checkpoint_path(self.copy_dir, **id);
            let len = view.disk.open(&path, OpenHow::Read).await?.len().await?;
            view.set(
                &own(id),
                Some(Pieces::of_file(&path, 0..len)),
                format!("from {}", self.copy.path.display()),
            );
        }
        Ok(!ids.is_empty())
    }
}

/// True if these damaged bytes still have the CRC of the batch, or its base offset, length, and epoch.
fn has_header_of(bytes: &[u8], header: &BatchHeader) -> bool {
    let right = header.encode();
    [0..CRC_FROM - 5, CRC_FROM - 4..CRC_FROM]
        .into_iter()
        .any(|part| bytes.get(part.clone()) == right.get(part))
}
