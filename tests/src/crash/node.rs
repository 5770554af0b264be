//! A node on the simulated machine, and the actions that it executes. Every call and every answer is recorded
//! in the [`Expect`] with which the results of a crash are compared.

use super::check::{self, Wrong};
use super::expect::{Expect, Outcome, Snapshot};
use super::{batch, part_dir};
use kraftlog::bare_log::{LogError, Ticket};
use kraftlog::internal::{Head, SnapshotEncoder};
use kraftlog::snapshot::{SnapshotBytes, SnapshotError, SnapshotReceiver};
use kraftlog::{Epoch, ErrorKind, Leader, LogConfig, MetadataLog, NodeId, Offset, Preallocation, SnapshotId};
use kraftlog_codecs::batch::{BatchHeader, patch_offset_and_epoch};
use kraftlog_codecs::quorum::{QuorumState, VersionData, Vote};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::sim::{Latency, Machine, SimDisk};
use parking_lot::Mutex;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

/// Distance between the epochs that a node leads. It votes in the epochs between them.
const EPOCHS_APART: i32 = 10_000;

/// Something that a node does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Action {
    /// Appends several batches at once, so that they share a group.
    Append { batches: u8, bytes: u16 },
    /// Appends batches that a leader sent.
    Follow { batches: u8 },
    /// Begins the next epoch as leader.
    BeginEpoch,
    /// Truncates the last batches, as a follower.
    Truncate { batches: u8 },
    /// Receives a snapshot from a leader. It replaces the log if it is ahead. Otherwise, the log has all its records.
    Receive { is_ahead: bool },
    /// Votes in the next epoch.
    Vote,
    /// Writes a snapshot at the durable end.
    Snapshot { records: u8 },
    /// Begins a snapshot and drops the writer.
    AbandonSnapshot,
    /// Writes a snapshot, and removes everything before it.
    Clean,
    /// Closes the log and opens it again.
    Reopen,
    /// Drops all handles, waits for the lanes, and opens the log again.
    DropAndOpen,
    /// Does nothing for a while. The log may prepare the next appends.
    Wait,
}

/// All actions. The appends are smaller than a sector, larger than one, a group, and a roll.
pub(crate) const ACTIONS: [Action; 18] = [
    Action::Append { batches: 1, bytes: 100 },
    Action::Append { batches: 1, bytes: 1000 },
    Action::Append { batches: 3, bytes: 100 },
    Action::Append { batches: 4, bytes: 600 },
    // Larger than the rest of a segment in these tests, so the log rolls.
    Action::Append { batches: 1, bytes: 2300 },
    Action::Follow { batches: 2 },
    Action::BeginEpoch,
    Action::Vote,
    Action::Snapshot { records: 20 },
    Action::AbandonSnapshot,
    Action::Reopen,
    Action::DropAndOpen,
    Action::Truncate { batches: 1 },
    // Perhaps more than a segment.
    Action::Truncate { batches: 4 },
    Action::Receive { is_ahead: true },
    Action::Receive { is_ahead: false },
    Action::Clean,
    Action::Wait,
];

impl Action {
    /// Its number in [`ACTIONS`], or `BATCHESxBYTES` for any other append.
    pub(crate) fn name(&self) -> String {
        match (ACTIONS.iter().position(|known| known == self), self) {
            (Some(number), _) => number.to_string(),
            (None, Action::Append { batches, bytes }) => format!("{batches}x{bytes}"),
            (None, other) => unreachable!("{other:?} is not in the list of actions"),
        }
    }

    /// The action with this name.
    pub(crate) fn named(name: &str) -> Option<Action> {
        match name.split_once('x') {
            Some((batches, bytes)) => {
                Some(Action::Append { batches: batches.parse().ok()?, bytes: bytes.parse().ok()? })
            }
            None => ACTIONS.get(name.parse::<usize>().ok()?).copied(),
        }
    }
}

/// Shared with the hooks of the disk.
pub(crate) type Shared = Arc<Mutex<Arc<Expect>>>;

/// A machine with a node on it.
pub(crate) struct Node {
    pub(crate) machine: Rc<Machine>,
    pub(crate) config: LogConfig,
    pub(crate) expect: Shared,
    /// Whether operations take time.
    pub(crate) takes_time: bool,
    log: Live,
    leading: Option<Epoch>,
    /// The newest epoch in which this node appended. After a truncation, the log may not have it.
    newest_epoch: Epoch,
}

