//! Reads all segments with the scan of recovery, and continues at the next valid batch after damage.

use super::epochs::{EpochCheck, Seen};
use super::indexes::IndexCheck;
use super::partitions::UnknownTopics;
use super::records::{Records, Source};
use super::resume::{self, intact_batch};
use super::{refusal, torn};
use crate::offline::finding::{Finding, Fix};
use crate::offline::history::EpochStart;
use crate::offline::kind::{Kind, Remedy, Verdict};
use crate::offline::log_map::{Gap, LogMap};
use crate::offline::progress::Progress;
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use crate::recover::begin::from_scratch;
use crate::recover::choose_snapshot::LogExtent;
use crate::recover::damage::Damage;
use crate::recover::following::DataEnd;
use crate::recover::found::{FoundDir, FoundSegment};
use crate::recover::index_files::IndexFiles;
use crate::recover::scan::{Expected, Fault, Gathered, Scanned, SegmentStart, scan};
use crate::values::config::Role;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::batch::{Batch, BatchHeader};
use kraftlog_codecs::names;
use kraftlog_io::{File, IoError, OpenHow};
use std::collections::HashSet;

/// After each damaged place, up to 64 MiB are searched. The rest of a segment with more such places counts as damaged.
const SEARCHES_MAX: usize = 32;
const PROGRESS_BYTES: u64 = 1 << 20;

/// What the segments contain.
pub(crate) struct Log {
    pub(super) gathered: Gathered,
    pub(super) records: Records,
    /// Nothing is damaged or missing, except for a torn end.
    pub(super) is_whole: bool,
    /// The same holds from this offset on.
    pub(super) whole_from: Offset,
    /// The offset after the last valid batch. After damage, `gathered` can end later, at the name of a segment.
    pub(super) batches_end: Option<Offset>,
    /// The torn end. It is only that if no other file proves that the log was longer.
    pub(crate) torn: Vec<Finding>,
    /// About derived files. They count only if the log is whole.
    pub(super) derived: Vec<Finding>,
    /// The offset after the last one in the indexes of the last segment, if that is beyond its batches.
    pub(super) indexed_end: Offset,
    /// The segment whose indexes a killed Kafka had in use.
    pub(super) preallocated: Option<Offset>,
    /// Why recovery refuses the first damage.
    pub(super) refusal: Option<OpenError>,
    /// The first batch of each epoch, and the first one after damage, unless its epoch is in doubt.
    pub(super) starts: Vec<EpochStart>,
}

impl Log {
    pub(super) fn extent(&self, found: &FoundDir) -> LogExtent {
        let first_base = found.segments.first().map_or(Offset::ZERO, |segment| segment.base);
        LogExtent { first_base, end: self.gathered.end, last_epoch: self.gathered.last_epoch }
    }

    pub(super) fn is_torn(&self) -> bool {
        self.torn.iter().any(|finding| !finding.is_note())
    }

    /// Adds the torn end and the findings about derived files. The log is whole.
    pub(super) fn report_fixable(&mut self, report: &mut NodeReport) {
        let (is_torn, may_be_short) = (self.is_torn(), report.reached.is_some());
        // When a follower truncates its log, Kafka leaves the old entries in the indexes that it has in use.
        let truncated = self.preallocated.filter(|_| !is_torn && !report.is_only_voter());
        let last = report.map.segments.last().map(|(segment, _)| segment.base);
        let is_index_of = |finding: &Finding, base: Option<Offset>| {
            let names = base
                .iter()
                .flat_map(|base| [names::offset_index_name(base.0), names::time_index_name(base.0)]);
            finding.kind == Kind::IndexInvalid && names.into_iter().any(|name| finding.path.ends_with(name))
        };
        for mut finding in self.torn.drain(..).chain(self.derived.drain(..)) {
            if is_index_of(&finding, truncated) {
                finding =
                    finding.as_note("after a truncation this is normal; the next start rebuilds the file");
            } else if is_torn && finding.verdict == Verdict::Inconsistent {
                // The same crash has left these files ahead of the log.
                finding.verdict = Verdict::Torn;
            }
            // The fix would erase the only sign that records are missing.
            let is_about_end = matches!(finding.kind, Kind::TornTail | Kind::EpochCacheInvalid)
                || is_index_of(&finding, last);
            if may_be_short && is_about_end && finding.remedy == Remedy::Repair {
                finding.remedy = Remedy::CopyOrLoss;
            }
            report.add(finding);
        }
    }
}

