//! A log on disk beside its reference: each operation runs on both, and the answers and both logs are compared.

use super::operation::{Operation, Received, Shape};
use super::reference::{Answer, Batch, Reference, Snapshot, Validity as Expected};
use crate::support::snapshots::snapshot_file;
use crate::support::{Place, batch, big_batch, chain, voters_batch};
use kraftlog::bare_log::{FetchOutcome, Isolation, MetadataDir, Ticket, Validity};
use kraftlog::snapshot::{SnapshotBytes, SnapshotError, SnapshotReceiver};
use kraftlog::{
    Epoch, EpochEnd, FetchAnswer, Leader, LogConfig, MetadataLog, NodeId, Offset, SnapshotId, VoterSet,
};
use kraftlog_codecs::batch::Batches;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::Arc;

type Checked = Result<(), String>;

pub(super) struct Node<'a> {
    place: &'a Place,
    config: LogConfig,
    log: MetadataLog,
    reference: Reference,
    /// The names of the operations that have changed the log.
    pub(super) effective: BTreeSet<String>,
}

async fn open(place: &Place, config: &LogConfig) -> Result<MetadataLog, String> {
    let dir = MetadataDir::with_rt(place.path(), Arc::clone(&place.rt), place.backend.clone()).await;
    let dir = dir.map_err(|error| format!("the directory: {}", chain(&error)))?;
    let opened = MetadataLog::open(dir, config.clone()).await;
    Ok(opened.map_err(|error| format!("open: {}", chain(&error)))?.0)
}

impl<'a> Node<'a> {
    pub(super) async fn new(place: &'a Place, config: LogConfig) -> Result<Node<'a>, String> {
        let log = open(place, &config).await?;
        Ok(Node { place, config, log, reference: Reference::default(), effective: BTreeSet::new() })
    }

    /// Runs one operation on both, and compares them.
    pub(super) async fn step(mut self, operation: &Operation) -> Result<Node<'a>, String> {
        let is_restart = matches!(operation, Operation::Close | Operation::Drop);
        if is_restart {
            match operation {
                Operation::Close => {
                    let report =
                        self.log.close().await.map_err(|error| format!("close: {}", chain(&error)))?;
                    equal("clean", &true, &report.clean)?;
                }
                _ => drop(self.log),
            }
            self.reference.reopen();
            self.log = open(self.place, &self.config).await?;
        } else {
            let before = self.reference.summary();
            self.run(operation).await?;
            if self.reference.summary() != before {
                let name = format!("{operation:?}");
                self.effective.extend(name.split([' ', '(']).next().map(str::to_owned));
            }
        }
        self.compare_offsets()?;
        if is_restart {
            self.compare_everything().await?;
        }
        Ok(self)
    }