/// The open log, if there is one.
type Live = Arc<Mutex<Option<MetadataLog>>>;

/// What one client does.
type Client = std::pin::Pin<Box<dyn Future<Output = Result<(), Ended>>>>;

/// Why an action ended early.
#[derive(Debug)]
pub(crate) enum Ended {
    /// An operation failed, which is correct after a fault.
    Failed(String),
    /// A promise was broken.
    Wrong(String),
}

impl Node {
    pub(crate) fn new(
        disk: SimDisk,
        config: LogConfig,
        latency: Latency,
        expect: Arc<Expect>,
        seed: u64,
    ) -> Node {
        // The configurations have both ways to make a group durable.
        disk.set_prefers_one_step(config.preallocation == Preallocation::None);
        let machine = Rc::new(Machine::with_disk(disk, latency, seed));
        let expect = Arc::new(Mutex::new(expect));
        let takes_time = latency != Latency::None;
        Node {
            machine,
            config,
            expect,
            takes_time,
            log: Live::default(),
            leading: None,
            newest_epoch: Epoch(0),
        }
    }

    /// Returns a function for hooks that returns what is promised now. This includes the durable end that
    /// callers can read, because a leader counts itself up to there.
    pub(crate) fn promises(&self) -> impl Fn() -> Arc<Expect> + Clone + Send + use<> {
        let (expect, log) = (Arc::clone(&self.expect), Arc::clone(&self.log));
        move || {
            let mut now = Arc::clone(&expect.lock());
            let Some(readable) = log.lock().as_ref().map(MetadataLog::ends) else { return now };
            if let Some(found) = now.starting_at(readable.start.0).filter(|found| found.start != now.start) {
                now = Arc::new(found.clone());
            }
            if readable.durable_end.0 > now.durable_end {
                Arc::make_mut(&mut now).showed_durable_end(readable.durable_end.0);
            }
            now
        }
    }

    /// Runs the machine until `work` ends.
    pub(crate) fn block_on<T>(&mut self, work: impl AsyncFnOnce(&mut Node) -> T) -> T {
        let machine = Rc::clone(&self.machine);
        machine.block_on(work(self))
    }

    /// Opens the log. What it contains is promised from now on.
    pub(crate) async fn open(&mut self) -> Result<(), Ended> {
        let expect = Arc::clone(&self.expect.lock());
        let (log, found) = match check::open_and_look(&self.machine, &self.config, &expect).await {
            Ok(opened) => opened,
            Err(Wrong::Failed(why)) => return Err(Ended::Failed(why)),
            Err(Wrong::Broken(why)) => return Err(Ended::Wrong(why)),
        };
        self.change(|expect| expect.opened(&found));
        *self.log.lock() = Some(log);
        self.leading = None;
        Ok(())
    }

    fn change<T>(&self, change: impl FnOnce(&mut Expect) -> T) -> T {
        change_shared(&self.expect, change)
    }

    fn log(&self) -> MetadataLog {
        match &*self.log.lock() {
            Some(log) => log.clone(),
            None => unreachable!("`act` opens the log first"),
        }
    }

    /// Executes the actions until one fails.
    pub(crate) async fn run(&mut self, actions: &[Action]) -> Result<(), Ended> {
        for action in actions {
            self.act(*action).await?;
        }
        Ok(())
    }

    /// Executes all actions, also after a failure, to see what the failure left. Returns the first failure.
    pub(crate) async fn run_on(&mut self, actions: &[Action]) -> Result<(), Ended> {
        let mut first = Ok(());
        for action in actions {
            match self.act(*action).await {
                Err(wrong @ Ended::Wrong(_)) => return Err(wrong),
                Err(failed) if first.is_ok() => first = Err(failed),
                _ => {}
            }
        }
        first
    }

