//! What a metadata log is: a list of batches. Nothing is stored twice, and every answer is searched for from the first
//! batch on.
//!
//! The rules are those of Kafka's `KafkaRaftLog`, and the documented ones of [`kraftlog::MetadataLog`]. A refusal is the
//! name of the error.

/// One batch.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Batch {
    pub(super) base: i64,
    /// The offset after its last record.
    pub(super) next: i64,
    pub(super) epoch: i32,
    pub(super) bytes: Vec<u8>,
    /// The only voter from its last record on, if it changes the voters.
    pub(super) voter: Option<i32>,
}

/// The state before an offset.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Snapshot {
    pub(super) end: i64,
    pub(super) epoch: i32,
    pub(super) voter: Option<i32>,
    /// Number of metadata records.
    pub(super) records: u16,
}

/// Where an epoch ends: the epoch, and the first offset after it.
pub(super) type EpochEnd = (i32, i64);

/// What a fetch position of another node means.
#[derive(Debug, PartialEq)]
pub(super) enum Validity {
    Valid,
    Diverging(EpochEnd),
    Snapshot(i64, i32),
}

pub(super) type Answer<T> = Result<T, &'static str>;

#[derive(Debug, Clone, Default)]
pub(super) struct Reference {
    /// Also those before `start`.
    pub(super) batches: Vec<Batch>,
    /// The snapshot that has replaced an earlier log.
    origin: Option<Snapshot>,
    /// Oldest first.
    pub(super) snapshots: Vec<Snapshot>,
    pub(super) start: i64,
    pub(super) high_watermark: i64,
    /// The highest high watermark ever, which a restart does not lower.
    committed: i64,
    /// The epoch that this node leads.
    pub(super) leading: Option<i32>,
    /// An epoch that has no batch yet.
    begun: Option<i32>,
    /// The newest epoch that this node has led since the log was opened.
    led: Option<i32>,
}

impl Reference {
    // ---- questions

    pub(super) fn end(&self) -> i64 {
        self.batches.last().map_or(self.origin.map_or(0, |snapshot| snapshot.end), |batch| batch.next)
    }

    fn last_written_epoch(&self) -> i32 {
        self.batches.last().map_or(self.origin.map_or(0, |snapshot| snapshot.epoch), |batch| batch.epoch)
    }

    pub(super) fn last_epoch(&self) -> i32 {
        self.begun.unwrap_or(self.last_written_epoch())
    }

    pub(super) fn epoch_at(&self, offset: i64) -> Option<i32> {
        let batch = self.batches.iter().find(|batch| (batch.base..batch.next).contains(&offset))?;
        (offset >= self.start).then_some(batch.epoch)
    }

    /// The epochs with their first offsets, oldest first.
    fn epochs(&self) -> Vec<(i32, i64)> {
        let mut epochs: Vec<(i32, i64)> = Vec::new();
        for batch in self.batches.iter().filter(|batch| batch.next > self.start) {
            if epochs.last().is_none_or(|(epoch, _)| *epoch != batch.epoch) {
                epochs.push((batch.epoch, batch.base.max(self.start)));
            }
        }
        epochs.extend(self.begun.map(|epoch| (epoch, self.end())));
        epochs
    }

    pub(super) fn end_of_epoch(&self, epoch: i32) -> EpochEnd {
        let epochs = self.epochs();
        let above = epochs.iter().position(|(known, _)| *known > epoch);
        let found = match above {
            None => (self.last_epoch(), self.end()),
            Some(0) => (epoch, epochs[0].1),
            Some(above) => (epochs[above - 1].0, epochs[above].1),
        };
        match self.snapshots.first() {
            Some(earliest) if found == (epoch, earliest.end) => (earliest.epoch, earliest.end),
            _ => found,
        }
    }

    pub(super) fn validate(&self, offset: i64, epoch: i32) -> Validity {
        if self.start == 0 && offset == 0 {
            return Validity::Valid;
        }
        if let (Some(earliest), Some(latest)) = (self.snapshots.first(), self.snapshots.last()) {
            let is_before = offset < self.start || epoch < earliest.epoch;
            if is_before || (offset == self.start && epoch != earliest.epoch) {
                return Validity::Snapshot(latest.end, latest.epoch);
            }
        }
        let (found, end) = self.end_of_epoch(epoch);
        if found == epoch && offset <= end { Validity::Valid } else { Validity::Diverging((found, end)) }
    }

