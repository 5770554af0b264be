//! Combines the state record of a store with `kraftlog.state`, and finds the files that the store no longer
//! needs. Without I/O.
//!
//! A call writes only the record. `kraftlog.state` follows within a second, and names the number of the record
//! at that time. If it names the newest record, it is the newer file, and says everything but the hard state.
//! Otherwise the record counts, and `kraftlog.state` only adds the older epochs, and a place to resume the scan.

use crate::files::spare::SPARE_FILE;
use crate::log_state::epochs::EpochCache;
use crate::log_state::state::{Continues, PurgedEnd, State};
use crate::log_state::state_record::DecodedFile;
use crate::recover::read::found_dir::{FoundDir, FoundSegment};
use crate::values::ids::Offset;
use crate::values::kind::LogKind;
use kraftlog_codecs::names::{self, Name};

impl FoundDir {
    /// The state of a store, unless 0.2.0 or an earlier release wrote it last.
    pub(crate) fn store_state(&self) -> Option<&State> {
        self.state.as_ref().filter(|state| state.kind.is_some_and(LogKind::is_store))
    }

    /// Where the purged batches end in the first segment. `None` if the state does not fit that file.
    pub(crate) fn purged_end(&self) -> Option<PurgedEnd> {
        let (state, first) = (self.store_state()?, self.segments.first()?);
        state.purged_end.filter(|end| {
            end.last.segment == first.base
                && first.base < end.offset
                && end.offset <= state.start
                && (1..=first.len).contains(&end.position)
        })
    }

    /// Replaces [`state`](FoundDir::state) by the combination of both files, if there is a state record.
    pub(super) fn apply_state_record(&mut self) {
        let Some(DecodedFile::Version2(newest)) = &self.record else { return };
        let record = &newest.record.state;

        let is_current =
            |file: &State| (file.kind, file.record_number) == (record.kind, record.record_number);
        if !self.state.as_ref().is_some_and(is_current) {
            let mut state = record.clone();
            let continued = self.state.take().zip(record.continues);
            if let Some((file, continues)) = continued.filter(|(file, continues)| continues.builds_on(file)) {
                add_older_epochs(&mut state, &file);
                self.resume_point = resume_point(file, record, continues);
            }
            self.state = Some(state);
            self.is_state_file_outdated = true;
        }
        self.drop_truncated_segments();
        self.drop_purged_segments();
    }

    /// The files of a store that 0.2.0 wrote for Kafka's sake, and its spare file, which may occupy no space.
    /// They are removed after the state record exists, because until then they show the age of the directory.
    pub(crate) fn obsolete_files(&self) -> impl Iterator<Item = &String> {
        let is_obsolete = |name: &&String| match Name::parse(name) {
            Name::TimeIndex(_) | Name::LeaderEpochCheckpoint | Name::PartitionMetadata => true,
            _ => *name == SPARE_FILE && self.partition_metadata_exists,
        };
        self.entries.iter().map(|entry| &entry.name).filter(move |name| self.is_store() && is_obsolete(name))
    }

    /// A truncation removes the later segments without an fsync. Those that are left count as temporary.
    fn drop_truncated_segments(&mut self) {
        let shortened = self.state.as_ref().filter(|state| state.is_shortened == Some(true));
        let Some(last) = shortened.and_then(|state| state.segments.last()) else { return };

        let segments = self.segments.extract_if(.., |segment| segment.base > last.base);
        self.temporary.extend(segments.map(|segment| names::segment_name(segment.base.0)));
        let indexes = self.indexes.extract_if(.., |(base, _)| *base > last.base);
        self.temporary.extend(indexes.map(|(_, name)| name));
    }

    /// A purge deletes files after it has returned, in any order and without an fsync. Those that are left
    /// count as temporary. While a Raft store discards its log, that applies to all segments.
    fn drop_purged_segments(&mut self) {
        let Some(state) = &mut self.state else { return };
        self.is_resetting = state.intent.take().is_some();

        let purged = if self.is_resetting {
            self.temporary.extend(self.indexes.drain(..).map(|(_, name)| name));
            self.segments.len()
        } else {
            segment_with_start(&self.segments, state)
        };
        self.temporary
            .extend(self.segments.drain(..purged).map(|segment| names::segment_name(segment.base.0)));

        let first = self.segments.first().map_or(Offset::ZERO, |segment| segment.base);
        if let Some(resume_point) = &mut self.resume_point {
            resume_point.segments.retain(|segment| segment.base >= first);
        }
    }
}

/// The index of the segment that contains the log start.
///
/// A failed roll can leave an empty file, while the log continues in the segment before it. So an empty segment
/// counts only if it is the last one, and was already active when `state` was written.
fn segment_with_start(segments: &[FoundSegment], state: &State) -> usize {
    let last = segments.last().map(|segment| segment.base);
    let active = last.filter(|last| state.segments.last().is_none_or(|recorded| recorded.base >= *last));

    let is_in_use = |segment: &FoundSegment| segment.len > 0 || Some(segment.base) == active;
    segments.iter().rposition(|segment| segment.base <= state.start && is_in_use(segment)).unwrap_or(0)
}

fn add_older_epochs(record: &mut State, file: &State) {
    let Some(first) = record.epochs.first().copied() else { return };
    let older = file
        .epochs
        .iter()
        .filter(|entry| entry.epoch < first.epoch && entry.start_offset < first.start_offset);

    let mut epochs = EpochCache::new(older.chain(&record.epochs).copied().collect());
    // Epochs that were purged since the file was written may be in neither list.
    epochs.cut_before(record.start);
    record.epochs = epochs.entries().to_vec();
}

/// What `kraftlog.state` would say if the log had ended at the last batch that is unchanged since its write.
fn resume_point(mut file: State, record: &State, continues: Continues) -> Option<State> {
    let last = file.last.and(record.last)?;

    file.segments.retain(|segment| segment.base <= last.segment);
    file.segments.last_mut()?.bytes = last.position;
    Some(State {
        clean: false,
        durable_end: continues.end,
        last: Some(last),
        damaged: record.damaged,
        ..file
    })
}