    async fn run(&mut self, operation: &Operation) -> Checked {
        let (log, reference) = (&self.log, &mut self.reference);
        let (end, epoch) = (reference.end(), reference.last_epoch());
        match operation {
            Operation::BeginEpoch { newer } => {
                let epoch = epoch + newer;
                let begun = log.initialize_leader_epoch(Epoch(epoch)).await;
                same(reference.begin_epoch(epoch), begun)
            }
            Operation::AppendAsLeader { newer, batches } => {
                let epoch = reference.leading.unwrap_or(epoch) + newer;
                let mut tickets = Vec::new();
                // The offset and the epoch that a leader gives do not matter.
                let given = build(0, 1, 0, batches);
                for (given, batch) in given.into_iter().zip(build(end, epoch, 0, batches)) {
                    let queued = log.append_as_leader(Epoch(epoch), given.bytes);
                    let next = queued.as_ref().map(|ticket| ticket.offsets().end() + 1);
                    same(reference.append_as_leader(epoch, batch), next)?;
                    tickets.extend(queued);
                }
                durable(tickets).await
            }
            Operation::AppendAsFollower { gap, newer, changes, follows, batches } => {
                let batches = build((end + gap).max(0), (epoch + newer).max(0), *changes, batches);
                let last = batches.last().map_or(0, |batch| batch.epoch) + follows;
                let queued = log.append_as_follower(Epoch(last), joined(&batches));
                let queued = queued.map(kraftlog::bare_log::FollowerAppend::ticket);
                let expected = reference.append_as_follower(last, &batches);
                same(
                    expected,
                    queued.as_ref().map(|ticket| ticket.as_ref().map(|one| one.offsets().end() + 1)),
                )?;
                durable(queued.ok().flatten().into_iter().collect()).await
            }
            Operation::Resign => {
                log.resign();
                reference.leading = None;
                Ok(())
            }
            Operation::RaiseHighWatermark { by } => {
                let to = reference.high_watermark + by;
                equal("answer", &reference.raise_high_watermark(to), &log.update_high_watermark(Offset(to)).0)
            }
            Operation::TruncateTo { back } => {
                let to = (end - back).max(0);
                let truncated = log.truncate_to(Offset(to)).await;
                same(reference.truncate_to(to), truncated.map(|end| end.0))
            }
            Operation::TruncateToEndOf { back, older } => {
                let to = ((epoch - older).max(0), (end - back).max(0));
                let truncated = log.truncate_to_end_offset(epoch_end(to)).await;
                same(reference.truncate_to_end_of(to), truncated.map(|end| end.0))
            }
            Operation::TruncateToLatestSnapshot => {
                let replaced = log.truncate_to_latest_snapshot().await;
                match reference.truncate_to_latest_snapshot() {
                    Some(expected) => same(expected, replaced),
                    None => replaced.map(drop).map_err(|error| error.to_string()),
                }
            }
            Operation::WriteSnapshot { back, shift, newer, records } => {
                let committed = reference.batches.iter().rev();
                let mut committed = committed.filter(|batch| batch.next <= reference.high_watermark);
                let Some(last) = committed.nth(*back) else { return Ok(()) };
                let (end, epoch) = (last.next + shift, last.epoch + newer);
                let written = write_snapshot(log, SnapshotId::new(end, epoch), *records).await;
                same(reference.write_snapshot(end, epoch, *records), written)
            }
            Operation::ReceiveSnapshot(received) => {
                let (snapshot, leader) = reference.snapshot_of_leader(received);
                let begun = log.store_snapshot(id(snapshot), leader).await;
                self.receive(begun, snapshot, received.is_damaged).await
            }
            Operation::FetchedRecords { newer, batches } => {
                let batches = build(end, (epoch + newer).max(0), 0, batches);
                let leader = batches[0].epoch;
                let answer =
                    FetchAnswer::Records { bytes: joined(&batches).into(), high_watermark: Offset::ZERO };
                let applied = log.apply_fetch(from(leader), log.position(), answer).await;
                let expected = reference.append_as_follower(leader, &batches);
                let ticket = match applied {
                    Ok(FetchOutcome::Queued(ticket)) => Ok(Some(ticket)),
                    Ok(FetchOutcome::Nothing) => Ok(None),
                    Ok(other) => return Err(format!("answer: {other:?}")),
                    Err(error) => Err(error),
                };
                same(
                    expected,
                    ticket.as_ref().map(|ticket| ticket.as_ref().map(|one| one.offsets().end() + 1)),
                )?;
                durable(ticket.ok().flatten().into_iter().collect()).await
            }
            Operation::FetchedDivergence { back, older, is_late } => {
                let to = ((epoch - older).max(0), (end - back).max(0));
                let mut asked = log.position();
                asked.end_offset = asked.end_offset + i64::from(*is_late);
                let answer = FetchAnswer::Diverging(epoch_end(to));
                let truncated = match log.apply_fetch(from(epoch), asked, answer).await {
                    Ok(FetchOutcome::Truncated(end)) => Ok(end.0),
                    Ok(other) => return Err(format!("answer: {other:?}")),
                    Err(error) => Err(error),
                };
                let expected = match *is_late && reference.leading.is_none() {
                    true => Err("Late"),
                    false => reference.truncate_to_end_of(to),
                };
                same(expected, truncated)
            }
            Operation::FetchedSnapshot(received) => {
                let (snapshot, leader) = reference.snapshot_of_leader(received);
                let answer = FetchAnswer::Snapshot(id(snapshot));
                let begun = match log.apply_fetch(leader, log.position(), answer).await {
                    Ok(FetchOutcome::Snapshot(receiver)) => Ok(receiver),
                    Ok(other) => return Err(format!("answer: {other:?}")),
                    Err(error) => Err(error),
                };
                let stored = reference.clone().receive_snapshot(snapshot);
                // If the log has the records of the snapshot, an epoch without a batch ends.
                if matches!(stored, Ok(false) | Err("AlreadyKnown" | "Outdated")) {
                    reference.truncate_to(end)?;
                }
                // What diverges from the snapshot is truncated first.
                if stored == Err("Diverged")
                    && let Err(refused) = reference.truncate_to_end_of((snapshot.epoch, snapshot.end))
                {
                    return same(Err::<(), _>(refused), begun.map(drop));
                }
                self.receive(begun, snapshot, received.is_damaged).await
            }
            Operation::Clean => {
                let cleaned = log.clean().await;
                same(Ok(reference.clean()), cleaned.map(|start| start.0))
            }
            Operation::DeleteBefore { number } => {
                let known = reference.snapshots.get(*number).map(|known| (known.end, known.epoch));
                let (end, epoch) = known.unwrap_or((end + 1, epoch));
                let deleted = log.delete_before(SnapshotId::new(end, epoch)).await;
                same(reference.delete_before(end, epoch), deleted.map(|start| start.0))
            }
            Operation::Read { back, only_committed, bytes_max } => {
                self.read(end - back, *only_committed, *bytes_max).await.map(drop)
            }
            Operation::Validate { back, older } => {
                let (offset, epoch) = (end - back, epoch - older);
                let found = match log.validate(Offset(offset), Epoch(epoch)) {
                    Validity::Valid => Expected::Valid,
                    Validity::Diverging(end) => Expected::Diverging((end.epoch.0, end.end_offset.0)),
                    Validity::Snapshot(id) => Expected::Snapshot(id.end_offset.0, id.epoch.0),
                };
                equal("validity", &reference.validate(offset, epoch), &found)
            }
            Operation::Close | Operation::Drop => unreachable!("`step` restarts the log"),
        }
    }