    pub(crate) async fn act(&mut self, action: Action) -> Result<(), Ended> {
        super::trace_event(&format_args!("{action:?}"));
        if self.log.lock().is_none() {
            // An earlier open failed.
            self.open().await?;
        }
        match action {
            Action::Append { batches, bytes } => {
                let epoch = self.lead().await?;
                let (log, expect, bytes) = (self.log(), Arc::clone(&self.expect), usize::from(bytes));
                // A fenced log refuses an append before it has an offset.
                if batches == 1 && !log.ends().is_fenced {
                    append_alone(log, expect, epoch, bytes).await
                } else {
                    append(log, expect, epoch, batches, bytes).await
                }
            }
            Action::Follow { batches } => self.follow(batches).await,
            Action::BeginEpoch => {
                self.leading = None;
                self.lead().await.map(|_| ())
            }
            Action::Truncate { batches } => self.truncate(usize::from(batches)).await,
            Action::Receive { is_ahead } => self.receive(is_ahead).await,
            Action::Vote => vote(self.log(), Arc::clone(&self.expect)).await,
            Action::Snapshot { records } => {
                snapshot(self.log(), self.machine.disk().clone(), Arc::clone(&self.expect), records, true)
                    .await
            }
            Action::AbandonSnapshot => {
                snapshot(self.log(), self.machine.disk().clone(), Arc::clone(&self.expect), 5, false).await
            }
            Action::Clean => self.clean().await,
            Action::Reopen => {
                let log = self.log.lock().take();
                if let Some(log) = log {
                    let report = log
                        .close()
                        .await
                        .map_err(|error| Ended::Failed(format!("close: {}", check::chain(&error))))?;
                    let durable_end = self.expect.lock().durable_end;
                    if report.durable_end.0 < durable_end {
                        return Err(Ended::Wrong(format!(
                            "the log was closed at offset {}, but offsets up to {durable_end} were acknowledged",
                            report.durable_end
                        )));
                    }
                }
                self.open().await
            }
            Action::DropAndOpen => {
                let log = self.log.lock().take();
                drop(log);
                self.open().await
            }
            Action::Wait => {
                self.machine.rt().sleep(Duration::from_millis(20)).await;
                Ok(())
            }
        }
    }

    /// Several clients that append, and perhaps a vote and a snapshot, at the same time.
    pub(crate) async fn act_at_once(&mut self, seed: u64) -> Result<(), Ended> {
        if self.log.lock().is_none() {
            self.open().await?;
        }
        let epoch = self.lead().await?;
        let mut rng = fastrand::Rng::with_seed(seed);
        let mut clients: Vec<Client> = Vec::new();
        for _ in 0..rng.usize(2..5) {
            let (log, expect) = (self.log(), Arc::clone(&self.expect));
            let (rounds, batches, bytes) = (rng.u8(1..4), rng.u8(1..4), rng.usize(80..900));
            // Most clients come back while the lane waits for them, and some too late.
            let pause = Duration::from_micros(if self.takes_time { rng.u64(..130) } else { 0 });
            let rt = self.machine.rt();
            clients.push(Box::pin(async move {
                for _ in 0..rounds {
                    append(log.clone(), Arc::clone(&expect), epoch, batches, bytes).await?;
                    rt.sleep(pause).await;
                }
                Ok(())
            }));
        }
        if rng.bool() {
            clients.push(Box::pin(vote(self.log(), Arc::clone(&self.expect))));
        }
        if rng.bool() {
            let (log, disk) = (self.log(), self.machine.disk().clone());
            clients.push(Box::pin(snapshot(
                log,
                disk,
                Arc::clone(&self.expect),
                rng.u8(1..60),
                rng.u8(..5) > 0,
            )));
        }
        all(clients).await
    }

    /// The highest epoch that this node knows, also from votes. It refuses everything from leaders of older ones.
    fn highest_epoch(&self) -> Epoch {
        let expect = self.expect.lock();
        let voted = expect.vote.iter().chain(&expect.votes_asked).map(|vote| Epoch(vote.leader_epoch)).max();
        voted.unwrap_or(Epoch::ZERO).max(self.log().last_epoch()).max(self.newest_epoch)
    }

    /// Begins a new epoch as leader, unless this node leads one.
    async fn lead(&mut self) -> Result<Epoch, Ended> {
        if let Some(epoch) = self.leading {
            return Ok(epoch);
        }
        let log = self.log();
        let epoch = Epoch(self.highest_epoch().0 + EPOCHS_APART);
        self.newest_epoch = epoch;
        log.initialize_leader_epoch(epoch)
            .await
            .map_err(|error| Ended::Failed(format!("epoch: {}", check::chain(&error))))?;
        self.leading = Some(epoch);
        Ok(epoch)
    }