    /// The voter after the record at `offset`.
    pub(super) fn voter_at(&self, offset: i64) -> Option<i32> {
        let before = self.batches.iter().filter(|batch| batch.next <= offset + 1);
        before.filter_map(|batch| batch.voter).next_back().or(self.origin.and_then(|origin| origin.voter))
    }

    /// All batches from the one with `from` on that end at or below the limit.
    pub(super) fn read(&self, from: i64, only_committed: bool) -> Answer<Vec<&Batch>> {
        if from < self.start || from > self.end() {
            return Err("OutOfRange");
        }
        let limit = if only_committed { self.high_watermark } else { self.end() };
        Ok(self.batches.iter().filter(|batch| batch.next > from && batch.next <= limit).collect())
    }

    /// Changes with every operation that has an effect.
    pub(super) fn summary(&self) -> impl PartialEq + use<> {
        let offsets = (self.start, self.end(), self.high_watermark);
        (offsets, self.leading, self.begun, self.batches.len(), self.snapshots.len())
    }

    /// What must never be truncated.
    fn lowest_end(&self) -> i64 {
        let snapshot_end = self.snapshots.last().map_or(0, |snapshot| snapshot.end);
        self.committed.max(self.high_watermark).max(snapshot_end)
    }

    // ---- leader and follower

    pub(super) fn begin_epoch(&mut self, epoch: i32) -> Answer<()> {
        if self.led.is_some_and(|led| epoch <= led) {
            return Err("LedBefore");
        }
        if epoch <= self.last_epoch() {
            return Err("NotAbove");
        }
        (self.begun, self.leading, self.led) = (Some(epoch), Some(epoch), Some(epoch));
        Ok(())
    }

    pub(super) fn append_as_leader(&mut self, epoch: i32, batch: Batch) -> Answer<i64> {
        if self.leading != Some(epoch) {
            return Err("WrongEpoch");
        }
        Ok(self.add(batch))
    }

    /// Returns the new log end if a batch was appended.
    pub(super) fn append_as_follower(&mut self, epoch: i32, batches: &[Batch]) -> Answer<Option<i64>> {
        let taken: Vec<&Batch> = batches.iter().take_while(|batch| batch.epoch <= epoch).collect();
        let Some(first) = taken.first() else { return Ok(None) };
        if self.leading.is_some_and(|leading| leading >= epoch) {
            return Err("IsLeader");
        }
        if first.base != self.end() {
            return Err(if first.base > self.end() { "Gap" } else { "Overlap" });
        }
        // An epoch without a batch ends when the node does not lead it any more.
        let last = if self.leading.is_some() { self.last_epoch() } else { self.last_written_epoch() };
        if first.epoch < last {
            return Err("EpochGoesDown");
        }
        self.leading = None;
        for batch in taken {
            self.add(batch.clone());
        }
        Ok(Some(self.end()))
    }

    fn add(&mut self, batch: Batch) -> i64 {
        self.begun = None;
        self.batches.push(batch);
        self.end()
    }

    pub(super) fn raise_high_watermark(&mut self, offset: i64) -> i64 {
        self.high_watermark = self.high_watermark.max(offset.min(self.end()));
        self.committed = self.committed.max(self.high_watermark);
        self.high_watermark
    }

    // ---- truncation

    /// Returns the new log end.
    pub(super) fn truncate_to(&mut self, offset: i64) -> Answer<i64> {
        if self.leading.is_some() {
            return Err("IsLeader");
        }
        if offset < self.end() {
            let kept = self.batches.iter().filter(|batch| batch.next <= offset).count();
            let end = self.batches.get(kept).map_or(offset, |removed| removed.base.min(offset));
            if end < self.lowest_end() {
                return Err("Committed");
            }
            self.batches.truncate(kept);
        }
        self.begun = None;
        Ok(self.end())
    }