    /// Gives all parts of a snapshot to the receiver, if there is one.
    async fn receive<E: Debug>(
        &mut self,
        begun: Result<SnapshotReceiver, E>,
        snapshot: Snapshot,
        is_damaged: bool,
    ) -> Checked {
        let expected = match self.reference.clone().receive_snapshot(snapshot) {
            Ok(_) if is_damaged => Err("ReceivedDamaged"),
            _ => self.reference.receive_snapshot(snapshot),
        };
        match begun {
            Ok(receiver) => same(expected, receive(receiver, snapshot, is_damaged).await),
            Err(refused) => same(expected, Err(refused)),
        }
    }

    /// Reads from an offset. Returns the next one.
    async fn read(&self, from: i64, only_committed: bool, bytes_max: usize) -> Result<i64, String> {
        let isolation = if only_committed { Isolation::Committed } else { Isolation::Uncommitted };
        let fetched = self.log.read(Offset(from), isolation, bytes_max).await;
        let expected = match self.reference.read(from, only_committed) {
            Ok(expected) => expected,
            refused => return same(refused.map(drop), fetched.map(drop)).map(|()| from),
        };
        let fetched = fetched.map_err(|error| format!("read at {from}: {}", chain(&error)))?;
        let count = Batches::new(&fetched.bytes).count();
        let expected = &expected[..expected.len().min(count.max(1))];
        let bytes: Vec<u8> = expected.iter().flat_map(|batch| batch.bytes.clone()).collect();
        if *fetched.bytes != *bytes || (count > 1 && bytes.len() > bytes_max) {
            let expected: Vec<_> = expected.iter().map(|batch| (batch.base, batch.epoch)).collect();
            return Err(format!(
                "read at {from}: {count} batches from {}, expected {expected:?}",
                fetched.start
            ));
        }
        let range = (
            expected.first().map_or(from, |batch| batch.base),
            expected.last().map_or(from, |batch| batch.next),
        );
        equal("range of a read", &range, &(fetched.start.0, fetched.next.0))?;
        Ok(range.1)
    }

