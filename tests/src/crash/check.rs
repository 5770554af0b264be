//! Compares what a node finds after a crash with what was promised.

use super::expect::{Expect, Found, Snapshot};
use super::mistakes;
use super::{NODE_DIR, part_dir};
use kraftlog::bare_log::{Isolation, MetadataDir};
use kraftlog::{Epoch, EpochEnd, LogConfig, MetadataLog, Offset, SnapshotId};
use kraftlog_codecs::batch::Batches;
use kraftlog_io::sim::{Latency, Machine, SimDisk};
use std::collections::BTreeSet;
use std::error::Error;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

/// How thoroughly a disk is checked.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Depth {
    /// Power cuts before each step of the recovery.
    pub(crate) crashes_in_recovery: usize,
    /// Another power cut right after the recovery. Everything that it found is promised by then.
    pub(crate) crash_after: bool,
    /// Lead, append, close, and open again.
    pub(crate) go_on: bool,
}

/// Opens the log that a crash left. The error says which promise is broken.
pub(crate) fn check(
    disk: &SimDisk,
    config: &LogConfig,
    expect: &Expect,
    depth: Depth,
    seed: u64,
) -> Result<(), String> {
    if depth.crashes_in_recovery > 0 {
        crash_in_recovery(disk, config, expect, depth, seed)?;
    }
    let machine = Machine::with_disk(disk.fork(seed), Latency::None, seed);
    let opened = guarded(|| machine.block_on(open_and_look(&machine, config, expect)))?;
    let (log, found) = match opened {
        Ok(opened) => opened,
        Err(Wrong::Failed(why)) => return Err(format!("the log does not open: {why}")),
        Err(Wrong::Broken(why)) => return Err(why),
    };
    let mut promised = expect.clone();
    promised.opened(&found);
    if depth.crash_after {
        let after = machine.disk().crash_choosing(seed, &mut |_| 0);
        let again = Depth { crashes_in_recovery: 0, crash_after: false, go_on: false };
        check(&after, config, &promised, again, seed)
            .map_err(|why| format!("after an open and a power cut that lost everything unsynced: {why}"))?;
    }
    if depth.go_on {
        guarded(|| machine.block_on(go_on(&machine, config, log, &mut promised)))?
            .map_err(|why| format!("after an open and new appends: {why}"))?;
    }
    Ok(())
}

fn crash_in_recovery(
    disk: &SimDisk,
    config: &LogConfig,
    expect: &Expect,
    depth: Depth,
    seed: u64,
) -> Result<(), String> {
    let machine = Machine::with_disk(disk.fork(seed), Latency::None, seed);
    let (note, moments) = std::sync::mpsc::channel();
    machine.disk().on_step(move |disk, step| {
        if step.changes() {
            let _ = note.send((step.to_string(), disk.fork(seed)));
        }
        None
    });
    // The result does not matter here, only what the recovery leaves after each step.
    let _ = guarded(|| machine.block_on(async { open_and_look(&machine, config, expect).await.is_ok() }));
    machine.disk().clear_hook();
    drop(machine);
    let again = Depth { crashes_in_recovery: 0, go_on: false, ..depth };
    for (step, moment) in moments {
        for crash in 0..depth.crashes_in_recovery {
            let seed = seed.wrapping_mul(31).wrapping_add(crash as u64);
            check(&moment.crash(seed), config, expect, again, seed)
                .map_err(|why| format!("after a second power cut during recovery, before {step}: {why}"))?;
        }
    }
    Ok(())
}

/// Turns a panic into an error.
pub(crate) fn guarded<T>(work: impl FnOnce() -> T) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(work)).map_err(|panic| {
        let text = panic.downcast_ref::<String>().cloned();
        let text = text.or(panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
        format!("panic: {}", text.unwrap_or_default())
    })
}

/// What is wrong with a directory.
pub(crate) enum Wrong {
    /// It cannot be opened or read. After a fault this is allowed.
    Failed(String),
    /// It can be read, but a promise is broken.
    Broken(String),
}

/// Opens the log and compares everything in it with what is expected.
pub(crate) async fn open_and_look(
    machine: &Machine,
    config: &LogConfig,
    expect: &Expect,
) -> Result<(MetadataLog, Found), Wrong> {
    let log =
        open(machine, config).await.map_err(|error| Wrong::Failed(format!("open: {}", chain(&*error))))?;
    let found = look(machine.disk(), &log, expect).await?;
    Ok((log, found))
}