pub(crate) async fn read(
    job: Job<'_>,
    found: &FoundDir,
    topics: UnknownTopics,
    report: &mut NodeReport,
) -> Result<Log, IoError> {
    let log = Log {
        gathered: from_scratch(&found.segments).gathered,
        records: Records::new(report, topics),
        is_whole: true,
        whole_from: Offset::ZERO,
        batches_end: None,
        torn: Vec::new(),
        derived: Vec::new(),
        indexed_end: Offset::ZERO,
        preallocated: None,
        refusal: None,
        starts: Vec::new(),
    };
    let epochs = EpochCheck::new(&job.place.part_dir, found);
    let mut pass = Pass { job, found, report, log, epochs, doubted: HashSet::new() };
    for (number, segment) in found.segments.iter().enumerate() {
        if !pass.log.torn.is_empty() || segment.is_failed_roll(pass.log.gathered.end) {
            let finding = Finding::new(
                Kind::TornTail,
                &segment.path,
                "no such file",
                "a new segment without a valid batch",
            );
            if pass.log.torn.is_empty() { &mut pass.report.findings } else { &mut pass.log.torn }
                .push(finding.fixed_by(Fix::Remove));
            continue;
        }
        pass.join(segment);
        pass.read_segment(segment, &found.segments[number + 1..]).await?;
    }
    pass.end_run();
    pass.log.starts.retain(|start| !pass.doubted.contains(&start.offset));
    // After damage, the last batch may be missing or have any epoch. With a low one, a snapshot would seem to replace the log.
    let last =
        pass.log.gathered.last.filter(|last| !pass.doubted.contains(&last.base)).map(|last| last.epoch);
    if let Some(highest) = pass.log.starts.iter().map(|start| start.epoch).chain(last).max() {
        pass.log.gathered.last_epoch = highest;
    }
    pass.report.add_all(std::mem::take(&mut pass.log.records.findings));
    Ok(pass.log)
}

/// The gap for records from `from` on that are missing after the segments of `map`.
pub(super) fn gap_at_end(found: &FoundDir, map: &LogMap, from: Offset) -> Gap {
    let had_own_segment = found.indexes.binary_search_by_key(&from, |(base, _)| *base).is_ok();
    let (segment, bytes) = match map.segments.last() {
        Some((last, end)) if last.base == from || *end < last.len || !had_own_segment => {
            (last.base, *end..last.len.max(*end))
        }
        _ => (from, 0..0),
    };
    Gap { segment, bytes, from, intact: Vec::new(), reached: None }
}

struct Pass<'a> {
    job: Job<'a>,
    found: &'a FoundDir,
    report: &'a mut NodeReport,
    log: Log,
    epochs: EpochCheck<'a>,
    /// The base offsets of the batches whose epochs are not believed.
    doubted: HashSet<Offset>,
}