    async fn follow(&mut self, batches: u8) -> Result<(), Ended> {
        self.leading = None;
        let log = self.log();
        let epoch = Epoch(self.highest_epoch().0 + 1);
        self.newest_epoch = epoch;
        let mut base = log.end_offset().0;
        let mut sent = Vec::new();
        let mut bases = Vec::new();
        for at in 0..batches {
            let mut bytes = batch(epoch, usize::from(at) + 1, 150);
            patch_offset_and_epoch(&mut bytes, base, epoch.0);
            sent.extend_from_slice(&bytes);
            bases.push((base, bytes));
            base += i64::from(at) + 1;
        }
        let failed = |error: kraftlog::bare_log::AppendError| {
            Ended::Failed(format!("follow: {}", check::chain(&error)))
        };
        let Some(ticket) = log.append_as_follower(epoch, sent).map_err(failed)?.ticket() else {
            return Err(Ended::Wrong("the append of a follower was skipped".to_owned()));
        };
        let attempts: Vec<(i64, usize)> = self.change(|expect| {
            bases.into_iter().map(|(base, bytes)| (base, expect.queued(base, bytes))).collect()
        });
        let answer = ticket.durable().await;
        let outcome = outcome(&answer);
        self.change(|expect| {
            attempts.iter().for_each(|(at, attempt)| expect.answered(*at, *attempt, base, outcome));
        });
        answer.map(|_| ()).map_err(failed)
    }
}

impl Node {
    async fn truncate(&mut self, batches: usize) -> Result<(), Ended> {
        let log = self.log();
        log.resign();
        self.leading = None;
        let end = log.end_offset().0;
        let Some(to) = self.expect.lock().durable_batches(end).nth(batches - 1) else { return Ok(()) };
        let before = self.change(|expect| expect.truncating(to));
        match log.truncate_to(Offset(to)).await {
            Ok(found) if found.0 == to => {
                self.change(Expect::truncated);
                Ok(())
            }
            Ok(found) => Err(Ended::Wrong(format!("a truncation to offset {to} ended at {found}"))),
            // Nothing was changed.
            Err(LogError::Committed { .. }) => {
                self.change(|expect| *expect = before);
                Ok(())
            }
            Err(error) => {
                if error.kind() != ErrorKind::Fenced {
                    self.change(|expect| *expect = before);
                }
                Err(Ended::Failed(format!("truncate: {}", check::chain(&error))))
            }
        }
    }
}

impl Node {
    async fn receive(&mut self, is_ahead: bool) -> Result<(), Ended> {
        let log = self.log();
        log.resign();
        self.leading = None;
        let end = log.end_offset();
        let id = if is_ahead {
            self.newest_epoch = Epoch(self.highest_epoch().0 + 1);
            SnapshotId { end_offset: end + 7, epoch: self.newest_epoch }
        } else {
            let Some(epoch) = log.epoch_at(end - 1) else { return Ok(()) };
            SnapshotId { end_offset: end, epoch }
        };
        if self.expect.lock().snapshots.contains_key(&id) {
            return Ok(());
        }
        let file = snapshot_file(id);
        let failed = |error: &SnapshotError| Ended::Failed(format!("receive: {}", check::chain(error)));
        let receiver =
            received(&log, id, &file, self.highest_epoch()).await.map_err(|error| failed(&error))?;
        let before = self.change(|expect| match is_ahead {
            true => expect.replacing(id, &file),
            false => {
                let before = expect.clone();
                expect.snapshot(id, Snapshot::Begun);
                before
            }
        });
        match receiver.finish().await {
            Ok(stored) if stored.has_replaced_log != is_ahead => {
                Err(Ended::Wrong(format!("snapshot {id} was received, but the answer is {stored:?}")))
            }
            Ok(_) => {
                self.change(|expect| match expect.starting_at(id.end_offset.0).filter(|_| is_ahead) {
                    Some(new) => *expect = new.clone(),
                    None => expect.snapshot(id, Snapshot::Frozen(file.into())),
                });
                Ok(())
            }
            Err(error) => {
                if error.kind() != ErrorKind::Fenced {
                    self.change(|expect| *expect = before);
                }
                Err(failed(&error))
            }
        }
    }

    async fn clean(&mut self) -> Result<(), Ended> {
        let log = self.log();
        snapshot(log.clone(), self.machine.disk().clone(), Arc::clone(&self.expect), 5, true).await?;
        let Some(id) = log.latest_snapshot() else { return Ok(()) };
        self.change(|expect| expect.removing(id));
        match log.delete_before(id).await {
            Ok(start) if start == id.end_offset => {
                self.change(Expect::removed);
                Ok(())
            }
            Ok(start) => Err(Ended::Wrong(format!(
                "everything before {id} was removed, but the log starts at {start}"
            ))),
            Err(error) => Err(Ended::Failed(format!("clean: {}", check::chain(&error)))),
        }
    }
}

