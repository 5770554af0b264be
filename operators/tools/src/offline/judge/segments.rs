//! The findings about the segments, and the map of their sound batches.

use super::epochs::{EpochCheck, Seen};
use super::records::{Records, Source};
use super::refusal;
use crate::offline::finding::{Finding, Fix};
use crate::offline::history::EpochStart;
use crate::offline::kind::{Kind, Remedy, Verdict};
use crate::offline::log_map::{Gap, LogMap};
use crate::offline::progress::Progress;
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use kraftlog_codecs::batch::{Batch, BatchHeader};
use kraftlog_codecs::names;
use kraftlog_core::bare_log::OpenError;
use kraftlog_core::inspect::Tail;
use kraftlog_core::internal::{
    BadIndex, DAMAGED_PLACES_MAX, DamagedPlace, FoundSegment, LogExtent, LogFiles, ReadOptions,
    SegmentVisitor, SegmentsRead, read_segments,
};
use kraftlog_core::{Epoch, Offset};
use kraftlog_io::IoError;
use std::collections::HashSet;

const PROGRESS_BYTES: u64 = 1 << 20;

/// What the segments contain.
pub(crate) struct Log {
    pub(super) read: SegmentsRead,
    /// That of `read`, with the highest epoch that is not in doubt.
    pub(super) extent: LogExtent,
    pub(super) records: Records,
    /// Nothing is damaged or missing, except for a torn end.
    pub(super) is_whole: bool,
    /// The offset after the last valid batch. After damage, `extent` can end later, at the name of a segment.
    pub(super) batches_end: Option<Offset>,
    /// The torn end. It is only that if no other file proves that the log was longer.
    pub(crate) torn: Vec<Finding>,
    /// About derived files. They count only if the log is whole.
    pub(super) derived: Vec<Finding>,
    /// Why recovery refuses the first damage.
    pub(super) refusal: Option<OpenError>,
    /// The first batch of each epoch, and the first one after damage, unless its epoch is in doubt.
    pub(super) starts: Vec<EpochStart>,
}