pub(crate) async fn open(machine: &Machine, config: &LogConfig) -> Result<MetadataLog, Box<dyn Error>> {
    let dir = MetadataDir::with_rt(Path::new(NODE_DIR), mistakes::rt(machine), machine.backend()).await?;
    let (log, _) = MetadataLog::open(dir, config.clone()).await?;
    Ok(log)
}

async fn look(disk: &SimDisk, log: &MetadataLog, expect: &Expect) -> Result<Found, Wrong> {
    let (start, end) = (log.start_offset(), log.end_offset());
    let Some(expect) = expect.starting_at(start.0) else {
        return Err(Wrong::Broken(format!(
            "the log begins at offset {start}, but only what is below {} was removed",
            expect.start
        )));
    };
    if end.0 < expect.durable_end {
        return Err(Wrong::Broken(format!(
            "the log ends at offset {end}, but everything below {} was acknowledged",
            expect.durable_end
        )));
    }
    if log.durable_end() != end {
        return Err(Wrong::Broken(format!(
            "after open, the durable end is {}, but the log end is {end}",
            log.durable_end()
        )));
    }
    let mut next = start;
    let mut bases = BTreeSet::new();
    let mut epochs: Vec<EpochEnd> = Vec::new();
    while next < end {
        let read = log.read(next, Isolation::Uncommitted, 1 << 20).await;
        let fetched = read.map_err(|error| {
            Wrong::Failed(format!("the log cannot be read at offset {next}: {}", chain(&error)))
        })?;
        for (_, batch) in Batches::new(&fetched.bytes) {
            let batch = batch.map_err(|error| {
                Wrong::Broken(format!("a read at offset {next} returned a corrupt batch: {error}"))
            })?;
            if batch.header().base_offset != next.0 {
                return Err(Wrong::Broken(format!("the log has no batch at offset {next}")));
            }
            expect.may_be_at(next.0, batch.bytes()).map_err(Wrong::Broken)?;
            bases.insert(next.0);
            next = Offset(batch.header().next_offset());
            let ends = EpochEnd { epoch: Epoch(batch.header().leader_epoch), end_offset: next };
            match epochs.last_mut() {
                Some(last) if last.epoch == ends.epoch => *last = ends,
                _ => epochs.push(ends),
            }
        }
        if fetched.bytes.is_empty() {
            return Err(Wrong::Broken(format!(
                "a read at offset {next} returned nothing, but the log ends at {end}"
            )));
        }
    }
    // Without records, the log has the epoch of the snapshot before it.
    let before = log.latest_snapshot().filter(|id| id.end_offset == end).map_or(Epoch(0), |id| id.epoch);
    let last_epoch = epochs.last().map_or(before, |last| last.epoch);
    if log.last_epoch() != last_epoch {
        return Err(Wrong::Broken(format!(
            "the last epoch is {last_epoch}, but the log returns {}",
            log.last_epoch()
        )));
    }
    for ends in epochs {
        let returned = log.end_offset_for_epoch(ends.epoch);
        if returned != ends {
            return Err(Wrong::Broken(format!(
                "the epoch ends at {ends:?}, but the log returns {returned:?}"
            )));
        }
    }
    let vote = log
        .quorum_state()
        .read()
        .await
        .map_err(|error| Wrong::Failed(format!("the vote cannot be read: {}", chain(&error))))?;
    if vote != expect.vote && !vote.as_ref().is_some_and(|vote| expect.votes_asked.contains(vote)) {
        return Err(Wrong::Broken(format!(
            "the vote is {vote:?}; acknowledged was {:?}, and without an answer {:?}",
            expect.vote, expect.votes_asked
        )));
    }
    let snapshots = look_at_snapshots(disk, log, expect).await?;
    Ok(Found { start: start.0, end: end.0, bases, vote, snapshots })
}