/// The file that a leader has for this snapshot.
fn snapshot_file(id: SnapshotId) -> Vec<u8> {
    let head = Head { last_contained_log_timestamp: 1, kraft_version: 0, voters: None };
    let mut file = Vec::new();
    let mut encoder = SnapshotEncoder::new(id.epoch, &head, 1, &mut file);
    for _ in 0..12 {
        let full = encoder.append(&[super::record(60)], || 1).expect("a small record");
        file.extend(full.unwrap_or_default());
    }
    file.extend(encoder.finish(1));
    file
}

/// Receives all bytes of the file from the leader of `epoch`, in two parts. The log knows nothing of it yet.
async fn received(
    log: &MetadataLog,
    id: SnapshotId,
    file: &[u8],
    epoch: Epoch,
) -> Result<SnapshotReceiver, SnapshotError> {
    let leader = Leader { node: NodeId(9), epoch };
    let mut receiver = log.store_snapshot(id, leader).await?;
    for (at, part) in [(0, &file[..700]), (700, &file[700..])] {
        let part = part.to_vec().into();
        // Half of the transfers do not know the length of their file.
        if id.end_offset.0 % 2 == 0 {
            receiver.write(leader, SnapshotBytes::new(id, file.len() as u64, at, part)).await?;
        } else {
            receiver.write_at(leader, at, part).await?;
        }
    }
    Ok(receiver)
}

fn change_shared<T>(expect: &Shared, change: impl FnOnce(&mut Expect) -> T) -> T {
    change(Arc::make_mut(&mut expect.lock()))
}

/// Records a queued batch as it will be in the log.
pub(crate) fn queue(expect: &mut Expect, ticket: &Ticket, epoch: Epoch, mut bytes: Vec<u8>) -> usize {
    let base = *ticket.offsets().start();
    patch_offset_and_epoch(&mut bytes, base, epoch.0);
    expect.queued(base, bytes)
}

fn outcome<T>(answer: &Result<T, kraftlog::bare_log::AppendError>) -> Outcome {
    match answer {
        Ok(_) => Outcome::Durable,
        // The sync failed, or the lane ended before it: the outcome is unknown.
        Err(error) if error.kind() == ErrorKind::Fenced => Outcome::Open,
        Err(_) => Outcome::Refused,
    }
}

/// Appends one batch as a blocking client does: if the log lane sleeps, the client does its work. Nothing else is queued.
async fn append_alone(log: MetadataLog, expect: Shared, epoch: Epoch, bytes: usize) -> Result<(), Ended> {
    let (base, batch) = (log.end_offset().0, batch(epoch, 1, bytes));
    let mut placed = batch.clone();
    patch_offset_and_epoch(&mut placed, base, epoch.0);
    let attempt = change_shared(&expect, |expect| expect.queued(base, placed));
    let answer = log.append_and_wait_as_task(epoch, batch).await;
    super::trace_event(&format_args!("append at {base}: {answer:?}"));
    if let Ok(appended) = &answer
        && appended.first.0 != base
    {
        return Err(Ended::Wrong(format!(
            "a batch is at offset {}, the log ended at {base}",
            appended.first
        )));
    }
    change_shared(&expect, |expect| expect.answered(base, attempt, base + 1, outcome(&answer)));
    answer.map(drop).map_err(|error| Ended::Failed(format!("append: {}", check::chain(&error))))
}

async fn append(
    log: MetadataLog,
    expect: Shared,
    epoch: Epoch,
    batches: u8,
    bytes: usize,
) -> Result<(), Ended> {
    let failed =
        |error: &kraftlog::bare_log::AppendError| Ended::Failed(format!("append: {}", check::chain(error)));
    let mut tickets = Vec::new();
    let mut end = None;
    for at in 0..batches {
        let batch = batch(epoch, 1 + usize::from(at) % 2, bytes);
        match log.append_as_leader(epoch, batch.clone()) {
            Ok(ticket) => {
                let attempt = change_shared(&expect, |expect| queue(expect, &ticket, epoch, batch));
                tickets.push((ticket, attempt));
            }
            Err(error) => {
                end = Some(failed(&error));
                break;
            }
        }
    }
    for (ticket, attempt) in tickets {
        let answer = ticket.durable().await;
        let outcome = outcome(&answer);
        let (base, next) = (*ticket.offsets().start(), *ticket.offsets().end() + 1);
        super::trace_event(&format_args!("append at {base}: {answer:?}"));
        change_shared(&expect, |expect| expect.answered(base, attempt, next, outcome));
        if let (Err(error), None) = (&answer, &end) {
            end = Some(failed(error));
        }
    }
    end.map_or(Ok(()), Err)
}