    pub(super) fn truncate_to_end_of(&mut self, (epoch, end): EpochEnd) -> Answer<i64> {
        match self.end_of_epoch(epoch) {
            // The leader knows no epoch.
            _ if epoch == 0 => self.truncate_to(end),
            (own, own_end) if own == epoch => self.truncate_to(end.min(own_end)),
            (_, own_end) => self.truncate_to(own_end),
        }
    }

    // ---- snapshots

    pub(super) fn write_snapshot(&mut self, end: i64, epoch: i32, records: u16) -> Answer<()> {
        self.check_is_newer(end, epoch)?;
        if end <= self.start {
            return Err("BelowLogStart");
        }
        if end > self.high_watermark {
            return Err("AboveHighWatermark");
        }
        match self.batches.iter().find(|batch| batch.next == end) {
            None => return Err("NotBatchAligned"),
            Some(last) if last.epoch != epoch => return Err("WrongEpoch"),
            Some(_) => {}
        }
        self.snapshots.push(Snapshot { end, epoch, records, voter: self.voter_at(end - 1) });
        Ok(())
    }

    fn check_is_newer(&self, end: i64, epoch: i32) -> Answer<()> {
        match self.snapshots.last() {
            Some(newest) if newest.end > end => Err("Outdated"),
            Some(newest) if (newest.end, newest.epoch) == (end, epoch) => Err("AlreadyKnown"),
            _ => Ok(()),
        }
    }

    /// Takes a snapshot from a leader. True if it has replaced the log.
    pub(super) fn receive_snapshot(&mut self, snapshot: Snapshot) -> Answer<bool> {
        let Snapshot { end, epoch, .. } = snapshot;
        if end <= 0 {
            return Err("InvalidId");
        }
        if self.leading.is_some() {
            return Err("IsLeader");
        }
        if self.snapshots.iter().any(|known| (known.end, known.epoch) == (end, epoch)) {
            return Err("AlreadyKnown");
        }
        // The epochs are compared first.
        if (epoch, end) > (self.last_written_epoch(), self.end()) {
            if end <= self.lowest_end() {
                return Err("Committed");
            }
            *self = Reference {
                origin: Some(snapshot),
                snapshots: vec![snapshot],
                start: end,
                high_watermark: end,
                committed: end,
                led: self.led,
                ..Reference::default()
            };
            return Ok(true);
        }
        if self.epoch_at(end - 1) != Some(epoch) {
            return Err("Diverged");
        }
        self.check_is_newer(end, epoch)?;
        self.snapshots.push(snapshot);
        self.raise_high_watermark(end);
        Ok(false)
    }

    /// True if the newest snapshot has replaced the log, and no epoch has begun since. Snapshots that are ahead of the log have
    /// replaced it before. `None` if the log is empty for another reason: then both answers are correct.
    pub(super) fn truncate_to_latest_snapshot(&self) -> Option<Answer<bool>> {
        if self.leading.is_some() {
            return Some(Err("IsLeader"));
        }
        let is_empty =
            self.snapshots.last().is_some_and(|newest| newest.end == self.start && newest.end == self.end());
        let is_replaced = is_empty && self.batches.is_empty() && self.begun.is_none();
        (is_empty == is_replaced).then_some(Ok(is_replaced))
    }

    /// The log starts at the end of a snapshot. Returns the log start.
    pub(super) fn delete_before(&mut self, end: i64, epoch: i32) -> Answer<i64> {
        if !self.snapshots.iter().any(|known| (known.end, known.epoch) == (end, epoch)) {
            return Err("UnknownSnapshot");
        }
        self.snapshots.retain(|known| known.end >= end);
        self.start = end;
        Ok(end)
    }

    /// With a retention of 0 bytes, only the newest snapshot stays, and what follows it. A single snapshot removes nothing.
    pub(super) fn clean(&mut self) -> i64 {
        if let [_, .., newest] = self.snapshots[..] {
            self.start = newest.end;
            self.snapshots = vec![newest];
        }
        self.start
    }

    // ---- restart

    /// The log was closed and opened again. It knows from its newest snapshot what is committed.
    pub(super) fn reopen(&mut self) {
        self.high_watermark = self.snapshots.last().map_or(self.start, |snapshot| snapshot.end);
        (self.leading, self.begun, self.led) = (None, None, None);
    }
}