impl Log {
    /// Adds the torn end and the findings about derived files. The log is whole.
    pub(super) fn report_fixable(&mut self, report: &mut NodeReport) {
        let (is_torn, may_be_short) = (self.read.is_torn(), report.reached.is_some());
        let last = report.map.segments.last().map(|(segment, _)| segment.base);
        // When a follower truncates its log, Kafka leaves the old entries in the indexes that it has in use.
        let truncated =
            last.filter(|_| self.read.has_preallocated_index && !is_torn && !report.is_only_voter());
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

pub(crate) async fn read(job: Job<'_>, found: &LogFiles, report: &mut NodeReport) -> Result<Log, IoError> {
    let mut pass = Pass {
        job,
        found,
        records: Records::new(report),
        epochs: EpochCheck::new(&job.place.part_dir, found, report.store.is_some()),
        report,
        doubted: HashSet::new(),
        starts: Vec::new(),
        last: None,
        is_whole: true,
        refusal: None,
        unreported_bytes: 0,
    };
    let mut options = ReadOptions::default();
    options.is_live = job.options.live;

    let read = read_segments(job.disk, found, options, &mut pass).await?;
    Ok(pass.finish(read))
}

/// The gap for records from `from` on that are missing after the segments of `map`.
pub(super) fn gap_at_end(found: &LogFiles, map: &LogMap, from: Offset) -> Gap {
    let had_own_segment = found.indexes().binary_search_by_key(&from, |(base, _)| *base).is_ok();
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
    found: &'a LogFiles,
    report: &'a mut NodeReport,
    records: Records,
    epochs: EpochCheck<'a>,
    /// The base offsets of the batches whose epochs are not believed.
    doubted: HashSet<Offset>,
    starts: Vec<EpochStart>,
    /// The last valid batch, also if damage follows it.
    last: Option<BatchHeader>,
    is_whole: bool,
    refusal: Option<OpenError>,
    unreported_bytes: u64,
}

impl SegmentVisitor for Pass<'_> {
    fn batch(&mut self, segment: &FoundSegment, position: u64, batch: &Batch<'_>) {
        let header = *batch.header();
        let has_leader_change =
            self.records.check(Source { path: &segment.path, position, snapshot: None }, batch);

        if self.epochs.last.is_none_or(|last| last.header.leader_epoch != header.leader_epoch) {
            self.starts.push(EpochStart::of(&header, self.epochs.last.is_some()));
        }
        self.epochs.add(Seen { segment: segment.base, position, header, has_leader_change });
        self.last = Some(header);

        self.unreported_bytes += header.size() as u64;
        if self.unreported_bytes >= PROGRESS_BYTES {
            self.report_progress();
        }
    }

    fn damage(&mut self, segment: &FoundSegment, damage: DamagedPlace) {
        if let Some(previous) = self.epochs.last.filter(|_| damage.doubts_previous_epoch) {
            self.doubt(previous.gap());
        }
        self.end_run();

        self.refusal.get_or_insert_with(|| damage.error.clone());
        let finding = refusal::finding(&self.job.place.part_dir, damage.error).ok().flatten();
        self.damaged(finding.expect("all damage in a segment has a finding"));

        if let Some(position) = damage.unread_from {
            let expected = format!("fewer than {DAMAGED_PLACES_MAX} damaged places");
            let note = Finding::new(Kind::NotChecked, &segment.path, expected, "more; the rest was not read");
            self.report.add(note.at(position, damage.offset));
        }
        if !damage.skipped.is_empty() {
            let (bytes, from, intact) = (damage.skipped, damage.offset, damage.intact_crcs);
            self.report.map.add_gap(Gap { segment: segment.base, bytes, from, intact, reached: None });
        }
    }

    fn jump(&mut self, segment: &FoundSegment, end: Offset) {
        self.end_run();
        if self.found.unfinished_replacement().is_some() {
            return;
        }

        let (path, base) = (segment.path.clone(), segment.base);
        let kind = if base > end { Kind::SegmentGap } else { Kind::SegmentOverlap };
        let expected = format!("base offset {end}, where the segment before it ends");
        self.damaged(Finding::new(kind, &path, expected, format!("base offset {base}")).at(0, end));

        self.refusal.get_or_insert(OpenError::SegmentsDoNotMeet { path, expected: end, found: base });
        if kind == Kind::SegmentGap {
            self.report.map.add_gap(gap_at_end(self.found, &self.report.map, end));
        }
    }

    fn failed_roll(&mut self, segment: &FoundSegment) {
        self.report.findings.push(unused_segment(segment));
    }

    fn segment_end(&mut self, segment: &FoundSegment, position: u64) {
        self.report.map.segments.push((segment.clone(), position));
        self.report_progress();
    }
}

impl Pass<'_> {
    fn finish(mut self, mut read: SegmentsRead) -> Log {
        self.end_run();
        self.report.map.first_position = read.first_position;
        self.starts.retain(|start| !self.doubted.contains(&start.offset));
        self.report.add_all(std::mem::take(&mut self.records.findings));

        // After damage, the last batch may be missing or have any epoch. With a low one, a snapshot would seem to replace the log.
        let last = self.last.filter(|last| !self.doubted.contains(&Offset(last.base_offset)));
        let believed =
            self.starts.iter().map(|start| start.epoch).chain(last.map(|last| Epoch(last.leader_epoch)));
        let extent =
            LogExtent { last_epoch: believed.max().unwrap_or(read.extent.last_epoch), ..read.extent };

        Log {
            extent,
            records: self.records,
            is_whole: self.is_whole,
            batches_end: self.last.map(|last| Offset(last.next_offset())),
            torn: read.tail.iter().flat_map(|tail| torn_end(self.job, tail, extent.end)).collect(),
            derived: read.bad_indexes.drain(..).map(bad_index).collect(),
            refusal: self.refusal,
            starts: self.starts,
            read,
        }
    }

    fn report_progress(&mut self) {
        (self.job.progress)(Progress::Bytes(std::mem::take(&mut self.unreported_bytes)));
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
        self.is_whole = false;
        if self.report.findings.last().is_none_or(|last| last.place() != finding.place()) {
            self.report.add(finding);
        }
    }
}

fn torn_end(job: Job<'_>, tail: &Tail, end: Offset) -> Vec<Finding> {
    let (kind, found) = match tail.data_bytes {
        0 => (Kind::ZeroTail, "zeros".to_owned()),
        bytes => (Kind::TornTail, format!("{bytes} bytes of an interrupted write ({})", tail.reason)),
    };
    let finding =
        Finding::new(kind, &tail.path, "a batch or the end of the file", found).at(tail.position, end);
    let finding = if job.options.live {
        finding.as_note("the node may be writing here")
    } else {
        finding.fixed_by(Fix::Cut)
    };

    std::iter::once(finding).chain(tail.later_segments.iter().map(unused_segment)).collect()
}

fn unused_segment(segment: &FoundSegment) -> Finding {
    Finding::new(Kind::TornTail, &segment.path, "no such file", "a new segment without a valid batch")
        .fixed_by(Fix::Remove)
}

fn bad_index(index: BadIndex) -> Finding {
    let kind = if index.is_wrong { Kind::IndexInvalid } else { Kind::DerivedFileOutdated };
    let finding = Finding::new(kind, index.path, "entries that point to batches", index.found);
    finding.at(index.position, None).fixed_by(Fix::Write(index.rebuilt.into()))
}