impl Pass<'_> {
    fn join(&mut self, segment: &FoundSegment) {
        let end = self.log.gathered.end;
        if segment.base == end {
            return;
        }
        self.end_run();
        self.continue_at(segment.base);
        // Everything before the snapshot of an intent is being removed.
        if self.found.intent().is_none() {
            let kind = if segment.base > end { Kind::SegmentGap } else { Kind::SegmentOverlap };
            let expected = format!("base offset {end}, where the segment before it ends");
            self.damaged(
                Finding::new(kind, &segment.path, expected, format!("base offset {}", segment.base))
                    .at(0, end),
            );
            let (path, found) = (segment.path.clone(), segment.base);
            self.log.refusal.get_or_insert(OpenError::SegmentsDoNotMeet { path, expected: end, found });
            if kind == Kind::SegmentGap {
                self.report.map.add_gap(gap_at_end(self.found, &self.report.map, end));
            }
        }
    }

    async fn read_segment(&mut self, segment: &FoundSegment, later: &[FoundSegment]) -> Result<(), IoError> {
        let Job { disk, place, options, .. } = self.job;
        // Before the segment, so that a running node cannot make them look newer than it.
        let files = IndexFiles::read(disk, &place.part_dir, segment.base).await?;
        let mut indexes = IndexCheck::new(segment.base, files);
        let file = &*disk.open(&segment.path, OpenHow::Read).await?;
        let (mut position, mut searches) = (0, 0);
        let scanned = loop {
            let scanned = self.scan(file, segment, position, &mut indexes).await?;
            let Some(fault) = scanned.fault else { break scanned };
            let judged = self.judge(fault, file, &scanned, later).await;
            let intact = intact_batch(file, scanned.valid).await?;
            match judged {
                Err(OpenError::Io(error)) => return Err(error),
                // The node has written the batch meanwhile.
                _ if options.live
                    && later.is_empty()
                    && intact.is_some()
                    && matches!(fault, Fault::BadBatch { .. }) => {}
                Ok(end) => self.torn(segment, fault, scanned.valid, end),
                Err(error) => {
                    searches += 1;
                    let is_sound = self.refused(fault, error)?;
                    if is_sound && searches < SEARCHES_MAX {
                        self.continue_at(self.log.gathered.end);
                        position = scanned.valid;
                        continue;
                    }
                    position = self
                        .skip_damage(file, segment, later, &scanned, intact, searches < SEARCHES_MAX)
                        .await?;
                    if position < scanned.file_len {
                        continue;
                    }
                    match later.first() {
                        Some(next) => self.continue_at(next.base),
                        None => self.log.whole_from = Offset(i64::MAX),
                    }
                }
            }
            break scanned;
        };
        self.report.map.segments.push((segment.clone(), scanned.valid));
        self.log.indexed_end = indexes.end_beyond(scanned.valid);
        self.log.preallocated = indexes.is_preallocated().then_some(segment.base);
        if self.log.is_whole {
            self.log.derived.extend(indexes.finish(&place.part_dir, scanned, later.is_empty()));
        }
        Ok(())
    }

    async fn scan(
        &mut self,
        file: &dyn File,
        segment: &FoundSegment,
        position: u64,
        indexes: &mut IndexCheck,
    ) -> Result<Scanned, IoError> {
        let expected = Expected {
            base: segment.base,
            index_file: &[],
            check_records: false,
            state: self.found.current_state(),
        };
        let start = SegmentStart { position, ..SegmentStart::front(segment.base) };
        let (Log { gathered, records, starts, .. }, mut reported) = (&mut self.log, position);
        let visit = |position, batch: &Batch<'_>| {
            let has_leader_change =
                records.check(Source { path: &segment.path, position, snapshot: None }, batch);
            indexes.add(position, batch.header());
            if self.epochs.last.is_none_or(|last| last.header.leader_epoch != batch.header().leader_epoch) {
                starts.push(EpochStart::of(batch.header(), self.epochs.last.is_some()));
            }
            self.epochs.add(Seen {
                segment: segment.base,
                position,
                header: *batch.header(),
                has_leader_change,
            });
            if position - reported >= PROGRESS_BYTES {
                (self.job.progress)(Progress::Bytes(position - std::mem::replace(&mut reported, position)));
            }
        };
        let scanned = scan(file, start, &expected, gathered, visit).await?;
        if scanned.valid > position {
            self.log.batches_end = Some(self.log.gathered.end);
        }
        (self.job.progress)(Progress::Bytes(scanned.valid - reported));
        Ok(scanned)
    }

    /// Where the data ends, if the fault is a torn write.
    async fn judge(
        &self,
        fault: Fault,
        file: &dyn File,
        scanned: &Scanned,
        later: &[FoundSegment],
    ) -> Result<DataEnd, OpenError> {
        // Any later data makes this corruption. To search all of it for each damaged segment would take quadratic time.
        let next_data = later.iter().find(|segment| segment.len > 0);
        let damage = Damage {
            fault,
            disk: self.job.disk,
            part_dir: &self.job.place.part_dir,
            role: Role::Voter,
            path: file.path(),
            file,
            file_len: scanned.file_len,
            later: next_data.map_or(later, std::slice::from_ref),
            position: scanned.valid,
            gathered: &self.log.gathered,
            state: self.found.current_state(),
            epochs: self.found.epochs.as_deref().unwrap_or_default(),
        };
        let end = damage.judge().await?;
        if next_data.is_some() || torn::was_complete(file, scanned.valid, self.log.gathered.end, end).await? {
            return Err(damage.refusal(None));
        }
        Ok(end)
    }

    fn torn(&mut self, segment: &FoundSegment, fault: Fault, position: u64, end: DataEnd) {
        let (kind, found) = match end.last_sector - position {
            0 => (Kind::ZeroTail, "zeros".to_owned()),
            bytes => {
                (Kind::TornTail, format!("{bytes} bytes of an interrupted write ({})", fault.describe()))
            }
        };
        let finding = Finding::new(kind, &segment.path, "a batch or the end of the file", found)
            .at(position, self.log.gathered.end);
        let is_live = self.job.options.live;
        self.log.torn.push(if is_live {
            finding.as_note("the node may be writing here")
        } else {
            finding.fixed_by(Fix::Cut)
        });
    }

    /// Returns true if the batch at the fault is sound, because only the one before it has a wrong epoch.
    fn refused(&mut self, fault: Fault, error: OpenError) -> Result<bool, IoError> {
        // If no file says which of two neighbours is wrong, neither is believed.
        let blames_before = match error {
            OpenError::WrongEpoch { offset, .. } => Some(offset < self.log.gathered.end),
            _ => None,
        };
        if let (Fault::EpochGoesDown { .. }, Some(before), None | Some(true)) =
            (fault, self.epochs.last, blames_before)
        {
            self.doubt(before.gap());
        }
        self.end_run();
        self.log.refusal.get_or_insert_with(|| error.clone());
        if let Some(finding) = refusal::finding(&self.job.place.part_dir, error)? {
            self.damaged(finding);
        }
        Ok(blames_before == Some(true))
    }

    /// Notes the gap at the end of a scan. Returns the position of the next valid batch, or the length of the file.
    async fn skip_damage(
        &mut self,
        file: &dyn File,
        segment: &FoundSegment,
        later: &[FoundSegment],
        scanned: &Scanned,
        intact: Option<BatchHeader>,
        may_search: bool,
    ) -> Result<u64, IoError> {
        let (from, mut end) = (self.log.gathered.end, scanned.file_len);
        let after = scanned.valid + intact.map_or(1, |header| header.size() as u64);
        let mut intact = Vec::from_iter(intact.map(|header| header.crc));
        if !may_search {
            let expected = format!("fewer than {SEARCHES_MAX} damaged places");
            self.report.add(
                Finding::new(Kind::NotChecked, &segment.path, expected, "more; the rest was not read")
                    .at(after, from),
            );
        } else {
            let skipped =
                resume::search(file, scanned, after, from, later.first().map(|next| next.base)).await?;
            intact.extend(skipped.intact);
            if let Some((position, base)) = skipped.next {
                self.continue_at(base);
                end = position;
            }
        }
        self.report.map.add_gap(Gap {
            segment: segment.base,
            bytes: scanned.valid..end,
            from,
            intact,
            reached: None,
        });
        Ok(end)
    }

    /// The batches before the damage say nothing about the next one.
    fn continue_at(&mut self, offset: Offset) {
        (self.log.gathered.end, self.log.gathered.last_epoch, self.log.whole_from) =
            (offset, Epoch::ZERO, offset);
    }

    fn end_run(&mut self) {
        self.epochs.end();
        if let Some((finding, gaps)) = self.epochs.suspect.take() {
            self.damaged(finding);
            gaps.into_iter().for_each(|gap| self.doubt(gap));
        }
    }

    fn doubt(&mut self, batch: Gap) {
        self.doubted.insert(batch.from);
        self.report.map.add_gap(batch);
    }

    fn damaged(&mut self, finding: Finding) {
        self.log.is_whole = false;
        if self.report.findings.last().is_none_or(|last| last.place() != finding.place()) {
            self.report.add(finding);
        }
    }
}