/// Writes the next vote. It stays below the epoch that is led: a vote in a newer one would end the leadership, and the
/// appends of the other clients would fail.
async fn vote(log: MetadataLog, expect: Shared) -> Result<(), Ended> {
    let epoch = {
        let now = expect.lock();
        now.votes_asked.last().or(now.vote.as_ref()).map_or(0, |vote| vote.leader_epoch) + 1
    };
    let voted = Some(Vote { id: epoch % 3, directory_id: Uuid([7; 16]) });
    let state = QuorumState { leader_id: None, leader_epoch: epoch, voted, version_data: VersionData::V1 };
    change_shared(&expect, |expect| expect.voting(&state));
    match log.quorum_state().write(&state).await {
        Ok(()) => {
            change_shared(&expect, Expect::voted);
            Ok(())
        }
        Err(error) => {
            if error.kind() != ErrorKind::Fenced {
                change_shared(&expect, Expect::not_voted);
            }
            Err(Ended::Failed(format!("vote: {}", check::chain(&error))))
        }
    }
}

async fn snapshot(
    log: MetadataLog,
    disk: SimDisk,
    expect: Shared,
    records: u8,
    freeze: bool,
) -> Result<(), Ended> {
    let failed = |error: &dyn std::error::Error| Ended::Failed(format!("snapshot: {}", check::chain(error)));
    let end = log.durable_end();
    if end == log.start_offset() {
        return Ok(());
    }
    log.update_high_watermark(end);
    let below = kraftlog::bare_log::Isolation::Committed;
    let last = log.read(Offset(end.0 - 1), below, 1).await.map_err(|error| failed(&error))?;
    let header = BatchHeader::parse(&last.bytes).map_err(|error| failed(&error))?;
    let id = SnapshotId { end_offset: end, epoch: Epoch(header.leader_epoch) };
    if expect.lock().snapshots.contains_key(&id) {
        return Ok(());
    }
    change_shared(&expect, |expect| expect.snapshot(id, Snapshot::Begun));
    let mut writer = log.create_snapshot(id).await.map_err(|error| failed(&error))?;
    for index in 0..records {
        let appended = match index {
            0 => writer.append_batch(super::batch(id.epoch, 1, 60)).await,
            _ => writer.append(&[super::record(60)]).await,
        };
        appended.map_err(|error| failed(&error))?;
    }
    if freeze {
        writer.freeze().await.map_err(|error| failed(&error))?;
        let file = disk.read(&part_dir().join(format!("{id}.checkpoint")));
        let file = file
            .ok_or_else(|| Ended::Wrong(format!("snapshot {id} was frozen, but its file does not exist")))?;
        let broken = |error: SnapshotError| match error {
            SnapshotError::Io(_) => failed(&error),
            _ => Ended::Wrong(format!(
                "snapshot {id} was frozen, but it is not complete: {}",
                check::chain(&error)
            )),
        };
        let mut reader = log.open_snapshot(id).await.map_err(broken)?;
        while reader.next_batch().await.map_err(broken)?.is_some() {}
        change_shared(&expect, |expect| expect.snapshot(id, Snapshot::Frozen(file.into())));
    }
    Ok(())
}

/// Waits for all clients. Returns the first broken promise, or else the first failure.
async fn all(mut clients: Vec<Client>) -> Result<(), Ended> {
    let mut bad: Option<Ended> = None;
    std::future::poll_fn(|context| {
        clients.retain_mut(|client| match client.as_mut().poll(context) {
            std::task::Poll::Pending => true,
            std::task::Poll::Ready(Ok(())) => false,
            std::task::Poll::Ready(Err(ended)) => {
                if bad.is_none() || matches!(ended, Ended::Wrong(_)) {
                    bad = Some(ended);
                }
                false
            }
        });
        if clients.is_empty() { std::task::Poll::Ready(()) } else { std::task::Poll::Pending }
    })
    .await;
    bad.map_or(Ok(()), Err)
}