    fn compare_offsets(&self) -> Checked {
        let (log, reference) = (&self.log, &self.reference);
        let ends = log.ends();
        let found = [ends.start.0, ends.end.0, ends.durable_end.0, ends.high_watermark.0];
        let end = reference.end();
        equal(
            "start, end, durable end, high watermark",
            &[reference.start, end, end, reference.high_watermark],
            &found,
        )?;
        equal("fenced", &false, &ends.is_fenced)?;
        let epoch = reference.last_epoch();
        equal("last epoch", &epoch, &log.last_epoch().0)?;
        for epoch in [epoch - 2, epoch - 1, epoch, epoch + 1] {
            self.compare_end_of_epoch(epoch)?;
        }
        let snapshots: Vec<_> = reference.snapshots.iter().map(|known| id(*known)).collect();
        let found: Vec<_> = log.snapshots().into_iter().map(|(id, _)| id).collect();
        equal("snapshots", &snapshots, &found)?;
        equal("voter", &reference.voter_at(end), &voter(log.voters().as_ref()))
    }

    fn compare_end_of_epoch(&self, epoch: i32) -> Checked {
        let found = self.log.end_offset_for_epoch(Epoch(epoch));
        let found = (found.epoch.0, found.end_offset.0);
        equal(&format!("end of epoch {epoch}"), &self.reference.end_of_epoch(epoch), &found)
    }

    /// All batches, epochs, voters, and snapshots.
    pub(super) async fn compare_everything(&self) -> Checked {
        let (log, reference) = (&self.log, &self.reference);
        let mut next = reference.start;
        while next < reference.end() {
            next = self.read(next, false, 1 << 20).await?;
        }
        (0..=reference.last_epoch()).try_for_each(|epoch| self.compare_end_of_epoch(epoch))?;
        for offset in reference.start..reference.end() {
            let found = log.epoch_at(Offset(offset)).map(|epoch| epoch.0);
            equal(&format!("epoch at {offset}"), &reference.epoch_at(offset), &found)?;
        }
        let newest = reference.snapshots.last().map_or(0, |snapshot| snapshot.end);
        for offset in newest..reference.end() {
            let voters = log.voters_at(Offset(offset)).map_err(|error| chain(&error))?;
            equal(&format!("voter at {offset}"), &reference.voter_at(offset), &voter(voters.as_ref()))?;
        }
        for snapshot in &reference.snapshots {
            let found = read_snapshot(log, id(*snapshot)).await.map_err(|error| chain(&error))?;
            equal("snapshot", snapshot, &found)?;
        }
        Ok(())
    }
}

impl Reference {
    /// A snapshot that a leader may have. Inside of the log it ends with a batch, and has the same voters.
    fn snapshot_of_leader(&self, received: &Received) -> (Snapshot, Leader) {
        let Received { ahead, newer, records, .. } = *received;
        let last = self.batches.iter().rfind(|batch| batch.next <= self.end() + ahead);
        let (end, epoch) = match last.filter(|_| ahead <= 0) {
            Some(last) => (last.next, last.epoch),
            None => (self.end() + ahead.max(1), self.last_epoch()),
        };
        let epoch = (epoch + newer).max(0);
        let is_in_log = self.epoch_at(end - 1) == Some(epoch);
        let voter = if is_in_log { self.voter_at(end - 1) } else { Some(9) };
        (Snapshot { end, epoch, voter, records }, from(epoch.max(self.last_epoch())))
    }
}

fn from(epoch: i32) -> Leader {
    Leader { node: NodeId(2), epoch: Epoch(epoch) }
}