async fn look_at_snapshots(
    disk: &SimDisk,
    log: &MetadataLog,
    expect: &Expect,
) -> Result<Vec<(SnapshotId, Arc<[u8]>)>, Wrong> {
    let offered = log.snapshots();
    for (id, state) in &expect.snapshots {
        let is_needed = id.end_offset.0 >= expect.start && matches!(state, Snapshot::Frozen(_));
        if is_needed && !offered.iter().any(|(known, _)| known == id) {
            return Err(Wrong::Broken(format!("snapshot {id} was frozen, but it does not exist")));
        }
    }
    let mut found = Vec::new();
    for (id, _) in offered {
        let file = disk.read(&part_dir().join(format!("{id}.checkpoint"))).unwrap_or_default();
        match expect.snapshots.get(&id) {
            None => return Err(Wrong::Broken(format!("snapshot {id} exists, but no client wrote it"))),
            Some(Snapshot::Frozen(was)) if **was != *file => {
                return Err(Wrong::Broken(format!("snapshot {id} has changed since it was frozen")));
            }
            Some(_) => {}
        }
        let unread = |error: &dyn Error| {
            Wrong::Failed(format!("snapshot {id} is offered, but it is not complete: {}", chain(error)))
        };
        let mut reader = log.open_snapshot(id).await.map_err(|error| unread(&error))?;
        while reader.next_batch().await.map_err(|error| unread(&error))?.is_some() {}
        if reader.summary().is_none() {
            return Err(Wrong::Broken(format!("snapshot {id} is offered, but it has no footer")));
        }
        found.push((id, file.into()));
    }
    Ok(found)
}

/// Uses a recovered node: it leads, appends, closes, and opens again.
async fn go_on(
    machine: &Machine,
    config: &LogConfig,
    log: MetadataLog,
    expect: &mut Expect,
) -> Result<(), String> {
    let led = expect.vote.as_ref().map_or(0, |vote| vote.leader_epoch);
    let epoch = Epoch(log.last_epoch().0.max(led) + 1);
    log.initialize_leader_epoch(epoch).await.map_err(|error| format!("epoch: {}", chain(&error)))?;
    for records in 1..=3 {
        let batch = super::batch(epoch, records, 40);
        let ticket = log.append_as_leader(epoch, batch.clone()).map_err(|error| chain(&error))?;
        let attempt = super::node::queue(expect, &ticket, epoch, batch);
        let appended = ticket.durable().await.map_err(|error| format!("append: {}", chain(&error)))?;
        expect.answered(appended.first.0, attempt, appended.last.0 + 1, super::expect::Outcome::Durable);
    }
    let report = log.close().await.map_err(|error| format!("close: {}", chain(&error)))?;
    if !report.clean {
        return Err("the log was not closed cleanly".to_owned());
    }
    match open_and_look(machine, config, expect).await {
        Ok(_) => Ok(()),
        Err(Wrong::Failed(why)) => Err(format!("the next open failed: {why}")),
        Err(Wrong::Broken(why)) => Err(why),
    }
}

/// An error with its causes.
pub(crate) fn chain(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut next = error.source();
    while let Some(cause) = next {
        text = format!("{text}: {cause}");
        next = cause.source();
    }
    text
}

/// Opens a disk with corrupt bytes. The open may fail, and corruption at the end may look like a torn write.
/// But every batch that a read returns must have been written.
///
/// If the log opens, it must reach offset `keeps`: valid batches follow the corruption below it.
pub(crate) fn returns_only_what_was_written(
    disk: &SimDisk,
    config: &LogConfig,
    expect: &Expect,
    keeps: i64,
    seed: u64,
) -> Result<(), String> {
    let machine = Machine::with_disk(disk.fork(seed), Latency::None, seed);
    guarded(|| {
        machine.block_on(async {
            let Ok(log) = open(&machine, config).await else { return Ok(()) };
            if log.end_offset().0 < keeps {
                return Err(format!(
                    "the log was truncated to offset {}, but valid batches up to {keeps} follow the corruption",
                    log.end_offset()
                ));
            }
            let mut next = log.start_offset();
            while next < log.end_offset() {
                // The read found the corruption.
                let Ok(fetched) = log.read(next, Isolation::Uncommitted, 1 << 20).await else {
                    return Ok(());
                };
                for (_, batch) in Batches::new(&fetched.bytes) {
                    let batch =
                        batch.map_err(|error| format!("a read at offset {next} returned a corrupt batch: {error}"))?;
                    let base = batch.header().base_offset;
                    if !expect.was_written_at(base, batch.bytes()) {
                        return Err(format!("a read returned a batch at offset {base} that no client wrote there"));
                    }
                    next = Offset(batch.header().next_offset());
                }
            }
            Ok(())
        })
    })?
}