fn id(snapshot: Snapshot) -> SnapshotId {
    SnapshotId::new(snapshot.end, snapshot.epoch)
}

fn epoch_end((epoch, end): (i32, i64)) -> EpochEnd {
    EpochEnd { epoch: Epoch(epoch), end_offset: Offset(end) }
}

fn voter(voters: Option<&VoterSet>) -> Option<i32> {
    voters.map(|set| set.voters[0].id)
}

fn build(mut base: i64, epoch: i32, changes: i32, shapes: &[Shape]) -> Vec<Batch> {
    let mut batches = Vec::new();
    for (at, shape) in shapes.iter().enumerate() {
        let epoch = if at + 1 == shapes.len() { epoch + changes } else { epoch };
        let (records, voter, bytes) = match *shape {
            Shape::Records(count) => (count as i64, None, batch(base, epoch, count)),
            Shape::Large(len) => (1, None, big_batch(base, epoch, len)),
            Shape::Voter(voter) => (2, Some(voter), voters_batch(base, epoch, voter)),
        };
        batches.push(Batch { base, next: base + records, epoch, bytes, voter });
        base += records;
    }
    batches
}

fn joined(batches: &[Batch]) -> Vec<u8> {
    batches.iter().flat_map(|batch| batch.bytes.clone()).collect()
}

async fn durable(tickets: Vec<Ticket>) -> Checked {
    for ticket in tickets {
        ticket.durable().await.map_err(|error| format!("durable: {}", chain(&error)))?;
    }
    Ok(())
}

async fn write_snapshot(
    log: &MetadataLog,
    id: SnapshotId,
    records: u16,
) -> Result<(), kraftlog::snapshot::SnapshotError> {
    let mut writer = log.create_snapshot(id).await?;
    for _ in 0..records {
        writer.append(&[crate::support::NO_OP]).await?;
    }
    writer.freeze().await.map(drop)
}

async fn receive(
    mut receiver: SnapshotReceiver,
    snapshot: Snapshot,
    is_damaged: bool,
) -> Result<bool, SnapshotError> {
    let mut file = snapshot_file(id(snapshot), snapshot.voter, snapshot.records);
    if is_damaged {
        // In the footer. Offsets and epochs of the batches do not matter.
        let at = file.len() - 1;
        file[at] ^= 1;
    }
    let len = file.len() as u64;
    for part in file.chunks(200) {
        let part = SnapshotBytes::new(receiver.id(), len, receiver.position(), part.to_vec().into());
        receiver.write(receiver.leader(), part).await?;
    }
    Ok(receiver.finish().await?.has_replaced_log)
}

async fn read_snapshot(
    log: &MetadataLog,
    id: SnapshotId,
) -> Result<Snapshot, kraftlog::snapshot::SnapshotError> {
    let mut reader = log.open_snapshot(id).await?;
    let voter = voter(reader.head().voters.as_ref());
    let mut records = 0;
    while let Some(batch) = reader.next_batch().await? {
        if !batch.is_control() {
            records += u16::try_from(batch.header().records_count).expect("few records");
        }
    }
    Ok(Snapshot { end: id.end_offset.0, epoch: id.epoch.0, voter, records })
}

fn equal<T: PartialEq + Debug>(what: &str, expected: &T, found: &T) -> Checked {
    if expected == found { Ok(()) } else { Err(format!("{what}: expected {expected:?}, found {found:?}")) }
}

/// Compares two answers. Of an error, only its name matters.
fn same<T: PartialEq + Debug, E: Debug>(expected: Answer<T>, found: Result<T, E>) -> Checked {
    let found = found.map_err(|error| {
        let error = format!("{error:?}");
        // An operation that uses others has errors such as `Write(Outdated { .. })`.
        let inner = ["Append(", "Snapshot("];
        let name = inner.iter().fold(&*error, |name, outer| name.strip_prefix(outer).unwrap_or(name));
        name.split(|letter: char| !letter.is_alphanumeric()).next().unwrap_or_default().to_owned()
    });
    equal("answer", &expected.map_err(str::to_owned), &found)
}
